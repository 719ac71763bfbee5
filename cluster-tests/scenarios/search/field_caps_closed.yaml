about: Field capabilities of closed indices.

indices: [capshut-a, capshut-b]

scenarios:
  - name: a closed index is left out
    steps:
      - {do: PUT /capshut-a, body: {mappings: {properties: {k: {type: keyword}}}}, status: 200}
      - {do: PUT /capshut-b, body: {mappings: {properties: {k: {type: long}}}}, status: 200}
      - {do: POST /capshut-b/_close, status: 200}
      - {do: 'GET /capshut-a,capshut-b/_field_caps?fields=k', status: 200, match: {indices: [capshut-a]}, keys: {fields.k: [keyword]}}
      - {do: 'GET /capshut-*/_field_caps?fields=k&expand_wildcards=all', status: 200, match: {indices: [capshut-a]}}
