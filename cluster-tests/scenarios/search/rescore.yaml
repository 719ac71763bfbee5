about: Scores that `rescore` and `indices_boost` change.

indices: [rescore-a]

scenarios:
  - name: the window is scored again, and malformed options are refused
    steps:
      - do: PUT /rescore-a
        body:
          mappings:
            properties:
              k: {type: keyword}
              t: {type: text}
              n: {type: long}
              f: {type: float}
              d: {type: date}
              m: {type: long}
              mk: {type: keyword}
              nd: {type: keyword, doc_values: false}
              ni: {type: keyword, index: false}
        status: 200
      - {do: PUT /rescore-a/_doc/1, body: {k: a, t: x y, n: 1, f: 1.1, m: [1, 2], mk: [a, b]}, status: 201}
      - {do: PUT /rescore-a/_doc/2, body: {k: a, t: x, n: 2, f: 1.1}, status: 201}
      - {do: PUT /rescore-a/_doc/3, body: {k: b, t: x y z, n: 3}, status: 201}
      - {do: 'PUT /rescore-a/_doc/4?refresh', body: {t: x z z z, n: 4}, status: 201}
      - do: POST /rescore-a/_search
        body:
          _source: false
          query: {match: {t: x}}
          rescore: {window_size: 3, query: {rescore_query: {match: {t: {query: z, _name: r}}}, query_weight: 0.5}}
          post_filter: {match_all: {_name: p}}
          include_named_queries_score: true
        status: 200
        match:
          hits.total: {value: 4, relation: eq}
          hits.hits.0._id: '3'
          hits.hits.0.matched_queries: [p]
          hits.hits.1._id: '2'
          hits.hits.1.matched_queries: [p]
          hits.hits.2._id: '1'
          hits.hits.2.matched_queries: [p]
          hits.hits.3._id: '4'
          hits.hits.3.matched_queries: [p]
        close:
          hits.max_score: 0.3133729
          hits.hits.0._score: 0.3133729
          hits.hits.1._score: 0.031735092
          hits.hits.2._score: 0.026079332
          hits.hits.3._score: 0.019226369
      - do: POST /rescore-a/_search
        body:
          _source: false
          explain: true
          rescore: {window_size: 2, query: {rescore_query: {ids: {values: ['2', '3']}}, query_weight: 0.5, score_mode: avg}}
          size: 3
        status: 200
        match:
          hits.total: {value: 4, relation: eq}
          hits.max_score: 0.75
          hits.hits.0._id: '2'
          hits.hits.0._score: 0.75
          hits.hits.1._id: '1'
          hits.hits.1._score: 0.5
          hits.hits.2._id: '3'
          hits.hits.2._score: 0.5
        close: {hits.hits.0._explanation.value: 0.75, hits.hits.1._explanation.value: 0.5, hits.hits.2._explanation.value: 0.5}
      - do: POST /rescore-a/_search
        body: {_source: false, size: 1, rescore: [{query: {rescore_query: {ids: {values: ['3']}}}}], sort: [_score], indices_boost: [{rescore-a: 2}]}
        status: 200
        match: {hits: {total: {value: 4, relation: eq}, max_score: 3.0, hits: [{_index: rescore-a, _id: '3', _score: 3.0}]}}
      - do: POST /rescore-a/_search
        body: {_source: false, size: 0, rescore: [{query: {rescore_query: {ids: {values: ['3']}}}}]}
        status: 200
        match: {hits: {total: {value: 4, relation: eq}, max_score: null, hits: []}}
      - do: POST /rescore-a/_search
        body: {_source: false, size: 1, indices_boost: {rescore-a: 2}, explain: true}
        status: 200
        match: {hits.total: {value: 4, relation: eq}, hits.max_score: 2.0, hits.hits.0._id: '1', hits.hits.0._score: 2.0}
        close: {hits.hits.0._explanation.value: 2.0}
      - do: POST /rescore-a/_search
        body: {rescore: {query: {rescore_query: {match_all: {}}}}, sort: [n]}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Cannot use [sort] option in conjunction with [rescore].
      - do: POST /rescore-a/_search
        body: {rescore: {window_size: 10001, query: {rescore_query: {match_all: {}}}}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: Rescore window [10001] is too large. It must be less than [10000]. This prevents allocating massive heaps for storing the results to be rescored. This limit can be set by changing the [index.max_rescore_window] index level setting.
      - do: POST /rescore-a/_search
        body: {rescore: {window_size: 1}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: missing rescore type}
      - do: POST /rescore-a/_search
        body: {rescore: {x: 1}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'rescore doesn''t support [x]'}
      - do: POST /rescore-a/_search
        body: {rescore: {x: {}}}
        status: 400
        match: {error.root_cause.0.type: named_object_not_found_exception, error.root_cause.0.reason: '[1:17] unknown field [x]'}
      - do: POST /rescore-a/_search
        body: {rescore: {query: {}}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: rescore_query cannot be null}
      - do: POST /rescore-a/_search
        body: {rescore: {query: {x: 1}}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:22] [query] unknown field [x]'}
      - do: POST /rescore-a/_search
        body: {rescore: {query: {rescore_query: {match_all: {}}, score_mode: x}}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:68] [query] failed to parse field [score_mode]'
          error.caused_by.reason: illegal score_mode [x]
      - do: POST /rescore-a/_search
        body: {indices_boost: [{rescore-a: x}]}
        status: 400
        match:
          error.root_cause.0.type: parsing_exception
          error.root_cause.0.reason: Expected [VALUE_NUMBER] in [indices_boost] but found [VALUE_STRING]
      - do: POST /rescore-a/_search
        body: {indices_boost: [{rescore-a: 1, d: 2}]}
        status: 400
        match:
          error.root_cause.0.type: parsing_exception
          error.root_cause.0.reason: Expected [END_OBJECT] in [indices_boost] but found [FIELD_NAME]
      - do: POST /rescore-a/_search
        body: {indices_boost: [c]}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: 'Expected [START_OBJECT] in [null] but found [VALUE_STRING]'}
      - do: POST /rescore-a/_search
        body: {indices_boost: [{rescore-a: -1}]}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: 'boost must be a positive float, got -1.0'}
      - do: POST /rescore-a/_search
        body: {pit: {}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: point int time id is not provided}
      - do: POST /rescore-a/_search
        body: {pit: {x: 1}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:9] [pit] unknown field [x]'}
