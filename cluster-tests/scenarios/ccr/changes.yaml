about: The feed of an index's operations, and what a push and a migration refuse.
indices: [feed, feed-bare, feed-async]
before:
  - {do: PUT /feed, body: {settings: {number_of_replicas: 0}, aliases: {feed-part: {filter: {term: {n: 1}}}}}, status: 200}
  - {do: PUT /feed/_doc/1, body: {n: 1}, status: 201}
scenarios:
  - name: a consumer gets the live documents and then every operation
    steps:
      - {do: PUT /feed/_changes/audit, body: {from: snapshot}, status: 200, capture: {token: next}}
      - do: GET /feed/_changes?consumer=audit&since=${token}&size=10
        status: 200
        match: {changes.0.op: index, changes.0._source: {n: 1}, pending: 0}
        capture: {token: next}
      - {do: DELETE /feed/_doc/1, status: 200}
      - do: POST /feed/_changes?consumer=audit&wait=1s
        body: {since: "${token}"}
        status: 200
        match: {changes: [{op: delete, _id: "1", _version: 2, _shard: 0, _seq_no: 1}]}
      - {do: DELETE /feed/_changes/audit, status: 200}
      - {do: DELETE /feed/_changes/audit, status: 404}
  - name: under async durability a feed begins after the acknowledged writes, and a read without a wait gets the next
    steps:
      - {do: PUT /feed-async, body: {settings: {number_of_replicas: 0, refresh_interval: -1, translog: {durability: async, sync_interval: 1h}}}, status: 200}
      - {do: PUT /feed-async/_doc/earlier, body: {n: 0}, status: 201}
      - {do: GET /feed-async/_changes?since=now, status: 200, match: {changes: []}, capture: {token: next}}
      - {do: PUT /feed-async/_doc/1, body: {n: 1}, status: 201}
      - do: GET /feed-async/_changes?since=${token}
        within_seconds: 30
        status: 200
        match: {changes.0._id: "1", pending: 0}
  - name: bad requests for changes are refused
    steps:
      - {do: GET /feed/_changes, status: 400}
      - {do: GET /feed/_changes?since=AAAA, status: 400}
      - {do: GET /feed/_changes?since=now&size=0, status: 400}
      - {do: GET /feed/_changes?since=now&wait=2m, status: 400}
      - {do: GET /feed/_changes?consumer=nobody, status: 404}
      - {do: GET /feed-part/_changes?since=now, status: 400}
      - {do: PUT /feed/_changes/a%20b, status: 400}
      - {do: PUT /feed/_changes/audit, body: {from: yesterday}, status: 400}
      - {do: PUT /feed-bare, body: {mappings: {_source: {excludes: [x]}}}, status: 200}
      - {do: GET /feed-bare/_changes?since=now, status: 400}
  - name: a push and a migration need a connection of the node's configuration
    steps:
      - {do: PUT /_plugins/_replication/feed/_push, body: {target_alias: nowhere, from: now}, status: 404}
      - {do: PUT /_plugins/_replication/feed/_push, body: {target_alias: nowhere, versions: mine}, status: 400}
      - {do: GET /_plugins/_replication/feed/_push, status: 404}
      - {do: GET /_plugins/_replication/_migration, status: 200, match: {migrations: []}}
      - {do: POST /_plugins/_replication/_migration/nowhere/_plan, body: {indices: [feed]}, status: 404}
      - {do: POST /_plugins/_replication/_migration/nowhere/_compare, body: {searches: [{index: feed, body: {size: 1}}]}, status: 404}
      - {do: POST /_plugins/_replication/_migration/nowhere/_cutover, body: {drain_timeout: 5s}, status: 404}
