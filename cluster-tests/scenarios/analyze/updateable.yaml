about: Synonyms with `updateable` serve only searches.

indices: [analyze-u]

scenarios:
  - name: an updateable analyzer is refused for indexing
    steps:
      - do: PUT /analyze-u
        body:
          settings: &asking
            number_of_replicas: 0
            analysis:
              filter: {same: {type: synonym, synonyms: ['sofa, couch'], updateable: true}}
              analyzer: {asking: {tokenizer: standard, filter: [same]}}
          mappings: {properties: {name: {type: text, analyzer: asking}}}
        status: 400
        error:
          type: mapper_parsing_exception
          reason: 'Failed to parse mapping [_doc]: analyzer [asking] contains filters [same] that are not allowed to run in index time mode.'
          root: mapper_exception
      - do: PUT /analyze-u
        body:
          settings: *asking
          mappings: {properties: {name: {type: text, analyzer: standard, search_analyzer: asking}}}
        status: 200
      - {do: 'PUT /analyze-u/_doc/1?refresh=true', body: {name: couch}, status: 201}
      - {do: 'GET /analyze-u/_count?q=name:sofa', status: 200, match: {count: 1}}
