about: The histogram aggregation.

indices: [histo-a]

differences:
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - do: PUT /histo-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          n: {type: integer}
          p: {type: double}
          f: {type: float}
          l: {type: long}
          u: {type: unsigned_long}
          s: {type: scaled_float, scaling_factor: 100}
          tag: {type: keyword}
          day: {type: date}
          flag: {type: boolean}
          r: {type: integer_range}
          title: {type: text}
          nodv: {type: integer, doc_values: false}
    status: 200
  - do: POST /histo-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {n: 1, p: 0.5, f: 0.1, l: -7, u: 3, s: 1.25, tag: a, day: '2024-01-01', flag: true, r: {gte: 1, lte: 12}}
      - {index: {}}
      - {n: 4, p: 1.0, f: 0.2, l: -5, u: 18446744073709551615, s: 2.5, tag: b, flag: true, r: {gte: 5, lt: 10}}
      - {index: {}}
      - {n: [12, 14, 31], p: -0.5, l: 0, tag: a, flag: false}
      - {index: {}}
      - {n: 15, p: 2.25, tag: b}
      - {index: {}}
      - {tag: c}
    status: 200
    match: {errors: false}

scenarios:
  - name: buckets are as wide as the interval, with those between that are empty
    steps:
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":0.0,"doc_count":2},{"key":10.0,"doc_count":2},{"key":20.0,"doc_count":0},{"key":30.0,"doc_count":1}]}}}'
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: p, interval: 0.5}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":-0.5,"doc_count":1},{"key":0.0,"doc_count":0},{"key":0.5,"doc_count":1},{"key":1.0,"doc_count":1},{"key":1.5,"doc_count":0},{"key":2.0,"doc_count":1}]}}}'
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: f, interval: 0.1}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key":0.1,"doc_count":1},{"key":0.2,"doc_count":1}]}}}'
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: l, interval: 5}, aggs: {m: {max: {field: n}}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: -10, doc_count: 1, m: {value: 1}}, {key: -5, doc_count: 1, m: {value: 4}}, {key: 0, doc_count: 1, m: {value: 31}}]}
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {field: s, interval: 1}}}}, status: 200, match: {aggregations.t.buckets: [{key: 1, doc_count: 1}, {key: 2, doc_count: 1}]}}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: u, interval: 1e+19}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '0.0', key: 0, doc_count: 1}, {key_as_string: '1.0E19', key: 1e+19, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 7.5}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 7.5, doc_count: 1}, {key: 15, doc_count: 1}, {key: 22.5, doc_count: 0}, {key: 30, doc_count: 1}]}

  - name: an offset moves the buckets
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, offset: 5}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: -5, doc_count: 2}, {key: 5, doc_count: 1}, {key: 15, doc_count: 1}, {key: 25, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, offset: -3}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: -3, doc_count: 2}, {key: 7, doc_count: 2}, {key: 17, doc_count: 0}, {key: 27, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, offset: 12}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: -8, doc_count: 1}, {key: 2, doc_count: 1}, {key: 12, doc_count: 2}, {key: 22, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, offset: 0.5}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0.5, doc_count: 2}, {key: 10.5, doc_count: 2}, {key: 20.5, doc_count: 0}, {key: 30.5, doc_count: 1}]}

  - name: min_doc_count leaves out small buckets
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, min_doc_count: 1}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}, {key: 30, doc_count: 1}]}
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, min_doc_count: 2}}}}, status: 200, match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}]}}

  - name: bounds extend or cut
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, extended_bounds: {min: -15, max: 45}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: -20, doc_count: 0}
            - {key: -10, doc_count: 0}
            - {key: 0, doc_count: 2}
            - {key: 10, doc_count: 2}
            - {key: 20, doc_count: 0}
            - {key: 30, doc_count: 1}
            - {key: 40, doc_count: 0}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, extended_bounds: {max: 40}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}, {key: 20, doc_count: 0}, {key: 30, doc_count: 1}, {key: 40, doc_count: 0}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, extended_bounds: {min: 10, max: 20}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}, {key: 20, doc_count: 0}, {key: 30, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, query: {match_none: {}}, aggs: {t: {histogram: {field: n, interval: 10, extended_bounds: {min: 0, max: 10}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 0}, {key: 10, doc_count: 0}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, hard_bounds: {min: 10, max: 30}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 10, doc_count: 2}, {key: 20, doc_count: 0}, {key: 30, doc_count: 1}]}
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, hard_bounds: {min: 5, max: 29.9}}}}}, status: 200, match: {aggregations.t.buckets: [{key: 10, doc_count: 2}]}}
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, hard_bounds: {max: 10}}}}}, status: 200, match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}]}}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: zz, interval: 10, extended_bounds: {min: 0, max: 10}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 0}, {key: 10, doc_count: 0}]}

  - name: buckets can be ordered and keyed
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, order: {_key: desc}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 30, doc_count: 1}, {key: 20, doc_count: 0}, {key: 10, doc_count: 2}, {key: 0, doc_count: 2}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, order: {_count: desc}}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}, {key: 30, doc_count: 1}, {key: 20, doc_count: 0}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, order: {m: desc}}, aggs: {m: {avg: {field: p}}}}}}
        status: 200
        match:
          aggregations.t.buckets:
            - {key: 10, doc_count: 2, m: {value: 0.875}}
            - {key: 0, doc_count: 2, m: {value: 0.75}}
            - {key: 30, doc_count: 1, m: {value: -0.5}}
            - {key: 20, doc_count: 0, m: {value: null}}
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, keyed: true}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"0.0":{"key":0.0,"doc_count":2},"10.0":{"key":10.0,"doc_count":2},"20.0":{"key":20.0,"doc_count":0},"30.0":{"key":30.0,"doc_count":1}}}}}'
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: p, interval: 0.5, keyed: true, min_doc_count: 1}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"-0.5":{"key":-0.5,"doc_count":1},"0.5":{"key":0.5,"doc_count":1},"1.0":{"key":1.0,"doc_count":1},"2.0":{"key":2.0,"doc_count":1}}}}}'

  - name: a format writes the keys
    steps:
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, format: '0.00'}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":[{"key_as_string":"0.00","key":0.0,"doc_count":2},{"key_as_string":"10.00","key":10.0,"doc_count":2},{"key_as_string":"20.00","key":20.0,"doc_count":0},{"key_as_string":"30.00","key":30.0,"doc_count":1}]}}}'
      - do: POST /histo-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, format: '$#,##0.0', keyed: true}}}}
        status: 200
        text: '{"aggregations":{"t":{"buckets":{"$0.0":{"key_as_string":"$0.0","key":0.0,"doc_count":2},"$10.0":{"key_as_string":"$10.0","key":10.0,"doc_count":2},"$20.0":{"key_as_string":"$20.0","key":20.0,"doc_count":0},"$30.0":{"key_as_string":"$30.0","key":30.0,"doc_count":1}}}}}'
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: day, interval: 86400000}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: flag, interval: 1}}}}
        status: 200
        match: {aggregations.t.buckets: [{key_as_string: 'false', key: 0, doc_count: 1}, {key_as_string: 'true', key: 1, doc_count: 2}]}

  - name: documents without a value get the one given as missing
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, missing: 50}}}}
        status: 200
        match:
          aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 10, doc_count: 2}, {key: 20, doc_count: 0}, {key: 30, doc_count: 1}, {key: 40, doc_count: 0}, {key: 50, doc_count: 1}]
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, missing: '5.5'}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 3}, {key: 10, doc_count: 2}, {key: 20, doc_count: 0}, {key: 30, doc_count: 1}]}
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {field: zz, interval: 10, missing: 25}}}}, status: 200, match: {aggregations.t.buckets: [{key: 20, doc_count: 5}]}}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: number_format_exception, cause: number_format_exception}
        match: {error.root_cause.0.reason: 'For input string: "x"'}

  - name: a range counts in every bucket that it touches
    steps:
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {field: r, interval: 5}}}}, status: 200, match: {aggregations.t.buckets: [{key: 0, doc_count: 1}, {key: 5, doc_count: 2}, {key: 10, doc_count: 1}]}}

  - name: nothing to count gives no buckets
    steps:
      - {do: 'POST /histo-a/_search?filter_path=aggregations', body: {size: 0, aggs: {t: {histogram: {field: zz, interval: 10}}}}, status: 200, text: '{"aggregations":{"t":{"buckets":[]}}}'}
      - {do: 'POST /histo-a/_search?filter_path=aggregations', body: {size: 0, query: {term: {tag: c}}, aggs: {t: {histogram: {field: n, interval: 10}}}}, status: 200, text: '{"aggregations":{"t":{"buckets":[]}}}'}

  - name: a script gives the values
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {script: "doc['n'].size()", interval: 1}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 1}, {key: 1, doc_count: 3}, {key: 2, doc_count: 0}, {key: 3, doc_count: 1}]}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, script: '_value * 2', interval: 20}}}}
        status: 200
        match: {aggregations.t.buckets: [{key: 0, doc_count: 2}, {key: 20, doc_count: 2}, {key: 40, doc_count: 0}, {key: 60, doc_count: 1}]}

  - name: typed_keys and meta
    steps:
      - do: POST /histo-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 100}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"histogram#t":{"meta":{"x":1},"buckets":[{"key":0.0,"doc_count":4}]}}}'

  - name: a histogram that makes no sense is refused
    steps:
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'interval must be positive, got: 0.0'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 0}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:60] [histogram] failed to parse field [interval]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: '[interval] must be >0 for histogram aggregation [t]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: -1}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:60] [histogram] failed to parse field [interval]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: '[interval] must be >0 for histogram aggregation [t]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: x}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:60] [histogram] failed to parse field [interval]', cause: number_format_exception}
        match: {error.caused_by.reason: 'For input string: "x"'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: null}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: "[1:60] [histogram] interval doesn't support values of type: VALUE_NULL"}
      - {do: POST /histo-a/_search, body: {size: 0, aggs: {t: {histogram: {interval: 1}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Required one of fields [field, script], but none were specified. '}}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 1, min_doc_count: -1}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:78] [histogram] failed to parse field [min_doc_count]', cause: illegal_argument_exception}
        match: {error.caused_by.reason: '[minDocCount] must be greater than or equal to 0. Found [-1] in [t]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 1, extended_bounds: {min: 5, max: 1}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:80] [histogram] failed to parse field [extended_bounds]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:95] [histogram] failed to parse field [extended_bounds]', cause: x_content_parse_exception}
            match:
              error.root_cause.0.reason: 'Failed to build [double_bounds] after last required field arrived'
              error.caused_by.reason: '[1:95] [double_bounds] failed to parse field [max]'
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 1, extended_bounds: {min: x}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:80] [histogram] failed to parse field [extended_bounds]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:87] [histogram] failed to parse field [extended_bounds]', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:87] [double_bounds] failed to parse field [min]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 1, extended_bounds: {foo: 1}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:81] [bounds] unknown field [foo]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:87] [histogram] failed to parse field [extended_bounds]', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:81] [double_bounds] unknown field [foo]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 10, extended_bounds: {min: 0, max: 50}, hard_bounds: {min: 0, max: 40}}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Extended bounds have to be inside hard bounds, hard bounds: [0.0--40.0], extended bounds: [0.0--50.0]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 1, calendar_interval: day}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:62] [histogram] unknown field [calendar_interval]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: tag, interval: 1}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [tag] of type [keyword] is not supported for aggregation [histogram]'}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: title, interval: 1}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: nodv, interval: 1}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: "Can't load fielddata on [nodv] because fielddata is unsupported on fields of type [integer]. Use doc values instead."}
      - do: POST /histo-a/_search
        body: {size: 0, aggs: {t: {histogram: {field: n, interval: 1, order: {zz: asc}}}}}
        error: {type: search_phase_execution_exception, reason: all shards failed, root: aggregation_execution_exception}
        match:
          error.root_cause.0.reason: 'Invalid aggregation order path [zz]. The provided aggregation [zz] either does not exist, or is a pipeline aggregation and cannot be used to sort the buckets.'
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}
