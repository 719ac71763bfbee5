about: Many copies of one vector in a segment.

indices: [tokens-copies]

scenarios:
  - name: a radial search finds all copies of a vector
    steps:
      - do: PUT /tokens-copies
        body:
          settings: {index.knn: true, index.knn.advanced.approximate_threshold: 0}
          mappings: {properties: {v: {type: knn_vector, dimension: 2}}}
        status: 200
      - do: POST /tokens-copies/_bulk
        headers: {Content-Type: application/x-ndjson}
        repeat: {before: "{\"index\":{}}\n{\"v\":[0,0]}\n", middle: '', after: "{\"index\":{}}\n{\"v\":[3,4]}\n", times: 1000}
        status: 200
        match: {errors: false}
      - {do: POST /tokens-copies/_refresh, status: 200}
      - {do: 'POST /tokens-copies/_forcemerge?max_num_segments=1', status: 200}
      - {do: POST /tokens-copies/_refresh, status: 200}
      - do: POST /tokens-copies/_search
        body: {size: 0, query: {knn: {v: {vector: [0, 0], max_distance: 0.000001}}}}
        status: 200
        match: {hits.total.value: 1000}
