about: Java's flags within a pattern.

scenarios:
  - name: the flag U gives Unicode classes to the rest of its group, and leaves quantifiers greedy
    steps:
      - do: POST /_analyze
        body: {tokenizer: keyword, char_filter: [{type: pattern_replace, pattern: '(?U)\w+', replacement: x}], text: Étoile filante}
        status: 200
        match: {tokens.0.token: x x}
      - do: POST /_analyze
        body: {tokenizer: keyword, char_filter: [{type: pattern_replace, pattern: '(?iU:\w)\w(?d-u)', replacement: x}], text: éa éé}
        status: 200
        match: {tokens.0.token: x éé}
