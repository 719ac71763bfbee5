about: Several searches of the same moment.

indices: [pit-a]

before:
  - do: PUT /pit-a
    body:
      settings: {number_of_shards: 3, number_of_replicas: 0}
      mappings: {properties: {n: {type: long}, day: {type: date}, title: {type: text}}}
      aliases: {pit-high: {filter: {range: {n: {gte: 3}}}}, pit-routed: {routing: '1'}}
    status: 200
  - do: POST /pit-a/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {n: 1, day: '2021-01-01', title: fox}
      - {index: {_id: '2'}}
      - {n: 2, day: '2022-01-01', title: fox}
      - {index: {_id: '3'}}
      - {n: 3, day: '2023-01-01', title: fox}
      - {index: {_id: '4'}}
      - {n: 4, day: '2024-01-01', title: fox}
      - {index: {_id: '5'}}
      - {n: 5, day: '2025-01-01', title: fox}
    status: 200

scenarios:
  - name: a point in time keeps its documents and its alias filter until it is deleted
    steps:
      - {do: POST /pit-high/_search/point_in_time?keep_alive=1m, status: 200, match: {_shards.successful: 3}, capture: {id: pit_id}}
      - {do: DELETE /pit-a/_doc/4?refresh=true, status: 200}
      - do: POST /_search
        body: {pit: {id: '${id}', keep_alive: 2m}, sort: n, search_after: [3]}
        status: 200
        match: {pit_id: '${id}', hits.total.value: 3, hits.hits.0._id: '4'}
      - {do: POST /_search, body: {pit: {id: '${id}'}, slice: {id: 1, max: 3}}, status: 200, match: {hits.total.value: 2}}
      - {do: GET /_search/point_in_time/_all, status: 200, match: {pits.0.pit_id: '${id}', pits.0.keep_alive: 120000}}
      - {do: GET /_cat/pit_segments?format=json, body: {pit_id: ['${id}']}, status: 200, match: {0.index: pit-a, 0.prirep: p}}
      - {do: GET /pit-a/_stats/search, status: 200, match: {_all.total.search.point_in_time_current: 3}}
      - {do: POST /pit-a/_search?routing=1, body: {pit: {id: '${id}'}}, status: 400, regex: {error.reason: '1: .indices.*2: .routing'}}
      - {do: POST /_search?scroll=1m, body: {pit: {id: '${id}'}}, status: 400, regex: {error.reason: not allowed in a scroll context}}
      - {do: DELETE /_search/point_in_time, body: {pit_id: ['${id}']}, status: 200, match: {pits.0.successful: true}}
      - {do: POST /_search, body: {pit: {id: '${id}'}}, status: 404, match: {error.root_cause.0.type: search_context_missing_exception}}
      - {do: POST /_search, body: {pit: {id: x}}, status: 400, match: {error.reason: 'invalid id: [x]'}}
      - {do: POST /pit-a/_search/point_in_time, status: 400, regex: {error.reason: keep alive not specified}}
      - {do: POST /pit-a/_search/point_in_time?keep_alive=2d, status: 400, regex: {error.reason: point_in_time.max_keep_alive}}
      - {do: POST /pit-a/_search/point_in_time?keep_alive=1m&routing=1, status: 200, match: {_shards.total: 1}}
      - {do: DELETE /pit-a, status: 200}
      - {do: GET /_search/point_in_time/_all, within_seconds: 5, status: 200, length: {pits: 0}}
