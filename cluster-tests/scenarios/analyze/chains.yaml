about: The tokens of `multiplexer` and `kstem` in a new index, and what searches find by them.

indices: [tokens-chains]

before:
  - do: PUT /tokens-chains
    body:
      settings:
        analysis:
          filter:
            both: {type: multiplexer, filters: [word_delimiter_graph]}
            light: {type: stemmer, language: light_english}
          analyzer:
            parts: {tokenizer: whitespace, filter: [both]}
            stems: {tokenizer: standard, filter: [lowercase, kstem]}
      mappings: {properties: {p: {type: text, analyzer: parts}, s: {type: text, analyzer: stems}}}
    status: 200
  - do: POST /tokens-chains/_bulk?refresh=true
    lines:
      - {index: {_id: red}}
      - {p: red, s: It stopped quickly}
      - {index: {_id: joined}}
      - {p: a red-fox den}
      - {index: {_id: apart}}
      - {p: a red fox den}
    status: 200

scenarios:
  - name: the tokens of a chain in a multiplexer keep their positions
    steps:
      - do: POST /tokens-chains/_analyze
        body: {analyzer: parts, text: red-fox den}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: red-fox, tokens.1.token: red, tokens.1.position: 0, tokens.2.token: fox, tokens.2.position: 1, tokens.3.position: 2}
      - {do: POST /tokens-chains/_count, body: {query: {match: {p: {query: red-fox, operator: and}}}}, status: 200, match: {count: 2}}
      - {do: POST /tokens-chains/_count, body: {query: {match_phrase: {p: red fox den}}}, status: 200, match: {count: 2}}

  - name: a word that the first chain of a multiplexer removes is kept by the second
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: multiplexer, filters: [stop, uppercase], preserve_original: false}], text: fox of war}
        status: 200
        length: {tokens: 5}
        match: {tokens.2.token: OF, tokens.2.position: 1, tokens.3.token: war, tokens.3.position: 2}

  - name: a stop word after punctuation has its own position in a multiplexer
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: multiplexer, filters: [stop, word_delimiter], preserve_original: false}], text: '| the'}
        status: 200
        match: {tokens.1.token: the, tokens.1.position: 1}

  - name: a decompounder does not cost a later filter its synonyms
    steps:
      - do: POST /_analyze
        body:
          tokenizer: whitespace
          filter: [{type: dictionary_decompounder, word_list: [stand]}, {type: synonym, synonyms: ['follower, standby cluster'], lenient: true}]
          text: follower
        status: 200
        match: {tokens.1.token: standby, tokens.2.token: cluster}

  - name: kstem has the dictionary of Krovetz
    steps:
      - {do: POST /tokens-chains/_count, body: {query: {match_phrase: {s: stop quick}}}, status: 200, match: {count: 1}}
      - do: POST /tokens-chains/_analyze
        body: {tokenizer: standard, filter: [light], text: stopped running italian planed}
        status: 200
        match: {tokens.0.token: stop, tokens.1.token: running, tokens.2.token: italy, tokens.3.token: plan}
