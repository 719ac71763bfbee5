about: A hybrid query returns the best hit of each group.

indices: [knn-groups]

before:
  - {do: PUT /knn-groups, body: {mappings: {properties: {g: {type: keyword}}}}, status: 200}
  - do: POST /knn-groups/_bulk?refresh=true
    lines: [{index: {_id: a}}, {g: x}, {index: {_id: b}}, {g: x}, {index: {_id: c}}, {g: y}]
    status: 200

scenarios:
  - name: the best combined score stands for a group, and a large group does not fill the page
    steps:
      - do: POST /knn-groups/_search
        body:
          size: 2
          query: {hybrid: {queries: [{ids: {values: [a, b, c]}}, {ids: {values: [b]}}]}}
          collapse: {field: g, inner_hits: {name: all}}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: b, hits.hits.1._id: c, hits.hits.1.fields.g: [y], hits.hits.0.inner_hits.all.hits.total.value: 2}
        close: {hits.hits.0._score: 1.0, hits.hits.1._score: 0.5}
