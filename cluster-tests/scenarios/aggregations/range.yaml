about: The range aggregation.

indices: [range-a]

differences:
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.

before:
  - do: PUT /range-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          n: {type: integer}
          p: {type: double}
          l: {type: long}
          tag: {type: keyword}
          day: {type: date}
          flag: {type: boolean}
          r: {type: integer_range}
          title: {type: text}
    status: 200
  - do: POST /range-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {n: 1, p: 0.5, l: -7, tag: a, day: '2024-01-01', r: {gte: 1, lt: 5}}
      - {index: {}}
      - {n: 10, p: 10, tag: b}
      - {index: {}}
      - {n: [12, 30], p: 10.5, tag: a}
      - {index: {}}
      - {n: 20, tag: b}
      - {index: {}}
      - {tag: c}
    status: 200
    match: {errors: false}

scenarios:
  - name: a range has its from and not its to
    steps:
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{to: 10}, {from: 10, to: 20}, {from: 20}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":"*-10.0","to":10.0,"doc_count":1},{"key":"10.0-20.0","from":10.0,"to":20.0,"doc_count":2},{"key":"20.0-*","from":20.0,"doc_count":2}]}}}'
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: p, ranges: [{to: 10.5}, {from: 10.5}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":"*-10.5","to":10.5,"doc_count":2},{"key":"10.5-*","from":10.5,"doc_count":1}]}}}'
      - {do: POST /range-a/_search, body: {size: 0, aggs: {t: {range: {field: l, ranges: [{from: -10, to: 0}]}}}}, status: 200, match: {aggregations.t.buckets: [{key: '-10.0-0.0', from: -10, to: 0, doc_count: 1}]}}
      - {do: 'POST /range-a/_search?filter_path=aggregations', body: {size: 0, aggs: {t: {range: {field: n, ranges: [{}]}}}}, status: 200, text: '{"aggregations":{"t":{"buckets":[{"key":"*-*","doc_count":4}]}}}'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{from: null, to: 10}, {from: 5, to: null}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '*-10.0', to: 10, doc_count: 1}, {key: '5.0-*', from: 5, doc_count: 3}]}

  - name: ranges may overlap and come in any order
    steps:
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{from: 20}, {to: 100}, {from: 5, to: 15}, {from: 5, to: 12}]}, aggs: {s: {sum: {field: p}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: '*-100.0', to: 100, doc_count: 4, s: {value: 21}}
            - {key: '5.0-12.0', from: 5, to: 12, doc_count: 1, s: {value: 10}}
            - {key: '5.0-15.0', from: 5, to: 15, doc_count: 2, s: {value: 20.5}}
            - {key: '20.0-*', from: 20, doc_count: 2, s: {value: 10.5}}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{from: 20, to: 10}, {from: 10, to: 10}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '10.0-10.0', from: 10, to: 10, doc_count: 0}, {key: '20.0-10.0', from: 20, to: 10, doc_count: 0}]}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{to: 10}, {to: 10}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '*-10.0', to: 10, doc_count: 1}, {key: '*-10.0', to: 10, doc_count: 1}]}

  - name: a range may have a key
    steps:
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{key: low, to: 10}, {key: high, from: 10}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":"low","to":10.0,"doc_count":1},{"key":"high","from":10.0,"doc_count":3}]}}}'
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{key: b, to: 10}, {key: a, to: 10}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: b, to: 10, doc_count: 1}, {key: a, to: 10, doc_count: 1}]}

  - name: keyed buckets are an object
    steps:
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: n, keyed: true, ranges: [{to: 10}, {from: 10}, {key: all}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"*-10.0":{"to":10.0,"doc_count":1},"all":{"doc_count":4},"10.0-*":{"from":10.0,"doc_count":3}}}}}'
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: n, keyed: true, ranges: [{to: 10.5}]}, aggs: {s: {sum: {field: p}}}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"*-10.5":{"to":10.5,"doc_count":2,"s":{"value":10.5}}}}}}'

  - name: bounds may be strings, and a format writes them
    steps:
      - {do: POST /range-a/_search, body: {size: 0, aggs: {t: {range: {field: n, ranges: [{from: '5', to: '15.5'}]}}}}, status: 200, match: {aggregations.t.buckets: [{key: '5.0-15.5', from: 5, to: 15.5, doc_count: 2}]}}
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: n, format: '0.00', ranges: [{to: 10}, {from: 10, to: 20}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":"*-10.00","to":10.0,"to_as_string":"10.00","doc_count":1},{"key":"10.00-20.00","from":10.0,"from_as_string":"10.00","to":20.0,"to_as_string":"20.00","doc_count":2}]}}}'
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, format: '$#,##0', ranges: [{from: $5, to: '$1,000'}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '$5-$1,000', from: 5, from_as_string: $5, to: 1000, to_as_string: '$1,000', doc_count: 3}]}

  - name: documents without a value get the one given as missing
    steps:
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, missing: 5, ranges: [{to: 10}, {from: 10}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '*-10.0', to: 10, doc_count: 2}, {key: '10.0-*', from: 10, doc_count: 3}]}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: zz, missing: 5, ranges: [{to: 10}, {from: 10}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '*-10.0', to: 10, doc_count: 5}, {key: '10.0-*', from: 10, doc_count: 0}]}
      - do: POST /range-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {range: {field: zz, ranges: [{to: 10}, {from: 10}]}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":"*-10.0","to":10.0,"doc_count":0},{"key":"10.0-*","from":10.0,"doc_count":0}]}}}'

  - name: dates are numbers too
    steps:
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: day, ranges: [{from: 1704067200000}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '2024-01-01T00:00:00.000Z-*', from: 1704067200000, from_as_string: '2024-01-01T00:00:00.000Z', doc_count: 1}]}

  - name: a script gives the values
    steps:
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {script: "doc['n'].size()", ranges: [{to: 1}, {from: 1, to: 2}, {from: 2}]}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: '*-1.0', to: 1, doc_count: 1}, {key: '1.0-2.0', from: 1, to: 2, doc_count: 3}, {key: '2.0-*', from: 2, doc_count: 1}]}

  - name: typed_keys and meta
    steps:
      - do: POST /range-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{to: 10}]}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"range#t":{"meta":{"x":1},"buckets":[{"key":"*-10.0","to":10.0,"doc_count":1}]}}}'

  - name: one range may stand without a list
    steps:
      - {do: POST /range-a/_search, body: {size: 0, aggs: {t: {range: {field: n, ranges: {to: 1}}}}}, status: 200, match: {aggregations.t.buckets: [{key: '*-1.0', to: 1, doc_count: 0}]}}

  - name: ranges that make no sense are refused
    steps:
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'No [ranges] specified for the [t] aggregation'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: []}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'No [ranges] specified for the [t] aggregation'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [5]}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:55] [range] Expected START_OBJECT but was: VALUE_NUMBER'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:56] [range] failed to parse field [ranges]', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:56] [range] Expected START_OBJECT but was: END_ARRAY'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{foo: 5}]}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:62] [range] failed to parse field [ranges]', cause: x_content_parse_exception}
        match: {error.root_cause.0.reason: '[1:56] [range] unknown field [foo]'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{gte: 5}]}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:62] [range] failed to parse field [ranges]', cause: x_content_parse_exception}
        match: {error.root_cause.0.reason: '[1:56] [range] unknown field [gte]'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{to: x}]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: number_format_exception, cause: number_format_exception}
        match: {error.root_cause.0.reason: 'For input string: "x"'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: n, ranges: [{to: [1]}]}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:61] [range] failed to parse field [ranges]', cause: x_content_parse_exception}
        match: {error.root_cause.0.reason: "[1:61] [range] to doesn't support values of type: START_ARRAY"}
      - {do: POST /range-a/_search, body: {size: 0, aggs: {t: {range: {ranges: [{to: 1}]}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Required one of fields [field, script], but none were specified. '}}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: tag, ranges: [{to: 1}]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [tag] of type [keyword] is not supported for aggregation [range]'}
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: title, ranges: [{to: 1}]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /range-a/_search
        body: {size: 0, aggs: {t: {range: {field: r, ranges: [{to: 1}]}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [r] of type [integer_range] is not supported for aggregation [range]'}
      - {do: POST /range-a/_search, body: {size: 0, aggs: {t: {range: {field: n, ranges: [{to: 1}], size: 1}}}}, status: 400, error: {type: x_content_parse_exception, reason: '[1:65] [range] unknown field [size]'}}
