about: The terms aggregation.

indices: [terms-a, terms-b]

differences:
  - name: error-of-one
    why: OpenSearch takes an error of exactly one for an unknown one, and its bound is one too high.

before:
  - do: PUT /terms-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          tag: {type: keyword}
          n: {type: integer}
          l: {type: long}
          u: {type: unsigned_long}
          p: {type: double}
          f: {type: float}
          flag: {type: boolean}
          day: {type: date}
          month: {type: date, format: yyyy-MM}
          at: {type: ip}
          title: {type: text, fields: {raw: {type: keyword}}}
          words: {type: text, fielddata: true}
          o: {properties: {x: {type: keyword}}}
    status: 200
  - do: POST /terms-a/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - tag: [a, b]
        n: 1
        l: 9007199254740993
        u: 18446744073709551615
        p: 1.5
        f: 200.3
        flag: true
        day: '2024-01-01'
        month: '2024-01'
        at: '10.0.0.1'
        title: red fox
        words: red fox
        o: {x: u}
      - {index: {_id: '2'}}
      - {tag: a, n: 2, l: 9007199254740993, u: 7, p: 2.5, f: 0.1, flag: false, day: '2024-01-15T12:00:00Z', month: '2024-01', at: '::1', title: red dog, words: red dog}
      - {index: {_id: '3'}}
      - {tag: [c, c], n: 2, l: -5, u: 7, p: -0.0, f: 0.1, flag: true, day: '2024-01-15T12:00:00Z', month: '2024-02', at: '10.0.0.1', title: red dog, words: the dog}
      - {index: {_id: '4'}}
      - {tag: b, n: 10, p: 1e+20, flag: true, words: ''}
      - {index: {_id: '5'}}
      - {tag: a, n: [10, 2, 10]}
      - {index: {_id: '6'}}
      - {o: {x: v}}
    status: 200
    match: {errors: false}

scenarios:
  - name: a field's values are buckets, those with the most documents first, then by key
    steps:
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"a","doc_count":3},{"key":"b","doc_count":2},{"key":"c","doc_count":1}]}}}'
      - {do: POST /terms-a/_search, body: {size: 0, query: {term: {n: 2}}, aggs: {t: {terms: {field: tag}}}}, status: 200, match: {aggregations.t.buckets: [{key: a, doc_count: 2}, {key: c, doc_count: 1}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: title.raw}}, u: {terms: {field: o.x}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: red dog, doc_count: 2}, {key: red fox, doc_count: 1}], aggregations.u.buckets: [{key: u, doc_count: 1}, {key: v, doc_count: 1}]}

  - name: keys have the type of their field
    steps:
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: n}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":2,"doc_count":3},{"key":10,"doc_count":2},{"key":1,"doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: p}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":-0.0,"doc_count":1},{"key":1.5,"doc_count":1},{"key":2.5,"doc_count":1},{"key":1.0E20,"doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: f}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":0.10000000149011612,"doc_count":2},{"key":200.3000030517578,"doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: flag}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":1,"key_as_string":"true","doc_count":3},{"key":0,"key_as_string":"false","doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: day}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":1705320000000,"key_as_string":"2024-01-15T12:00:00.000Z","doc_count":2},{"key":1704067200000,"key_as_string":"2024-01-01T00:00:00.000Z","doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: month}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":1704067200000,"key_as_string":"2024-01","doc_count":2},{"key":1706745600000,"key_as_string":"2024-02","doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: at}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"10.0.0.1","doc_count":2},{"key":"::1","doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: l}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":9007199254740993,"doc_count":2},{"key":-5,"doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: u}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":7,"doc_count":2},{"key":18446744073709551615,"doc_count":1}]}}}'

  - name: a text field has buckets of its terms where it has fielddata
    steps:
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: words}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: dog, doc_count: 2}, {key: red, doc_count: 2}, {key: fox, doc_count: 1}, {key: the, doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: title}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'

  - name: metadata fields can be counted
    steps:
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: _index}}}}, status: 200, match: {aggregations.t.buckets: [{key: terms-a, doc_count: 6}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: _id, size: 2}}}}, status: 200, match: {aggregations.t.buckets: [{key: '1', doc_count: 1}, {key: '2', doc_count: 1}]}}

  - name: size limits the buckets, and the rest is summed up
    steps:
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 1}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":"a","doc_count":3}]}}}'
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: n, size: 2}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 1, buckets: [{key: 2, doc_count: 3}, {key: 10, doc_count: 2}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 1, shard_size: 1}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 3, buckets: [{key: a, doc_count: 3}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 2, shard_size: 1}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 1, buckets: [{key: a, doc_count: 3}, {key: b, doc_count: 2}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, size: 2147483647}}}}, status: 200, match: {aggregations.t.buckets: [{key: a, doc_count: 3}, {key: b, doc_count: 2}, {key: c, doc_count: 1}]}}

  - name: the error of the counts is bounded by what the shards left out
    steps:
      - {do: PUT /terms-b, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, n: {type: integer}}}}, status: 200}
      - {do: 'POST /terms-b/_bulk?refresh=true', lines: [{index: {}}, {tag: [c, d], n: 2}, {index: {}}, {tag: [c, d], n: 2}, {index: {}}, {tag: [c, a], n: 1}], status: 200}
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}}}}
        status: 200
        match:
          aggregations.t:
            doc_count_error_upper_bound: 0
            sum_other_doc_count: 0
            buckets: [{key: a, doc_count: 4}, {key: c, doc_count: 4}, {key: b, doc_count: 2}, {key: d, doc_count: 2}]
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 1, shard_size: 1}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 6, sum_other_doc_count: 9, buckets: [{key: a, doc_count: 3}]}}
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 2, shard_size: 2}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 4, sum_other_doc_count: 6, buckets: [{key: a, doc_count: 3}, {key: c, doc_count: 3}]}}
      - do: POST /terms-a,terms-b/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 2, shard_size: 2, show_term_doc_count_error: true}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":4,"sum_other_doc_count":6,"buckets":[{"key":"a","doc_count":3,"doc_count_error_upper_bound":2},{"key":"c","doc_count":3,"doc_count_error_upper_bound":2}]}}}'
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 3, shard_size: 3, show_term_doc_count_error: true}}}}
        differs:
          name: error-of-one
          tandem: {status: 200, match: {"aggregations.t": {"doc_count_error_upper_bound": 2, "sum_other_doc_count": 2, "buckets": [{"key": "a", "doc_count": 4, "doc_count_error_upper_bound": 0}, {"key": "c", "doc_count": 4, "doc_count_error_upper_bound": 0}, {"key": "b", "doc_count": 2, "doc_count_error_upper_bound": 1}]}}}
          opensearch:
            status: 200
            match:
              aggregations.t:
                doc_count_error_upper_bound: 2
                sum_other_doc_count: 2
                buckets:
                  - {key: a, doc_count: 4, doc_count_error_upper_bound: 1}
                  - {key: c, doc_count: 4, doc_count_error_upper_bound: 1}
                  - {key: b, doc_count: 2, doc_count_error_upper_bound: 1}
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 2, shard_size: 2, order: {_key: asc}, show_term_doc_count_error: true}}}}
        status: 200
        match:
          aggregations.t:
            doc_count_error_upper_bound: 0
            sum_other_doc_count: 6
            buckets: [{key: a, doc_count: 4, doc_count_error_upper_bound: 0}, {key: b, doc_count: 2, doc_count_error_upper_bound: 0}]
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 2, shard_size: 2, order: {_count: asc}, show_term_doc_count_error: true}}}}
        status: 200
        match:
          aggregations.t:
            doc_count_error_upper_bound: -1
            sum_other_doc_count: 10
            buckets: [{key: a, doc_count: 1, doc_count_error_upper_bound: -1}, {key: c, doc_count: 1, doc_count_error_upper_bound: -1}]
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 2, shard_size: 2, order: {m: desc}, show_term_doc_count_error: true}, aggs: {m: {max: {field: n}}}}}}
        status: 200
        match:
          aggregations.t:
            doc_count_error_upper_bound: -1
            sum_other_doc_count: 7
            buckets: [{key: a, doc_count: 3, doc_count_error_upper_bound: -1, m: {value: 10}}, {key: b, doc_count: 2, doc_count_error_upper_bound: -1, m: {value: 10}}]
      - do: POST /terms-a,terms-b/_search
        body: {size: 0, aggs: {t: {terms: {field: n, size: 1, shard_size: 1, show_term_doc_count_error: true}}}}
        status: 200
        match: {aggregations.t: {doc_count_error_upper_bound: 5, sum_other_doc_count: 4, buckets: [{key: 2, doc_count: 5, doc_count_error_upper_bound: 0}]}}

  - name: min_doc_count leaves out small buckets, and 0 shows every term of the index
    steps:
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag, min_doc_count: 2}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"a","doc_count":3},{"key":"b","doc_count":2}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, query: {term: {tag: c}}, aggs: {t: {terms: {field: tag, min_doc_count: 0}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":"c","doc_count":1},{"key":"a","doc_count":0},{"key":"b","doc_count":0}]}}}'
      - do: POST /terms-a/_search
        body: {size: 0, query: {term: {tag: c}}, aggs: {t: {terms: {field: n, min_doc_count: 0}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 2, doc_count: 1}, {key: 1, doc_count: 0}, {key: 10, doc_count: 0}]}
      - do: POST /terms-a/_search
        body: {size: 0, query: {term: {tag: zz}}, aggs: {t: {terms: {field: tag, min_doc_count: 0}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 0}, {key: b, doc_count: 0}, {key: c, doc_count: 0}]}
      - do: POST /terms-a/_search
        body: {size: 0, query: {term: {tag: zz}}, aggs: {t: {terms: {field: flag, min_doc_count: 0}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, key_as_string: 'false', doc_count: 0}, {key: 1, key_as_string: 'true', doc_count: 0}]}
      - do: POST /terms-a/_search
        body: {size: 0, query: {term: {tag: c}}, aggs: {t: {terms: {field: tag, min_doc_count: 0, include: '[ab]'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 0}, {key: b, doc_count: 0}]}
      - do: POST /terms-a/_search
        body: {size: 0, query: {term: {tag: c}}, aggs: {t: {terms: {field: tag, min_doc_count: 0, size: 1}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: c, doc_count: 1, s: {value: 2}}]}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, min_doc_count: 2, shard_min_doc_count: 3}}}}, status: 200, match: {aggregations.t.buckets: [{key: a, doc_count: 3}, {key: b, doc_count: 2}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, min_doc_count: 1, shard_min_doc_count: 3}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 3}, {key: b, doc_count: 2}, {key: c, doc_count: 1}]}
      - do: POST /terms-a/_search
        body:
          size: 0
          aggs:
            coordinator: {terms: {field: tag, min_doc_count: 2}}
            shard: {terms: {field: tag, min_doc_count: 2, shard_min_doc_count: 2}}
            numbers: {terms: {field: l, min_doc_count: 9, shard_min_doc_count: 9}}
            pairs: {multi_terms: {terms: [{field: tag}, {field: l}], min_doc_count: 9, shard_min_doc_count: 9}}
        status: 200
        match: {aggregations.coordinator.sum_other_doc_count: 0, aggregations.shard.sum_other_doc_count: 0, aggregations.numbers.sum_other_doc_count: 0, aggregations.pairs.sum_other_doc_count: 0}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, min_doc_count: 10}}}}, status: 200, match: {aggregations.t.buckets: []}}

  - name: documents without a value get the one given as missing
    steps:
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, missing: none}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 3}, {key: b, doc_count: 2}, {key: c, doc_count: 1}, {key: none, doc_count: 1}]}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: tag, missing: a}}}}, status: 200, match: {aggregations.t.buckets: [{key: a, doc_count: 4}, {key: b, doc_count: 2}, {key: c, doc_count: 1}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, missing: 10}}}}, status: 200, match: {aggregations.t.buckets: [{key: 2, doc_count: 3}, {key: 10, doc_count: 3}, {key: 1, doc_count: 1}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: n, missing: '7'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 2, doc_count: 3}, {key: 10, doc_count: 2}, {key: 1, doc_count: 1}, {key: 7, doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: n, missing: 7.9}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 2, doc_count: 3}, {key: 10, doc_count: 2}, {key: 1, doc_count: 1}, {key: 7.9, doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: p, missing: -1}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: -1, doc_count: 2}, {key: -0.0, doc_count: 1}, {key: 1.5, doc_count: 1}, {key: 2.5, doc_count: 1}, {key: 1e+20, doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: flag, missing: false}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, key_as_string: 'false', doc_count: 3}, {key: 1, key_as_string: 'true', doc_count: 3}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: day, missing: '2024-03-01'}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: 1709251200000, key_as_string: '2024-03-01T00:00:00.000Z', doc_count: 3}
            - {key: 1705320000000, key_as_string: '2024-01-15T12:00:00.000Z', doc_count: 2}
            - {key: 1704067200000, key_as_string: '2024-01-01T00:00:00.000Z', doc_count: 1}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: at, missing: '1.2.3.4'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '1.2.3.4', doc_count: 3}, {key: '10.0.0.1', doc_count: 2}, {key: '::1', doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: n, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: number_format_exception, cause: number_format_exception}
        match: {error.root_cause.0.reason: 'For input string: "x"'}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: day, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: parse_exception}
        match:
          error.root_cause.0.reason: 'failed to parse date field [x] with format [strict_date_optional_time||epoch_millis]: [failed to parse date field [x] with format [strict_date_optional_time||epoch_millis]]'
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: at, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: "'x' is not an IP string literal."}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: flag, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Cannot parse boolean [x], expected either [true] or [false]'}

  - name: a format changes how numbers and dates are written beside their key
    steps:
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: n, format: '000.0'}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":2,"key_as_string":"002.0","doc_count":3},{"key":10,"key_as_string":"010.0","doc_count":2},{"key":1,"key_as_string":"001.0","doc_count":1}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: p, format: '0.00'}}}}
        status: 200
        text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[{"key":-0.0,"key_as_string":"-0.00","doc_count":1},{"key":1.5,"key_as_string":"1.50","doc_count":1},{"key":2.5,"key_as_string":"2.50","doc_count":1},{"key":1.0E20,"key_as_string":"100000000000000000000.00","doc_count":1}]}}}'
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: day, format: yyyy/MM}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 1705320000000, key_as_string: '2024/01', doc_count: 2}, {key: 1704067200000, key_as_string: '2024/01', doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: day, format: epoch_second}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 1705320000000, key_as_string: '1705320000', doc_count: 2}, {key: 1704067200000, key_as_string: '1704067200', doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, format: '0'}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [tag] of type [keyword] does not support custom formats'}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: at, format: '0'}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [at] of type [ip] does not support custom formats'}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: flag, format: '0'}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [flag] of type [boolean] does not support custom formats'}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: day, format: foo}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Invalid format: [foo]: Unknown pattern letter: f'}

  - name: a field that is not mapped has no values
    steps:
      - {do: 'POST /terms-a/_search?filter_path=aggregations', body: {size: 0, aggs: {t: {terms: {field: zz}}}}, status: 200, text: '{"aggregations":{"t":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[]}}}'}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, missing: x}}}}, status: 200, match: {aggregations.t.buckets: [{key: x, doc_count: 6}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, missing: 3}}}}, status: 200, match: {aggregations.t.buckets: [{key: '3', doc_count: 6}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, missing: 3.5}}}}, status: 200, match: {aggregations.t.buckets: [{key: '3.5', doc_count: 6}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, missing: true}}}}, status: 200, match: {aggregations.t.buckets: [{key: 'true', doc_count: 6}]}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, value_type: long, missing: '3'}}}}, status: 200, match: {aggregations.t.buckets: [{key: 3, doc_count: 6}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: zz, value_type: date, missing: '2024-01-01'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 1704067200000, key_as_string: '2024-01-01T00:00:00.000Z', doc_count: 6}]}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, value_type: ip}}}}, status: 200, match: {aggregations.t.buckets: []}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: zz, min_doc_count: 0}}}}, status: 200, match: {aggregations.t.buckets: []}}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: o}}}}, status: 200, match: {aggregations.t.buckets: []}}

  - name: collect_mode and execution_hint do not change the answer
    steps:
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, collect_mode: breadth_first, execution_hint: map}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 3, s: {value: 25}}, {key: b, doc_count: 2, s: {value: 11}}, {key: c, doc_count: 1, s: {value: 2}}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, collect_mode: depth_first, execution_hint: global_ordinals}, aggs: {s: {sum: {field: n}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: a, doc_count: 3, s: {value: 25}}, {key: b, doc_count: 2, s: {value: 11}}, {key: c, doc_count: 1, s: {value: 2}}]}
      - {do: POST /terms-a/_search, body: {size: 0, aggs: {t: {terms: {field: n, execution_hint: map}}}}, status: 200, match: {aggregations.t.buckets: [{key: 2, doc_count: 3}, {key: 10, doc_count: 2}, {key: 1, doc_count: 1}]}}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, execution_hint: foo}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Unknown `execution_hint`: [foo], expected any of [map, global_ordinals]'}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, collect_mode: foo}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:62] [terms] failed to parse field [collect_mode]', root: parse_exception, cause: parse_exception}
        match: {error.root_cause.0.reason: 'no [collect_mode] found for value [foo]'}

  - name: meta comes back, and typed_keys tells the kind
    steps:
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 1}, meta: {a: [1, {c: null}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"meta":{"a":[1,{"c":null}]},"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":"a","doc_count":3}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {terms: {field: tag, size: 1}, meta: {}}}}
        status: 200
        text: '{"aggregations":{"t":{"meta":{},"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":"a","doc_count":3}]}}}'
      - do: POST /terms-a/_search?filter_path=aggregations&typed_keys=true
        body:
          size: 0
          aggs:
            a: {terms: {field: tag, size: 1}}
            b: {terms: {field: n, size: 1}}
            c: {terms: {field: p, size: 1}}
            d: {terms: {field: zz}}
            e: {terms: {field: day, size: 1}}
            f: {terms: {field: flag, size: 1}}
            g: {terms: {field: at, size: 1}}
            h: {terms: {field: u, size: 1}}
        status: 200
        text: '{"aggregations":{"sterms#a":{"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":"a","doc_count":3}]},"lterms#b":{"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":2,"doc_count":3}]},"dterms#c":{"doc_count_error_upper_bound":0,"sum_other_doc_count":3,"buckets":[{"key":-0.0,"doc_count":1}]},"sterms#d":{"doc_count_error_upper_bound":0,"sum_other_doc_count":0,"buckets":[]},"lterms#e":{"doc_count_error_upper_bound":0,"sum_other_doc_count":1,"buckets":[{"key":1705320000000,"key_as_string":"2024-01-15T12:00:00.000Z","doc_count":2}]},"lterms#f":{"doc_count_error_upper_bound":0,"sum_other_doc_count":1,"buckets":[{"key":1,"key_as_string":"true","doc_count":3}]},"sterms#g":{"doc_count_error_upper_bound":0,"sum_other_doc_count":1,"buckets":[{"key":"10.0.0.1","doc_count":2}]},"ulterms#h":{"doc_count_error_upper_bound":0,"sum_other_doc_count":1,"buckets":[{"key":7,"doc_count":2}]}}}'

  - name: a script gives the values, or changes them
    steps:
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {script: "doc['n'].size() == 0 ? 'none' : 'n' + doc['n'].value"}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: n2, doc_count: 3}, {key: n1, doc_count: 1}, {key: n10, doc_count: 1}, {key: none, doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag, script: "_value + '!'"}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 'a!', doc_count: 3}, {key: 'b!', doc_count: 2}, {key: 'c!', doc_count: 1}]}
      - do: POST /terms-a/_search
        body: {size: 0, aggs: {t: {terms: {script: {source: "doc['n'].size() * params.k", params: {k: 2}}, value_type: long}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 2, doc_count: 4}, {key: 0, doc_count: 1}, {key: 6, doc_count: 1}]}
