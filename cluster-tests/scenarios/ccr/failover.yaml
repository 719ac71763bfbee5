about: Followers are promoted and compared with their leaders.

needs_follower: true
indices: [over-a, over-b]
follower_indices: [over-a, over-b, over-plain]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /over-a, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
  - {do: PUT /over-b, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /_plugins/_replication/over-a/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: over-a}, status: 200}
  - {do: PUT /_plugins/_replication/over-b/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: over-b}, status: 200}
  - {do: POST /over-a/_bulk, lines: [{index: {_id: '1'}}, {n: 1}, {index: {_id: '2'}}, {n: 2}, {index: {_id: '3'}}, {n: 3}, {delete: {_id: '2'}}, {index: {_id: '1'}}, {n: 4}], status: 200, match: {errors: false}}

scenarios:
  - name: promotion waits for what the leader has and opens the followers
    steps:
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {pattern: over-*}, status: 200, match: {acknowledged: true, promoted: 2, failed: 0, indices.over-a.promoted: true, indices.over-a.leader: reachable, indices.over-a.shards.0.missing_operations: 0, indices.over-a.shards.1.missing_operations: 0}, length: {indices.over-a.shards: 2, indices.over-b.shards: 1}}
      - {do: PUT /over-a/_doc/mine?refresh=true, on: follower, body: {n: 9}, status: 201}
      - {do: PUT /over-b/_doc/mine, on: follower, body: {n: 9}, status: 201}
      - {do: GET /over-a/_count, on: follower, status: 200, match: {count: 3}}
      - {do: GET /_plugins/_replication/over-a/_status, on: follower, status: 200, match: {status: REPLICATION NOT IN PROGRESS}}

  - name: an index that cannot be promoted does not hold up the others
    steps:
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {indices: [over-b, over-none]}, status: 200, match: {acknowledged: false, promoted: 1, failed: 1, indices.over-b.promoted: true, indices.over-none: {promoted: false, leader: unreachable, shards: [], error: {type: illegal_argument_exception, reason: 'No replication in progress for index:over-none'}}}}

  - name: a paused follower is promoted as it is
    steps:
      - {do: GET /_plugins/_replication/over-b/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING}}
      - {do: POST /_plugins/_replication/over-b/_pause, on: follower, status: 200}
      - {do: POST /over-b/_bulk, lines: [{index: {_id: '1'}}, {n: 1}, {index: {_id: '2'}}, {n: 2}], status: 200, match: {errors: false}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {indices: [over-b]}, status: 200, match: {acknowledged: true, indices.over-b.leader: reachable, indices.over-b.shards: [{shard_id: '[over-b][0]', leader_checkpoint: 1, follower_checkpoint: -1, missing_operations: 2, missing_from_seq_no: 0}]}}
      - {do: PUT /over-b/_doc/mine, on: follower, body: {n: 9}, status: 201}

  - name: a promotion names what it means, once
    steps:
      - {do: POST /_plugins/_replication/_promote, on: follower, status: 400, error: {type: parse_exception, reason: request body or source parameter is required}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: pattern or indices is required;'}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {pattern: a, indices: [b]}, status: 400, error: {type: action_request_validation_exception, like: not both}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {pattern: nothing-*}, status: 404, error: {type: resource_not_found_exception, reason: 'No indices found matching pattern: [nothing-*]'}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {indices: [1]}, status: 400, error: {type: x_content_parse_exception, like: indices doesn't support values of type}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {foo: 1}, status: 400, error: {type: x_content_parse_exception, like: 'unknown field \[foo\]'}}
      - {do: GET /_plugins/_replication/_promote, on: follower, status: 405}

  - name: a follower that is what its leader is is equal
    steps:
      - {do: GET /_plugins/_replication/over-a/_verify, on: follower, within_seconds: 30, status: 200, match: {follower_index: over-a, equal: true, shards.0.equal: true, shards.1.equal: true}, length: {shards: 2}, absent: [shards.0.first_difference]}
      - {do: PUT /over-a/_doc/4, body: {n: 4}, status: 201}
      - {do: GET /_plugins/_replication/over-a/_verify, on: follower, status: 200, match: {equal: true}}
      - {do: GET /over-a/_doc/4, on: follower, within_seconds: 10, status: 200}

  - name: a comparison ends at its timeout, and is not in the way of the next
    steps:
      - {do: POST /_plugins/_replication/over-b/_pause, on: follower, status: 200}
      - {do: PUT /over-b/_doc/1, body: {n: 1}, status: 201}
      - {do: 'GET /_plugins/_replication/over-b/_verify?timeout=1s', on: follower, status: 504, error: {type: timeout_exception, reason: 'index [over-b] was not verified: the [timeout] has passed; its replication is paused (User initiated); if it is behind its leader, resume it with [/_plugins/_replication/over-b/_resume] and verify again'}}
      - {do: POST /_plugins/_replication/over-b/_resume, on: follower, body: {}, status: 200}
      - {do: GET /_plugins/_replication/over-b/_verify, on: follower, within_seconds: 30, status: 200, match: {equal: true, shards.0.follower_documents: 1}}

  - name: a comparison says that the missing index is the leader's
    steps:
      - {do: POST /_plugins/_replication/over-b/_pause, on: follower, status: 200}
      - {do: DELETE /over-b, status: 200}
      - {do: GET /_plugins/_replication/over-b/_verify, on: follower, status: 404, error: {type: index_not_found_exception, reason: 'no such index [over-b] and it is the leader of [over-b] in the cluster [upstream]'}}

  - name: what does not follow is not compared
    steps:
      - {do: GET /_plugins/_replication/over-plain/_verify, on: follower, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:over-plain'}}
      - {do: POST /_plugins/_replication/over-a/_verify, on: follower, body: {}, status: 405}

  - name: the series of replication are there for Prometheus
    steps:
      - {do: GET /_prometheus/metrics, on: follower, within_seconds: 10, status: 200, raw: ['tandem_replication_follower_indices\{state="syncing"\} 2', 'tandem_replication_lag_operations\{index="over-a",leader_alias="[a-z]+"\} 0', 'tandem_replication_lag_seconds\{index="over-a",leader_alias="[a-z]+"\} 0']}
      - {do: GET /_prometheus/metrics, within_seconds: 10, status: 200, raw: ['tandem_replication_leader_leases\{index="over-a"\} 2']}

  - name: one status shows every follower and no other index
    steps:
      - {do: PUT /over-plain, on: follower, status: 200}
      - {do: POST /_plugins/_replication/over-b/_pause, on: follower, status: 200}
      - {do: GET /_plugins/_replication/_status, on: follower, within_seconds: 10, status: 200, keys: {indices: [over-a, over-b]}, match: {indices.over-a.status: SYNCING, indices.over-a.tandem.lag.operations: 0, indices.over-b.status: PAUSED}}
      - {do: 'GET /_plugins/_replication/_status?verbose=true', on: follower, within_seconds: 10, status: 200, length: {indices.over-a.shard_replication_details: 2}}
      - {do: GET /_plugins/_replication/_status, status: 200, match: {'': {indices: {}}}}
