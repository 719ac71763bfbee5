about: The mappings that libraries write by default, and the routes of the k-NN plugin that clients call.
indices: [vectors-a, vectors-plain]
scenarios:
  - name: the engine nmslib is accepted, and keeps its name
    steps:
      - do: PUT /vectors-a
        body:
          settings: {index: {knn: true, knn.algo_param.ef_search: 512}}
          mappings:
            properties:
              chain: {type: knn_vector, dimension: 2, method: {name: hnsw, space_type: l2, engine: nmslib, parameters: {ef_construction: 512, m: 16}}}
              memory: {type: knn_vector, dimension: 2, method: {engine: nmslib, name: hnsw, space_type: cosinesimil}}
              city: {type: knn_vector, dimension: 2, method: {engine: nmslib, name: hnsw, space_type: l1}}
        status: 200
      - {do: GET /vectors-a/_mapping, status: 200, match: {vectors-a.mappings.properties.memory.method.engine: nmslib}}
      - do: POST /vectors-a/_bulk?refresh=true
        lines: [{index: {_id: a}}, {chain: [1, 0], memory: [1, 0], city: [1, 0]}, {index: {_id: b}}, {chain: [0, 2], memory: [0, 2], city: [0, 2]}]
        status: 200
        match: {errors: false}
      - {do: POST /vectors-a/_search, body: {query: {knn: {chain: {vector: [1, 1], k: 1}}}}, status: 200, match: {hits.hits.0._id: a, hits.hits.0._score: 0.5}}
      - {do: POST /vectors-a/_search, body: {query: {knn: {memory: {vector: [0, 1], k: 1}}}}, status: 200, match: {hits.hits.0._id: b, hits.hits.0._score: 1}}
      - {do: POST /vectors-a/_search, body: {query: {knn: {city: {vector: [1, -3], k: 1}}}}, status: 200, match: {hits.hits.0._score: 0.25}}

  - name: templates of one name map vectors by their size, beside a scripted similarity
    steps:
      - do: PUT /vectors-a
        body:
          settings: {index: {knn: true, similarity: {once: {type: scripted, script: {source: 'return query.boost * Math.min(doc.freq, 1);'}}}}}
          mappings:
            date_detection: 'true'
            dynamic_templates:
              - words: {match: '*_words', mapping: {type: text, similarity: once, analyzer: whitespace, store: 'true'}}
              - vector: {match: '*_2_v', mapping: {type: knn_vector, index: true, space_type: cosinesimil, dimension: 2}}
              - vector: {match: '*_3_v', mapping: {type: knn_vector, index: true, space_type: cosinesimil, dimension: 3}}
        status: 200
      - {do: 'PUT /vectors-a/_doc/1?refresh=true', body: {title_words: a a, q_2_v: [0.5, 0.5], q_3_v: [0.5, 0.0, 0.0]}, status: 201}
      - do: GET /vectors-a/_mapping
        status: 200
        match: {vectors-a.mappings.properties.q_2_v.dimension: 2, vectors-a.mappings.properties.q_3_v.dimension: 3}
      - {do: POST /vectors-a/_search, body: {query: {knn: {q_3_v: {vector: [1, 0, 0], k: 1}}}}, status: 200, match: {hits.max_score: 1}}
      - {do: 'GET /vectors-a/_search?q=title_words:a', status: 200, match: {hits.max_score: 1}}

  - name: vectors are warmed, counted and cleared
    steps:
      - do: PUT /vectors-a
        body: {settings: {index.knn: true, number_of_replicas: 0}, mappings: {properties: {v: {type: knn_vector, dimension: 2}}}}
        status: 200
      - {do: 'PUT /vectors-a/_doc/1?refresh=true', body: {v: [1, 2]}, status: 201}
      - {do: GET /_plugins/_knn/warmup/vectors-a, status: 200, match: {? '' : {_shards: {total: 1, successful: 1, failed: 0}}}}
      - {do: GET /_plugins/_knn/stats, status: 200, match: {circuit_breaker_triggered: false, _nodes.failed: 0}, raw: ['"vectors-a":\{[^}]*"graph_count":1']}
      - {do: POST /_plugins/_knn/clear_cache/vectors-a, status: 200, match: {_shards.successful: 1}}
      - {do: GET /_plugins/_knn/_local/stats/indices_in_cache, status: 200, raw: ['\{"indices_in_cache":\{\}\}']}
      - {do: POST /vectors-a/_search, body: {query: {knn: {v: {vector: [1, 2], k: 1}}}}, status: 200, match: {hits.total.value: 1}}
      - {do: GET /_plugins/_knn/stats/knn_query_requests, status: 200, raw: ['"knn_query_requests":[1-9]']}
      - {do: GET /_plugins/_knn/stats/nothing, status: 400, raw: [unrecognized stat]}
      - {do: PUT /vectors-plain, status: 200}
      - {do: GET /_plugins/_knn/warmup/vectors-plain, status: 400, raw: [index.knn]}
      - {do: POST /_plugins/_knn/clear_cache/vectors-none, status: 404, error: {type: index_not_found_exception}}
      - {do: GET /_plugins/_knn/models/none, status: 404, error: {type: resource_not_found_exception}}
