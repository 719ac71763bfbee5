about: Settings that make the cluster refuse requests.

indices: [safeguard-a, safeguard-b]
settings:
  - action.search.shard_count.limit
  - cluster.routing.allocation.awareness.attributes
  - cluster.routing.allocation.awareness.balance
  - cluster.routing.allocation.awareness.force.zone.values

scenarios:
  - name: an append-only index takes only new documents
    steps:
      - {do: PUT /safeguard-a, body: {settings: {append_only.enabled: true}}, status: 200}
      - {do: POST /safeguard-a/_doc, body: {n: 1}, status: 201, capture: {id: _id}}
      - {do: 'PUT /safeguard-a/_doc/${id}', body: {n: 2}, status: 400, match: {error.type: validation_exception}}
      - {do: 'DELETE /safeguard-a/_doc/${id}', status: 400, match: {error.type: validation_exception}}
      - {do: POST /safeguard-a/_bulk, lines: [{update: {_id: '${id}'}}, {doc: {n: 2}}], status: 200, match: {items.0.update.status: 400}}
      - {do: 'GET /safeguard-a/_doc/${id}', status: 200, match: {_source.n: 1}}

  - name: a search of too many shards, or on nodes that do not exist, is refused
    steps:
      - {do: PUT /safeguard-a, body: {settings: {number_of_shards: 3}}, status: 200}
      - {do: 'GET /safeguard-a/_search?preference=_only_nodes:nobody', status: 400, match: {error.type: illegal_argument_exception}}
      - {do: PUT /_cluster/settings, body: {persistent: {action.search.shard_count.limit: 2}}, status: 200}
      - {do: GET /safeguard-a/_search, status: 400, regex: {error.reason: 'query 3 shards, which is over the limit of 2'}}
      - {do: GET /safeguard-a/_search?routing=x, status: 200}

  - name: the copies must divide evenly among the zones
    steps:
      - do: PUT /_cluster/settings
        body: {persistent: {cluster.routing.allocation.awareness: {attributes: zone, balance: true, force.zone.values: 'a,b'}}}
        status: 200
      - {do: PUT /safeguard-a, body: {settings: {number_of_replicas: 2}}, status: 400, match: {error.type: validation_exception}}
      - {do: PUT /safeguard-b?wait_for_active_shards=0, body: {settings: {number_of_replicas: 3}}, status: 200}
      - {do: PUT /safeguard-b/_settings, body: {number_of_replicas: 0}, status: 400, match: {error.type: validation_exception}}
