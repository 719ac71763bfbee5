about: Stops, pauses, resumes and status calls that have nothing to work on.

needs_follower: true
indices: [idle-leader]
follower_indices: [idle-follower, idle-plain]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /idle-leader, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: nothing is in progress for an unknown index
    steps:
      - {do: GET /_plugins/_replication/idle-follower/_status, on: follower, status: 200, match: {'': {status: REPLICATION NOT IN PROGRESS}}}
      - {do: POST /_plugins/_replication/idle-follower/_stop, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:idle-follower'}}
      - {do: POST /_plugins/_replication/idle-follower/_pause, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:idle-follower'}}
      - {do: POST /_plugins/_replication/idle-follower/_resume, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:idle-follower'}}

  - name: a stop of an ordinary index leaves it alone
    steps:
      - {do: PUT /idle-plain/_doc/1, on: follower, body: {a: 1}, status: 201}
      - {do: POST /_plugins/_replication/idle-plain/_stop, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:idle-plain'}}
      - {do: GET /idle-plain/_doc/1, on: follower, status: 200}
      - {do: PUT /idle-plain/_doc/2, on: follower, body: {a: 1}, status: 201}

  - name: patterns are taken literally
    steps:
      - {do: 'GET /_plugins/_replication/idle*/_status', on: follower, status: 200, match: {status: REPLICATION NOT IN PROGRESS}}
      - {do: 'POST /_plugins/_replication/idle*/_stop', on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:idle*'}}

  - name: what runs cannot be resumed
    steps:
      - {do: PUT /_plugins/_replication/idle-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: idle-leader}, status: 200}
      - {do: GET /_plugins/_replication/idle-follower/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING}}
      - {do: POST /_plugins/_replication/idle-follower/_resume, on: follower, body: {}, status: 400, error: {type: resource_already_exists_exception, reason: Replication on Index idle-follower is already running}}

  - name: bodies are strict
    steps:
      - {do: POST /_plugins/_replication/idle-follower/_stop, on: follower, body: {foo: 1}, status: 400, error: {type: x_content_parse_exception, like: '\[StopReplicationRequestParser\] unknown field \[foo\]'}}
      - {do: POST /_plugins/_replication/idle-follower/_pause, on: follower, body: {foo: 1}, status: 400, error: {type: x_content_parse_exception, like: '\[PauseReplicationRequestParser\] unknown field \[foo\]'}}
      - {do: POST /_plugins/_replication/idle-follower/_resume, on: follower, body: {foo: 1}, status: 400, error: {type: x_content_parse_exception, like: '\[ResumeReplicationRequestParser\] unknown field \[foo\]'}}

  - name: a status needs an index
    steps:
      - {do: POST /_plugins/_replication//_stop, on: follower, body: {}, status: 500, error: {type: replication_exception, reason: Error deleting replication metadata}}
      - {do: GET /_plugins/_replication//_status, on: follower, status: 400, error: {type: action_request_validation_exception, like: Index name must be specified to obtain replication status}}

  - name: wrong methods and unknown parameters are refused
    steps:
      - {do: GET /_plugins/_replication/idle-follower/_stop, on: follower, status: 405, match: {status: 405}}
      - {do: POST /_plugins/_replication/idle-follower/_status, on: follower, status: 405, match: {status: 405}}
      - {do: GET /_plugins/_replication/idle-follower/_status?foo=1, on: follower, status: 400, error: {type: illegal_argument_exception, like: 'contains unrecognized parameter: \[foo\]'}}

  - name: a stop leaves a closed index closed
    steps:
      - {do: PUT /idle-plain, on: follower, status: 200}
      - {do: POST /idle-plain/_close, on: follower, status: 200}
      - {do: POST /_plugins/_replication/idle-plain/_stop, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception}}
      - {do: GET /_cluster/state/metadata/idle-plain, on: follower, status: 200, match: {metadata.indices.idle-plain.state: close}}

  - name: a body may come as a parameter, must end, and a route must be one
    steps:
      - {do: 'POST /_plugins/_replication/idle-follower/_stop?source=%7B%7D&source_content_type=application/json&cluster_manager_timeout=10s', on: follower, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:idle-follower'}}
      - {do: POST /_plugins/_replication/idle-follower/_stop, on: follower, send_text: '{"a"', status: 400, error: {type: unexpected_end_of_input_exception}}
      - {do: GET /_plugins/_replication/_nothing, on: follower, status: 400, match: {error: 'no handler found for uri [/_plugins/_replication/_nothing] and method [GET]'}}

  - name: settings of replication have bounds
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {plugins.replication.follower.metadata_sync_interval: 1s}}, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse value [1s] for setting [plugins.replication.follower.metadata_sync_interval], must be >= [5s]'}}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {plugins.replication.follower.index.recovery.chunk_size: 2gb}}, status: 400, error: {type: illegal_argument_exception, like: 'must be <= \[1gb\]'}}
