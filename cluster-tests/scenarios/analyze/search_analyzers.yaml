about: Which analyzer reads the text of a query, and how a mapping shows it.

indices: [search-analyzers, search-analyzers-plain]

before:
  - do: PUT /search-analyzers
    body:
      settings: {analysis: {analyzer: {default_search: {type: english}, default_search_quoted: {type: whitespace}}}}
      mappings:
        properties:
          plain: {type: text}
          indexed: {type: text, analyzer: simple}
          own: {type: text, search_analyzer: simple, search_quote_analyzer: standard}
          typed: {type: search_as_you_type}
    status: 200
  - {do: 'PUT /search-analyzers/_doc/1?refresh=true', body: {plain: red fox, indexed: red fox, own: red fox, typed: red fox}, status: 201}

scenarios:
  - name: default_search yields only to the search_analyzer of a field
    steps:
      - {do: 'GET /search-analyzers/_count?q=plain:foxes', status: 200, match: {count: 1}}
      - {do: 'GET /search-analyzers/_count?q=indexed:foxes', status: 200, match: {count: 1}}
      - {do: 'GET /search-analyzers/_count?q=own:foxes', status: 200, match: {count: 0}}
      - {do: POST /search-analyzers/_count, body: {query: {match: {typed._2gram: red foxes}}}, status: 200, match: {count: 1}}

  - name: default_search_quoted reads phrases
    steps:
      - {do: POST /search-analyzers/_count, body: {query: {match_phrase: {plain: Red fox}}}, status: 200, match: {count: 0}}
      - {do: POST /search-analyzers/_count, body: {query: {match_phrase: {own: Red fox}}}, status: 200, match: {count: 1}}

  - name: a mapping shows the analyzers that differ from the one before them
    steps:
      - do: GET /search-analyzers/_mapping
        status: 200
        match:
          search-analyzers.mappings.properties.plain: {type: text, analyzer: default, search_analyzer: default_search}
      - do: PUT /search-analyzers-plain
        body:
          mappings:
            dynamic_templates: [{any: {match: 'a*', match_mapping_type: '*', mapping: {type: keyword}}}]
            properties:
              same: {type: text, analyzer: simple, search_analyzer: simple}
              quoted: {type: text, analyzer: simple, search_quote_analyzer: stop}
        status: 200
      - do: GET /search-analyzers-plain/_mapping
        status: 200
        match: {search-analyzers-plain.mappings.properties.quoted.search_analyzer: simple}
        absent: [search-analyzers-plain.mappings.properties.same.search_analyzer, search-analyzers-plain.mappings.dynamic_templates.0.any.match_mapping_type]
