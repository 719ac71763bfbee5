about: Fields whose names are only whitespace.

indices: [blank]

before:
  - {do: PUT /blank, body: {settings: {number_of_replicas: 0}, mappings: {properties: {n: {type: long}}}}, status: 200}

scenarios:
  - name: they are mapped when they appear
    steps:
      - do: POST /blank/_bulk?refresh=true
        lines:
          - {index: {_id: '1'}}
          - {' ': hello}
          - {index: {_id: '2'}}
          - {"a.\_": 7}
        status: 200
        match: {errors: false}
      - {do: POST /blank/_search, body: {query: {match: {' ': hello}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - {do: POST /blank/_search, body: {query: {term: {' .keyword': hello}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - {do: POST /blank/_search, body: {query: {term: {"a.\_": 7}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '2'}}
      - {do: 'POST /blank/_bulk?refresh=true', lines: [{index: {_id: '3'}}, {later: 1}], status: 200, match: {errors: false}}

  - name: they can be mapped beforehand
    steps:
      - {do: PUT /blank/_mapping, body: {properties: {o: {properties: {' ': {type: long}}}}}, status: 200}
      - {do: 'POST /blank/_bulk?refresh=true', lines: [{index: {_id: '1'}}, {o: {' ': 1}}], status: 200, match: {errors: false}}
      - {do: POST /blank/_search, body: {query: {term: {'o. ': 1}}}, status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - do: PUT /blank/_mapping
        body: {properties: {o: {properties: {' ': {type: keyword}}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'mapper [o. ] cannot be changed from type [long] to [keyword]'}
