about: Writes and reads that wait for a follower cluster.

needs_follower: true
indices: [sync-a, sync-rule-1]
settings: [plugins.replication.leader.may_hold_writes]
follower_indices: [sync-a, sync-rule-1]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /sync-a, body: {settings: {number_of_shards: 2, number_of_replicas: 0, translog.durability: async}}, status: 200}
  - {do: PUT /_plugins/_replication/sync-a/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: sync-a}, status: 200}
  - {do: GET /, on: follower, status: 200, capture: {cluster_uuid: cluster_uuid}}

scenarios:
  - name: one request waits for a follower that its index does not wait for, and bad parameters are refused
    steps:
      - {do: 'PUT /sync-a/_doc/1?wait_for_followers=${cluster_uuid}', body: {a: 1}, status: 201, header_absent: [warning]}
      - {do: GET /sync-a/_doc/1, on: follower, status: 200}
      - {do: 'POST /sync-a/_bulk?refresh=true&wait_for_followers=${cluster_uuid}', lines: [{delete: {_id: '1'}}, {index: {_id: '2'}}, {a: 2}], status: 200, match: {errors: false}}
      - {do: GET /sync-a/_doc/1, on: follower, status: 404}
      - {do: GET /sync-a/_doc/2?consistency=replicated, status: 200}
      - {do: GET /sync-a/_search?consistency=replicated, status: 200, match: {hits.total.value: 1}}
      - {do: GET /sync-a/_doc/2?consistency=replicated, on: follower, status: 200}
      - {do: 'PUT /sync-a/_doc/3?wait_for_followers=nobody&timeout=1s', body: {a: 3}, status: 503, error: {type: unavailable_shards_exception, like: 'nobody. is not following; nothing was written'}}
      - {do: GET /sync-a/_doc/3, status: 404}
      - {do: 'PUT /sync-a/_doc/3?wait_for_followers=', body: {a: 3}, status: 400, error: {type: illegal_argument_exception}}
      - {do: 'PUT /sync-a/_doc/3?wait_for_followers=we*', body: {a: 3}, status: 400, error: {type: illegal_argument_exception}}
      - {do: GET /sync-a/_search?consistency=linearizable, status: 400, error: {type: illegal_argument_exception}}
      - {do: GET /upstream:sync-a/_search?consistency=replicated, on: follower, status: 400, error: {type: illegal_argument_exception}}
      - {do: PUT /sync-a/_settings, body: {index.plugins.replication.leader.synchronous_followers: ['we*']}, status: 400, error: {type: illegal_argument_exception}}
      - {do: GET /_plugins/_replication/sync-a/_status, on: follower, status: 200, absent: [tandem.synchronous]}

  - name: an index becomes synchronous, shows it on both sides, and is released while its follower answers
    steps:
      - {do: PUT /sync-a/_settings, body: {index.plugins.replication.leader: {synchronous_followers: ['${cluster_uuid}'], read_consistency: replicated}}, status: 200}
      - {do: GET /_plugins/_replication/sync-a/_followers, within_seconds: 60, status: 200, match: {indices.sync-a.0.tandem.synchronous.state: complete}}
      - {do: PUT /sync-a/_doc/1, body: {a: 1}, status: 201, header_absent: [warning]}
      - {do: GET /sync-a/_doc/1, status: 200}
      - do: GET /_plugins/_replication/sync-a/_followers
        status: 200
        match: {indices.sync-a.0.tandem.synchronous.unconfirmed_operations: 0, indices.sync-a.0.tandem.synchronous.alone_after: '-1'}
        keys: {indices.sync-a.0.tandem.synchronous: [state, since, since_millis, confirmed, shards, unconfirmed_operations, connected, waiting_writes, alone_after]}
      - {do: GET /_plugins/_replication/sync-a/_status, on: follower, within_seconds: 60, status: 200, match: {tandem.synchronous.state: complete, tandem.synchronous.confirmed: -1}}
      - {do: GET /sync-a/_settings, on: follower, status: 200, absent: [sync-a.settings.index.plugins.replication.leader]}
      - {do: GET /_prometheus/metrics, status: 200, raw: ['tandem_replication_synchronous_wait_seconds_count\{index="sync-a"\} 1', 'tandem_replication_synchronous_alone_total\{index="sync-a",follower_cluster="[^"]+"\} 0']}
      - {do: POST /_plugins/_replication/sync-a/_stop, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, like: wait for index}}
      - {do: PUT /sync-a/_settings, body: {index.plugins.replication.leader.synchronous_followers: null}, within_seconds: 60, status: 200}
      - {do: POST /_plugins/_replication/sync-a/_stop, on: follower, body: {}, status: 200}
      - {do: PUT /sync-a/_doc/2, body: {a: 2}, status: 201, header_absent: [warning]}
      - {do: 'GET /sync-a/_doc/2?timeout=1s', status: 503, error: {type: unavailable_shards_exception, like: not known to be replicated}}

  - name: a new index of a synchronous rule waits for its follower from the first write, until the rule is deleted
    steps:
      - {do: POST /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: sync, pattern: sync-rule-*, synchronous: true}, status: 403, error: {type: status_exception, like: may_hold_writes}}
      - {do: PUT /_cluster/settings, body: {persistent: {plugins.replication.leader.may_hold_writes: ['${cluster_uuid}']}}, status: 200}
      - {do: POST /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: sync, pattern: sync-rule-*, synchronous: true}, status: 200}
      - {do: PUT /sync-rule-1/_doc/1, body: {a: 1}, status: 201, header_absent: [warning]}
      - {do: GET /sync-rule-1/_doc/1, on: follower, status: 200}
      - {do: DELETE /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: sync}, within_seconds: 60, status: 200}
      - {do: POST /_plugins/_replication/sync-rule-1/_stop, on: follower, body: {}, within_seconds: 60, status: 200}
      - {do: PUT /sync-rule-1/_doc/2, body: {a: 2}, status: 201, header_absent: [warning]}
