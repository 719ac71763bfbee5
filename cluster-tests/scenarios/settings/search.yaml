about: Index settings that searches obey.

indices: [obeyed]

before:
  - do: PUT /obeyed
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {a: {type: text}, b: {type: text}, k1: {type: keyword}, k2: {type: keyword}}}}
    status: 200
  - do: POST /obeyed/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {a: fox, k1: x, k2: y}
      - {index: {_id: '2'}}
      - {b: fox}
    status: 200
    match: {errors: false}

scenarios:
  - name: a query without fields searches the default fields
    steps:
      - {do: 'GET /obeyed/_search?q=fox&size=0', status: 200, match: {hits.total.value: 2}}
      - {do: PUT /obeyed/_settings, body: {query.default_field: [b^2, k*]}, status: 200}
      - {do: 'GET /obeyed/_search?q=fox&size=0&request_cache=false', status: 200, match: {hits.total.value: 1}}
      - do: POST /obeyed/_search
        body: {query: {query_string: {query: fox}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.26152915}
      - do: POST /obeyed/_search
        body: {query: {simple_query_string: {query: fox}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.26152915}
      - do: POST /obeyed/_search
        body: {query: {multi_match: {query: fox}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}
        close: {hits.hits.0._score: 0.26152915}
      - do: POST /obeyed/_search
        body: {query: {bool: {should: [{match_all: {}}, {query_string: {query: fox, _name: named}}]}}}
        status: 200
        absent: [hits.hits.1.matched_queries]
        match: {hits.hits.0.matched_queries: [named]}
      - {do: PUT /obeyed/_settings, body: {query.default_field: []}, status: 200}
      - {do: POST /obeyed/_search, body: {query: {query_string: {query: fox}}}, status: 200, length: {hits.hits: 0}}

  - name: terms are limited
    steps:
      - {do: PUT /obeyed/_settings, body: {max_terms_count: 1}, status: 200}
      - {do: POST /obeyed/_search, body: {query: {terms: {k1: [x]}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - do: POST /obeyed/_search
        body: {query: {terms: {k1: [x, y]}}}
        status: 400
        match: {error.root_cause.0.reason: 'failed to create query: The number of terms [2] used in the Terms Query request has exceeded the allowed maximum of [1]. This maximum can be set by changing the [index.max_terms_count] index level setting.'}

  - name: doc value fields are limited
    steps:
      - {do: POST /obeyed/_search, body: {docvalue_fields: [k*]}, status: 200, match: {hits.hits.0.fields: {k1: [x], k2: [y]}}}
      - {do: PUT /obeyed/_settings, body: {max_docvalue_fields_search: 1}, status: 200}
      - do: POST /obeyed/_search
        body: {docvalue_fields: [k1, k2]}
        status: 400
        match: {error.root_cause.0.reason: 'Trying to retrieve too many docvalue_fields. Must be less than or equal to: [1] but was [2]. This limit can be set by changing the [index.max_docvalue_fields_search] index level setting.'}
      - do: POST /obeyed/_search
        body: {docvalue_fields: [k*], size: 0}
        status: 400
        match: {error.root_cause.0.reason: 'Trying to retrieve too many docvalue_fields. Must be less than or equal to: [1] but was [2]. This limit can be set by changing the [index.max_docvalue_fields_search] index level setting.'}

  - name: the time until a shard is idle can be set
    steps:
      - {do: PUT /obeyed/_settings, body: {search.idle.after: '5s'}, status: 200}
      - {do: GET /obeyed/_settings, status: 200, match: {obeyed.settings.index.search.idle.after: '5s'}}
