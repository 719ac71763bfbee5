about: Full-text queries whose search analyzer stacks tokens or makes a graph of them.
indices: [synonyms]
before:
  - do: PUT /synonyms
    body:
      settings:
        analysis:
          filter:
            graph: {type: synonym_graph, synonyms: ['ny, new york', 'tv, television']}
            parts: {type: word_delimiter_graph, catenate_all: true}
          analyzer:
            graph: {tokenizer: standard, filter: [graph]}
            parts: {tokenizer: whitespace, filter: [parts]}
            stems: {tokenizer: standard, filter: [keyword_repeat, porter_stem]}
            shingles: {tokenizer: standard, filter: [shingle]}
      mappings:
        properties:
          t: {type: text, analyzer: standard, search_analyzer: graph}
          u: {type: text, analyzer: standard, search_analyzer: graph}
          stored: {type: percolator}
    status: 200
  - do: POST /synonyms/_bulk?refresh=true
    lines:
      - {index: {_id: '0'}}
      - {t: ny times}
      - {index: {_id: '1'}}
      - {t: the new york times, u: tv}
      - {index: {_id: '2'}}
      - {t: york new times of old}
      - {index: {_id: '3'}}
      - {t: new tv, u: new york daily}
      - {index: {_id: '4'}}
      - {t: television times on tv}
      - {index: {_id: '5'}}
      - {t: new car with wi fi inside}
      - {index: {_id: '6'}}
      - {t: new york daily times with wifi too}
    status: 200
scenarios:
  - name: stacked tokens are one clause, scored as one term
    steps:
      - do: POST /synonyms/_search
        body: {query: {match: {t: tv}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '4', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 0.74086034, hits.hits.1._score: 0.67625046}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: tv times, operator: and}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '4'}
        close: {hits.hits.0._score: 0.9159508}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: tv times, minimum_should_match: 2}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '4'}
        close: {hits.hits.0._score: 0.9159508}
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: tv}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '4', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 0.74086034, hits.hits.1._score: 0.67625046}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: new times, analyzer: stems, operator: and}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 0.41374865, hits.hits.1._score: 0.38314164, hits.hits.2._score: 0.33404475}
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: {query: new york, analyzer: stems}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '6'}
        close: {hits.hits.0._score: 1.5304103, hits.hits.1._score: 1.2746652}
  - name: a synonym of several words is a phrase
    steps:
      - do: POST /synonyms/_search
        body: {query: {match: {t: ny}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 0.9732421, hits.hits.1._score: 0.5613888, hits.hits.2._score: 0.4337083}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: ny times, operator: and}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 1.1910871, hits.hits.1._score: 0.73647916, hits.hits.2._score: 0.5689767}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: ny, minimum_should_match: 2}}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: ny timez, fuzziness: 1, operator: and}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 1.1475182, hits.hits.1._score: 0.7014611, hits.hits.2._score: 0.54192305}
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: 'wi-fi', analyzer: parts}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '5', hits.hits.1._id: '6'}
        close: {hits.hits.0._score: 1.3077939, hits.hits.1._score: 0.6043236}
  - name: without phrases it is a conjunction
    steps:
      - do: POST /synonyms/_search
        body: {query: {match: {t: {query: ny, auto_generate_synonyms_phrase_query: false}}}}
        status: 200
        match: {hits.total.value: 4, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '2', hits.hits.3._id: '6'}
        close: {hits.hits.0._score: 0.9732421, hits.hits.1._score: 0.5613888, hits.hits.2._score: 0.5112221}
      - do: POST /synonyms/_search
        body: {query: {query_string: {query: ny, fields: [t], auto_generate_synonyms_phrase_query: false}}}
        status: 200
        match: {hits.total.value: 4, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '2', hits.hits.3._id: '6'}
        close: {hits.hits.0._score: 0.9732421, hits.hits.1._score: 0.5613888, hits.hits.2._score: 0.5112221}
      - do: POST /synonyms/_search
        body: {query: {simple_query_string: {query: ny, fields: [t], auto_generate_synonyms_phrase_query: false}}}
        status: 200
        match: {hits.total.value: 4, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '2', hits.hits.3._id: '6'}
        close: {hits.hits.0._score: 0.9732421, hits.hits.1._score: 0.5613888, hits.hits.2._score: 0.5112221}
  - name: a phrase takes any path
    steps:
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: ny times}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.8895593, hits.hits.1._score: 1.5187112}
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: tv times}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '4'}
        close: {hits.hits.0._score: 1.5008508}
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: {query: ny times, slop: 1}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 1.191087, hits.hits.1._score: 0.7364792, hits.hits.2._score: 0.34715092}
      - do: POST /synonyms/_search
        body: {query: {match_phrase_prefix: {t: ny ti}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.8895593, hits.hits.1._score: 1.5187112}
      - do: POST /synonyms/_search
        body: {query: {match_phrase_prefix: {t: {query: ny ti, slop: 1}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 1.191087, hits.hits.1._score: 0.7364792, hits.hits.2._score: 0.34715092}
  - name: only a last word without synonyms is a prefix
    steps:
      - do: POST /synonyms/_search
        body: {query: {match_bool_prefix: {t: {query: ny ti, operator: and}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 1.973242, hits.hits.1._score: 1.5613887, hits.hits.2._score: 1.4337083}
      - do: POST /synonyms/_search
        body: {query: {match_bool_prefix: {t: {query: times tv, operator: and}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '4'}
        close: {hits.hits.0._score: 0.9159508}
  - name: query strings and several fields follow the graph
    steps:
      - do: POST /synonyms/_search
        body: {query: {query_string: {query: new york times, fields: [t], default_operator: and}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '0', hits.hits.1._id: '1', hits.hits.2._id: '6'}
        close: {hits.hits.0._score: 1.1910871, hits.hits.1._score: 0.73647916, hits.hits.2._score: 0.5689767}
      - do: POST /synonyms/_search
        body: {query: {simple_query_string: {query: '"ny times"', fields: [t]}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '0', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.8895593, hits.hits.1._score: 1.5187112}
      - do: POST /synonyms/_search
        body: {query: {query_string: {query: 'tv*', fields: [t], analyze_wildcard: true}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '4', hits.hits.1._id: '3'}
        close: {hits.hits.0._score: 2.0, hits.hits.1._score: 1.0}
      - do: POST /synonyms/_search
        body: {query: {multi_match: {query: ny tv, fields: [t, u], type: cross_fields, operator: and}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: '3', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.1993804, hits.hits.1._score: 0.6655725}
  - name: the built query is described
    steps:
      - do: POST /synonyms/_validate/query?explain=true
        body: {query: {match: {t: tv ny times}}}
        status: 200
        match: {explanations.0.explanation: 'Synonym(t:television t:tv) (t:"new york" t:ny) t:times'}
      - do: POST /synonyms/_validate/query?explain=true
        body: {query: {match_phrase: {t: tv ny}}}
        status: 200
        match: {explanations.0.explanation: 'spanNear([spanOr([t:television, t:tv]), spanOr([spanNear([t:new, t:york], 0, true), t:ny])], 0, true)'}
      - do: POST /synonyms/_validate/query?explain=true
        body: {query: {match: {t: {query: a b, analyzer: shingles}}}}
        status: 200
        match: {explanations.0.explanation: 'Synonym(t:a t:a b) t:b'}
  - name: synonyms are explained and highlighted
    steps:
      - do: POST /synonyms/_search
        body: {query: {match: {t: tv}}, explain: true, highlight: {fields: {t: {}}}}
        status: 200
        match:
          hits.hits.0.highlight.t: [<em>television</em> times on <em>tv</em>]
          hits.hits.0._explanation.details.0.details.1.details.0.description: termFreq=2.0
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: ny daily}}, highlight: {fields: {t: {}}}}
        status: 200
        match: {hits.hits.0.highlight.t: [<em>new</em> <em>york</em> <em>daily</em> times with wifi too]}
  - name: a stored query matches by a synonym
    steps:
      - do: PUT /synonyms/_doc/query?refresh=true
        body: {stored: {match: {t: {query: tv ny, operator: and}}}}
        status: 201
      - do: POST /synonyms/_search
        body: {query: {percolate: {field: stored, document: {t: television in new york}}}}
        status: 200
        match: {hits.total.value: 1}
  - name: the paths of a phrase with slop count towards the clause limit
    steps:
      - do: POST /synonyms/_search
        body: {query: {match_phrase: {t: {query: ny ny ny ny ny ny ny ny ny ny ny, slop: 1}}}}
        status: 400
