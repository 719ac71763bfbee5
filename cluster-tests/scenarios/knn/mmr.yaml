about: ext.mmr selects hits that are near the query and far from each other.

indices: [knn-mmr]
settings: [cluster.search.enabled_system_generated_factories]

before:
  - do: PUT /knn-mmr
    body: {settings: {index.knn: true, number_of_shards: 2}, mappings: {properties: {v: {type: knn_vector, dimension: 2, engine: lucene}}}}
    status: 200
  - do: POST /knn-mmr/_bulk?refresh=true
    lines: [{index: {_id: a}}, {v: [1, 0]}, {index: {_id: twin}}, {v: [1.25, 0]}, {index: {_id: other}}, {v: [-2, 0]}]
    status: 200

scenarios:
  - name: a near duplicate gives way to a different hit, which keeps its score
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.search.enabled_system_generated_factories: ["*"]}}, status: 200}
      - {do: GET /knn-mmr/_mapping, status: 200, match: {knn-mmr.mappings.properties.v.engine: lucene}}
      - do: POST /knn-mmr/_search
        body: {size: 2, _source: false, query: {knn: {v: {vector: [0, 0], k: 1}}}, ext: {mmr: {}}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: a, hits.hits.1._id: other}
        close: {hits.max_score: 0.5, hits.hits.1._score: 0.2}
        length: {hits.hits: 2}
        absent: [hits.hits.0.fields, hits.hits.0._source]
      - do: POST /knn-mmr/_search
        body: {size: 2, fields: [v], query: {knn: {v: {vector: [0, 0], max_distance: 9}}}, ext: {mmr: {diversity: 0}}}
        status: 200
        match: {hits.hits.1._id: twin, hits.hits.1.fields.v.0: 1.25}
      - do: POST /knn-mmr/_search
        body: {size: 2, query: {knn: {v: {vector: [0, 0], k: 3}}}, ext: {mmr: {candidates: 2, vector_field_path: v, vector_field_space_type: l2}}}
        status: 200
        match: {hits.hits.1._id: twin}

  - name: options that do not fit are refused
    steps:
      - {do: POST /knn-mmr/_search, body: {query: {match_all: {}}, ext: {mmr: {}}}, status: 400}
      - {do: POST /knn-mmr/_search, body: {query: {knn: {v: {vector: [0, 0], k: 1}}}, ext: {mmr: {diversity: 2}}}, status: 400}
      - {do: POST /knn-mmr/_search, body: {query: {knn: {v: {vector: [0, 0], k: 1}}}, ext: {mmr: {vector_field_path: w}}}, status: 400}
      - {do: POST /knn-mmr/_search, body: {query: {knn: {v: {vector: [0, 0], k: 1}}}, ext: {mmr: {vector_field_space_type: l1}}}, status: 400}
      - {do: "POST /knn-mmr/_search?scroll=1m", body: {query: {knn: {v: {vector: [0, 0], k: 1}}}, ext: {mmr: {}}}, status: 400}
