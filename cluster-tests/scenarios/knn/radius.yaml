about: A radial search finds every vector within its radius, however many they are.

indices: [knn-radius]

before:
  - do: PUT /knn-radius
    body:
      settings: {index.knn: true, number_of_shards: 1, max_result_window: 50}
      mappings: {properties: {v: {type: knn_vector, dimension: 2}}}
    status: 200
  - do: POST /knn-radius/_bulk?refresh=true
    headers: {content-type: application/x-ndjson}
    repeat: {before: "{\"index\":{}}\n{\"v\":[0,0],\"n\":1}\n", middle: '', after: "{\"index\":{}}\n{\"v\":[0,1],\"n\":2}\n", times: 60}
    status: 200

scenarios:
  - name: a total is exact, or says that it is a lower bound
    steps:
      - {do: POST /knn-radius/_search, body: {query: &near {knn: {v: {vector: [0, 0], max_distance: 4}}}}, status: 200, match: {hits.total: {value: 120, relation: eq}}}
      - {do: POST /knn-radius/_search, body: {query: *near, track_total_hits: 50}, status: 200, match: {hits.total: {value: 50, relation: gte}}}
      - {do: POST /knn-radius/_search, body: {query: *near, track_total_hits: true}, status: 200, match: {hits.total: {value: 120, relation: eq}}}
      - {do: POST /knn-radius/_count, body: {query: {knn: {v: {vector: [0, 0], min_score: 0.2}}}}, status: 200, match: {count: 120}}

  - name: filters, sorts, aggregations and deletions see the farthest ones too
    steps:
      - do: POST /knn-radius/_search
        body: {query: *near, track_total_hits: false, size: 1, sort: [{n: desc}], aggs: {sum: {sum: {field: n}}}}
        status: 200
        match: {hits.hits.0._source.n: 2}
        close: {aggregations.sum.value: 180}
      - {do: POST /knn-radius/_count, body: {query: {bool: {must: *near, filter: {term: {n: 2}}}}}, status: 200, match: {count: 60}}
      - {do: POST /knn-radius/_delete_by_query?scroll_size=50, body: {query: *near}, status: 200, match: {deleted: 120}}
