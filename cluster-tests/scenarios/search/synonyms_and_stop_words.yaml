about: Synonyms of several words, from which a later filter removes stop words.

indices: [tokens-gaps]

differences:
  - {name: gaps-in-graphs, why: OpenSearch misplaces the gap of a stop word in a token graph and loses a path that begins with one.}

before:
  - do: PUT /tokens-gaps
    body:
      settings:
        analysis:
          filter: {same: {type: synonym_graph, synonyms: ['boe, bank of england', 'tw, the who']}}
          analyzer: {same: {tokenizer: standard, filter: [lowercase, same, stop]}}
      mappings:
        properties:
          asked: {type: text, analyzer: standard, search_analyzer: same, copy_to: both}
          both: {type: text, analyzer: same}
    status: 200
  - do: POST /tokens-gaps/_bulk?refresh=true
    lines:
      - {index: {}}
      - {asked: the Bank of England rate}
      - {index: {}}
      - {asked: bank england rate}
      - {index: {}}
      - {asked: governor of the BoE}
      - {index: {}}
      - {asked: see The Who live}
    status: 200

scenarios:
  - name: a phrase has the gap of a stop word where the word was
    steps:
      - do: POST /tokens-gaps/_search
        body: {query: {match_phrase: {asked: boe rate}}}
        status: 200
        differs:
          name: gaps-in-graphs
          tandem: {match: {hits.total.value: 1, hits.hits.0._source.asked: the Bank of England rate}}
          opensearch: {match: {_shards.failed: 0}}
      - do: POST /tokens-gaps/_count
        body: {query: {match_phrase: {both: boe rate}}}
        status: 200
        differs: {name: gaps-in-graphs, tandem: {match: {count: 1}}, opensearch: {match: {_shards.failed: 0}}}
      - do: POST /tokens-gaps/_count
        body: {query: {match_phrase_prefix: {asked: boe ra}}}
        status: 200
        differs: {name: gaps-in-graphs, tandem: {match: {count: 1}}, opensearch: {match: {_shards.failed: 0}}}
      - do: POST /tokens-gaps/_count
        body: {query: {match_phrase: {asked: governor of the bank of england}}}
        status: 200
        differs: {name: gaps-in-graphs, tandem: {match: {count: 1}}, opensearch: {match: {_shards.failed: 0}}}

  - name: a synonym that begins with a stop word is found
    steps:
      - do: POST /tokens-gaps/_count
        body: {query: {bool: {must: [{match_phrase: {asked: see tw live}}, {match: {asked: tw}}]}}}
        status: 200
        differs: {name: gaps-in-graphs, tandem: {match: {count: 1}}, opensearch: {match: {_shards.failed: 0}}}
