about: The data streams of another cluster are found and followed by their names.

needs_follower: true
indices: [flow-plain]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /_index_template/flow, body: {index_patterns: [flow], data_stream: {}, template: {settings: {number_of_replicas: 0}}}, status: 200}
  - {do: PUT /flow/_create/1, body: {'@timestamp': 1}, status: 201}

scenarios:
  - name: an expression is resolved in the cluster that it names
    steps:
      - {do: PUT /flow-plain, body: {aliases: {flow-alias: {}}}, status: 200}
      - do: 'GET /_resolve/index/upstream:flow*'
        on: follower
        status: 200
        match:
          indices: [{name: 'upstream:flow-plain', aliases: [flow-alias], attributes: [open]}]
          aliases: [{name: 'upstream:flow-alias', indices: [flow-plain]}]
          data_streams.0.name: 'upstream:flow'
      - {do: DELETE /_data_stream/flow, status: 200}
      - {do: DELETE /_index_template/flow, status: 200}

  - name: a start by the name of a data stream follows it through rollovers, until a stop by that name
    steps:
      - {do: 'PUT /_plugins/_replication/flow-copy/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: flow}, status: 200}
      - {do: POST /flow/_rollover, status: 200}
      - {do: PUT /flow/_create/2, body: {'@timestamp': 2}, status: 201}
      - {do: GET /flow-copy/_count, on: follower, within_seconds: 20, status: 200, match: {count: 2}}
      - {do: GET /_plugins/_replication/flow-copy/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING, leader_index: .ds-flow-000002}}
      - {do: POST /_plugins/_replication/flow-copy/_pause, on: follower, body: {}, status: 200}
      - {do: GET /_plugins/_replication/.ds-flow-copy-000001/_status, on: follower, status: 200, match: {status: PAUSED}}
      - {do: POST /_plugins/_replication/flow-copy/_resume, on: follower, body: {}, status: 200}
      - {do: POST /_plugins/_replication/flow-copy/_stop, on: follower, body: {}, status: 200}
      - {do: GET /_plugins/_replication/_autofollow, on: follower, status: 200, match: {rules: []}}
      - {do: PUT /flow-copy/_create/3, on: follower, body: {'@timestamp': 3}, status: 201}
      - {do: DELETE /_data_stream/flow-copy, on: follower, status: 200}
      - {do: DELETE /_data_stream/flow, status: 200}
      - {do: DELETE /_index_template/flow, status: 200}
