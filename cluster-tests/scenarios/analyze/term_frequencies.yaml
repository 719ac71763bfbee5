about: Texts that give their own term frequencies.

indices: [term-frequencies]

before:
  - do: PUT /term-frequencies
    body:
      settings: {analysis: {analyzer: {counted: {tokenizer: whitespace, filter: [delimited_term_freq, lowercase]}}}}
      mappings: {properties: {f: {type: text, analyzer: counted, index_options: freqs}, p: {type: text, analyzer: counted}}}
    status: 200
  - do: POST /term-frequencies/_bulk?refresh=true
    lines:
      - {index: {_id: few}}
      - {f: 'fox|2 dog|30'}
      - {index: {_id: many}}
      - {f: ['Fox|1000000 dog', 'fox|5']}
    status: 200

scenarios:
  - name: the frequency is cut off the token
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: delimited_term_freq, delimiter: '^'}], text: 'a^7 b', explain: true}
        status: 200
        match: {detail.tokenfilters.0.tokens.0.token: a, detail.tokenfilters.0.tokens.0.termFrequency: 7, detail.tokenfilters.0.tokens.1.termFrequency: 1}

  - name: scores and scripts see the frequencies
    steps:
      - {do: 'GET /term-frequencies/_search?q=f:dog', status: 200, match: {hits.hits.0._id: few}, close: {hits.hits.0._score: 0.18051642}}
      - do: POST /term-frequencies/_search
        body: {query: {script_score: {query: {match_all: {}}, script: {source: "termFreq('f', 'fox')"}}}}
        status: 200
        close: {hits.hits.0._score: 1000005.0, hits.hits.1._score: 2.0}

  - name: a frequency that cannot be indexed is refused
    steps:
      - {do: POST /term-frequencies/_doc, body: {f: 'a|x'}, status: 400, match: {error.type: number_format_exception}}
      - {do: POST /term-frequencies/_doc, body: {f: 'a|0'}, status: 400, match: {error.reason: Term frequency must be 1 or greater; got 0}}
      - {do: POST /term-frequencies/_doc, body: {f: ['a|2147483647', b]}, status: 400, match: {error.reason: too many tokens for field "f"}}
      - {do: POST /term-frequencies/_doc, body: {p: 'a|2'}, status: 500, match: {error.type: illegal_state_exception}}
