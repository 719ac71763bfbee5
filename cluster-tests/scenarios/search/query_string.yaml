about: The options of query_string.

indices: [query-string]

before:
  - do: PUT /query-string
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {e: {type: text, analyzer: english}, n: {type: long}}}}
    status: 200
  - do: POST /query-string/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {e: place of beauty}
      - {index: {_id: '2'}}
      - {e: place, n: 1}
      - {index: {_id: '3'}}
      - {e: beauty sleeps on old sofas}
    status: 200
    match: {errors: false}

scenarios:
  - name: escape takes the meaning from marks
    steps:
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '(place: -sofa', fields: [e], escape: true}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '2', hits.hits.2._id: '1'}

  - name: leading wildcards can be refused
    steps:
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '*ace', fields: [e], allow_leading_wildcard: false}}}
        status: 400
        match: {error.root_cause.0.reason: 'Failed to parse query [*ace]'}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '?lace', fields: [e], allow_leading_wildcard: false}}}
        status: 400
        match: {error.root_cause.0.reason: 'Failed to parse query [?lace]'}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: pl*, fields: [e], allow_leading_wildcard: false}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '*', fields: [e], allow_leading_wildcard: false}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '*ace', fields: [e]}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}

  - name: a star asks whether a field exists
    steps:
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '*', fields: [n]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '2'}

  - name: prefixes can be analyzed
    steps:
      - {do: POST /query-string/_search, body: {query: {query_string: {query: Places*, fields: [e]}}}, status: 200, length: {hits.hits: 0}}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: Places*, fields: [e], analyze_wildcard: true}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}
      - do: POST /query-string/_search
        body: {query: {simple_query_string: {query: Places*, fields: [e], analyze_wildcard: true}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2'}

  - name: fuzzy words and phrases have options
    steps:
      - do: POST /query-string/_search
        body: {query: {query_string: {query: plate~1, fields: [e]}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: plate~1, fields: [e], fuzzy_prefix_length: 4}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: palce~1, fields: [e], fuzzy_transpositions: false}}}
        status: 200
        length: {hits.hits: 0}
      - {do: POST /query-string/_search, body: {query: {query_string: {query: '"sleeps old"', fields: [e]}}}, status: 200, length: {hits.hits: 0}}
      - do: POST /query-string/_search
        body: {query: {query_string: {query: '"old the sofas"', fields: [e], enable_position_increments: false}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}

  - name: blanks may follow a colon, and a dash between blanks is a word
    steps:
      - {do: GET /query-string/_count, body: {query: {query_string: {query: 'e: beauty'}}}, status: 200, match: {count: 2}}
      - {do: GET /query-string/_count, body: {query: {query_string: {query: 'e : (sofa OR place)'}}}, status: 200, match: {count: 3}}
      - {do: GET /query-string/_count, body: {query: {query_string: {query: 'n: >0'}}}, status: 200, match: {count: 1}}
      - {do: GET /query-string/_count, body: {query: {query_string: {query: 'e:pla*~2'}}}, status: 200, match: {count: 2}}
      - {do: GET /query-string/_count, body: {query: {query_string: {query: place - beauty, fields: [e]}}}, status: 200, match: {count: 3}}

  - name: the analyzer of a query applies to keywords too
    steps:
      - {do: PUT /query-string/_mapping, body: {properties: {k: {type: keyword}}}, status: 200}
      - {do: 'PUT /query-string/_doc/4?refresh=true', body: {k: sofa}, status: 201}
      - {do: GET /query-string/_count, body: {query: {query_string: {query: 'k:SOFA', analyzer: standard}}}, status: 200, match: {count: 1}}
      - {do: GET /query-string/_count, body: {query: {match: {k: {query: Old SOFA, analyzer: standard}}}}, status: 200, match: {count: 1}}
      - {do: GET /query-string/_count, body: {query: {query_string: {query: 'k:SOFA'}}}, status: 200, match: {count: 0}}
