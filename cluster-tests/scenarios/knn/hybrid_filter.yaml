about: The filter of a hybrid query applies before the neighbours are chosen.

indices: [knn-tenants]

before:
  - do: PUT /knn-tenants
    body:
      settings: {index.knn: true, number_of_shards: 1}
      mappings: {properties: {tenant: {type: keyword}, v: {type: knn_vector, dimension: 2}, chunks: {type: nested, properties: {v: {type: knn_vector, dimension: 2}, kind: {type: keyword}}}}}
    status: 200
  - do: POST /knn-tenants/_bulk?refresh=true
    lines:
      - {index: {_id: near}}
      - {tenant: a, v: [0, 0], chunks: [{v: [0, 0], kind: text}]}
      - {index: {_id: picture}}
      - {tenant: b, v: [5, 5], chunks: [{v: [5, 5], kind: picture}]}
      - {index: {_id: text}}
      - {tenant: b, v: [9, 9], chunks: [{v: [9, 9], kind: text}]}
    status: 200
    match: {errors: false}

scenarios:
  - name: it reaches a knn inside nested, beside a filter of its own
    steps:
      - do: POST /knn-tenants/_search
        body: {query: {hybrid: {filter: {term: {tenant: b}}, queries: [{nested: {path: chunks, query: {knn: {chunks.v: {vector: [0, 0], k: 1}}}}}]}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: picture}
      - do: POST /knn-tenants/_search
        body: {query: {hybrid: {filter: {term: {tenant: b}}, queries: [{nested: {path: chunks, query: {knn: {chunks.v: {vector: [0, 0], k: 1, filter: {term: {chunks.kind: text}}}}}}}]}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: text}

  - name: it reaches a knn inside other queries, but none that excludes
    steps:
      - do: POST /knn-tenants/_search
        body: {query: {hybrid: {filter: {term: {tenant: b}}, queries: [{function_score: {query: {bool: {should: [{knn: {v: {vector: [0, 0], k: 1}}}]}}}}]}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: picture}
      - do: POST /knn-tenants/_search
        body: {query: {hybrid: {filter: {term: {tenant: b}}, queries: [{bool: {must_not: {knn: {v: {vector: [0, 0], k: 1}}}}}]}}}
        status: 200
        match: {hits.total.value: 2}
