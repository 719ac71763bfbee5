about: The boost of a field in the mapping.

indices: [mapped-boost]

before:
  - {do: PUT /mapped-boost, body: {mappings: {properties: {t: {type: text, boost: 3}, k: {type: keyword, boost: 2}, n: {type: long, boost: 2}}}}, status: 200}
  - {do: 'PUT /mapped-boost/_doc/1?refresh=true', body: {t: red fox, k: a, n: 1}, status: 201}

scenarios:
  - name: it multiplies the scores of terms
    steps:
      - {do: POST /mapped-boost/_search, body: {query: {match: {t: red fox}}}, status: 200, close: {hits.max_score: 0.7845874}}
      - {do: POST /mapped-boost/_search, body: {query: {term: {t: fox}}}, status: 200, close: {hits.max_score: 0.3922937}}
      - {do: 'GET /mapped-boost/_search?q=k:a', status: 200, close: {hits.max_score: 2.0}}

  - name: phrases and numbers do not have it
    steps:
      - {do: POST /mapped-boost/_search, body: {query: {match_phrase: {t: red fox}}}, status: 200, close: {hits.max_score: 0.26152915}}
      - {do: 'GET /mapped-boost/_search?q=n:1', status: 200, close: {hits.max_score: 1.0}}
