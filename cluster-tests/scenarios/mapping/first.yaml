about: The first mapping of an index may set what later ones cannot change.

indices: [mapping-first]

scenarios:
  - name: the source can be disabled once
    steps:
      - {do: PUT /mapping-first, status: 200}
      - {do: PUT /mapping-first/_mapping, body: {_source: {enabled: false}, properties: {t: {type: text, analyzer: snowball}}}, status: 200}
      - {do: 'PUT /mapping-first/_doc/1?refresh=true', body: {t: running}, status: 201}
      - {do: 'GET /mapping-first/_search?q=t:runs', status: 200, match: {hits.total.value: 1}, absent: [hits.hits.0._source]}
      - {do: PUT /mapping-first/_mapping, body: {_source: {enabled: true}}, status: 400}
