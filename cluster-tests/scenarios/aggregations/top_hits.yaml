about: The top_hits aggregation.

indices: [tophits-a]

differences:
  - name: last-digit
    why: Scores differ in the last digit.
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.

before:
  - {do: PUT /tophits-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, n: {type: integer}, title: {type: text}, day: {type: date}, st: {type: keyword, store: true}}}}, status: 200}
  - do: POST /tophits-a/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {tag: a, n: 1, title: red fox, day: '2024-01-01', st: x}
      - {index: {_id: '2'}}
      - {tag: a, n: 3, title: red dog, day: '2024-01-02', st: y}
      - {index: {_id: '3'}}
      - {tag: b, n: 2, title: lazy dog}
      - {index: {_id: '4'}}
      - {tag: a, n: 2, title: red red dog}
      - {index: {_id: '5'}}
      - {n: 7}
    status: 200
    match: {errors: false}

scenarios:
  - name: three hits are shown unless told otherwise
    steps:
      - do: POST /tophits-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {h: {top_hits: {}}}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"a","doc_count":3,"h":{"hits":{"total":{"value":3,"relation":"eq"},"max_score":1.0,"hits":[{"_index":"tophits-a","_id":"1","_score":1.0,"_source":{"tag":"a","n":1,"title":"red fox","day":"2024-01-01","st":"x"}},{"_index":"tophits-a","_id":"2","_score":1.0,"_source":{"tag":"a","n":3,"title":"red dog","day":"2024-01-02","st":"y"}},{"_index":"tophits-a","_id":"4","_score":1.0,"_source":{"tag":"a","n":2,"title":"red red dog"}}]}}},{"key":"b","doc_count":1,"h":{"hits":{"total":{"value":1,"relation":"eq"},"max_score":1.0,"hits":[{"_index":"tophits-a","_id":"3","_score":1.0,"_source":{"tag":"b","n":2,"title":"lazy dog"}}]}}}]}}}'
      - do: POST /tophits-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: n}}}}
        status: 200
        text: '{"aggregations":{"h":{"hits":{"total":{"value":5,"relation":"eq"},"max_score":1.0,"hits":[{"_index":"tophits-a","_id":"1","_score":1.0,"_source":{"n":1}}]}}}}'
      - do: POST /tophits-a/_search?filter_path=aggregations
        body: {size: 0, query: {match_none: {}}, aggs: {h: {top_hits: {}}}}
        status: 200
        text: '{"aggregations":{"h":{"hits":{"total":{"value":0,"relation":"eq"},"max_score":null,"hits":[]}}}}'

  - name: hits are sorted and paged like those of a search
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {h: {top_hits: {size: 1, sort: [{n: desc}], _source: false}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: a, doc_count: 3, h: {hits: {total: {value: 3, relation: eq}, max_score: null, hits: [{_index: tophits-a, _id: '2', _score: null, sort: [3]}]}}}
            - {key: b, doc_count: 1, h: {hits: {total: {value: 1, relation: eq}, max_score: null, hits: [{_index: tophits-a, _id: '3', _score: null, sort: [2]}]}}}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 2, from: 1, sort: [{n: {order: asc}}], _source: [n, tag]}}}}
        status: 200
        match:
          aggregations.h:
            hits:
              total: {value: 5, relation: eq}
              max_score: null
              hits:
                - {_index: tophits-a, _id: '3', _score: null, _source: {tag: b, n: 2}, sort: [2]}
                - {_index: tophits-a, _id: '4', _score: null, _source: {tag: a, n: 2}, sort: [2]}
      - do: POST /tophits-a/_search
        body: {size: 0, query: {match: {title: red}}, aggs: {h: {top_hits: {size: 2, sort: [{_score: desc}, n], _source: false}}}}
        differs:
          name: last-digit
          tandem: {status: 200, match: {"aggregations.h": {"hits": {"total": {"value": 3, "relation": "eq"}, "max_score": null, "hits": [{"_index": "tophits-a", "_id": "4", "_score": null, "sort": [0.20381428, 2]}, {"_index": "tophits-a", "_id": "1", "_score": null, "sort": [0.16984524, 1]}]}}}}
          opensearch:
            status: 200
            match:
              aggregations.h:
                hits:
                  total: {value: 3, relation: eq}
                  max_score: null
                  hits: [{_index: tophits-a, _id: '4', _score: null, sort: [0.20381427, 2]}, {_index: tophits-a, _id: '1', _score: null, sort: [0.16984521, 1]}]
      - do: POST /tophits-a/_search
        body: {size: 0, query: {term: {tag: a}}, aggs: {h: {top_hits: {size: 1, sort: n, track_scores: true, _source: false}}}}
        status: 200
        match: {aggregations.h: {hits: {total: {value: 3, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _score: 1, sort: [1]}]}}}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 5, from: 3, _source: false}}}}
        status: 200
        match:
          aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '4', _score: 1}, {_index: tophits-a, _id: '5', _score: 1}]}}

  - name: hits have the score of the query
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, query: {match: {title: red}}, aggs: {h: {top_hits: {_source: false}}}}
        differs:
          name: last-digit
          tandem: {status: 200, match: {"aggregations.h": {"hits": {"total": {"value": 3, "relation": "eq"}, "max_score": 0.20381428, "hits": [{"_index": "tophits-a", "_id": "4", "_score": 0.20381428}, {"_index": "tophits-a", "_id": "1", "_score": 0.16984524}, {"_index": "tophits-a", "_id": "2", "_score": 0.16984524}]}}}}
          opensearch:
            status: 200
            match:
              aggregations.h:
                hits:
                  total: {value: 3, relation: eq}
                  max_score: 0.20381427
                  hits: [{_index: tophits-a, _id: '4', _score: 0.20381427}, {_index: tophits-a, _id: '1', _score: 0.16984521}, {_index: tophits-a, _id: '2', _score: 0.16984521}]

  - name: hits show what is asked for
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: {includes: ['t*'], excludes: [tag]}}}}}
        status: 200
        match: {aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _score: 1, _source: {title: red fox}}]}}}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: false, docvalue_fields: [n, {field: day, format: yyyy}]}}}}
        status: 200
        match: {aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _score: 1, fields: {day: ['2024'], n: [1]}}]}}}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, stored_fields: [st]}}}}
        status: 200
        match: {aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _score: 1, fields: {st: [x]}}]}}}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: false, version: true, seq_no_primary_term: true}}}}
        status: 200
        match:
          aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _version: 1, _seq_no: 0, _primary_term: 1, _score: 1}]}}

  - name: hits can have fields by pattern
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: false, fields: [n, 'd*']}}}}
        status: 200
        match:
          aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _score: 1, fields: {day: ['2024-01-01T00:00:00.000Z'], n: [1]}}]}}

  - name: hits can be highlighted
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, query: {match: {title: dog}}, aggs: {h: {top_hits: {size: 1, _source: false, highlight: {fields: {title: {}}}}}}}
        status: 200
        match: {aggregations.h.hits.hits.0._id: '2', aggregations.h.hits.hits.0.highlight: {title: [red <em>dog</em>]}}
        close: {aggregations.h.hits.max_score: 0.16984521}

  - name: hits can be explained
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: false, explain: true}}}}
        status: 200
        match: {aggregations.h.hits.hits.0._explanation.value: 1}

  - name: hits can have fields of a script
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: false, script_fields: {twice: {script: "doc['n'].value * 2"}}}}}}
        status: 200
        match: {aggregations.h: {hits: {total: {value: 5, relation: eq}, max_score: 1, hits: [{_index: tophits-a, _id: '1', _score: 1, fields: {twice: [2]}}]}}}

  - name: typed_keys and meta
    steps:
      - do: POST /tophits-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {h: {top_hits: {size: 1, _source: false}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"top_hits#h":{"meta":{"x":1},"hits":{"total":{"value":5,"relation":"eq"},"max_score":1.0,"hits":[{"_index":"tophits-a","_id":"1","_score":1.0}]}}}}'

  - name: buckets may be ordered by the best score in them
    steps:
      - do: POST /tophits-a/_search
        body:
          size: 0
          query: {match: {title: dog}}
          aggs: {t: {terms: {field: tag, order: {m: desc}}, aggs: {m: {max: {script: _score}}, h: {top_hits: {size: 1, _source: false}}}}}
        status: 200
        match: {aggregations.t.buckets.0.key: a, aggregations.t.buckets.0.h.hits.hits.0._id: '2', aggregations.t.buckets.1.key: b}

  - name: hits that make no sense are refused
    steps:
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 0}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: numHits must be > 0; please use TotalHitCountCollectorManager if you just need the total hit count}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: -1}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[size] parameter cannot be negative, found [-1]'}}
          opensearch:
            status: 400
            error: {type: illegal_argument_exception, reason: '[size] must be greater than or equal to 0. Found [-1] in [h]'}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {from: -1}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[from] parameter cannot be negative, found [-1]'}}
          opensearch:
            status: 400
            error: {type: illegal_argument_exception, reason: '[from] must be greater than or equal to 0. Found [-1] in [h]'}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 101}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: "Top hits result window is too large, the top hits aggregator [h]'s from + size must be less than or equal to: [100] but was [101]. This limit can be set by changing the [index.max_inner_result_window] index level setting."
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {size: 50, from: 51}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: "Top hits result window is too large, the top hits aggregator [h]'s from + size must be less than or equal to: [100] but was [101]. This limit can be set by changing the [index.max_inner_result_window] index level setting."
      - {do: POST /tophits-a/_search, body: {size: 0, aggs: {h: {top_hits: {size: x}}}}, status: 400, error: {type: number_format_exception, reason: 'For input string: "x"'}}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {foo: 1}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Unknown key for a VALUE_NUMBER in [foo].'}}
          opensearch:
            status: 400
            error: {type: parsing_exception, reason: 'Unknown key for a VALUE_NUMBER in [foo].'}
            match: {error.col: 42}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {field: n}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Unknown key for a VALUE_STRING in [field].'}}
          opensearch:
            status: 400
            error: {type: parsing_exception, reason: 'Unknown key for a VALUE_STRING in [field].'}
            match: {error.col: 44}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {sort: [{zz: asc}]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: query_shard_exception}
        match: {error.root_cause.0.reason: 'No mapping found for [zz] in order to sort on'}
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {sort: [{title: asc}]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /tophits-a/_search
        body: {size: 0, aggs: {h: {top_hits: {_source: 5}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Expected one of [VALUE_BOOLEAN, START_OBJECT] but found [VALUE_NUMBER]'}}
          opensearch:
            status: 400
            error: {type: parsing_exception, reason: 'Expected one of [VALUE_BOOLEAN, START_OBJECT] but found [VALUE_NUMBER]'}
            match: {error.col: 46}
