about: Patterns with many states, and with a backslash at their end.

indices: [patterns]

before:
  - do: PUT /patterns
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {k: {type: keyword, fields: {w: {type: wildcard}, t: {type: text, analyzer: whitespace}}}}}}
    status: 200
  - do: POST /patterns/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {k: logs-2026-12-25}
      - {index: {_id: '2'}}
      - {k: logs-2026-12}
      - {index: {_id: '3'}}
      - {k: a\}
      - {index: {_id: '4'}}
      - {k: a}
    status: 200
    match: {errors: false}

scenarios:
  - name: a pattern may need thousands of states
    steps:
      - {do: POST /patterns/_search, body: {query: {wildcard: {k: '*-????-??-??'}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - {do: POST /patterns/_search, body: {query: {wildcard: {k.w: '*-????-??-??'}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - {do: POST /patterns/_search, body: {query: {wildcard: {k.t: '*-????-??-??'}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - do: POST /patterns/_search
        body: {query: {wildcard: {k: {value: '*S???????????', case_insensitive: true}}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - {do: POST /patterns/_search, body: {query: {wildcard: {k: '*a??????????????????????????????'}}}, status: 400}

  - name: a trailing backslash stands for itself
    steps:
      - {do: POST /patterns/_search, body: {query: {wildcard: {k: a\}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '3'}}
      - {do: POST /patterns/_search, body: {query: {wildcard: {k: '?\'}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '3'}}
      - {do: POST /patterns/_search, body: {query: {wildcard: {k.w: a\}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '3'}}
      - {do: POST /patterns/_search, body: {query: {wildcard: {k.t: '*\'}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '3'}}
