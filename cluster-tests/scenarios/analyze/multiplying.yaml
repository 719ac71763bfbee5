about: Token filters that multiply tokens.

indices: [analyze-many]

differences:
  - {name: multiplied-tokens, why: "OpenSearch has no limit on the tokens that pass the filters, so a few dozen filters hold a core for days."}

before:
  - do: PUT /analyze-many
    body:
      settings:
        number_of_replicas: 0
        max_ngram_diff: 49
        analysis:
          filter:
            grams: {type: ngram, min_gram: 1, max_gram: 50}
          analyzer:
            usual: {tokenizer: keyword, filter: [keyword_repeat, porter_stem, grams, lowercase, asciifolding, unique]}
            doubling:
              tokenizer: whitespace
              filter: [keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat,
                       keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat, keyword_repeat,
                       unique]
    status: 200

scenarios:
  - name: long n-grams of stems and words are within the limit
    steps:
      - do: POST /analyze-many/_analyze
        body: {analyzer: usual, text: '${a*2000}'}
        status: 200
        length: {tokens: 50}

  - name: tokens that double in each filter are refused, although the last one drops them
    steps:
      - do: POST /analyze-many/_analyze
        body: {analyzer: doubling, text: ferry}
        differs:
          name: multiplied-tokens
          tandem: {status: 400, error: {type: illegal_argument_exception, like: the token filters multiply the text too much}}
          opensearch: {status: 200, length: {tokens: 1}}
