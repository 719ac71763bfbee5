about: Indices that share their history with the leader's follow again in one call, and nothing advises to delete them.

needs_follower: true
indices: [back-a, back-b, back-own]
follower_indices: [back-a, back-b, back-own]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /back-a, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /back-a/_doc/shared, body: {n: 1}, status: 201}
  - {do: 'PUT /_plugins/_replication/back-a/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: back-a}, status: 200}
  - {do: POST /_plugins/_replication/_promote, on: follower, body: {pattern: back-*}, status: 200, match: {promoted: 1}}
  - {do: PUT /back-a/_doc/lost, on: follower, body: {n: 2}, status: 201}
  - {do: PUT /back-a/_doc/new, body: {n: 3}, status: 201}

scenarios:
  - name: a bulk start resyncs what shares history, bootstraps what is new and refuses what is unrelated
    steps:
      - {do: PUT /back-b, body: {settings: {number_of_replicas: 0}}, status: 200}
      - {do: PUT /back-own, body: {settings: {number_of_replicas: 0}}, status: 200}
      - {do: PUT /back-own/_doc/1, on: follower, body: {n: 1}, status: 201}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: back-*}, status: 200, capture: {task: task_id}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 20, status: 200, match: {num_success: 2, num_failed: 1, failed_indices.0.index: back-own}}
      - {do: GET /_plugins/_replication/back-a/_status, on: follower, within_seconds: 20, status: 200, match: {status: SYNCING, tandem.delta.shards.0.documents.dropped: 1}, types: {tandem.delta.shards.0.saved: string}}
      - {do: GET /back-a/_doc/new, on: follower, within_seconds: 10, status: 200}
      - {do: GET /back-own/_doc/1, on: follower, status: 200}

  - name: a rule leaves the index alone and names the bulk start, until that was called
    steps:
      - {do: POST /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: back, pattern: back-*}, status: 200}
      - {do: GET /_plugins/_replication/autofollow_stats, on: follower, within_seconds: 10, status: 200, regex: {autofollow_stats.0.tandem.indices.back-a.reason: '^Index \[back-a\] exists .* POST /_plugins/_replication/_bulk_start resyncs it'}}
      - {do: PUT /back-a/_doc/lost, on: follower, body: {n: 4}, status: 200}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: back-*}, status: 200}
      - {do: GET /_plugins/_replication/autofollow_stats, on: follower, within_seconds: 10, status: 200, absent: [autofollow_stats.0.tandem.indices.back-a]}
      - {do: GET /_plugins/_replication/back-a/_status, on: follower, within_seconds: 20, status: 200, match: {status: SYNCING}}
      - {do: DELETE /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: back}, status: 200}

  - name: a closed index is to be opened
    steps:
      - {do: POST /back-a/_close, on: follower, status: 200}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: back-*}, status: 400, error: {type: illegal_argument_exception, like: 'closed. Open the index:back-a'}}
      - {do: PUT /_plugins/_replication/back-a/_start, on: follower, body: {leader_alias: upstream, leader_index: back-a}, status: 400, error: {type: illegal_argument_exception, like: 'closed. Open the index:back-a'}}
