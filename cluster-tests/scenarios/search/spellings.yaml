about: Forms of queries that client libraries send.

indices: [spellings]

before:
  - {do: POST /spellings/_bulk?refresh=true, lines: [{index: {_id: a}}, {n: 1}, {index: {_id: b}}, {n: 2}], status: 200}

scenarios:
  - name: must_not may be written in camel case
    steps:
      - {do: GET /spellings/_count, body: {query: {bool: {mustNot: {term: {n: 1}}}}}, status: 200, match: {count: 1}}

  - name: the filter of a function may be an array
    steps:
      - do: GET /spellings/_search
        body: {query: {function_score: {functions: [{filter: [{term: {n: 2}}], weight: 3}]}}}
        status: 200
        match: {hits.hits.0._id: b, hits.hits.0._score: 3.0, hits.hits.1._score: 1.0}

  - name: an empty body explains any unassigned shard, and the Java client finds its settings
    steps:
      - {do: POST /_cluster/allocation/explain, body: {}, status: 200, match: {current_state: unassigned}}
      - {do: 'GET /spellings/_settings?include_defaults=true', status: 200, match: {spellings.defaults.index.store.type: ''}}
      - {do: 'GET /_nodes/settings?filter_path=nodes.*.settings.path.home', status: 200, raw: ['"home"']}
