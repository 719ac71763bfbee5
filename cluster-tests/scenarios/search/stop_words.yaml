about: Clauses of query strings that the analyzer leaves no term of.

indices: [stop-words]

before:
  - do: PUT /stop-words
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {e: {type: text, analyzer: english}, n: {type: long}}}}
    status: 200
  - do: POST /stop-words/_bulk?refresh=true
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
  - name: simple_query_string leaves them out
    steps:
      - do: POST /stop-words/_search
        body: {query: {simple_query_string: {query: place of beauty, fields: [e], default_operator: and}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {simple_query_string: {query: place "of the" (a | the), fields: [e], default_operator: and}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {simple_query_string: {query: place | of beauty, fields: [e], default_operator: and}}}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3'}
      - do: POST /stop-words/_search
        body: {query: {simple_query_string: {query: -of, fields: [e], default_operator: and}}}
        status: 200
        length: {hits.hits: 0}
      - do: POST /stop-words/_search
        body: {query: {simple_query_string: {query: place of beauty, fields: [e, unmapped], minimum_should_match: '100%'}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}

  - name: query_string leaves them out
    steps:
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: place AND of AND beauty, fields: [e]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: +place +(of the), fields: [e]}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: place OR of AND beauty, fields: [e]}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - {do: POST /stop-words/_search, body: {query: {query_string: {query: NOT of, fields: [e]}}}, status: 200, length: {hits.hits: 0}}

  - name: minimum_should_match counts the words that are left
    steps:
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: place of beauty, fields: [e], minimum_should_match: 2}}}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: (place beauty sofa)^2, fields: [e], minimum_should_match: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: place beauty sof*, fields: [e], minimum_should_match: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}
      - do: POST /stop-words/_search
        body: {query: {query_string: {query: the place, fields: [e], minimum_should_match: 2}}}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '1'}
