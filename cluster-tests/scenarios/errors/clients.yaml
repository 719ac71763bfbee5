about: Answers that client libraries and frameworks act on.

indices: [clients-a]

scenarios:
  - name: a node reports the settings that the Java client requires
    steps:
      - {do: GET /_nodes?filter_path=nodes.*.settings, status: 200, raw: ['"cluster":\{[^}]*"name"', '"home"']}

  - name: clearing a scroll of another cluster frees nothing
    steps:
      - {do: DELETE /_search/scroll, body: {scroll_id: DXF1ZXJ5QW5kRmV0Y2gBAAAAAAAAAAEWYWFhYWFhYWFhYWFhYWFhYWFhYWFhYQ==}, status: 404, match: {num_freed: 0}}

  - name: an index that exists is reported before what is wrong with the body
    steps:
      - {do: PUT /clients-a, status: 200}
      - {do: PUT /clients-a, body: {mappings: {properties: {a: {type: nothing}}}}, status: 400, match: {error.type: resource_already_exists_exception}}

  - name: an unknown analyzer is reported even if no field matches
    steps:
      - {do: PUT /clients-a, status: 200}
      - do: POST /clients-a/_search
        body: {query: {multi_match: {query: x, fields: ['*.none'], analyzer: absent}}}
        status: 400
        match: {error.root_cause.0.reason: '[multi_match] analyzer [absent] not found'}

  - name: a get lists the fields that were ignored
    steps:
      - {do: PUT /clients-a, body: {mappings: {properties: {n: {type: long, ignore_malformed: true}}}}, status: 200}
      - {do: PUT /clients-a/_doc/1, body: {n: many}, status: 201}
      - {do: GET /clients-a/_doc/1, status: 200, match: {_ignored: [n]}}

  - name: documents of one bulk agree on a new field, whatever else they bring
    steps:
      - do: POST /clients-a/_bulk
        lines: [{index: {}}, {stars: 4.5}, {index: {}}, {stars: 5, note: fine}]
        status: 200
        match: {errors: false}
      - {do: GET /clients-a/_mapping, status: 200, match: {clients-a.mappings.properties.stars.type: float}}
