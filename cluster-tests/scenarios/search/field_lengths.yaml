about: Which documents count as having a field.

indices: [field-lengths]

before:
  - do: PUT /field-lengths
    body: {mappings: {properties: {e: {type: text, analyzer: english}}}}
    status: 200
  - do: POST /field-lengths/_bulk?refresh=true
    lines:
      - {index: {_id: word}}
      - {e: fox}
      - {index: {_id: stop-words}}
      - {e: to be or not to be}
    status: 200

scenarios:
  - name: a text of only stop words is not in the statistics
    steps:
      - {do: 'GET /field-lengths/_search?q=e:fox', status: 200, close: {hits.hits.0._score: 0.13076457}}
