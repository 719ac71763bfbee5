about: What counts towards the length of a field, and which documents count as having it.

indices: [field-lengths]

before:
  - do: PUT /field-lengths
    body:
      settings:
        analysis:
          filter: {grams: {type: edge_ngram, min_gram: 1, max_gram: 8}}
          analyzer: {grams: {tokenizer: standard, filter: [grams]}}
      mappings: {properties: {g: {type: text, analyzer: grams, search_analyzer: standard}, e: {type: text, analyzer: english}}}
    status: 200
  - do: POST /field-lengths/_bulk?refresh=true
    lines:
      - {index: {_id: short-words}}
      - {g: so it is, e: fox}
      - {index: {_id: long-word}}
      - {g: somewhere, e: to be or not to be}
    status: 200

scenarios:
  - name: tokens at one position count once
    steps:
      - {do: 'GET /field-lengths/_search?q=g:so', status: 200, match: {hits.hits.0._id: long-word}, close: {hits.hits.0._score: 0.1276251}}

  - name: a text of only stop words is not in the statistics
    steps:
      - {do: 'GET /field-lengths/_search?q=e:fox', status: 200, close: {hits.hits.0._score: 0.13076457}}
