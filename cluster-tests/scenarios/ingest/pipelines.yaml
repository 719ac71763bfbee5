about: Storing, reading and simulating ingest pipelines.

indices: [ingest-stats]
settings: [cluster.ingest.max_number_processors]

scenarios:
  - name: a pipeline is stored, read by pattern and deleted
    steps:
      - {do: PUT /_ingest/pipeline/ingest-a, body: {description: d, version: 2, processors: [{set: {field: a, value: 1}}]}, status: 200, match: {acknowledged: true}}
      - {do: 'GET /_ingest/pipeline/ingest-a*,ingest-none', status: 200, match: {? '' : {ingest-a: {description: d, version: 2, processors: [{set: {field: a, value: 1}}]}}}}
      - {do: POST /_ingest/pipeline/ingest-a/_simulate, body: {docs: [{_source: {b: 2}}]}, status: 200, match: {docs.0.doc._source: {a: 1, b: 2}, docs.0.doc._index: _index}, regex: {docs.0.doc._ingest.timestamp: '^20\d\d-.*Z$'}}
      - {do: 'DELETE /_ingest/pipeline/ingest-a*', status: 200}
      - {do: GET /_ingest/pipeline/ingest-a, status: 404, match: {? '' : {}}}
      - {do: DELETE /_ingest/pipeline/ingest-a, status: 404, error: {type: resource_not_found_exception, reason: 'pipeline [ingest-a] is missing'}}

  - name: a wrong definition is refused
    steps:
      - {do: PUT /_ingest/pipeline/ingest-a, body: {}, status: 400, match: {error.reason: '[processors] required property is missing', error.property_name: processors}}
      - {do: PUT /_ingest/pipeline/ingest-a, body: {processors: [], x: 1}, status: 400, match: {error.reason: "pipeline [ingest-a] doesn't support one or more provided configuration parameters [x]"}}
      - {do: PUT /_ingest/pipeline/ingest-a, body: {processors: [], on_failure: []}, status: 400, match: {error.reason: 'pipeline [ingest-a] cannot have an empty on_failure option defined'}}
      - {do: PUT /_ingest/pipeline/ingest-a, status: 400, error: {type: parse_exception, reason: request body or source parameter is required}}
      - {do: 'PUT /_ingest/pipeline/${x*513}', body: {processors: []}, status: 400, regex: {error.reason: exceeds maximum length of 512}}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.ingest.max_number_processors: 1}}, status: 200}
      - {do: PUT /_ingest/pipeline/ingest-a, body: {processors: [{drop: {}}, {drop: {}}]}, status: 500, regex: {error.reason: 'being configured is \[2\] which exceeds the maximum allowed configuration of \[1\]'}}

  - name: a wrong simulation is refused
    steps:
      - {do: POST /_ingest/pipeline/_simulate, body: {docs: []}, status: 400, match: {error.reason: '[pipeline] required property is missing'}}
      - {do: POST /_ingest/pipeline/_simulate, body: {pipeline: {processors: []}, docs: []}, status: 400, match: {error.reason: 'must specify at least one document in [docs]'}}
      - {do: POST /_ingest/pipeline/_simulate, body: {pipeline: {processors: []}, docs: [{}]}, status: 400, match: {error.reason: '[_source] required property is missing'}}
      - {do: POST /_ingest/pipeline/ingest-none/_simulate, body: {docs: [{_source: {}}]}, status: 400, match: {error.reason: 'pipeline [ingest-none] does not exist'}}

  - name: a verbose simulation reports on each processor
    steps:
      - {do: PUT /_ingest/pipeline/ingest-a, body: {processors: [{set: {field: inner, value: 1}}]}, status: 200}
      - do: POST /_ingest/pipeline/_simulate?verbose
        body:
          pipeline:
            processors:
              - set: {field: a, value: 1, tag: t, description: d}
              - drop: {if: 'false'}
              - fail: {message: m, ignore_failure: true}
              - fail: {message: 'n', on_failure: [{set: {field: b, value: 2}}]}
              - pipeline: {name: ingest-a}
              - drop: {}
              - drop: {}
          docs: [{_index: i, _id: 1, _routing: r, _version: 3, _source: {}}]
        status: 200
        length: {docs.0.processor_results: 8}
        match:
          docs.0.processor_results.0.tag: t
          docs.0.processor_results.0.description: d
          docs.0.processor_results.0.doc._version: '3'
          docs.0.processor_results.0.doc._source: {a: 1}
          docs.0.processor_results.1: {processor_type: drop, status: skipped, if: {condition: 'false', result: false}}
          docs.0.processor_results.2.status: error_ignored
          docs.0.processor_results.2.ignored_error.error.reason: m
          docs.0.processor_results.3.error.type: fail_processor_exception
          docs.0.processor_results.4.doc._ingest.on_failure_message: 'n'
          docs.0.processor_results.5: {processor_type: pipeline, status: success}
          docs.0.processor_results.6.doc._ingest.pipeline: ingest-a
          docs.0.processor_results.7: {processor_type: drop, status: dropped}
      - {do: DELETE /_ingest/pipeline/ingest-a, status: 200}

  - name: a change of a stored script takes effect at once
    steps:
      - {do: PUT /_scripts/ingest-a, body: {script: {lang: painless, source: ctx.a = params.n}}, status: 200}
      - {do: PUT /_ingest/pipeline/ingest-a, body: {processors: [{script: {id: ingest-a, params: {n: 1}}}]}, status: 200}
      - {do: POST /_ingest/pipeline/ingest-a/_simulate, body: {docs: [{_source: {}}]}, status: 200, match: {docs.0.doc._source: {a: 1}}}
      - {do: PUT /_scripts/ingest-a, body: {script: {lang: painless, source: ctx.b = params.n}}, status: 200}
      - {do: POST /_ingest/pipeline/ingest-a/_simulate, body: {docs: [{_source: {}}]}, status: 200, match: {docs.0.doc._source: {b: 1}}}
      - {do: DELETE /_ingest/pipeline/ingest-a, status: 200}
      - {do: DELETE /_scripts/ingest-a, status: 200}

  - name: a node lists its processors and patterns, and counts runs
    steps:
      - {do: GET /_nodes/ingest, status: 200, raw: ['"type":"append"', '"type":"user_agent"']}
      - {do: GET /_ingest/processor/grok?s=true, status: 200, match: {patterns.WORD: '\b\w+\b'}}
      - {do: PUT /_ingest/pipeline/ingest-counted, body: {processors: [{set: {field: a, value: 1, tag: t, if: ctx.b != null}}, {fail: {message: m, ignore_failure: true}}]}, status: 200}
      - {do: POST /ingest-stats/_bulk?pipeline=ingest-counted, lines: [{index: {}}, {b: 1}, {index: {}}, {}], status: 200, match: {errors: false}}
      - do: GET /_nodes/stats/ingest?filter_path=**.ingest-counted.count,**.ingest-counted.**.type,**.ingest-counted.**.stats.count,**.ingest-counted.**.stats.failed
        status: 200
        raw: ['"count":2,"processors":\[\{"set:t":\{"type":"conditional","stats":\{"count":1,"failed":0\}\}\},\{"fail":\{"type":"fail","stats":\{"count":2,"failed":2\}']
      - {do: DELETE /_ingest/pipeline/ingest-counted, status: 200}
