about: The cumulative_sum, derivative, moving_fn, moving_avg and serial_diff pipeline aggregations.

indices: [series-a]

differences:
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.

before:
  - {do: PUT /series-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {tag: {type: keyword}, n: {type: integer}, m: {type: integer}, day: {type: date}}}}, status: 200}
  - do: POST /series-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - {tag: a, n: 1, m: 10, day: '2024-01-01'}
      - {index: {}}
      - {tag: b, n: 1, m: 20, day: '2024-01-01'}
      - {index: {}}
      - {tag: a, n: 2, m: 5, day: '2024-01-02'}
      - {index: {}}
      - {tag: c, n: 4, m: 15, day: '2024-01-04'}
      - {index: {}}
      - {tag: a, n: 5, m: 50, day: '2024-01-05'}
    status: 200
    match: {errors: false}

scenarios:
  - name: a cumulative sum goes on over empty buckets
    steps:
      - do: POST /series-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {s: {sum: {field: m}}, c: {cumulative_sum: {buckets_path: s}}}}}}
        status: 200
        text: '{"aggregations":{"h":{"buckets":[{"key":1.0,"doc_count":2,"s":{"value":30.0},"c":{"value":30.0}},{"key":2.0,"doc_count":1,"s":{"value":5.0},"c":{"value":35.0}},{"key":3.0,"doc_count":0,"s":{"value":0.0},"c":{"value":35.0}},{"key":4.0,"doc_count":1,"s":{"value":15.0},"c":{"value":50.0}},{"key":5.0,"doc_count":1,"s":{"value":50.0},"c":{"value":100.0}}]}}}'
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 1}
              aggs: {s: {avg: {field: m}}, c: {cumulative_sum: {buckets_path: s}}, d: {cumulative_sum: {buckets_path: _count, format: '0.0'}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 15}, c: {value: 15}, d: {value: 2, value_as_string: '2.0'}}
            - {key: 2, doc_count: 1, s: {value: 5}, c: {value: 20}, d: {value: 3, value_as_string: '3.0'}}
            - {key: 3, doc_count: 0, s: {value: null}, c: {value: 20}, d: {value: 3, value_as_string: '3.0'}}
            - {key: 4, doc_count: 1, s: {value: 15}, c: {value: 35}, d: {value: 4, value_as_string: '4.0'}}
            - {key: 5, doc_count: 1, s: {value: 50}, c: {value: 85}, d: {value: 5, value_as_string: '5.0'}}

  - name: a derivative is the difference from the bucket before
    steps:
      - do: POST /series-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {s: {sum: {field: m}}, d: {derivative: {buckets_path: s}}}}}}
        status: 200
        text: '{"aggregations":{"h":{"buckets":[{"key":1.0,"doc_count":2,"s":{"value":30.0}},{"key":2.0,"doc_count":1,"s":{"value":5.0},"d":{"value":-25.0}},{"key":3.0,"doc_count":0,"s":{"value":0.0},"d":{"value":null}},{"key":4.0,"doc_count":1,"s":{"value":15.0},"d":{"value":null}},{"key":5.0,"doc_count":1,"s":{"value":50.0},"d":{"value":35.0}}]}}}'
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 1}
              aggs: {s: {avg: {field: m}}, d: {derivative: {buckets_path: s}}, e: {derivative: {buckets_path: s, gap_policy: insert_zeros}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 15}}
            - {key: 2, doc_count: 1, s: {value: 5}, d: {value: -10}, e: {value: -10}}
            - {key: 3, doc_count: 0, s: {value: null}, d: {value: null}, e: {value: -5}}
            - {key: 4, doc_count: 1, s: {value: 15}, d: {value: null}, e: {value: 15}}
            - {key: 5, doc_count: 1, s: {value: 50}, d: {value: 35}, e: {value: 35}}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {date_histogram: {field: day, calendar_interval: day}, aggs: {d: {derivative: {buckets_path: _count, unit: '1h'}}}}}}
        status: 200
        match:
          aggregations.h.buckets.0: {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
          aggregations.h.buckets.1.key_as_string: '2024-01-02T00:00:00.000Z'
          aggregations.h.buckets.1.key: 1704153600000
          aggregations.h.buckets.1.doc_count: 1
          aggregations.h.buckets.1.d.value: -1
          aggregations.h.buckets.2.key_as_string: '2024-01-03T00:00:00.000Z'
          aggregations.h.buckets.2.key: 1704240000000
          aggregations.h.buckets.2.doc_count: 0
          aggregations.h.buckets.2.d.value: -1
          aggregations.h.buckets.3.key_as_string: '2024-01-04T00:00:00.000Z'
          aggregations.h.buckets.3.key: 1704326400000
          aggregations.h.buckets.3.doc_count: 1
          aggregations.h.buckets.3.d.value: 1
          aggregations.h.buckets.4: {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1, d: {value: 0, normalized_value: 0}}
        close:
          aggregations.h.buckets.1.d.normalized_value: -0.041666666666666664
          aggregations.h.buckets.2.d.normalized_value: -0.041666666666666664
          aggregations.h.buckets.3.d.normalized_value: 0.041666666666666664
        length: {aggregations.h.buckets: 5}
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h: {date_histogram: {field: day, calendar_interval: day}, aggs: {d: {derivative: {buckets_path: _count}}, e: {derivative: {buckets_path: d, format: '0.0'}}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key_as_string: '2024-01-01T00:00:00.000Z', key: 1704067200000, doc_count: 2}
            - {key_as_string: '2024-01-02T00:00:00.000Z', key: 1704153600000, doc_count: 1, d: {value: -1}}
            - {key_as_string: '2024-01-03T00:00:00.000Z', key: 1704240000000, doc_count: 0, d: {value: -1}, e: {value: null}}
            - {key_as_string: '2024-01-04T00:00:00.000Z', key: 1704326400000, doc_count: 1, d: {value: 1}, e: {value: null}}
            - {key_as_string: '2024-01-05T00:00:00.000Z', key: 1704412800000, doc_count: 1, d: {value: 0}, e: {value: -1, value_as_string: '-1.0'}}

  - name: moving functions look at the buckets before
    steps:
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 1}
              aggs: {s: {sum: {field: m}}, f: {moving_fn: {buckets_path: s, window: 2, script: MovingFunctions.unweightedAvg(values)}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 30}, f: {value: null}}
            - {key: 2, doc_count: 1, s: {value: 5}, f: {value: 30}}
            - {key: 3, doc_count: 0, s: {value: 0}}
            - {key: 4, doc_count: 1, s: {value: 15}, f: {value: 17.5}}
            - {key: 5, doc_count: 1, s: {value: 50}, f: {value: 10}}
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 1}
              aggs:
                s: {sum: {field: m}}
                f: {moving_fn: {buckets_path: s, window: 2, shift: 1, script: MovingFunctions.sum(values)}}
                g: {moving_fn: {buckets_path: s, window: 3, script: MovingFunctions.max(values)}}
                h: {moving_fn: {buckets_path: s, window: 2, script: values.length}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 30}, f: {value: 30}, g: {value: null}, h: {value: 0}}
            - {key: 2, doc_count: 1, s: {value: 5}, f: {value: 35}, g: {value: 30}, h: {value: 1}}
            - {key: 3, doc_count: 0, s: {value: 0}}
            - {key: 4, doc_count: 1, s: {value: 15}, f: {value: 20}, g: {value: 30}, h: {value: 2}}
            - {key: 5, doc_count: 1, s: {value: 50}, f: {value: 65}, g: {value: 30}, h: {value: 2}}
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 1}
              aggs:
                s: {sum: {field: m}}
                f: {moving_fn: {buckets_path: s, window: 3, gap_policy: insert_zeros, script: 'MovingFunctions.stdDev(values, MovingFunctions.unweightedAvg(values))'}}
                g: {moving_fn: {buckets_path: s, window: 3, script: MovingFunctions.linearWeightedAvg(values)}}
                h: {moving_fn: {buckets_path: s, window: 3, script: 'MovingFunctions.ewma(values, 0.5)'}}
        status: 200
        match:
          aggregations.h.buckets.0: {key: 1, doc_count: 2, s: {value: 30}, f: {value: null}, g: {value: null}, h: {value: null}}
          aggregations.h.buckets.1: {key: 2, doc_count: 1, s: {value: 5}, f: {value: 0}, g: {value: 15}, h: {value: 30}}
          aggregations.h.buckets.2: {key: 3, doc_count: 0, s: {value: 0}, f: {value: 12.5}}
          aggregations.h.buckets.3.key: 4
          aggregations.h.buckets.3.doc_count: 1
          aggregations.h.buckets.3.s: {value: 15}
          aggregations.h.buckets.3.g: {value: 10}
          aggregations.h.buckets.3.h: {value: 17.5}
          aggregations.h.buckets.4.key: 5
          aggregations.h.buckets.4.doc_count: 1
          aggregations.h.buckets.4.s: {value: 50}
          aggregations.h.buckets.4.h: {value: 16.25}
        close:
          aggregations.h.buckets.3.f.value: 13.123346456686352
          aggregations.h.buckets.4.f.value: 6.236095644623235
          aggregations.h.buckets.4.g.value: 12.142857142857142
        length: {aggregations.h.buckets: 5}

  - name: moving_avg has models
    steps:
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {s: {sum: {field: m}}, f: {moving_avg: {buckets_path: s}}}}}}
        status: 200
        match:
          aggregations.h.buckets.0: {key: 1, doc_count: 2, s: {value: 30}}
          aggregations.h.buckets.1: {key: 2, doc_count: 1, s: {value: 5}, f: {value: 30}}
          aggregations.h.buckets.2: {key: 3, doc_count: 0, s: {value: 0}}
          aggregations.h.buckets.3: {key: 4, doc_count: 1, s: {value: 15}, f: {value: 17.5}}
          aggregations.h.buckets.4.key: 5
          aggregations.h.buckets.4.doc_count: 1
          aggregations.h.buckets.4.s: {value: 50}
        close: {aggregations.h.buckets.4.f.value: 16.666666666666668}
        length: {aggregations.h.buckets: 5}
      - do: POST /series-a/_search
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 1}
              aggs:
                s: {sum: {field: m}}
                f: {moving_avg: {buckets_path: s, window: 2, model: linear}}
                g: {moving_avg: {buckets_path: s, window: 3, model: ewma, settings: {alpha: 0.5}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 30}}
            - {key: 2, doc_count: 1, s: {value: 5}, f: {value: 15}, g: {value: 30}}
            - {key: 3, doc_count: 0, s: {value: 0}}
            - {key: 4, doc_count: 1, s: {value: 15}, f: {value: 10}, g: {value: 17.5}}
            - {key: 5, doc_count: 1, s: {value: 50}, f: {value: 8.75}, g: {value: 16.25}}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {s: {sum: {field: m}}, f: {moving_avg: {buckets_path: s, window: 2, predict: 2}}}}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 30}}
            - {key: 2, doc_count: 1, s: {value: 5}, f: {value: 30}}
            - {key: 3, doc_count: 0, s: {value: 0}}
            - {key: 4, doc_count: 1, s: {value: 15}, f: {value: 17.5}}
            - {key: 5, doc_count: 1, s: {value: 50}, f: {value: 10}}
            - {key: 6, doc_count: 0, f: {value: 32.5}}
            - {key: 7, doc_count: 0, f: {value: 32.5}}

  - name: serial_diff looks back by its lag
    steps:
      - do: POST /series-a/_search
        body:
          size: 0
          aggs: {h: {histogram: {field: n, interval: 1}, aggs: {s: {sum: {field: m}}, d: {serial_diff: {buckets_path: s, lag: 2}}, e: {serial_diff: {buckets_path: s}}}}}
        status: 200
        match:
          aggregations.h.buckets:
            - {key: 1, doc_count: 2, s: {value: 30}}
            - {key: 2, doc_count: 1, s: {value: 5}, e: {value: -25}}
            - {key: 3, doc_count: 0, s: {value: 0}}
            - {key: 4, doc_count: 1, s: {value: 15}, d: {value: 10}}
            - {key: 5, doc_count: 1, s: {value: 50}, e: {value: 35}}

  - name: typed_keys and meta
    steps:
      - do: POST /series-a/_search?filter_path=aggregations&typed_keys=true
        body:
          size: 0
          aggs:
            h:
              histogram: {field: n, interval: 3}
              aggs: {s: {sum: {field: m}}, a: {cumulative_sum: {buckets_path: s}, meta: {x: 1}}, b: {derivative: {buckets_path: s}}, c: {serial_diff: {buckets_path: s}}}
        status: 200
        text: '{"aggregations":{"histogram#h":{"buckets":[{"key":0.0,"doc_count":3,"sum#s":{"value":35.0},"simple_value#a":{"meta":{"x":1},"value":35.0}},{"key":3.0,"doc_count":2,"sum#s":{"value":65.0},"simple_value#a":{"meta":{"x":1},"value":100.0},"derivative#b":{"value":30.0},"simple_value#c":{"value":30.0}}]}}}'

  - name: typed_keys of moving functions
    steps:
      - do: POST /series-a/_search?filter_path=aggregations&typed_keys=true
        body:
          size: 0
          aggs: {h: {histogram: {field: n, interval: 3}, aggs: {s: {sum: {field: m}}, d: {moving_fn: {buckets_path: s, window: 1, script: MovingFunctions.max(values)}}}}}
        status: 200
        text: '{"aggregations":{"histogram#h":{"buckets":[{"key":0.0,"doc_count":3,"sum#s":{"value":35.0},"simple_value#d":{"value":null}},{"key":3.0,"doc_count":2,"sum#s":{"value":65.0},"simple_value#d":{"value":35.0}}]}}}'

  - name: a lag may be longer than the series
    steps:
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {serial_diff: {buckets_path: _count, lag: 100}}}}}}
        status: 200
        match: {aggregations.h.buckets: [{key: 1, doc_count: 2}, {key: 2, doc_count: 1}, {key: 3, doc_count: 0}, {key: 4, doc_count: 1}, {key: 5, doc_count: 1}]}

  - name: pipelines along a histogram that make no sense are refused
    steps:
      - do: POST /series-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {cumulative_sum: {buckets_path: _count}}}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: 'Validation Failed: 1: cumulative_sum aggregation [c] must have a histogram, date_histogram or auto_date_histogram as parent;'
      - do: POST /series-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {derivative: {buckets_path: _count}}}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: 'Validation Failed: 1: derivative aggregation [c] must have a histogram, date_histogram or auto_date_histogram as parent;'
      - do: POST /series-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {moving_fn: {buckets_path: _count, window: 2, script: MovingFunctions.max(values)}}}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: 'Validation Failed: 1: moving_fn aggregation [c] must have a histogram, date_histogram or auto_date_histogram as parent;'
      - do: POST /series-a/_search
        body: {size: 0, aggs: {t: {terms: {field: tag}, aggs: {c: {serial_diff: {buckets_path: _count}}}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: 'Validation Failed: 1: serial_diff aggregation [c] must have a histogram, date_histogram or auto_date_histogram as parent;'
      - do: POST /series-a/_search
        body: {size: 0, aggs: {c: {cumulative_sum: {buckets_path: _count}}}}
        status: 400
        error:
          type: action_request_validation_exception
          reason: "Validation Failed: 1: cumulative_sum aggregation [c] must have a histogram, date_histogram or auto_date_histogram as parent but doesn't have a parent;"
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1, min_doc_count: 1}, aggs: {c: {cumulative_sum: {buckets_path: _count}}}}}}
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: parent histogram of cumulative_sum aggregation [c] must have min_doc_count of 0;'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {cumulative_sum: {}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Missing required field [buckets_path] for aggregation [c]'}}
          opensearch:
            status: 400
            error: {type: illegal_argument_exception, reason: 'Required [buckets_path]'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {cumulative_sum: {buckets_path: zz}}}}}}
        status: 400
        error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: No aggregation found for path [zz];'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {cumulative_sum: {buckets_path: _count, gap_policy: skip}}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:118] [cumulative_sum] unknown field [gap_policy]'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {derivative: {buckets_path: _count, unit: foo}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'failed to parse setting [DerivativePipelineAggregationBuilder.unit] with value [foo] as a time value: unit is missing or unrecognized'}}
          opensearch:
            status: 400
            match:
              error.type: search_phase_execution_exception
              error.reason: ''
              error.caused_by.type: illegal_argument_exception
              error.caused_by.reason: 'failed to parse setting [DerivativePipelineAggregationBuilder.unit] with value [foo] as a time value: unit is missing or unrecognized'
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {derivative: {buckets_path: _count, gap_policy: foo}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Invalid gap policy: [foo], accepted values: [insert_zeros, skip]'}}
          opensearch:
            status: 400
            error: {type: parsing_exception, reason: 'Invalid gap policy: [foo], accepted values: [insert_zeros, skip]'}
            match: {error.col: 127}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {serial_diff: {buckets_path: _count, lag: 0}}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Lag must be a positive, non-zero integer.  Value supplied was0'}}
          opensearch:
            status: 400
            error: {type: parsing_exception, reason: 'Lag must be a positive, non-zero integer.  Value supplied was0 in [c]: [lag].'}
            match: {error.col: 121}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {moving_fn: {buckets_path: _count, script: MovingFunctions.max(values)}}}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Required [window]'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {moving_fn: {buckets_path: _count, window: 0, script: MovingFunctions.max(values)}}}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:133] [moving_fn] failed to parse field [script]', cause: x_content_parse_exception}
        match: {error.caused_by.caused_by.reason: '[window] must be a positive, non-zero integer.'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {moving_fn: {buckets_path: _count, window: 2}}}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Required [script]'}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {moving_avg: {buckets_path: _count, model: foo}}}}}}
        status: 400
        error: {type: parsing_exception, reason: 'no [moving_avg_model] registered for [foo]'}
        match: {error.col: 127}
      - do: POST /series-a/_search
        body: {size: 0, aggs: {h: {histogram: {field: n, interval: 1}, aggs: {c: {moving_avg: {buckets_path: _count, window: 0}}}}}}
        status: 400
        error: {type: parsing_exception, reason: '[window] value must be a positive, non-zero integer.  Value supplied was [null] in [c].'}
        match: {error.col: 123}
