about: Several searches in one request, and the options that concern several shards.

indices: [fanout-a, fanout-b]

before:
  - do: PUT /fanout-a
    body:
      settings: {number_of_shards: 3, number_of_replicas: 0}
      mappings: {properties: {n: {type: long}, day: {type: date}, title: {type: text}}}
      aliases: {fanout-high: {filter: {range: {n: {gte: 3}}}}, fanout-routed: {routing: '1'}}
    status: 200
  - do: POST /fanout-a/_bulk?refresh=true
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
  - name: each search of a multi-search has its own header and its own outcome
    steps:
      - do: POST /fanout-a/_msearch?typed_keys&rest_total_hits_as_int&max_concurrent_searches=2
        lines:
          - {}
          - {aggs: {top: {max: {field: n}}}}
          - {index: fanout-none}
          - {}
          - {index: [fanout-none, fanout-high], ignore_unavailable: true}
          - {}
          - {routing: '1'}
          - {}
        status: 200
        match:
          responses.0.status: 200
          responses.0.aggregations.max#top.value: 5.0
          responses.1.status: 404
          responses.1.error.type: index_not_found_exception
          responses.2.hits.total: 3
          responses.3._shards.total: 1
      - {do: POST /_msearch, lines: [{x: 1}, {}], status: 400, match: {error.reason: 'key [x] is not supported in the metadata section'}}
      - {do: POST /_msearch, lines: [{}, {x: 1}], status: 400, match: {error.type: parsing_exception}}
      - {do: POST /_msearch, lines: [{}], status: 400, regex: {error.reason: no requests added}}
      - {do: POST /_msearch, body: {}, status: 400, regex: {error.reason: must be terminated by a newline}}

  - name: options choose, weigh and count the shards
    steps:
      - {do: GET /fanout-routed/_count?routing=2, status: 200, match: {count: 5, _shards.total: 3}}
      - {do: GET /fanout-a/_count?terminate_after=1, status: 200, match: {terminated_early: true}}
      - do: GET /fanout-a/_search?q=title:fox&search_type=dfs_query_then_fetch
        status: 200
        close: {hits.hits.0._score: 0.039550625, hits.hits.4._score: 0.039550625}
      - {do: PUT /fanout-b/_doc/1?refresh=true, body: {n: 1}, status: 201}
      - do: POST /fanout-a,fanout-b/_search
        body: {indices_boost: [{fanout-b: 3}, {fanout-*: 2}]}
        status: 200
        match: {hits.hits.0._index: fanout-b, hits.hits.0._score: 3.0, hits.hits.1._score: 2.0}
      - {do: POST /fanout-a/_search, body: {indices_boost: [{fanout-none: 2}]}, status: 404}
      - {do: POST /fanout-a/_search?sort=n, body: {query: {range: {day: {gt: '2023-06-01'}}}}, status: 200, match: {_shards.skipped: 1}}
      - {do: POST /fanout-a/_search?pre_filter_shard_size=1, body: {query: {term: {x: 1}}}, status: 200, match: {_shards.skipped: 2}}
      - {do: POST /fanout-a/_search, body: {query: {term: {x: 1}}}, status: 200, match: {_shards.skipped: 0}}
      - do: GET /fanout-a/_search?batched_reduce_size=2&phase_took
        status: 200
        match: {num_reduce_phases: 2}
        keys: {phase_took: [dfs_pre_query, query, fetch, dfs_query, expand, can_match]}
      - {do: GET /fanout-a/_search?batched_reduce_size=1, status: 400, match: {error.reason: batchedReduceSize must be >= 2}}
      - {do: GET /fanout-a/_search?pre_filter_shard_size=0, status: 400, match: {error.reason: preFilterShardSize must be >= 1}}
      - {do: GET /fanout-a/_search?rest_total_hits_as_int&track_total_hits=3, status: 400, regex: {error.reason: 'not accurate, got 3'}}
