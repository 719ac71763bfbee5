about: The scripted_metric aggregation.

indices: [scripted-a]

before:
  - {do: PUT /scripted-a, body: {settings: {number_of_replicas: 0, number_of_shards: 2}, mappings: {properties: {n: {type: integer}, tag: {type: keyword}}}}, status: 200}
  - {do: 'POST /scripted-a/_bulk?refresh=true', lines: [{index: {}}, {n: 1, tag: a}, {index: {}}, {n: 2, tag: b}, {index: {}}, {n: 4, tag: a}], status: 200, match: {errors: false}}

scenarios:
  - name: documents are mapped, the states of the shards combined and reduced
    steps:
      - do: POST /scripted-a/_search?filter_path=aggregations
        body:
          size: 0
          aggs:
            s:
              scripted_metric:
                init_script: state.t = 0
                map_script: "state.t += doc['n'].value"
                combine_script: return state.t
                reduce_script: 'def t = 0; for (s in states) { if (s != null) { t += s } } return t'
        status: 200
        text: '{"aggregations":{"s":{"value":7}}}'
      - do: POST /scripted-a/_search
        body:
          size: 0
          aggs:
            s:
              scripted_metric:
                params: {k: 10}
                init_script: state.t = 0
                map_script: "state.t += doc['n'].value * params.k"
                combine_script: return state.t
                reduce_script: "def t = 0; for (s in states) { if (s != null) { t += s } } return ['sum': t, 'list': [1, 'a']]"
        status: 200
        match: {aggregations.s: {value: {sum: 70, list: [1, a]}}}
      - do: POST /scripted-a/_search
        body:
          size: 0
          aggs:
            t:
              terms: {field: tag}
              aggs:
                s:
                  scripted_metric:
                    init_script: state.t = 0
                    map_script: "state.t += doc['n'].value"
                    combine_script: return state.t
                    reduce_script: 'def t = 0; for (s in states) { if (s != null) { t += s } } return t'
        status: 200
        match:
          aggregations.t: {doc_count_error_upper_bound: 0, sum_other_doc_count: 0, buckets: [{key: a, doc_count: 2, s: {value: 5}}, {key: b, doc_count: 1, s: {value: 2}}]}
      - do: POST /scripted-a/_search?filter_path=aggregations&typed_keys=true
        body: {size: 0, aggs: {s: {scripted_metric: {map_script: state.t = 1, combine_script: return 1, reduce_script: return 5}, meta: {x: 1}}}}
        status: 200
        text: '{"aggregations":{"scripted_metric#s":{"meta":{"x":1},"value":5}}}'

  - name: scripts that are missing or wrong are refused
    steps:
      - do: POST /scripted-a/_search
        body: {size: 0, aggs: {s: {scripted_metric: {}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Required [map_script]'}
      - do: POST /scripted-a/_search
        body: {size: 0, aggs: {s: {scripted_metric: {map_script: state.a = 1}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: '[combineScript] must not be null: [s]'}
      - do: POST /scripted-a/_search
        body: {size: 0, aggs: {s: {scripted_metric: {map_script: state.a = 1, combine_script: return 1}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception, cause: illegal_argument_exception}
        match: {error.root_cause.0.reason: '[reduceScript] must not be null: [s]'}
      - do: POST /scripted-a/_search
        body: {size: 0, aggs: {s: {scripted_metric: {map_script: state., combine_script: return 1, reduce_script: return 1}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: script_exception}
        match: {error.root_cause.0.reason: compile error}
      - do: POST /scripted-a/_search
        body: {size: 0, aggs: {s: {scripted_metric: {map_script: state.a = 1, combine_script: return 1, reduce_script: return 1, foo: 1}}}}
        status: 400
        error: {type: x_content_parse_exception, reason: '[1:125] [scripted_metric] unknown field [foo]'}
