about: What applications have in their indices and searches, although OpenSearch 3 refuses it or needs a plugin of theirs for it.

indices: [lang-a]

scenarios:
  - name: the old names of the n-gram types, two of Wikimedia's filters, and a null in more_like_this
    steps:
      - do: PUT /lang-a
        body:
          settings:
            number_of_replicas: 0
            analysis:
              tokenizer: {three: {type: nGram, min_gram: 3, max_gram: 3}}
              filter: {short: {type: truncate_norm, length: 4}, first: {type: edgeNGram, min_gram: 2, max_gram: 2}}
              analyzer: {grams: {tokenizer: three, filter: [first]}, ends: {tokenizer: three, char_filter: [add_regex_start_end_anchors]}}
              normalizer: {brief: {filter: [short, icu_folding]}}
          mappings: {properties: {a: {type: text, analyzer: grams}, b: {type: keyword, normalizer: brief}}}
        status: 200
      - {do: 'PUT /lang-a/_doc/1?refresh=true', body: {a: abcd, b: Ärmel}, status: 201}
      - {do: POST /lang-a/_count, body: {query: {term: {a: bc}}}, status: 200, match: {count: 1}}
      - {do: POST /lang-a/_count, body: {query: {term: {b: Armee}}}, status: 200, match: {count: 1}}
      - do: POST /lang-a/_count
        body: {query: {more_like_this: {fields: [a], like: bcx, min_term_freq: 1, min_doc_freq: 1, max_doc_freq: null}}}
        status: 200
        match: {count: 1}
      - do: POST /lang-a/_analyze
        body: {analyzer: ends, text: ab}
        status: 200
        match: {tokens.0.token: "\uFDD0ab", tokens.1.token: "ab\uFDD1", tokens.1.start_offset: 0, tokens.1.end_offset: 2}

  - name: synonym rules pass through the char filters
    steps:
      - do: PUT /lang-a
        body:
          settings:
            number_of_replicas: 0
            analysis:
              char_filter: {plus: {type: mapping, mappings: ['+ => plus']}}
              filter: {same: {type: synonym, synonyms: ['+ => MORE']}}
              analyzer: {a: {char_filter: [plus, icu_normalizer], tokenizer: icu_tokenizer, filter: [same]}}
        status: 200
      - {do: POST /lang-a/_analyze, body: {analyzer: a, text: +}, status: 200, match: {tokens.0.token: more}}
