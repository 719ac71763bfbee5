about: The analyzer, tokenizer and filters of the ICU plugin.

scenarios:
  - name: the tokenizer finds words in scripts without spaces
    steps:
      - do: POST /_analyze
        body: {tokenizer: icu_tokenizer, text: 北京是中国的首都}
        status: 200
        length: {tokens: 5}
        match: {tokens.0.token: 北京, tokens.1.token: 是, tokens.2.token: 中国, tokens.3.token: 的, tokens.4.token: 首都, tokens.4.position: 4, tokens.4.start_offset: 6}
      - do: POST /_analyze
        body: {tokenizer: icu_tokenizer, text: 'ภาษาไทยง่ายมาก'}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: ภาษา, tokens.1.token: ไทย, tokens.2.token: 'ง่าย', tokens.3.token: มาก, tokens.3.position: 3, tokens.3.start_offset: 11}
      - do: POST /_analyze
        body: {tokenizer: icu_tokenizer, text: 東京タワーに行く}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 東京タワー, tokens.1.token: に, tokens.2.token: 行く, tokens.2.position: 2, tokens.2.start_offset: 6}
      - do: POST /_analyze
        body: {tokenizer: icu_tokenizer, text: 'Wi-Fi 4번째'}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: Wi, tokens.1.token: Fi, tokens.2.token: '4', tokens.3.token: 번째, tokens.3.position: 3, tokens.3.start_offset: 7}
      - do: POST /_analyze
        body: {tokenizer: {type: icu_tokenizer, rule_files: 'Latn:a.rbbi'}, text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: '[rule_files] of the tokenizer [__anonymous__icu_tokenizer] is not supported: ICU4X cannot compile break rules'}

  - name: normalizing keeps the offsets of the original text
    steps:
      - do: POST /_analyze
        body: {analyzer: icu_analyzer, text: 'ﬁnal Ｓtraße Łódź'}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: final, tokens.1.token: strasse, tokens.2.token: lodz, tokens.2.position: 2, tokens.2.start_offset: 12}
      - do: POST /_analyze
        body: {tokenizer: whitespace, char_filter: [{type: icu_normalizer, name: nfkc}], text: '㈱ ｶﾞｽ Ⅻ'}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: '(株)', tokens.1.token: ガス, tokens.2.token: XII, tokens.2.position: 2, tokens.2.start_offset: 6}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_normalizer, unicode_set_filter: '[^ß]'}], text: ÄßẞΣ}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: äßssσ}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_normalizer, name: nfx}], text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Unknown normalization [nfx], expected one of [nfc, nfkc, nfkc_cf]'}

  - name: folding spares the characters outside of its set
    steps:
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_folding}], text: 'Åsa Müller ٣'}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 'asa muller 3'}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_folding, unicode_set_filter: '[^åäöÅÄÖ]'}], text: 'Åsa Müller'}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 'Åsa muller'}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_folding, unicode_set_filter: '[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[['}], text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Unicode sets may have at most [16384] bytes and [64] brackets'}

  - name: transforms take compound ids, filters and a direction
    steps:
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: 'Any-Latin; NFD; [:Nonspacing Mark:] Remove; NFC'}], text: 'Москва 北京 Αθήνα'}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 'Moskva bei jing Athena'}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: 'Latin-ASCII; Lower'}], text: 'Æon Straße'}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 'aeon strasse'}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: Cyrillic-Latin, dir: reverse}], text: moskva}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: москва}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: Katakana-Hiragana}], text: カタカナ}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: かたかな}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: Traditional-Simplified}], text: 漢語}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 汉语}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: 'Russian-Latin/BGN'}], text: Хрущёв}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: Khrushchëv}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: de-ASCII}], text: Müller}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: Mueller}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: '[a-b]; Upper'}], text: abcd}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: ABcd}
      - do: POST /_analyze
        body: {tokenizer: keyword, filter: [{type: icu_transform, id: Elvish-Latin}], text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Illegal ID Elvish-Latin'}

  - name: the collation filter gives one key to what its strength does not tell apart
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: icu_collation, language: fr, strength: primary}, unique], text: Été ete ETE hiver}
        status: 200
        length: {tokens: 2}

  - name: applications find the plugins
    steps:
      - {do: 'GET /_cat/plugins?h=component', status: 200, raw: [analysis-icu, analysis-phonetic]}
