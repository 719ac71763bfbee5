about: The geo_shape field type and query.
indices: [shapes-a]
scenarios:
  - name: shapes are validated, and found by their relation to a geometry
    steps:
      - do: PUT /shapes-a
        body: {mappings: {properties: {g: {type: geo_shape}, p: {type: geo_point}, lax: {type: geo_shape, coerce: true, ignore_malformed: true, orientation: cw}, flat: {type: geo_shape, ignore_z_value: false}, k: {type: keyword}}}}
        status: 200
      - do: POST /shapes-a/_bulk?refresh
        lines: [{index: {_id: point}}, {g: {type: Point, coordinates: [1, 1]}, p: [1, 1]}, {index: {_id: line}}, {g: 'LINESTRING (2 5, 8 5)'}, {index: {_id: ring}}, {g: 'POLYGON ((0 0, 10 0, 10 10, 0 10, 0 0), (4 4, 4 6, 6 6, 6 4, 4 4))'}, {index: {_id: box}}, {g: {type: envelope, coordinates: [[3, 7], [7, 3]]}, lax: nonsense}, {index: {_id: pacific}}, {g: 'POLYGON ((170 0, -170 0, -170 10, 170 10, 170 0))', lax: 'POLYGON ((0 0, 1 0, 1 1))'}, {index: {_id: both}}, {g: 'GEOMETRYCOLLECTION (POINT (2 2), MULTIPOINT (50 50, 60 60))'}]
        status: 200
        match: {errors: false}
      - do: GET /shapes-a/_mapping
        status: 200
        match: {shapes-a: {mappings: {properties: {flat: {type: geo_shape, ignore_z_value: false}, g: {type: geo_shape}, k: {type: keyword}, lax: {type: geo_shape, ignore_malformed: true, coerce: true, orientation: LEFT}, p: {type: geo_point}}}}}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)', relation: intersects}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: point, hits.hits.1._id: ring, hits.hits.2._id: both}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)', relation: disjoint}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: line, hits.hits.1._id: box, hits.hits.2._id: pacific}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)', relation: within}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: point}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)', relation: contains}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: ring}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: POINT (1 1), relation: intersects}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: point, hits.hits.1._id: ring}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: POINT (5 5.5), relation: contains}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: box}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (2, 8, 8, 2)', relation: contains}}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'POLYGON ((-1 -1, 10 0, 9 9, 0 10, -1 -1), (4 4, 4 6, 6 6, 6 4, 4 4))', relation: within}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: point}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: POINT (-175 5), relation: intersects}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: pacific}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (160, -160, 20, -20)', relation: within}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: pacific}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: {type: circle, coordinates: [5, 5], radius: 50km}, relation: intersects}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: line, hits.hits.1._id: box}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: {type: circle, coordinates: [2, 2], radius: 50km}, relation: contains}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: ring}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'LINESTRING (5 4.5, 5 5.5)', relation: intersects}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: line, hits.hits.1._id: box}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'LINESTRING (0 0, 1 1)', relation: within}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to create query: LatLonShapeQuery does not support WITHIN queries with line geometries'}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)', relation: near}}}}
        status: 400
        match: {error.type: parsing_exception, error.reason: 'Unknown shape operation [near ]'}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {p: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)'}}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: point}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {p: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)', relation: within}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'WITHIN query relation not supported for Field [p].'}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {p: {shape: POINT (1 1)}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'Field [p] does not support point queries'}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {k: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)'}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'Field [k] is of unsupported type [keyword] for [geo_shape] query'}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {z: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)'}}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'failed to find type for field [z]'}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {z: {shape: 'BBOX (0.5, 2.5, 2.5, 0.5)'}, ignore_unmapped: true}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: either shape or indexedShapeId is required}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {indexed_shape: {index: shapes-a, id: box, path: g, type: _doc}}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: line, hits.hits.1._id: ring, hits.hits.2._id: box}
        close: {hits.hits.0._score: 0.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_shape: {g: {indexed_shape: {index: shapes-a, id: none, path: g}}}}}
        status: 400
        match: {error.type: illegal_argument_exception, error.reason: 'Shape with ID [none] not found'}
      - do: POST /shapes-a/_search
        body: {query: {geo_distance: {g: [1, 1], distance: 1km}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: point, hits.hits.1._id: ring}
        close: {hits.hits.0._score: 1.0}
      - do: POST /shapes-a/_search
        body: {query: {geo_bounding_box: {g: {wkt: 'BBOX (0.5, 2.5, 2.5, 0.5)'}}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: point, hits.hits.1._id: ring, hits.hits.2._id: both}
        close: {hits.hits.0._score: 1.0}
      - do: POST /shapes-a/_search
        body: {query: {exists: {field: lax}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: pacific}
        close: {hits.hits.0._score: 1.0}
      - do: POST /shapes-a/_search
        body: {query: {term: {g: a}}}
        status: 400
        match: {error.root_cause.0.type: query_shard_exception, error.root_cause.0.reason: 'Geometry fields do not support exact searching, use dedicated geometry queries instead: [g]'}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: POINT (1)}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'expected number but found: '')'''}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: 1}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: shape must be an object consisting of type and coordinates}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: {type: point}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.caused_by.reason: coordinates not included}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: {type: circle, coordinates: [1, 1], radius: 50km}}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: circle geometry is not supported}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: 'POLYGON ((0 0, 1 0, 1 1, 0 1))'}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'first and last points of the linear ring must be the same (it must close itself): x[0]=0.0 x[3]=0.0 y[0]=0.0 y[3]=1.0'}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: 'POLYGON ((0 0, 1 1, 1 0, 0 1, 0 0))'}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: Unable to Tessellate shape. Possible malformed shape detected.}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: 'POLYGON ((0 0, 1 0, 1 1, 0 0), (5 5, 6 5, 6 6, 5 5))'}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'Invalid shape: Hole is not within polygon'}
      - do: PUT /shapes-a/_doc/bad
        body: {flat: POINT (1 2 3)}
        status: 400
        match: {error.type: mapper_parsing_exception, error.caused_by.reason: 'found Z value [3.0] but [ignore_z_value] parameter is [false]'}
