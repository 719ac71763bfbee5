about: Patterns and prefixes on fields whose analysis removes punctuation, and fields that a query names more than once.

indices: [stripped]

before:
  - do: PUT /stripped
    body:
      settings:
        number_of_replicas: 0
        analysis:
          char_filter: {plain: {type: pattern_replace, pattern: '[^A-Za-z0-9]', replacement: ''}}
          normalizer: {plain: {char_filter: [plain], filter: [lowercase]}}
          analyzer: {plain: {char_filter: [plain], tokenizer: keyword, filter: [lowercase]}}
      mappings:
        properties:
          title: {type: text}
          tag: {type: keyword}
          lead: {type: text, boost: 2, fields: {exact: {type: text}}}
          label: {type: alias, path: tag}
          note: {type: keyword, index: false}
          code: {type: keyword, normalizer: plain, fields: {w: {type: wildcard, normalizer: plain}, t: {type: text, analyzer: plain}}}
    status: 200
  - do: POST /stripped/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {title: wi-fi router, code: AB-12, tag: red, note: hidden, lead: green fox}
      - {index: {_id: '2'}}
      - {title: first aid, code: CD-34}
    status: 200
    match: {errors: false}

scenarios:
  - name: the default operator joins the words of an analyzed prefix
    steps:
      - do: POST /stripped/_search
        body: {query: {simple_query_string: {query: wi-f*, fields: [title], analyze_wildcard: true, default_operator: and}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: '1'}
      - do: POST /stripped/_search
        body: {query: {simple_query_string: {query: wi-f*, fields: [title], analyze_wildcard: true}}}
        status: 200
        match: {hits.total.value: 2}

  - name: a normalizer leaves the wildcards of a pattern alone
    steps:
      - {do: POST /stripped/_search, body: {query: {wildcard: {code: AB*}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /stripped/_search, body: {query: {wildcard: {code: 'A?-1?'}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /stripped/_search, body: {query: {wildcard: {code: '*-*'}}}, status: 200, match: {hits.total.value: 2}}
      - {do: POST /stripped/_search, body: {query: {wildcard: {code: 'AB\*12'}}}, status: 200, match: {hits.total.value: 0}}
      - {do: POST /stripped/_search, body: {query: {wildcard: {code.w: '*B-1*'}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /stripped/_search, body: {query: {query_string: {query: 'code:*B-1?'}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /stripped/_search, body: {query: {query_string: {query: 'code.t:*B-1?'}}}, status: 200, match: {hits.total.value: 1}}

  - name: the boosts of a pattern and a name multiply, and of a name that is given twice the later one counts
    steps:
      - {do: POST /stripped/_search, body: {query: {multi_match: {query: r, type: bool_prefix, fields: [ta*^2, tag^3]}}}, status: 200, close: {hits.max_score: 6.0}}
      - {do: POST /stripped/_search, body: {query: {multi_match: {query: r, type: bool_prefix, fields: [lab*^2, label^3]}}}, status: 200, close: {hits.max_score: 6.0}}
      - {do: POST /stripped/_search, body: {query: {multi_match: {query: r, type: bool_prefix, fields: [lab*^2, tag^3]}}}, status: 200, close: {hits.max_score: 5.0}}
      - {do: POST /stripped/_search, body: {query: {query_string: {query: r*, fields: [tag^2, tag^3, ta*^5]}}}, status: 200, close: {hits.max_score: 15.0}}
      - {do: POST /stripped/_search, body: {query: {simple_query_string: {query: r*, fields: [ta*^2, ta*^3]}}}, status: 200, close: {hits.max_score: 3.0}}

  - name: the boosts of a field and of its suffixed one multiply in a phrase
    steps:
      - {do: POST /stripped/_search, body: {query: {query_string: {query: '"green fox"', fields: [lead^3, lead.exact^2], quote_field_suffix: .exact}}}, status: 200, close: {hits.max_score: 1.5691751}}
      - {do: POST /stripped/_search, body: {query: {simple_query_string: {query: '"green fox"', fields: [lead^3, lead*^2], quote_field_suffix: .exact}}}, status: 200, close: {hits.max_score: 3.1383502}}

  - name: the boost of a mapping counts for whole words in every type of multi_match
    steps:
      - {do: POST /stripped/_search, body: {query: {multi_match: {query: green, type: cross_fields, fields: [lead, title]}}}, status: 200, close: {hits.max_score: 0.2615292}}
      - {do: POST /stripped/_search, body: {query: {multi_match: {query: green f, type: bool_prefix, fields: [lead]}}}, status: 200, close: {hits.max_score: 1.2615292}}

  - name: all fields include a keyword that has only doc values
    steps:
      - {do: POST /stripped/_search, body: {query: {multi_match: {query: hidden}}}, status: 200, match: {hits.total.value: 1}}
