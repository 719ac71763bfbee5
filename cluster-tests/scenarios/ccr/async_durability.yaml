about: A follower gets every write that a leader with async durability has acknowledged.

needs_follower: true
indices: [async-a]
follower_indices: [async-a]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /async-a, body: {settings: {number_of_replicas: 0, refresh_interval: 1h, translog: {durability: async, sync_interval: 1h}}}, status: 200}
  - {do: PUT /_plugins/_replication/async-a/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: async-a}, status: 200}
  - {do: PUT /async-a/_doc/first?refresh=true, body: {n: 0}, status: 201}
  - {do: GET /async-a/_doc/first, on: follower, within_seconds: 30, status: 200}

scenarios:
  - name: a followed index acknowledges only what its follower can read
    steps:
      - {do: PUT /async-a/_doc/1, body: {n: 1}, status: 201}
      - {do: 'GET /async-a/_stats?level=shards', status: 200, match: {indices.async-a.shards.0.0.seq_no.global_checkpoint: 1}}
      - {do: GET /async-a/_doc/1, on: follower, within_seconds: 30, status: 200}

  - name: a promotion waits for the last writes
    steps:
      - {do: POST /async-a/_bulk, lines: [{index: {_id: '1'}}, {n: 1}, {index: {_id: '2'}}, {n: 2}], status: 200, match: {errors: false}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {indices: [async-a]}, status: 200, match: {indices.async-a.leader: reachable, indices.async-a.shards.0.follower_checkpoint: 2, indices.async-a.shards.0.missing_operations: 0}}
      - {do: GET /async-a/_doc/2, on: follower, status: 200}

  - name: a promotion counts the last writes that a paused follower lacks
    steps:
      - {do: POST /_plugins/_replication/async-a/_pause, on: follower, status: 200}
      - {do: POST /async-a/_bulk, lines: [{index: {_id: '1'}}, {n: 1}, {index: {_id: '2'}}, {n: 2}], status: 200, match: {errors: false}}
      - {do: 'POST /_plugins/_replication/_promote?dry_run=true', on: follower, body: {indices: [async-a]}, status: 200, match: {indices.async-a.shards.0.missing_operations: 2}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {indices: [async-a]}, status: 200, match: {indices.async-a.leader: reachable, indices.async-a.shards.0.missing_operations: 2}}
