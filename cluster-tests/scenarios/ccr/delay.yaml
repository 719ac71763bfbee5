about: Delayed followers, and their promotion to an earlier state.

needs_follower: true
indices: [dly-a]
follower_indices: [dly-a]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /dly-a, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /_plugins/_replication/_group/dly, on: follower, body: {leader_alias: upstream, pattern: dly-*, apply_delay: 1h}, status: 200}
  - {do: GET /_plugins/_replication/dly-a/_status, on: follower, within_seconds: 60, status: 200, match: {status: SYNCING}}
  - {do: PUT /dly-a/_doc/1, body: {n: 1}, status: 201}
  - {do: DELETE /dly-a/_doc/1, status: 200}
  - {do: GET /_plugins/_replication/dly-a/_status, on: follower, within_seconds: 60, status: 200, match: {tandem.delay.apply_delay: 1h, tandem.delay.held_operations: 2, tandem.delay.released: null}}

scenarios:
  - name: a wrong delete is held back, and a promotion gives it up
    steps:
      - {do: GET /dly-a/_doc/1, on: follower, status: 404}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, body: {at: '2001-01-01T00:00:00Z'}, status: 400, error: {type: illegal_argument_exception, like: has no consistent point up to that time}}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, body: {moment: 999999}, status: 404, error: {type: resource_not_found_exception, like: 'has no consistent point \[999999\]'}}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, body: {seq_no: {'1': 0}}, status: 400, error: {type: illegal_argument_exception, like: 'has no shard \[1\]'}}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, body: {seq_no: {'0': 2}}, status: 400, error: {type: illegal_argument_exception, like: 'has received the operations up to \[1\]'}}
      - {do: 'POST /_plugins/_replication/_group/dly/_promote?dry_run=true', on: follower, body: {seq_no: {'0': 0}}, status: 200, match: {way_back.dropped_operations: 1}}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, body: {seq_no: {'0': 0}}, status: 200, match: {way_back.indices.dly-a.saved_in: dropped/dly-a}}
      - {do: GET /dly-a/_search?q=n:1, on: follower, status: 200, match: {hits.total.value: 1}}
      - {do: PUT /dly-a/_doc/1, on: follower, body: {n: 2}, status: 200, match: {_seq_no: 1, _version: 2}}
      - {do: DELETE /_plugins/_replication/_group/dly, on: follower, status: 200}

  - name: without the delay everything is applied
    steps:
      - {do: PUT /dly-a/_doc/2, body: {later: true}, status: 201}
      - {do: PUT /_plugins/_replication/_group/dly, on: follower, body: {leader_alias: upstream, pattern: dly-*, apply_delay: 0s}, status: 200}
      - {do: GET /dly-a/_search?q=later:true, on: follower, within_seconds: 60, status: 200, match: {hits.total.value: 1}}
      - {do: GET /_plugins/_replication/dly-a/_status, on: follower, status: 200, absent: [tandem.delay]}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, body: {moment: 1}, status: 400, error: {type: illegal_argument_exception, like: holds nothing back}}
      - {do: POST /_plugins/_replication/_group/dly/_promote, on: follower, status: 200}
      - {do: DELETE /_plugins/_replication/_group/dly, on: follower, status: 200}
