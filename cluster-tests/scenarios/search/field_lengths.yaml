about: What counts towards the length of a field, and which documents count as having it.

indices: [field-lengths, field-lengths-clone]

before:
  - do: PUT /field-lengths
    body:
      settings:
        number_of_replicas: 0
        analysis:
          filter: {grams: {type: edge_ngram, min_gram: 1, max_gram: 8}}
          analyzer: {grams: {tokenizer: standard, filter: [grams]}}
        similarity: {each: {type: BM25, discount_overlaps: false}}
      mappings:
        properties:
          g:
            type: text
            analyzer: grams
            search_analyzer: standard
            fields:
              each: {type: text, analyzer: grams, search_analyzer: standard, similarity: each}
              docs: {type: text, analyzer: grams, search_analyzer: standard, index_options: docs}
          e: {type: text, analyzer: english}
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

  - name: each token counts without discount_overlaps, and each term without frequencies
    steps:
      - {do: 'GET /field-lengths/_search?q=g.each:so', status: 200, match: {hits.hits.0._id: short-words}}
      - {do: 'GET /field-lengths/_search?q=g.docs:so', status: 200, match: {hits.hits.0._id: short-words}}

  - name: a text of only stop words is not in the statistics
    steps:
      - {do: 'GET /field-lengths/_search?q=e:fox', status: 200, close: {hits.hits.0._score: 0.13076457}}

  - name: a clone counts as its source does
    steps:
      - {do: PUT /field-lengths/_block/write, status: 200}
      - {do: POST /field-lengths/_clone/field-lengths-clone, body: {settings: {blocks.write: false, number_of_replicas: 0}}, status: 200}
      - {do: 'PUT /field-lengths-clone/_doc/again?refresh=true', body: {g: somewhere}, status: 201}
      - {do: 'GET /field-lengths-clone/_search?q=g:so', status: 200, match: {hits.hits.2._id: short-words}}
