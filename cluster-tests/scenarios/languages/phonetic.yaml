about: The `phonetic` filter. Beider-Morse is among the tests that need dictionaries.

scenarios:
  - name: each encoder has its codes
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: metaphone}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: '0MPS', tokens.1.token: MLR, tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: soundex}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: T512, tokens.1.token: Müller, tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: refined_soundex}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: T6081308, tokens.1.token: M8709, tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: caverphone1}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: TMPSN1, tokens.1.token: ML1111, tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: caverphone2}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: TMPSN11111, tokens.1.token: MLA1111111, tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: cologne}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: '26186', tokens.1.token: '657', tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: nysiis}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: TANPSA, tokens.1.token: MÜLAR, tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: daitch_mokotoff}], text: 'Thompson Müller'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: '367460', tokens.1.token: '689000', tokens.1.position: 1, tokens.1.start_offset: 9}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: koelnerphonetik}], text: 'Müller-Lüdenscheidt BRAUN'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: '65752682_657_52682', tokens.1.token: '176_1736', tokens.1.position: 1, tokens.1.start_offset: 20}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: haasephonetik}], text: 'SCHMIDT Anna'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: '862_462', tokens.1.token: '96', tokens.1.position: 1, tokens.1.start_offset: 8}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: klingon}], text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'unknown encoder [klingon] for phonetic token filter'}

  - name: the original can stay beside its codes
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: metaphone, replace: false}], text: 'Joe Bloggs'}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: J, tokens.1.token: Joe, tokens.2.token: BLKS, tokens.3.token: Bloggs, tokens.3.position: 1, tokens.3.start_offset: 4}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: double_metaphone, replace: false, max_code_len: 3}], text: Schmidt}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: Schmidt, tokens.1.token: XMT, tokens.2.token: SMT, tokens.2.position: 0, tokens.2.start_offset: 0}
