about: Scores of expanded terms, and of fields without an index.

indices: [rewrite]

before:
  - do: PUT /rewrite
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {t: {type: text}, b: {type: boolean, index: false}, w: {type: wildcard}, k: {type: keyword, doc_values: false}}}}
    status: 200
  - do: POST /rewrite/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {t: quick brown fox, b: true, w: x, k: x}
      - {index: {_id: '2'}}
      - {t: quack quick, b: false, w: y}
      - {index: {_id: '3'}}
      - {k: x}
    status: 200
    match: {errors: false}

scenarios:
  - name: fuzzy_rewrite says how near terms score
    steps:
      - do: POST /rewrite/_search
        body: {query: {match: {t: {query: quick, fuzziness: 1, fuzzy_rewrite: constant_score}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 1.0}
      - do: POST /rewrite/_search
        body: {query: {match: {t: {query: quick, fuzziness: 1, fuzzy_rewrite: scoring_boolean}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.3647719, hits.hits.1._score: 0.0766057}
      - do: POST /rewrite/_search
        body: {query: {match: {t: {query: quick, fuzziness: 1, fuzzy_rewrite: top_terms_1}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.09025819, hits.hits.1._score: 0.0766057}
      - do: POST /rewrite/_search
        body: {query: {match: {t: {query: quick, fuzziness: 1, fuzzy_rewrite: top_terms_boost_5}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 1.8, hits.hits.1._score: 1.0}
      - do: POST /rewrite/_search
        body: {query: {match: {t: {query: quick, fuzziness: 1, fuzzy_rewrite: top_terms_blended_freqs_5}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.16246474, hits.hits.1._score: 0.0766057}

  - name: rewrite says the same of patterns
    steps:
      - do: POST /rewrite/_search
        body: {query: {prefix: {t: {value: qu, rewrite: top_terms_1}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.34314215}
      - do: POST /rewrite/_search
        body: {query: {wildcard: {t: {value: 'qu?ck', rewrite: scoring_boolean}}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
        close: {hits.hits.0._score: 0.43340033, hits.hits.1._score: 0.0766057}
      - {do: POST /rewrite/_search, body: {query: {prefix: {t: {value: qu, rewrite: best}}}}, status: 400}

  - name: a boolean without an index scores 1
    steps:
      - do: POST /rewrite/_search
        body: {query: {term: {b: true}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /rewrite/_search
        body: {query: {terms: {b: [false]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 1.0}

  - name: a star on a wildcard field scores by how many documents have the field
    steps:
      - do: POST /rewrite/_search
        body: {query: {wildcard: {w: '*'}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
        close: {hits.hits.0._score: 0.23797652, hits.hits.1._score: 0.23797652}
      - do: POST /rewrite/_search
        body: {query: {wildcard: {w: x*}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
        close: {hits.hits.0._score: 1.0}
