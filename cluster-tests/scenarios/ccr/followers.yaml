about: What a leader keeps for those who follow it, who may follow, and how one is forgotten.

needs_follower: true
indices: [kept-leader]
settings: [plugins.replication.leader.allowed_followers]
follower_indices: [kept-follower]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /kept-leader, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
  - {do: PUT /_plugins/_replication/kept-follower/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: kept-leader}, status: 200}
  - {do: GET /_plugins/_replication/kept-follower/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING}}
  - {do: GET /, on: follower, status: 200, capture: {cluster: cluster_name, cluster_uuid: cluster_uuid}}

scenarios:
  - name: what is kept for a follower is listed, grows while it is paused, and is forgotten when somebody says so
    steps:
      - {do: POST /_plugins/_replication/kept-follower/_pause, on: follower, status: 200}
      - {do: PUT /kept-leader/_doc/1, body: {a: 1}, status: 201}
      - do: GET /_plugins/_replication/kept-leader/_followers
        within_seconds: 5
        status: 200
        match: {indices.kept-leader.0.follower_cluster: '${cluster}', indices.kept-leader.0.follower_cluster_uuid: '${cluster_uuid}', indices.kept-leader.0.follower_index: kept-follower, indices.kept-leader.0.retained_operations: 1}
        length: {indices.kept-leader.0.shards: 2}
        keys: {indices.kept-leader.0.shards.0: [shard, retaining_seq_no, retained_operations, retained_bytes, renewed_millis_ago, expires_in_millis]}
      - {do: GET /_prometheus/metrics, status: 200, raw: ['tandem_replication_leader_retained_bytes\{index="kept-leader",follower_cluster="[^"]+",follower_index="kept-follower"\} [1-9]']}
      - {do: POST /_plugins/_replication/kept-leader/_forget_follower, body: {follower_cluster: '${cluster}', follower_index: other}, status: 404, error: {type: resource_not_found_exception}}
      - {do: POST /_plugins/_replication/kept-leader/_forget_follower, body: {follower_index: other}, status: 400, error: {type: action_request_validation_exception}}
      - {do: POST /_plugins/_replication/kept-leader/_forget_follower, body: {follower_cluster: '${cluster_uuid}', follower_index: kept-follower}, status: 200, match: {'': {acknowledged: true, leases: 2}}}
      - {do: GET /_plugins/_replication/_followers, status: 200, absent: [indices.kept-leader]}
      - {do: GET /_plugins/_replication/kept-nothing/_followers, status: 404, error: {type: index_not_found_exception, cause: null}}

  - name: a follower that still runs takes its lease again at once, also while the leader is idle
    steps:
      - {do: GET /_plugins/_replication/kept-follower/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING}}
      - {do: POST /_plugins/_replication/kept-leader/_forget_follower, body: {follower_cluster: '${cluster}', follower_index: kept-follower}, status: 200}
      - {do: GET /_plugins/_replication/kept-leader/_followers, within_seconds: 15, status: 200, length: {indices.kept-leader.0.shards: 2}}

  - name: whoever may follow no longer pauses with the reason, and goes on when it may again
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {plugins.replication.leader.allowed_followers: ['nobody*']}}, status: 200}
      - {do: PUT /kept-leader/_doc/1, body: {a: 1}, status: 201}
      - {do: GET /_plugins/_replication/kept-follower/_status, on: follower, within_seconds: 45, status: 200, match: {status: PAUSED}, regex: {reason: 'StatusException.*is not among'}}
      - {do: POST /_plugins/_replication/kept-follower/_resume, on: follower, body: {}, status: 403, error: {type: status_exception}}
      - {do: PUT /_cluster/settings, body: {persistent: {plugins.replication.leader.allowed_followers: ['nobody*', '${cluster}']}}, status: 200}
      - {do: POST /_plugins/_replication/kept-follower/_resume, on: follower, body: {}, status: 200}
      - {do: GET /kept-follower/_doc/1, on: follower, within_seconds: 30, status: 200}
