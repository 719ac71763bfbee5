about: The xy field types and the xy_shape query, as the geospatial plugin documents them.
indices: [plane-a]
scenarios:
  - name: points and shapes are found in the plane
    steps:
      - do: PUT /plane-a
        body: {mappings: {properties: {s: {type: xy_shape}, p: {type: xy_point}}}}
        status: 200
      - do: POST /plane-a/_bulk?refresh
        lines: [{index: {_id: a}}, {s: 'POLYGON ((0 0, 0 900, 900 900, 900 0, 0 0))', p: {x: 0.1, y: 500}}, {index: {_id: b}}, {s: 'LINESTRING (0.1 0.1, 300 300)', p: '3, 504'}, {index: {_id: c}}, {s: POINT (-1000 0), p: [[9, 9], POINT (4 504)]}]
        status: 200
        match: {errors: false}
      - do: POST /plane-a/_search
        body: {query: {xy_shape: {s: {shape: 'BBOX (0.1, 400, 400, 0.1)', relation: intersects}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: a, hits.hits.1._id: b}
      - do: POST /plane-a/_search
        body: {query: {xy_shape: {s: {shape: 'BBOX (0.1, 400, 400, 0.1)', relation: within}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: b}
      - do: POST /plane-a/_search
        body: {query: {xy_shape: {s: {shape: 'BBOX (0.1, 400, 400, 0.1)', relation: contains}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: a}
      - do: POST /plane-a/_search
        body: {query: {xy_shape: {s: {shape: 'BBOX (0.1, 400, 400, 0.1)', relation: disjoint}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: c}
      - do: POST /plane-a/_search
        body: {query: {xy_shape: {p: {shape: {type: circle, coordinates: [0, 500], radius: 5}}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: a, hits.hits.1._id: b}
      - do: POST /plane-a/_search
        body: {query: {xy_shape: {p: {indexed_shape: {index: plane-a, id: a, path: s}}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: a, hits.hits.1._id: b, hits.hits.2._id: c}
      - do: PUT /plane-a/_doc/d
        body: {p: {x: 1}}
        status: 400
        raw: [numeric coordinates]
      - do: POST /plane-a/_search
        body: {query: {geo_shape: {s: {shape: POINT (1 1)}}}}
        status: 400
        raw: [unsupported type]
