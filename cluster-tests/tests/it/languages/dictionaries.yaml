about: The analysis components that need a dictionary.

indices: [chinese]

scenarios:
  - name: the Japanese analyzers
    steps:
      - do: POST /_analyze
        body: {analyzer: kuromoji, text: ｺﾝﾋﾟｭｰﾀｰで寿司を食べました}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: コンピュータ, tokens.1.token: 寿司, tokens.2.token: 食べる, tokens.2.position: 4, tokens.2.start_offset: 12}
      - do: POST /_analyze
        body: {analyzer: kuromoji_completion, text: 寿司}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 寿司, tokens.1.token: susi, tokens.2.token: sushi, tokens.2.position: 0, tokens.2.start_offset: 0}

  - name: the modes of the Japanese tokenizer
    steps:
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, mode: normal}, text: 関西国際空港}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 関西国際空港}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer}, text: 関西国際空港}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: 関西, tokens.1.token: 関西国際空港, tokens.2.token: 国際, tokens.3.token: 空港, tokens.3.position: 2, tokens.3.start_offset: 4}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, discard_compound_token: true}, text: 関西国際空港}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 関西, tokens.1.token: 国際, tokens.2.token: 空港, tokens.2.position: 2, tokens.2.start_offset: 4}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, mode: extended}, text: アブラカダブラ}
        status: 200
        length: {tokens: 7}
        match: {tokens.0.token: ア, tokens.1.token: ブ, tokens.2.token: ラ, tokens.3.token: カ, tokens.4.token: ダ, tokens.5.token: ブ, tokens.6.position: 6, tokens.6.start_offset: 6}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, discard_punctuation: false}, text: '猫、犬'}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 猫, tokens.1.token: '、', tokens.2.token: 犬, tokens.2.position: 2, tokens.2.start_offset: 2}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, mode: normal, nbest_examples: '/鳩山積み-鳩山/鳩山積み-鳩/'}, text: 鳩山積み}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: 鳩, tokens.1.token: 鳩山, tokens.2.token: 山積み, tokens.3.token: 積み, tokens.3.position: 2, tokens.3.start_offset: 2}

  - name: a Japanese user dictionary
    steps:
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, user_dictionary_rules: ['東京スカイツリー,東京 スカイツリー,トウキョウ スカイツリー,カスタム名詞']}, text: 東京スカイツリーへ}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 東京, tokens.1.token: スカイツリー, tokens.2.token: へ, tokens.2.position: 2, tokens.2.start_offset: 8}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, user_dictionary_rules: ['東京,東 都,ヒガシ ト,名詞']}, text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Illegal user dictionary entry 東京,東 都,ヒガシ ト,名詞 - the concatenated segmentation (東都) does not match the surface form (東京)'}

  - name: the Japanese filters
    steps:
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, filter: [{type: kuromoji_baseform}], text: 飲み}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 飲む}
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, filter: [{type: kuromoji_part_of_speech, stoptags: [助詞-終助詞]}], text: 寿司がおいしいね}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 寿司, tokens.1.token: が, tokens.2.token: おいしい, tokens.2.position: 2, tokens.2.start_offset: 3}
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, filter: [{type: kuromoji_readingform, use_romaji: true}], text: 東京の抹茶}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: tōkyō, tokens.1.token: 'no', tokens.2.token: matcha, tokens.2.position: 2, tokens.2.start_offset: 3}
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, filter: [{type: kuromoji_stemmer}], text: 'コピー サーバー'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: コピー, tokens.1.token: サーバ, tokens.1.position: 1, tokens.1.start_offset: 4}
      - do: POST /_analyze
        body: {tokenizer: {type: kuromoji_tokenizer, discard_punctuation: false}, filter: [{type: kuromoji_number}], text: '三千2百二十三円と3.2万人'}
        status: 200
        length: {tokens: 5}
        match: {tokens.0.token: '3223', tokens.1.token: 円, tokens.2.token: と, tokens.3.token: '32000', tokens.4.token: 人, tokens.4.position: 4, tokens.4.start_offset: 13}
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, filter: [{type: ja_stop, stopwords: [_japanese_, ストップ]}], text: ストップは消える}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 消える}
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, filter: [{type: kuromoji_completion, mode: query}], text: サッk}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: サッk, tokens.1.token: sakk, tokens.1.position: 0, tokens.1.start_offset: 0}
      - do: POST /_analyze
        body: {tokenizer: keyword, char_filter: [kuromoji_iteration_mark], text: '時々、ところゞゝゝ。々'}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: '時時、ところどころ。々'}

  - name: Korean
    steps:
      - do: POST /_analyze
        body: {analyzer: nori, text: '가곡역에서 鄕歌를 불렀다'}
        status: 200
        length: {tokens: 4}
        match: {tokens.0.token: 가곡, tokens.1.token: 역, tokens.2.token: 향가, tokens.3.token: 부르, tokens.3.position: 5, tokens.3.start_offset: 10}
      - do: POST /_analyze
        body: {tokenizer: {type: nori_tokenizer, decompound_mode: none}, text: 가곡역}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 가곡역}
      - do: POST /_analyze
        body: {tokenizer: {type: nori_tokenizer, decompound_mode: mixed}, text: 가곡역}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 가곡역, tokens.1.token: 가곡, tokens.2.token: 역, tokens.2.position: 1, tokens.2.start_offset: 2}
      - do: POST /_analyze
        body: {tokenizer: {type: nori_tokenizer, user_dictionary_rules: ['c++', '세종시 세종 시']}, text: '세종시 c++'}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: 세종, tokens.1.token: 시, tokens.2.token: 'c++', tokens.2.position: 2, tokens.2.start_offset: 4}
      - do: POST /_analyze
        body: {tokenizer: nori_tokenizer, filter: [{type: nori_part_of_speech, stoptags: [NR, J]}], text: '여섯 용이'}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: 용}
      - do: POST /_analyze
        body: {tokenizer: nori_tokenizer, filter: [{type: nori_number}], text: 십만이천오백}
        status: 200
        length: {tokens: 1}
        match: {tokens.0.token: '102500'}
      - do: POST /_analyze
        body: {tokenizer: nori_tokenizer, filter: [{type: nori_part_of_speech, stoptags: [NOUN]}], text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'No enum constant org.apache.lucene.analysis.ko.POS.Tag.NOUN'}

  - name: Chinese
    steps:
      - do: POST /_analyze
        body: {analyzer: smartcn, text: '我购买了服装。Tests'}
        status: 200
        length: {tokens: 5}
        match: {tokens.0.token: 我, tokens.1.token: 购买, tokens.2.token: 了, tokens.3.token: 服装, tokens.4.token: test, tokens.4.position: 5, tokens.4.start_offset: 7}
      - do: POST /_analyze
        body: {tokenizer: smartcn_tokenizer, filter: [{type: smartcn_stop}], text: '你好，世界'}
        status: 200
        length: {tokens: 2}
        match: {tokens.0.token: 你好, tokens.1.token: 世界, tokens.1.position: 2, tokens.1.start_offset: 3}

  - name: a part of a long Chinese name finds it
    steps:
      - {do: PUT /chinese, body: {mappings: {properties: {t: {type: text, analyzer: smartcn}}}}, status: 200}
      - {do: 'PUT /chinese/_doc/1?refresh=true', body: {t: 中国工商银行}, status: 201}
      - {do: POST /chinese/_count, body: {query: {match: {t: 银行}}}, status: 200, match: {count: 1}}
      - do: POST /chinese/_analyze
        body: {tokenizer: smartcn_tokenizer, text: 'Ａb１2 中国工商银 行'}
        status: 200
        length: {tokens: 5}
        match: {tokens.0.token: ab, tokens.2.token: 中国, tokens.3.token: 工商, tokens.4.token: 银行, tokens.4.start_offset: 9, tokens.4.end_offset: 12}

  - name: Beider-Morse
    steps:
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: beider_morse, rule_type: exact}], text: Angelo}
        status: 200
        length: {tokens: 6}
        match: {tokens.0.token: anZelo, tokens.1.token: andZelo, tokens.2.token: angelo, tokens.3.token: anhelo, tokens.4.token: anjelo, tokens.5.token: anxelo, tokens.5.position: 0, tokens.5.start_offset: 0}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: beider_morse, rule_type: exact, languageset: [italian, greek, spanish]}], text: Angelo}
        status: 200
        length: {tokens: 3}
        match: {tokens.0.token: andZelo, tokens.1.token: angelo, tokens.2.token: anxelo, tokens.2.position: 0, tokens.2.start_offset: 0}
      - do: POST /_analyze
        body: {tokenizer: whitespace, filter: [{type: phonetic, encoder: beider_morse, languageset: elvish}], text: a}
        status: 400
        error: {type: illegal_argument_exception, reason: 'No matching language [elvish] for beider morse encoder'}

  - name: explain shows what the dictionary says
    steps:
      - do: POST /_analyze
        body: {tokenizer: kuromoji_tokenizer, explain: true, text: 飲み}
        status: 200
        match: {detail.tokenizer.tokens.0.baseForm: 飲む, detail.tokenizer.tokens.0.reading: ノミ, detail.tokenizer.tokens.0.partOfSpeech: 動詞-自立}
