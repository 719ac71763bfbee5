about: The knn_vector field type, as the k-NN plugin documents it.
indices: [vectors-a]
scenarios:
  - name: mappings and vectors are validated
    steps:
      - do: PUT /vectors-a
        body: {mappings: {properties: {v: {type: knn_vector, dimension: 3, method: {name: hnsw}}}}}
        status: 400
        raw: [when index.knn setting is false]
      - do: PUT /vectors-a
        body: {settings: {index.knn: true}, mappings: {dynamic_templates: [{t: {match: '*_vector', mapping: {type: knn_vector, dimension: 3}}}], properties: {v: {type: knn_vector, dimension: 3, space_type: cosinesimil, mode: on_disk, method: {name: hnsw}}, b: {type: knn_vector, dimension: 3, data_type: byte}, bits: {type: knn_vector, dimension: 16, data_type: binary}}}}
        status: 200
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector}}}
        status: 400
        raw: [value missing]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 0}}}
        status: 400
        raw: [greater than 0]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 16001}}}
        status: 400
        raw: [greater than 16000]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 3, space_type: l1}}}
        status: 400
        raw: [does not support space type]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 3, space_type: l2, method: {name: hnsw, space_type: innerproduct}}}}
        status: 400
        raw: [conflicting space types]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 3, method: {name: ivf}}}}
        status: 400
        raw: [requires training]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 3, method: {name: hnsw, parameters: {m: 0}}}}}
        status: 400
        raw: [validation failed]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 3, data_type: binary}}}
        status: 400
        raw: [multiply of 8]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 3, model_id: m}}}
        status: 400
        raw: [no trained models]
      - do: PUT /vectors-a/_mapping
        body: {properties: {v: {type: knn_vector, dimension: 4}}}
        status: 400
        raw: [Cannot update parameter]
      - do: PUT /vectors-a/_doc/1
        body: {v: [1, 2]}
        status: 400
        raw: ['Expected: 3, Given: 2']
      - do: PUT /vectors-a/_doc/1
        body: {v: abc}
        status: 400
        raw: ['Given: 0']
      - do: PUT /vectors-a/_doc/1
        body: {v: [1, null, 3]}
        status: 400
        raw: [not numeric]
      - do: PUT /vectors-a/_doc/1
        body: {v: [NaN, 2, 3]}
        status: 400
        raw: [cannot be NaN]
      - do: PUT /vectors-a/_doc/1
        body: {v: [0, 0, 0]}
        status: 400
        raw: [zero vector]
      - do: PUT /vectors-a/_doc/1
        body: {b: [1.5, 1, 1]}
        status: 400
        raw: [floats instead of byte]
      - do: PUT /vectors-a/_doc/1
        body: {b: [200, 1, 1]}
        status: 400
        raw: [byte range]
      - do: PUT /vectors-a/_doc/1
        body: {bits: [1]}
        status: 400
        raw: ['Expected: 16, Given: 8']
      - do: PUT /vectors-a/_doc/1?refresh
        body: {v: null, bits: [1, -1], new_vector: [1, 2.5, 3]}
        status: 201
      - do: POST /vectors-a/_search
        body: {query: {exists: {field: v}}}
        status: 200
        match: {hits.total.value: 0}
      - do: POST /vectors-a/_search
        body: {query: {exists: {field: new_vector}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '1'}
      - do: GET /vectors-a/_mapping
        status: 200
        match: {vectors-a.mappings.properties.new_vector: {type: knn_vector, dimension: 3}}
      - do: POST /vectors-a/_search
        body: {query: {term: {v: 1}}}
        status: 400
        raw: [use KNN queries instead]
