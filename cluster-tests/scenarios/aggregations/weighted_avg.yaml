about: The weighted_avg aggregation.

indices: [weighted-a]

differences:
  - name: wording
    why: What is refused is the same; the message has other words or names another place in the text.
  - name: server-errors
    why: These are mistakes of the client; OpenSearch answers them with a server error (500), and Tandem never does that for a mistake of the client.

before:
  - {do: PUT /weighted-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {n: {type: integer}, w: {type: integer}, tag: {type: keyword}}}}, status: 200}
  - do: POST /weighted-a/_bulk?refresh=true
    lines: [{index: {}}, {n: 1, w: 3, tag: a}, {index: {}}, {n: 5, w: 1}, {index: {}}, {n: [2, 4], w: 2}, {index: {}}, {n: 10}, {index: {}}, {w: 4, tag: b}]
    status: 200
    match: {errors: false}

scenarios:
  - name: every value counts with the weight of its document
    steps:
      - {do: 'POST /weighted-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {weighted_avg: {value: {field: n}, weight: {field: w}}}}}, status: 200, text: '{"aggregations":{"a":{"value":2.5}}}'}
      - {do: POST /weighted-a/_search, body: {size: 0, aggs: {a: {weighted_avg: {value: {field: n, missing: 20}, weight: {field: w, missing: 1}}}}}, status: 200, close: {aggregations.a.value: 8.461538461538462}}
      - do: POST /weighted-a/_search?filter_path=aggregations
        body: {size: 0, aggs: {a: {weighted_avg: {value: {field: n}, weight: {field: w}, format: '0.00'}}}}
        status: 200
        text: '{"aggregations":{"a":{"value":2.5,"value_as_string":"2.50"}}}'
      - do: POST /weighted-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, query: {term: {tag: b}}, aggs: {a: {weighted_avg: {value: {field: n}, weight: {field: w}}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"weighted_avg#a":{"meta":{"x":1},"value":null}}}'
      - {do: 'POST /weighted-a/_search?filter_path=aggregations', body: {size: 0, aggs: {a: {weighted_avg: {value: {field: zz}, weight: {field: w}}}}}, status: 200, text: '{"aggregations":{"a":{"value":null}}}'}

  - name: a script can give the values
    steps:
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {value: {script: "doc['n'].size()"}, weight: {field: w}}}}}
        status: 200
        match: {aggregations.a: {value: 0.8}}

  - name: weights that make no sense are refused
    steps:
      - {do: 'POST /weighted-a/_doc?refresh=true', body: {n: 1, w: [1, 2]}, status: 201}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {value: {field: n}, weight: {field: w}}}}}
        error: {type: search_phase_execution_exception, reason: all shards failed, root: aggregation_execution_exception}
        match: {error.root_cause.0.reason: Encountered more than one weight for a single document. Use a script to combine multiple weights-per-doc into a single value.}
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500}}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {value: {field: n}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Required [weight]'}}
          opensearch:
            status: 400
            error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
            match: {error.root_cause.0.reason: 'Could not find field name [weight] in multiValuesSource'}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {weight: {field: n}}}}}
        types: {error.reason: string}
        differs: {name: server-errors, tandem: {status: 400}, opensearch: {status: 500, match: {error.root_cause.0.type: null_pointer_exception}}}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {field: n}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Required [value]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:40] [weighted_avg] unknown field [field]'}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {value: {field: tag}, weight: {field: w}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Field [tag] of type [keyword] is not supported for aggregation [weighted_avg]'}}
          opensearch:
            status: 400
            error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
            match: {error.root_cause.0.reason: 'Expected numeric type on field [tag], but got [keyword]'}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {value: {}, weight: {field: w}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: 'Required one of fields [field, script], but none were specified. '}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:49] [weighted_avg] failed to parse field [value]', cause: illegal_argument_exception}
            match: {error.caused_by.reason: '[field] and [script] cannot both be null.  Please specify one or the other.'}
      - do: POST /weighted-a/_search
        body: {size: 0, aggs: {a: {weighted_avg: {value: {foo: 1}, weight: {field: w}}}}}
        differs:
          name: wording
          tandem: {status: 400, match: {error.root_cause.0.reason: '[1:49] [weighted_avg] unknown field [foo]'}}
          opensearch:
            status: 400
            error: {type: x_content_parse_exception, reason: '[1:55] [weighted_avg] failed to parse field [value]', cause: x_content_parse_exception}
            match: {error.root_cause.0.reason: '[1:49] [field_config] unknown field [foo]'}
