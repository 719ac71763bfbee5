about: '`_refresh_search_analyzers`, which the index management plugin has in OpenSearch.'

indices: [lang-r]

scenarios:
  - name: the answer names the analyzers with updateable filters, also within other filters
    steps:
      - do: PUT /lang-r
        body:
          settings:
            number_of_replicas: 0
            analysis:
              filter:
                same: {type: synonym, synonyms: ['sofa, couch'], updateable: true}
                fixed: {type: synonym, synonyms: ['tv, telly']}
                both: {type: multiplexer, filters: [same]}
              analyzer:
                a: {tokenizer: standard, filter: [same]}
                b: {tokenizer: standard, filter: [fixed]}
                c: {tokenizer: standard, filter: [both]}
        status: 200
      - do: POST /_plugins/_refresh_search_analyzers/lang-r
        status: 200
        match:
          _shards: {total: 1, successful: 1, failed: 0}
          successful_refresh_details: [{index: lang-r, refreshed_analyzers: [a, c]}]
      - {do: POST /_opendistro/_refresh_search_analyzers/lang-r, status: 200, match: {_shards.successful: 1}}
      - {do: POST /_plugins/_refresh_search_analyzers, status: 400, error: {type: illegal_argument_exception, reason: Missing indices}}
      - {do: POST /_plugins/_refresh_search_analyzers/lang-none, status: 404}
