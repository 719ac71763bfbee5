about: Reading all hits page by page.

indices: [scroll-a]
settings: [search.max_open_scroll_context]

before:
  - do: PUT /scroll-a
    body:
      settings: {number_of_shards: 3, number_of_replicas: 0}
      mappings: {properties: {n: {type: long}, day: {type: date}, title: {type: text}}}
      aliases: {scroll-high: {filter: {range: {n: {gte: 3}}}}, scroll-routed: {routing: '1'}}
    status: 200
  - do: POST /scroll-a/_bulk?refresh=true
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
  - name: a scroll returns each hit of its first moment once, within its limits
    steps:
      - do: POST /scroll-a/_search?scroll=1m
        body: {size: 2, sort: n, aggs: {top: {max: {field: n}}}}
        status: 200
        match: {hits.total.value: 5, hits.hits.1._id: '2', aggregations.top.value: 5.0}
        capture: {id: _scroll_id}
      - {do: DELETE /scroll-a/_doc/4?refresh=true, status: 200}
      - do: POST /_search/scroll
        body: {scroll_id: '${id}', scroll: 1m}
        status: 200
        match: {hits.total.value: 5, hits.hits.0._id: '3', hits.hits.1._id: '4'}
        absent: [aggregations]
      - {do: 'GET /_search/scroll/${id}?scroll=1m&rest_total_hits_as_int', status: 200, match: {hits.total: 5, hits.hits.0._id: '5'}}
      - {do: 'GET /_search/scroll?scroll=1m&scroll_id=${id}', status: 200, length: {hits.hits: 0}}
      - {do: GET /scroll-a/_stats/search, status: 200, match: {_all.total.search.scroll_current: 3, _all.total.search.open_contexts: 3}}
      - {do: DELETE /_search/scroll, body: {scroll_id: ['${id}']}, status: 200, match: {succeeded: true, num_freed: 3}}
      - {do: GET /scroll-a/_stats/search, status: 200, match: {_all.total.search.scroll_current: 0, _all.total.search.scroll_total: 3}}
      - {do: 'DELETE /_search/scroll/${id}', status: 404, match: {num_freed: 0}}
      - {do: 'GET /_search/scroll/${id}', status: 404, match: {error.root_cause.0.type: search_context_missing_exception}}
      # A slice of three on three shards is one shard.
      - {do: POST /scroll-a/_search?scroll=1m, body: {slice: {id: 0, max: 3}}, status: 200, match: {_shards.total: 1, hits.hits.0._id: '5'}}
      - {do: POST /scroll-a/_search_shards, body: {slice: {id: 1, max: 2}}, status: 200, length: {shards: 1}, match: {shards.0.0.shard: 1}}
      - {do: GET /scroll-high/_search?scroll=1m, status: 200, match: {hits.total.value: 2}, capture: {id: _scroll_id}}
      - {do: GET /scroll-none*/_search?scroll=1m, status: 200, absent: [_scroll_id]}
      - do: GET /scroll-a/_search?scroll=1m&from=1&size=0&request_cache=true
        status: 400
        error: {type: action_request_validation_exception, like: '1: using .from.*2: .size.*3: .request_cache'}
      - {do: GET /scroll-a/_search?scroll=2d, status: 400, regex: {error.root_cause.0.reason: 'Keep alive for request .2d. is too large'}}
      - {do: GET /_search/scroll/x, status: 400, match: {error.reason: Cannot parse scroll id}}
      - {do: GET /_search/scroll, status: 400, regex: {error.reason: scrollId is missing}}
      - {do: DELETE /_search/scroll, status: 400, regex: {error.reason: no scroll ids specified}}
      - {do: POST /_search/scroll, body: {x: 1}, status: 400, regex: {error.reason: Unknown parameter}}
      - {do: PUT /_cluster/settings, body: {transient: {search.max_open_scroll_context: 1}}, status: 200}
      - {do: GET /scroll-a/_search?scroll=1m, status: 429, regex: {error.root_cause.0.reason: too many scroll contexts}}
      - {do: POST /scroll-a/_close, status: 200}
      - {do: 'GET /_search/scroll/${id}?scroll=1m', status: 404}
