about: What reads or maintains indices, where one of them is closed.

indices: [shut-a, shut-b]

before:
  - {do: PUT /shut-a, body: {settings: {number_of_replicas: 0}, aliases: {shut: {}}}, status: 200}
  - {do: PUT /shut-b, body: {settings: {number_of_replicas: 0}, aliases: {shut: {}}}, status: 200}
  - {do: PUT /shut-a/_doc/1?refresh=true, body: {n: 1}, status: 201}
  - {do: POST /shut-b/_close, status: 200}

scenarios:
  - name: an alias that covers a closed index is refused at once
    steps:
      - {do: GET /shut/_search, status: 400, error: {type: index_closed_exception, reason: closed}, match: {error.index: shut-b}}
      - {do: GET /shut/_count, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: POST /shut/_refresh, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: POST /shut/_flush, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: POST /shut/_forcemerge, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: GET /shut/_stats, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: GET /shut/_segments, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: GET /shut*/_search?expand_wildcards=all, status: 400, error: {type: index_closed_exception, reason: closed}}

  - name: a closed index is left out where that is asked for, and by patterns
    steps:
      - {do: GET /shut/_search?ignore_unavailable=true, status: 200, match: {_shards.total: 1, hits.total.value: 1}}
      - {do: GET /shut/_count?ignore_unavailable=true, status: 200, match: {count: 1}}
      - {do: GET /shut*/_search, status: 200, match: {_shards.total: 1, hits.total.value: 1}}
      - {do: POST /shut*/_refresh, status: 200, match: {_shards.total: 1}}
      - {do: GET /shut-b/_search?ignore_unavailable=true, status: 200, match: {_shards.total: 0}}
      - {do: 'GET /shut*,-shut-b/_search?expand_wildcards=all', status: 200, match: {_shards.total: 1}}
      - {do: 'GET /shut-b,none/_search', status: 404, error: {type: index_not_found_exception, reason: 'no such index [none]'}}

  - name: its metadata is there
    steps:
      - {do: GET /shut/_mapping, status: 200, types: {shut-a: object, shut-b: object}}

  - name: the shards of a closed index keep their nodes
    steps:
      - {do: GET /shut-b/_search_shards, within_seconds: 10, status: 200, match: {shards.0.0.index: shut-b, shards.0.0.state: STARTED}}
