about: The avg, sum, min, max, value_count and stats aggregations.

indices: [metric-a, metric-b]

before:
  - do: PUT /metric-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          n: {type: integer}
          p: {type: double}
          f: {type: float}
          h: {type: half_float}
          s: {type: scaled_float, scaling_factor: 100}
          l: {type: long}
          u: {type: unsigned_long}
          tag: {type: keyword}
          day: {type: date}
          'nano': {type: date_nanos}
          month: {type: date, format: yyyy/MM}
          flag: {type: boolean}
          at: {type: ip}
          title: {type: text}
          geo: {type: geo_point}
          r: {type: integer_range}
    status: 200
  - do: POST /metric-a/_bulk?refresh=true
    lines:
      - {index: {}}
      - n: 1
        p: 0.1
        f: 200.3
        h: 0.1
        s: 1.23
        l: 9007199254740993
        u: 18446744073709551615
        tag: a
        day: '2024-01-01'
        'nano': '2024-01-01T00:00:00.000000001Z'
        month: '2024/01'
        flag: true
        at: '10.0.0.1'
        title: x
        geo: '1,2'
        r: {gte: 1}
      - {index: {}}
      - {n: [2, 2, 6], p: 0.2, f: 0.1, h: 1, s: 4, l: 1, u: 1, tag: [a, b], day: '2024-01-03', month: '2024/03', flag: false}
      - {index: {}}
      - {n: -10, p: 0.3, tag: c}
      - {index: {}}
      - {tag: d}
    status: 200
    match: {errors: false}

scenarios:
  - name: every value of a document counts
    steps:
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {avg: {field: n}}}}, status: 200, text: '{"aggregations":{"a":{"value":0.2}}}'}
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {sum: {field: n}}}}, status: 200, text: '{"aggregations":{"a":{"value":1.0}}}'}
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {min: {field: n}}}}, status: 200, text: '{"aggregations":{"a":{"value":-10.0}}}'}
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {max: {field: n}}}}, status: 200, text: '{"aggregations":{"a":{"value":6.0}}}'}
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {value_count: {field: n}}}}, status: 200, text: '{"aggregations":{"a":{"value":5}}}'}
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {stats: {field: n}}}}, status: 200, text: '{"aggregations":{"a":{"count":5,"min":-10.0,"max":6.0,"avg":0.2,"sum":1.0}}}'}

  - name: sums carry along what rounding would lose
    steps:
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {sum: {field: p}}, b: {avg: {field: p}}, c: {stats: {field: p}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":0.6},"b":{"value":0.19999999999999998},"c":{"count":3,"min":0.1,"max":0.3,"avg":0.19999999999999998,"sum":0.6}}}'
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {sum: {field: f}}, b: {max: {field: f}}, c: {min: {field: h}}, d: {sum: {field: s}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":200.40000305324793},"b":{"value":200.3000030517578},"c":{"value":0.0999755859375},"d":{"value":5.23}}}'
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {max: {field: l}}, b: {sum: {field: l}}, c: {max: {field: u}}, d: {avg: {field: u}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":9.007199254740992E15},"b":{"value":9.007199254740992E15},"c":{"value":1.8446744073709552E19,"value_as_string":"1.8446744073709552E19"},"d":{"value":9.223372036854776E18,"value_as_string":"9.223372036854776E18"}}}'

  - name: dates come with their text
    steps:
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {min: {field: day}}, b: {max: {field: day}}, c: {avg: {field: day}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":1.7040672E12,"value_as_string":"2024-01-01T00:00:00.000Z"},"b":{"value":1.70424E12,"value_as_string":"2024-01-03T00:00:00.000Z"},"c":{"value":1.7041536E12,"value_as_string":"2024-01-02T00:00:00.000Z"}}}'
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {sum: {field: day}}, b: {value_count: {field: day}}, c: {max: {field: month}}, d: {max: {field: 'nano'}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":3.4083072E12,"value_as_string":"2078-01-02T00:00:00.000Z"},"b":{"value":2},"c":{"value":1.7092512E12,"value_as_string":"2024/03"},"d":{"value":1.7040672E12,"value_as_string":"2024-01-01T00:00:00.000Z"}}}'
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {stats: {field: day}}}}
        status: 200
        text: '{"aggregations":{"a":{"count":2,"min":1.7040672E12,"max":1.70424E12,"avg":1.7041536E12,"sum":3.4083072E12,"min_as_string":"2024-01-01T00:00:00.000Z","max_as_string":"2024-01-03T00:00:00.000Z","avg_as_string":"2024-01-02T00:00:00.000Z","sum_as_string":"2078-01-02T00:00:00.000Z"}}}'

  - name: booleans are numbers
    steps:
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {avg: {field: flag}}, b: {sum: {field: flag}}, c: {max: {field: flag}}, d: {value_count: {field: flag}}, e: {stats: {field: flag}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":0.5,"value_as_string":"true"},"b":{"value":1.0,"value_as_string":"true"},"c":{"value":1.0,"value_as_string":"true"},"d":{"value":2},"e":{"count":2,"min":0.0,"max":1.0,"avg":0.5,"sum":1.0,"min_as_string":false,"max_as_string":true,"avg_as_string":true,"sum_as_string":true}}}'

  - name: values of any kind are counted
    steps:
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {value_count: {field: tag}}, b: {value_count: {field: at}}, c: {value_count: {field: geo}}, d: {value_count: {field: r}}}}
        status: 200
        match: {aggregations.a: {value: 5}, aggregations.b: {value: 1}, aggregations.c: {value: 1}, aggregations.d: {value: 1}}

  - name: a format writes the value beside it
    steps:
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {avg: {field: n, format: '0.00'}}}}, status: 200, text: '{"aggregations":{"a":{"value":0.2,"value_as_string":"0.20"}}}'}
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {max: {field: day, format: yyyy}}, b: {sum: {field: n, format: '#,##0.0 km'}}, c: {stats: {field: n, format: '0.0'}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":1.70424E12,"value_as_string":"2024"},"b":{"value":1.0,"value_as_string":"1.0 km"},"c":{"count":5,"min":-10.0,"max":6.0,"avg":0.2,"sum":1.0,"min_as_string":"-10.0","max_as_string":"6.0","avg_as_string":"0.2","sum_as_string":"1.0"}}}'
      - {do: 'POST /metric-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {value_count: {field: n, format: '0.00'}}}}, status: 200, text: '{"aggregations":{"a":{"value":5}}}'}

  - name: without values avg, min and max are null, and sum and value_count 0
    steps:
      - do: POST /metric-a/_search?filter_path=aggregations
        body:
          size: 0
          query: {term: {tag: d}}
          aggs: {a: {avg: {field: n}}, b: {sum: {field: n}}, c: {min: {field: n}}, d: {max: {field: n}}, e: {value_count: {field: n}}, f: {stats: {field: n}}}
        status: 200
        text: '{"aggregations":{"a":{"value":null},"b":{"value":0.0},"c":{"value":null},"d":{"value":null},"e":{"value":0},"f":{"count":0,"min":null,"max":null,"avg":null,"sum":0.0}}}'
      - do: POST /metric-a/_search?filter_path=aggregations
        body:
          size: 0
          aggs: {a: {avg: {field: zz}}, b: {sum: {field: zz}}, c: {min: {field: zz}}, d: {max: {field: zz}}, e: {value_count: {field: zz}}, f: {stats: {field: zz}}}
        status: 200
        text: '{"aggregations":{"a":{"value":null},"b":{"value":0.0},"c":{"value":null},"d":{"value":null},"e":{"value":0},"f":{"count":0,"min":null,"max":null,"avg":null,"sum":0.0}}}'
      - do: POST /metric-a/_search?filter_path=aggregations
        body: {size: 0, query: {match_none: {}}, aggs: {a: {max: {field: day}}, b: {stats: {field: day}}, c: {avg: {field: n, format: '0.0'}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":null},"b":{"count":0,"min":null,"max":null,"avg":null,"sum":0.0},"c":{"value":null}}}'

  - name: documents without a value get the one given as missing
    steps:
      - do: POST /metric-a/_search
        body:
          size: 0
          aggs:
            a: {avg: {field: n, missing: 9}}
            b: {sum: {field: n, missing: 0.5}}
            c: {min: {field: n, missing: '-20'}}
            d: {value_count: {field: n, missing: 1}}
            e: {max: {field: zz, missing: 7}}
            f: {max: {field: day, missing: '2025-01-01'}}
        status: 200
        match:
          aggregations.b: {value: 1.5}
          aggregations.c: {value: -20}
          aggregations.d: {value: 6}
          aggregations.e: {value: 7}
          aggregations.f: {value: 1735689600000, value_as_string: '2025-01-01T00:00:00.000Z'}
        close: {aggregations.a.value: 1.6666666666666667}
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {avg: {field: n, missing: x}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: number_format_exception, cause: number_format_exception}
        match: {error.root_cause.0.reason: 'For input string: "x"'}

  - name: typed_keys and meta
    steps:
      - do: POST /metric-a/_search?filter_path=aggregations&typed_keys=true
        body:
          size: 0
          aggs: {a: {avg: {field: n}, meta: {x: 1}}, b: {sum: {field: n}}, c: {min: {field: n}}, d: {max: {field: n}}, e: {value_count: {field: n}}, f: {stats: {field: n}}}
        status: 200
        text: '{"aggregations":{"avg#a":{"meta":{"x":1},"value":0.2},"sum#b":{"value":1.0},"min#c":{"value":-10.0},"max#d":{"value":6.0},"value_count#e":{"value":5},"stats#f":{"count":5,"min":-10.0,"max":6.0,"avg":0.2,"sum":1.0}}}'

  - name: several shards are one
    steps:
      - {do: PUT /metric-b, body: {settings: {number_of_replicas: 0, number_of_shards: 3}, mappings: {properties: {n: {type: long}}}}, status: 200}
      - {do: 'POST /metric-b/_bulk?refresh=true', lines: [{index: {}}, {n: 5}, {index: {}}, {n: 7}, {index: {}}, {n: 100}, {index: {}}, {n: 1}], status: 200}
      - do: POST /metric-a,metric-b/_search
        body: {size: 0, aggs: {a: {avg: {field: n}}, b: {sum: {field: n}}, c: {min: {field: n}}, d: {max: {field: n}}, e: {value_count: {field: n}}, f: {stats: {field: n}}}}
        status: 200
        match:
          aggregations.b: {value: 114}
          aggregations.c: {value: -10}
          aggregations.d: {value: 100}
          aggregations.e: {value: 9}
          aggregations.f.count: 9
          aggregations.f.min: -10
          aggregations.f.max: 100
          aggregations.f.sum: 114
        close: {aggregations.a.value: 12.666666666666666, aggregations.f.avg: 12.666666666666666}

  - name: a script gives the values
    steps:
      - do: POST /metric-a/_search
        body:
          size: 0
          aggs:
            a: {avg: {script: "doc['n'].size()"}}
            b: {sum: {field: n, script: '_value * 2'}}
            c: {max: {field: n, script: {source: '_value * params.k', params: {k: -1}}}}
        status: 200
        match: {aggregations.a: {value: 1.25}, aggregations.b: {value: 2}, aggregations.c: {value: 10}}
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {avg: {script: 'doc['}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: script_exception}
        match: {error.root_cause.0.reason: compile error}

  - name: metrics of fields without numbers are refused
    steps:
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {avg: {field: tag}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [tag] of type [keyword] is not supported for aggregation [avg]'}
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {sum: {field: at}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [at] of type [ip] is not supported for aggregation [sum]'}
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {max: {field: title}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {value_count: {field: title}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match:
          error.root_cause.0.reason: 'Text fields are not optimised for operations that require per-document field data like aggregations and sorting, so these operations are disabled by default. Please use a keyword field instead. Alternatively, set fielddata=true on [title] in order to load field data by uninverting the inverted index. Note that this can use significant memory.'
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {min: {field: geo}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [geo] of type [geo_point] is not supported for aggregation [min]'}
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {stats: {field: r}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [r] of type [integer_range] is not supported for aggregation [stats]'}

  - name: metrics must have a field and known parameters
    steps:
      - {do: POST /metric-a/_search, body: {size: 0, aggs: {a: {avg: {}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Required one of fields [field, script], but none were specified. '}}
      - {do: POST /metric-a/_search, body: {size: 0, aggs: {a: {avg: {field: n, foo: 1}}}}, status: 400, error: {type: x_content_parse_exception, reason: '[1:43] [avg] unknown field [foo]'}}
      - {do: POST /metric-a/_search, body: {size: 0, aggs: {a: {value_count: {foo: 1}}}}, status: 400, error: {type: x_content_parse_exception, reason: '[1:39] [value_count] unknown field [foo]'}}
      - {do: POST /metric-a/_search, body: {size: 0, aggs: {a: {max: {field: n, size: 1}}}}, status: 400, error: {type: x_content_parse_exception, reason: '[1:43] [max] unknown field [size]'}}
      - do: POST /metric-a/_search
        body: {size: 0, aggs: {a: {sum: {field: day, format: foo}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Invalid format: [foo]: Unknown pattern letter: f'}
