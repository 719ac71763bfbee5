about: Which pipelines a write goes through, and what they can do to it.

indices: [ingest-one, ingest-two, ingest-new, ingest-2024-03-01, ingest-2024.03.04]

differences:
  - {name: source-is-kept, why: 'OpenSearch rewrites a source from a hash map. Tandem keeps the order of keys and the text of unchanged numbers.'}

before:
  - {do: PUT /_ingest/pipeline/ingest-w-default, body: {processors: [{append: {field: ran, value: default}}]}, status: 200}
  - {do: PUT /_ingest/pipeline/ingest-w-final, body: {processors: [{append: {field: ran, value: final}}]}, status: 200}
  - {do: PUT /ingest-one, body: {settings: {default_pipeline: ingest-w-default, final_pipeline: ingest-w-final}, aliases: {ingest-alias: {}}}, status: 200}

scenarios:
  - name: a requested pipeline replaces the default but not the final one
    steps:
      - {do: PUT /_ingest/pipeline/ingest-w-own, body: {processors: [{append: {field: ran, value: own}}]}, status: 200}
      - {do: PUT /ingest-alias/_doc/1, body: {}, status: 201}
      - {do: PUT /ingest-one/_doc/2?pipeline=ingest-w-own, body: {}, status: 201}
      - {do: POST /ingest-one/_bulk?pipeline=ingest-w-own, lines: [{create: {_id: '3', pipeline: _none}}, {}], status: 200, types: {ingest_took: number}}
      - {do: GET /ingest-one/_mget, body: {ids: ['1', '2', '3']}, status: 200, match: {docs.0._source.ran: [default, final], docs.1._source.ran: [own, final], docs.2._source.ran: [final]}}
      - {do: POST /ingest-two/_bulk, lines: [{index: {}}, {}], status: 200, absent: [ingest_took]}
      - {do: PUT /ingest-one/_doc/4, send_text: '{"z":1.10,"big":9007199254740993,"a":2}', status: 201}
      - do: GET /ingest-one/_source/4
        status: 200
        raw: ['"big":9007199254740993']
        differs: {name: source-is-kept, tandem: {text: '{"z":1.10,"big":9007199254740993,"a":2,"ran":["default","final"]}'}, opensearch: {raw: ['"z":1.1[,}]']}}
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}

  - name: the template of an index that does not exist yet names its pipelines
    steps:
      - {do: PUT /_index_template/ingest-new, body: {index_patterns: [ingest-new], template: {settings: {default_pipeline: ingest-w-default}}}, status: 200}
      - {do: PUT /_index_template/ingest-stream, body: {index_patterns: [ingest-stream], data_stream: {}, template: {settings: {default_pipeline: ingest-w-time}}}, status: 200}
      - {do: PUT /_ingest/pipeline/ingest-w-time, body: {processors: [{set: {field: '@timestamp', value: '{{_ingest.timestamp}}'}}]}, status: 200}
      - {do: PUT /ingest-new/_doc/1, body: {}, status: 201}
      - {do: GET /ingest-new/_source/1, status: 200, match: {ran: [default]}}
      - {do: POST /ingest-stream/_doc, body: {}, status: 201, match: {_index: .ds-ingest-stream-000001}}
      - {do: POST /ingest-stream/_doc, body: {}, status: 201}
      - {do: POST /ingest-stream/_doc?pipeline=_none, body: {}, status: 400}
      - {do: DELETE /_data_stream/ingest-stream, status: 200}
      - {do: DELETE /_index_template/ingest-stream, status: 200}
      - {do: DELETE /_index_template/ingest-new, status: 200}
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}

  - name: a pipeline chooses the index, id and version, and the final pipeline is that of the new index
    steps:
      - {do: PUT /_ingest/pipeline/ingest-w-move, body: {processors: [{script: 'ctx.putAll(ctx.remove("set"))'}]}, status: 200}
      - {do: PUT /_ingest/pipeline/ingest-w-month, body: {processors: [{date_index_name: {field: t, index_name_prefix: ingest-, date_rounding: M, date_formats: [ISO8601]}}]}, status: 200}
      - do: POST /ingest-two/_doc?pipeline=ingest-w-move&op_type=index
        body: {set: {_index: ingest-one, _id: x, _routing: r, _version: 7, _version_type: external}}
        status: 201
        match: {_index: ingest-one, _id: x, _version: 7}
      - {do: GET /ingest-one/_doc/x?routing=r, status: 200, match: {_source: {ran: [final]}, _routing: r}}
      - {do: HEAD /ingest-two, status: 404}
      - {do: PUT /ingest-one/_doc/1?pipeline=ingest-w-month, body: {t: '2024-03-04T05:06:07Z'}, status: 201, match: {_index: ingest-2024-03-01}}
      - {do: GET /ingest-2024-03-01/_source/1, status: 200, absent: [ran]}
      - {do: PUT /_ingest/pipeline/ingest-w-month, body: {processors: [{date_index_name: {field: t, index_name_prefix: ingest-, index_name_format: yyyy.MM.dd, date_rounding: d}}]}, status: 200}
      - {do: PUT /ingest-one/_doc/1?pipeline=ingest-w-month, body: {t: '2024-03-04T05:06:07.000+0000'}, status: 201, match: {_index: ingest-2024.03.04}}
      - {do: PUT /ingest-two, body: {settings: {final_pipeline: ingest-w-move}}, status: 200}
      - {do: PUT /ingest-two/_doc/1, body: {set: {_index: ingest-one}}, status: 500, error: {type: illegal_state_exception, reason: "FINAL pipeline [ingest-w-move] can't change the target index"}}
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}

  - name: a document that is dropped or fails is not stored and creates no index
    steps:
      - {do: PUT /_ingest/pipeline/ingest-w-pick, body: {processors: [{drop: {if: ctx.a == 1}}, {fail: {if: ctx.a == 2, message: two}}]}, status: 200}
      - {do: PUT /ingest-two/_doc/1?pipeline=ingest-w-pick, body: {a: 1}, status: 200, match: {? '' : {_index: ingest-two, _id: '1', _version: -3, result: noop, _shards: {total: 0, successful: 0, failed: 0}}}}
      - {do: POST /ingest-two/_doc?pipeline=ingest-w-pick, body: {a: 1}, status: 200, match: {_id: auto-generated, result: noop}}
      - {do: PUT /ingest-two/_doc/1?pipeline=ingest-w-pick, send_text: '{"a":', status: 400, match: {error.reason: Failed to parse content to map}}
      - {do: HEAD /ingest-two, status: 404}
      - do: POST /ingest-one/_bulk?pipeline=ingest-w-pick
        lines: [{index: {_id: '1'}}, {a: 1}, {index: {_id: '2'}}, {a: 2}, {index: {_id: '3'}}, {a: 3}]
        status: 200
        match: {errors: true}
        raw: ['"_id":"1","_version":-3,"result":"noop"', '"_id":"2","status":500,"error":\{"type":"fail_processor_exception","reason":"two"', '"_id":"3","_version":1,"result":"created"']
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}
      - {do: PUT /ingest-one/_doc/1, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'pipeline with id [ingest-w-default] does not exist'}}

  - name: a bulk pipes the upsert of an update, and a single update its result
    steps:
      - do: POST /ingest-one/_bulk
        lines: [{update: {_id: '1'}}, {doc: {a: 1}, upsert: {b: 1}}, {update: {_id: '2'}}, {doc: {a: 1}, doc_as_upsert: true}]
        status: 200
        match: {errors: false}
      - {do: POST /ingest-one/_bulk, lines: [{update: {_id: '1'}}, {doc: {c: 1}}], status: 200, match: {errors: false}}
      - {do: GET /ingest-one/_source/1, status: 200, match: {? '' : {b: 1, c: 1, ran: [default, final]}}}
      - {do: POST /ingest-one/_update/2, body: {doc: {c: 1}}, status: 200}
      - {do: GET /ingest-one/_source/2, status: 200, match: {? '' : {a: 1, c: 1, ran: [default, final, default, final]}}}
      - {do: POST /ingest-one/_update/3, body: {doc: {a: 1}, upsert: {b: 1}}, status: 201}
      - {do: GET /ingest-one/_source/3, status: 200, match: {? '' : {b: 1, ran: [default, final]}}}
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}

  - name: a short timeout does not keep a write from creating its index
    steps:
      - {do: POST /ingest-two/_bulk?timeout=1ms, lines: [{index: {}}, {}], status: 200}
      - {do: GET /ingest-two/_count, status: 200}
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}

  - name: a nested pipeline hands its failure outwards, and cannot call itself
    steps:
      - {do: PUT /_ingest/pipeline/ingest-w-inner, body: {processors: [{fail: {if: ctx.fails, message: m}}, {pipeline: {name: ingest-w-outer}}]}, status: 200}
      - do: PUT /_ingest/pipeline/ingest-w-outer
        body: {processors: [{pipeline: {name: 'ingest-w-{{next}}'}}], on_failure: [{set: {field: error, value: '{{_ingest.on_failure_message}} in {{_ingest.on_failure_pipeline}}'}}]}
        status: 200
      - {do: PUT /ingest-two/_doc/1?pipeline=ingest-w-outer, body: {next: inner, fails: true}, status: 201}
      - {do: PUT /ingest-two/_doc/2?pipeline=ingest-w-outer, body: {next: inner, fails: false}, status: 201}
      - {do: GET /ingest-two/_source/1, status: 200, match: {error: m in ingest-w-inner}}
      - {do: GET /ingest-two/_source/2, status: 200, regex: {error: '^Cycle detected for pipeline: ingest-w-outer'}}
      - {do: 'DELETE /_ingest/pipeline/ingest-w-*', status: 200}
