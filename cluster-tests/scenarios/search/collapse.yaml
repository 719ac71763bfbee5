about: One hit for each value of a field.

indices: [collapse-a]

scenarios:
  - name: each group shows its best hit and its inner hits, and unsuitable fields and options are refused
    steps:
      - do: PUT /collapse-a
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
      - {do: PUT /collapse-a/_doc/1, body: {k: a, t: x y, n: 1, f: 1.1, m: [1, 2], mk: [a, b]}, status: 201}
      - {do: PUT /collapse-a/_doc/2, body: {k: a, t: x, n: 2, f: 1.1}, status: 201}
      - {do: PUT /collapse-a/_doc/3, body: {k: b, t: x y z, n: 3}, status: 201}
      - {do: 'PUT /collapse-a/_doc/4?refresh', body: {t: x z z z, n: 4}, status: 201}
      - do: POST /collapse-a/_search
        body: {_source: false, query: {match: {t: x}}, collapse: {field: k}, track_total_hits: 2}
        status: 200
        match:
          hits.total: {value: 2, relation: gte}
          hits.hits.0._id: '2'
          hits.hits.0.fields: {k: [a]}
          hits.hits.1._id: '3'
          hits.hits.1.fields: {k: [b]}
          hits.hits.2._id: '4'
        close: {hits.max_score: 0.063470185, hits.hits.0._score: 0.063470185, hits.hits.1._score: 0.044269126, hits.hits.2._score: 0.038452737}
      - do: POST /collapse-a/_search
        body: {_source: false, collapse: {field: f}, sort: [_score, n], track_total_hits: false}
        status: 200
        match:
          hits:
            max_score: null
            hits:
              - {_index: collapse-a, _id: '1', _score: 1.0, fields: {f: [1.100000023841858]}, sort: [1.0, 1]}
              - {_index: collapse-a, _id: '3', _score: 1.0, sort: [1.0, 3]}
      - do: POST /collapse-a/_search
        body: {_source: false, collapse: {field: k}, docvalue_fields: [k], sort: [n], track_scores: true}
        status: 200
        match:
          hits:
            total: {value: 4, relation: eq}
            max_score: 1.0
            hits:
              - {_index: collapse-a, _id: '1', _score: 1.0, fields: {k: [a]}, sort: [1]}
              - {_index: collapse-a, _id: '3', _score: 1.0, fields: {k: [b]}, sort: [3]}
              - {_index: collapse-a, _id: '4', _score: 1.0, sort: [4]}
      - do: POST /collapse-a/_search
        body: {_source: false, collapse: {field: k}, stored_fields: _none_}
        status: 200
        match:
          hits:
            total: {value: 4, relation: eq}
            max_score: 1.0
            hits:
              - {_index: collapse-a, _score: 1.0, fields: {k: [a]}}
              - {_index: collapse-a, _score: 1.0, fields: {k: [b]}}
              - {_index: collapse-a, _score: 1.0}
      - do: POST /collapse-a/_search
        body: {_source: false, version: true, collapse: {field: k, inner_hits: {name: i, size: 1, collapse: {field: n}}}}
        status: 200
        match:
          hits:
            total: {value: 4, relation: eq}
            max_score: 1.0
            hits:
              - _index: collapse-a
                _id: '1'
                _version: 1
                _score: 1.0
                fields: {k: [a]}
                inner_hits:
                  i:
                    hits:
                      total: {value: 2, relation: eq}
                      max_score: 0.0
                      hits:
                        - {_index: collapse-a, _id: '1', _score: 0.0, _source: {k: a, t: x y, n: 1, f: 1.1, m: [1, 2], mk: [a, b]}, fields: {n: [1]}}
              - _index: collapse-a
                _id: '3'
                _version: 1
                _score: 1.0
                fields: {k: [b]}
                inner_hits:
                  i:
                    hits:
                      total: {value: 1, relation: eq}
                      max_score: 0.0
                      hits: [{_index: collapse-a, _id: '3', _score: 0.0, _source: {k: b, t: x y z, n: 3}, fields: {n: [3]}}]
              - _index: collapse-a
                _id: '4'
                _version: 1
                _score: 1.0
                inner_hits:
                  i:
                    hits:
                      total: {value: 1, relation: eq}
                      max_score: 0.0
                      hits: [{_index: collapse-a, _id: '4', _score: 0.0, _source: {t: x z z z, n: 4}, fields: {n: [4]}}]
      - do: POST /collapse-a/_search
        body:
          _source: false
          size: 1
          collapse: {field: k, inner_hits: [{name: i, size: 200, _source: false}, {name: j, size: 0}]}
          post_filter: {term: {n: 2}}
        status: 200
        match:
          hits:
            total: {value: 1, relation: eq}
            max_score: 1.0
            hits:
              - _index: collapse-a
                _id: '2'
                _score: 1.0
                fields: {k: [a]}
                inner_hits:
                  i: {hits: {total: {value: 1, relation: eq}, max_score: 0.0, hits: [{_index: collapse-a, _id: '2', _score: 0.0}]}}
                  j: {hits: {total: {value: 1, relation: eq}, max_score: null, hits: []}}
      - do: POST /collapse-a/_search
        body: {collapse: {field: k, inner_hits: {name: i, collapse: {field: n, inner_hits: {}}}}}
        status: 400
        match: {error.root_cause.0.type: parsing_exception, error.root_cause.0.reason: Invalid token in the inner collapse}
      - do: POST /collapse-a/_search
        body: {collapse: {field: k}, sort: [k], search_after: [a]}
        status: 200
        match: {hits.total.value: 4, hits.hits.0._id: '3', hits.hits.0.sort: [b], hits.hits.1._id: '4'}
      - do: POST /collapse-a/_search
        body: {query: {match: {t: x}}, collapse: {field: k, inner_hits: {name: i}}, sort: [{k: desc}], search_after: [b], track_scores: true}
        status: 200
        match: {hits.hits.0.sort: [a], hits.hits.0.inner_hits.i.hits.total.value: 2, hits.hits.1._id: '4'}
      - do: POST /collapse-a/_search
        body: {collapse: {field: k}, sort: [k, n], search_after: [a, 1]}
        status: 500
        match: {error.root_cause.0.type: search_exception, error.root_cause.0.reason: collapse field and sort field must be the same when use `collapse` in conjunction with `search_after`}
      - do: POST /collapse-a/_search
        body: {collapse: {field: k}, rescore: {query: {rescore_query: {match_all: {}}}}}
        status: 500
        match: {error.root_cause.0.type: search_exception, error.root_cause.0.reason: cannot use `collapse` in conjunction with `rescore`}
      - do: POST /collapse-a/_search?scroll=1s
        body: {collapse: {field: k}}
        status: 500
        match: {error.root_cause.0.type: search_exception, error.root_cause.0.reason: cannot use `collapse` in a scroll context}
      - do: POST /collapse-a/_search?scroll=1s
        body: {sort: [k], search_after: [a]}
        status: 500
        match: {error.root_cause.0.type: search_exception, error.root_cause.0.reason: '`search_after` cannot be used in a scroll context.'}
      - do: POST /collapse-a/_search?scroll=1s
        body: {size: 10001}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: 'Batch size is too large, size must be less than or equal to: [10000] but was [10001]. Scroll batch sizes cost as much memory as result windows so they are controlled by the [index.max_result_window] index level setting.'
      - do: POST /collapse-a/_search
        body: {collapse: {field: t}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: unknown type for collapse field `t`, only keywords and numbers are accepted
      - do: POST /collapse-a/_search
        body: {collapse: {field: d}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: unknown type for collapse field `d`, only keywords and numbers are accepted
      - do: POST /collapse-a/_search
        body: {collapse: {field: m}}
        status: 500
        match:
          error.root_cause.0.type: illegal_state_exception
          error.root_cause.0.reason: failed to collapse 0, the collapse field must be single valued
      - do: POST /collapse-a/_search
        body: {collapse: {field: mk}}
        status: 500
        match:
          error.root_cause.0.type: illegal_state_exception
          error.root_cause.0.reason: failed to collapse 0, the collapse field must be single valued
      - do: POST /collapse-a/_search
        body: {collapse: {field: zz}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: no mapping found for `zz` in order to collapse on}
      - do: POST /collapse-a/_search
        body: {collapse: {field: nd}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: cannot collapse on field `nd` without `doc_values`}
      - do: POST /collapse-a/_search
        body: {collapse: {field: ni, inner_hits: {name: a}}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: cannot expand `inner_hits` for collapse field `ni`, only indexed field can retrieve `inner_hits`
      - do: POST /collapse-a/_search
        body: {collapse: {field: k, x: 1}}
        status: 400
        match: {error.root_cause.0.type: x_content_parse_exception, error.root_cause.0.reason: '[1:26] [collapse] unknown field [x]'}
      - do: POST /collapse-a/_search
        body: {collapse: {field: k, max_concurrent_group_searches: 0}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:58] [collapse] failed to parse field [max_concurrent_group_searches]'
          error.caused_by.reason: maxConcurrentGroupRequests` must be positive
