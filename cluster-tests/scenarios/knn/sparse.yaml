about: Sparse vectors. A score is the dot product of the weights.

indices: [knn-sparse]

scenarios:
  - name: neural_sparse scores by the given tokens and needs no model
    steps:
      - {do: PUT /knn-sparse, body: {mappings: {properties: {t: {type: rank_features}}}}, status: 200}
      - do: POST /knn-sparse/_bulk?refresh
        lines: [{index: {_id: a}}, {t: {red: 2, shoe: 0.5}}, {index: {_id: b}}, {t: {shoe: 4}}, {index: {_id: c}}, {t: {hat: 1}}]
        status: 200
      - do: POST /knn-sparse/_search
        body: {query: {neural_sparse: {t: {query_tokens: {red: 1.5, shoe: 2, none: 1}, boost: 2}}}}
        status: 200
        match: {hits.total.value: 2, hits.hits.0._id: b}
        close: {hits.hits.0._score: 16.0, hits.hits.1._score: 8.0}
      - {do: POST /knn-sparse/_search, body: {query: {neural_sparse: {t: {query_text: red, model_id: m}}}}, status: 400, regex: {error.reason: '.*query_tokens.*'}}
      - {do: POST /knn-sparse/_search, body: {query: {neural_sparse: {t: {query_tokens: {red: -1}}}}}, status: 400}
      - {do: POST /knn-sparse/_search, body: {query: {neural_sparse: {other: {query_tokens: {red: 1}}}}}, status: 400}
