about: Aggregations over geo_shape fields.

indices: [agg-shapes]

before:
  - {do: PUT /agg-shapes, body: {settings: {number_of_replicas: 0}, mappings: {properties: {s: {type: geo_shape}}}}, status: 200}
  - do: POST /agg-shapes/_bulk?refresh=true
    lines:
      - {index: {_id: line}}
      - {s: 'LINESTRING(-10 -20, 40 30)'}
      - {index: {_id: point}}
      - {s: 'POINT(170 20)'}
      - {index: {_id: none}}
      - {}
    status: 200

scenarios:
  - name: the bounds cover every shape
    steps:
      - do: POST /agg-shapes/_search
        body: {size: 0, aggs: {b: {geo_bounds: {field: s, wrap_longitude: false}}}}
        status: 200
        close: {aggregations.b.bounds.top_left.lat: 30, aggregations.b.bounds.top_left.lon: -10, aggregations.b.bounds.bottom_right.lat: -20, aggregations.b.bounds.bottom_right.lon: 170}

  - name: a shape counts in each cell that it touches
    steps:
      - do: POST /agg-shapes/_search
        body: {size: 0, aggs: {g: {geohash_grid: {field: s, precision: 1}}, t: {geotile_grid: {field: s, precision: 1}}}}
        status: 200
        match:
          aggregations.g.buckets: [{key: x, doc_count: 1}, {key: s, doc_count: 1}, {key: k, doc_count: 1}, {key: '7', doc_count: 1}]
          aggregations.t.buckets: [{key: 1/1/0, doc_count: 2}, {key: 1/1/1, doc_count: 1}, {key: 1/0/1, doc_count: 1}]

  - name: bounds choose the shapes
    steps:
      - do: POST /agg-shapes/_search
        body: {size: 0, aggs: {g: {geohash_grid: {field: s, precision: 1, bounds: {top_left: '30,160', bottom_right: '10,175'}}}}}
        status: 200
        match: {aggregations.g.buckets: [{key: x, doc_count: 1}]}

  - name: a query on shapes scores only if it has a boost
    steps:
      - {do: POST /agg-shapes/_search, body: {query: {geo_shape: {s: {shape: 'BBOX(160, 175, 30, 10)'}}}}, status: 200, match: {hits.max_score: 0.0}}
      - {do: POST /agg-shapes/_search, body: {query: {geo_shape: {boost: 3, s: {shape: 'BBOX(160, 175, 30, 10)'}}}}, status: 200, match: {hits.max_score: 3.0}}
