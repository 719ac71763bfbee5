about: Tables page by page, and the limits of tables without pages.

indices: [list-a, list-b, list-c]
settings: [cat.indices.response.limit.number_of_indices, cat.shards.response.limit.number_of_shards]

before:
  - {do: PUT /list-a, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /list-b, body: {settings: {number_of_replicas: 0, number_of_shards: 2}}, status: 200}
  - {do: PUT /list-c, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: pages follow each other in the order of creation, and a long table is refused
    steps:
      - {do: 'GET /_list/indices/list-*?size=2&h=index&format=json', status: 200, match: {indices: [{index: list-a}, {index: list-b}]}, capture: {token: next_token}}
      - {do: 'GET /_list/indices/list-*?size=2&h=index&next_token=${token}', status: 200, text: "list-c\nnext_token null\n"}
      - {do: 'GET /_list/shards/list-*?sort=desc&h=index,shard', status: 200, text: "list-c 0\nlist-b 0\nlist-b 1\nlist-a 0\nnext_token null\n"}
      - {do: 'GET /_list/indices/list-none*?format=json', status: 200, match: {'': {next_token: null, indices: []}}}
      - {do: 'GET /_list/indices?next_token=x', status: 400, error: {type: parse_exception, reason: 'Parameter [next_token] has been tainted and is incorrect. Please provide a valid [next_token].'}}
      - {do: 'GET /_list/shards?size=3', status: 400, error: {type: illegal_argument_exception, reason: 'size should at least be [2000]'}}
      - {do: 'GET /_cat/segment_replication/list-a', status: 200, text: ''}
      - {do: PUT /_cluster/settings, body: {transient: {cat.indices.response.limit.number_of_indices: 2, cat.shards.response.limit.number_of_shards: 3}}, status: 200}
      - {do: 'GET /_cat/indices/list-*?format=json', status: 429, match: {error.type: response_limit_breached_exception, error.response_limit: 2, error.limit_entity: INDICES}}
      - {do: 'GET /_cat/shards/list-*?format=json', status: 429, match: {error.reason: Too many shards requested.}}
      - {do: 'GET /_cat/shards/list-a,list-b', status: 200}
      - {do: 'GET /_list/indices/list-*', status: 200}
