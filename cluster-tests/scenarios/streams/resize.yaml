about: Shrinking, splitting and cloning.

indices: [streams-size-*]
differences:
  - {name: source-stays-blocked, why: 'Only some shards of the target would get the writes to a source that is opened early.'}

before:
  - do: PUT /streams-size-a
    body: {settings: {number_of_shards: 2, number_of_replicas: 0, max_result_window: 77}, mappings: {properties: {o: {type: nested, properties: {k: {type: keyword}}}}}}
    status: 200

scenarios:
  - name: documents keep their ids, versions, routing and nested objects
    steps:
      - do: POST /streams-size-a/_bulk
        lines: [{index: {_id: '1', version: 7, version_type: external}}, {o: [{k: x}, {k: y}]}, {index: {_id: '2', routing: r}}, {o: {k: x}}, {index: {_id: '3'}}, {}, {index: {_id: '4'}}, {o: {k: x}}, {index: {_id: '5'}}, {}, {delete: {_id: '5'}}]
        status: 200
        match: {errors: false}
      - {do: PUT /streams-size-a/_block/write, status: 200, match: {'': {acknowledged: true, shards_acknowledged: true, indices: [{name: streams-size-a, blocked: true}]}}}
      - {do: POST /streams-size-a/_split/streams-size-b, body: {settings: {index.number_of_shards: 4, number_of_replicas: 0}}, status: 200, match: {'': {acknowledged: true, shards_acknowledged: true, index: streams-size-b}}}
      - {do: GET /streams-size-b/_count, status: 200, match: {count: 4}}
      - {do: GET /streams-size-b/_doc/2?routing=r, status: 200, match: {_routing: r}}
      - {do: POST /streams-size-b/_mget, body: {ids: ['1', '3', '4', '5']}, status: 200, match: {docs.0._version: 7, docs.1.found: true, docs.2.found: true, docs.3.found: false}}
      - {do: POST /streams-size-b/_shrink/streams-size-c, body: {max_shard_size: 1gb, settings: {number_of_replicas: 0}}, status: 200}
      - {do: POST /streams-size-c/_clone/streams-size-d, body: {settings: {index.blocks.write: null}, aliases: {streams-sized: {}}}, status: 200}
      - do: GET /streams-sized/_settings
        status: 200
        match: {streams-size-d.settings.index.number_of_shards: '1', streams-size-d.settings.index.number_of_replicas: '1', streams-size-d.settings.index.max_result_window: '77', streams-size-d.settings.index.resize.source.name: streams-size-c}
      - {do: POST /streams-sized/_search, body: {query: {nested: {path: o, query: {term: {o.k: x}}}}}, status: 200, match: {hits.total.value: 3}}
      - {do: GET /streams-sized/_doc/2, status: 200, match: {_routing: r}}
      - {do: PUT /streams-sized/_doc/1?refresh, body: {}, status: 200, match: {_version: 8}}
      - {do: POST /streams-sized/_search, body: {query: {nested: {path: o, query: {term: {o.k: x}}}}}, status: 200, match: {hits.total.value: 2}}
      - {do: GET /streams-size-c/_doc/1, status: 200, match: {_version: 7}}
      - {do: PUT /streams-size-c/_doc/1, body: {}, status: 403}

  - name: a resize runs as a task on request
    steps:
      - {do: PUT /streams-size-a/_block/write, status: 200}
      - {do: POST /streams-size-a/_shrink/streams-size-b?wait_for_completion=false&task_execution_timeout=30s, status: 200, capture: {task: task}}
      - {do: 'GET /_tasks/${task}?wait_for_completion=true', status: 200, match: {completed: true, task.action: 'indices:admin/resize', task.description: 'shrink from [streams-size-a] to [streams-size-b]'}}
      - {do: GET /streams-size-b/_count, status: 200}

  - name: the source must block writes, and the numbers of shards must go together
    steps:
      - {do: POST /streams-size-a/_shrink/streams-size-b, status: 500, error: {type: illegal_state_exception, reason: 'index streams-size-a must block write operations to resize index. use "index.blocks.write=true"'}}
      - {do: PUT /streams-size-a/_block/write, status: 200}
      - {do: POST /streams-size-none/_shrink/streams-size-b, status: 404}
      - {do: POST /streams-size-a/_clone/streams-size-a, status: 400, match: {error.type: resource_already_exists_exception}}
      - {do: POST /streams-size-a/_shrink/streams-size-b, body: {settings: {index.number_of_shards: 4}}, status: 400, match: {error.reason: 'the number of target shards [4] must be less that the number of source shards [2]'}}
      - {do: POST /streams-size-a/_split/streams-size-b, status: 400, match: {error.reason: 'Validation Failed: 1: index.number_of_shards is required for split operations;'}}
      - {do: POST /streams-size-a/_split/streams-size-b, body: {settings: {index.number_of_shards: 3}}, status: 400, match: {error.reason: 'the number of source shards [2] must be a factor of [3]'}}
      - {do: POST /streams-size-a/_split/streams-size-b, body: {settings: {index.number_of_shards: 6}}, status: 500, match: {error.reason: 'the number of routing shards [1024] must be a multiple of the target shards [6]'}}
      - {do: POST /streams-size-a/_split/streams-size-b, body: {settings: {index.number_of_shards: 4, index.number_of_routing_shards: 8}}, status: 400, match: {error.reason: cannot provide index.number_of_routing_shards on resize}}
      - {do: POST /streams-size-a/_clone/streams-size-b, body: {settings: {index.number_of_shards: 4}}, status: 400, match: {error.reason: the number of target shards (4) must be the same as the number of source shards (2)}}
      - {do: POST /streams-size-a/_clone/streams-size-b, body: {settings: {index.blocks.read_only: true}}, status: 400, error: {type: action_request_validation_exception, like: will be blocked by}}
      - {do: POST /streams-size-a/_clone/streams-size-b, send_text: '{"mappings":{}}', status: 400, match: {error.reason: '[1:2] [resize_request] unknown field [mappings]'}}
      - {do: POST /streams-size-a/_clone/streams-size-b?copy_settings=false, status: 400, match: {error.reason: 'parameter [copy_settings] can not be explicitly set to [false]'}}
      - {do: GET /streams-size-b, status: 404}

  - name: the source stays blocked until the target has started
    steps:
      - {do: PUT /streams-size-a/_block/write, status: 200}
      - do: 'POST /streams-size-a/_split/streams-size-b?wait_for_active_shards=0'
        body: {settings: {index.number_of_shards: 4, index.number_of_replicas: 0, index.routing.allocation.enable: none}}
        status: 200
      - do: PUT /streams-size-a/_settings
        body: {index.blocks.write: null}
        differs: {name: source-stays-blocked, tandem: {status: 400}, opensearch: {status: 200}}
      - {do: PUT /streams-size-b/_settings, body: {index.routing.allocation.enable: null}, status: 200}
      - {do: PUT /streams-size-a/_settings, body: {index.blocks.write: false}, within_seconds: 20, status: 200}
