about: Analyzers and filters that applications name.

scenarios:
  - name: snowball stems and drops stop words
    steps:
      - do: POST /_analyze
        body: {"analyzer": "snowball", "text": "The dog's running foxes"}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: "dog", tokens.1.token: "run", tokens.2.token: "fox", tokens.2.position: 3}

  - name: classic keeps acronyms and addresses
    steps:
      - do: POST /_analyze
        body: {"analyzer": "classic", "text": "The I.B.M. dog's mail is a@b.com"}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: "ibm", tokens.1.token: "dog", tokens.2.token: "mail", tokens.3.token: "a@b.com", tokens.3.position: 5}

  - name: chinese is the standard analyzer with stop words
    steps:
      - do: POST /_analyze
        body: {"analyzer": "chinese", "text": "The 我是 foxes"}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: "我", tokens.1.token: "是", tokens.2.token: "foxes", tokens.2.position: 3}

  - name: german_stem follows Caumanns
    steps:
      - do: POST /_analyze
        body: {"tokenizer": "whitespace", "filter": ["german_stem"], "text": "Lehrerinnen Häusern gegebenen Matrizen Straße singend Schiffe x1e"}
        status: 200
        length: {tokens: 8}
        match: {tokens.0.token: "lehreri", tokens.1.token: "hau", tokens.2.token: "geb", tokens.3.token: "matrix", tokens.4.token: "strass", tokens.5.token: "sing", tokens.6.token: "schiff", tokens.7.token: "x1e", tokens.7.position: 7}

  - name: delimited_payload cuts the payload off
    steps:
      - do: POST /_analyze
        body: {"tokenizer": "whitespace", "filter": ["delimited_payload"], "text": "fox|3.5 dog"}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: "fox", tokens.1.token: "dog", tokens.1.position: 1}

  - name: dictionary_decompounder adds subwords
    steps:
      - do: POST /_analyze
        body: {"tokenizer": "whitespace", "filter": [{"type": "dictionary_decompounder", "word_list": ["dampf", "damp", "schiff"]}], "text": "Donaudampfschiff dampf"}
        status: 200
        length: {tokens: 7}
        match: {tokens.0.token: "Donaudampfschiff", tokens.1.token: "damp", tokens.2.token: "dampf", tokens.3.token: "schiff", tokens.4.token: "dampf", tokens.5.token: "damp", tokens.6.token: "dampf", tokens.6.position: 1}

  - name: concatenate_graph joins each path
    steps:
      - do: POST /_analyze
        body: {"tokenizer": "whitespace", "filter": [{"type": "synonym_graph", "synonyms": ["ny, new york"]}, {"type": "concatenate_graph"}], "text": "in ny now"}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: "in new york now", tokens.1.token: "in ny now", tokens.1.position: 0}

  - name: plural_english removes es where it is no part of the word
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: stemmer, language: plural_english}], text: boxes spies pies shoes tomatoes watches caches bus}
        status: 200
        match: {tokens.0.token: box, tokens.1.token: spy, tokens.2.token: pie, tokens.3.token: shoe, tokens.4.token: tomato, tokens.5.token: watch, tokens.6.token: cache, tokens.7.token: bus}

  - name: synonym_analyzer reads the rules, whatever precedes the filter
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [word_delimiter, {type: synonym, synonyms: ['TV => Telly'], synonym_analyzer: standard}], text: tv}
        status: 200
        match: {tokens.0.token: telly}

  - name: a pattern may repeat a class thousands of times
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, char_filter: [{type: pattern_replace, pattern: '([^。、\s]{8000})', replacement: '$1 '}], text: short}
        status: 200
        match: {tokens.0.token: short}
