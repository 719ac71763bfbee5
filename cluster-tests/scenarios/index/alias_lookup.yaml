about: Aliases of hidden indices, hidden aliases, and the forms in which clients send an alias.

indices: [look-hidden, look-open, look-other, look-routed]

before:
  - {do: PUT /look-hidden, body: {settings: {index.hidden: true}, aliases: {seen-a: {}}}, status: 200}
  - {do: PUT /look-open, body: {aliases: {plain-a: {}, unseen-a: {is_hidden: true}}}, status: 200}

scenarios:
  - name: an alias of a hidden index is found
    steps:
      - {do: GET /_alias/seen-a, status: 200, match: {'': {look-hidden: {aliases: {seen-a: {}}}}}}
      - {do: HEAD /_alias/seen-a, status: 200}
      - {do: 'GET /_alias/seen-a?expand_wildcards=open', status: 404}
      - {do: 'GET /_cat/aliases/seen-a?h=alias,index', status: 200, text: "seen-a look-hidden\n"}
      - {do: 'GET /_cat/shards?h=index', status: 200, raw: [look-hidden]}

  - name: for a wildcard it is the matched name that is hidden or not
    steps:
      - {do: GET /seen-*/_mapping, status: 200, keys: {'': [look-hidden]}}
      - {do: GET /unseen-*/_mapping, status: 200, match: {'': {}}}
      - {do: 'GET /unseen-*/_mapping?expand_wildcards=all', status: 200, keys: {'': [look-open]}}
      - {do: GET /*/_mapping, status: 200, absent: [look-hidden]}
      - {do: 'GET /_resolve/index/*seen-a', status: 200, match: {indices: [], aliases: [{name: seen-a, indices: [look-hidden]}]}}
      - {do: GET /_resolve/index/look-hidden, status: 200, match: {indices.0.attributes: [hidden, open]}}

  - name: a wildcard may match what was named before it, and exclude by an alias
    steps:
      - {do: 'GET /look-open,look-op*/_mapping?allow_no_indices=false', status: 200, keys: {'': [look-open]}}
      - {do: 'GET /look-*,-plain-*/_mapping', status: 200, match: {'': {}}}

  - name: a deletion passes over an alias when it ignores what is unavailable
    steps:
      - {do: PUT /look-other, status: 200}
      - {do: 'DELETE /plain-a,look-other', status: 400, error: {type: illegal_argument_exception, like: matches an alias}}
      - {do: 'DELETE /plain-a,look-other?ignore_unavailable=true', status: 200}
      - {do: HEAD /look-other, status: 404}
      - {do: HEAD /look-open, status: 200}

  - name: a routing may be a number, a flag a string, a filter empty
    steps:
      - {do: PUT /look-open/_alias/form-a, body: {routing: 5, is_write_index: 'true'}, status: 200}
      - {do: GET /_alias/form-a, status: 200, match: {look-open.aliases.form-a: {index_routing: '5', search_routing: '5', is_write_index: true}}}
      - {do: POST /_aliases, body: {actions: [{add: {index: look-open, alias: form-b, indexRouting: 1, search_routing: 2, filter: {}}}]}, status: 200}
      - {do: GET /_alias/form-b, status: 200, match: {look-open.aliases.form-b: {index_routing: '1', search_routing: '2'}}}

  - name: a wildcard that matches an alias without routing searches every shard
    steps:
      - {do: PUT /look-routed, body: {settings: {number_of_shards: 3}, aliases: {part-a: {routing: '1'}, part-b: {}}}, status: 200}
      - {do: GET /part-a/_search, status: 200, match: {_shards.total: 1}}
      - {do: GET /part-*/_search, status: 200, match: {_shards.total: 3}}
