about: A sort field that indices map in different ways.

indices: [mixed-a, mixed-b]

before:
  - {do: PUT /mixed-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {u: {type: unsigned_long}, n: {type: long}}}}, status: 200}
  - {do: 'POST /mixed-a/_bulk?refresh=true', lines: [{index: {_id: '1'}}, {u: 1, n: 2}], status: 200, match: {errors: false}}
  - {do: PUT /mixed-b, body: {settings: {number_of_replicas: 0}, mappings: {properties: {u: {type: long}, n: {type: double}}}}, status: 200}
  - {do: 'POST /mixed-b/_bulk?refresh=true', lines: [{index: {_id: '1'}}, {u: 2, n: 1.5}], status: 200, match: {errors: false}}

scenarios:
  - name: unsigned_long goes with no other type
    steps:
      - do: GET /mixed-a,mixed-b/_search?sort=u
        status: 400
        match: {error.caused_by.reason: 'Can''t do sort across indices, as a field has [unsigned_long] type in one index, and different type in another index!'}
      - {do: 'GET /mixed-a/_search?sort=u', status: 200, length: {hits.hits: 1}, match: {hits.hits.0._id: '1'}}
      - {do: 'GET /mixed-a,mixed-b/_search?sort=n', status: 200, match: {hits.hits.0.sort: [1.5], hits.hits.1.sort: [2]}}
