about: The sort of an index.

indices: [sorted, sorted-new]

before:
  - do: PUT /sorted
    body: {settings: {number_of_replicas: 0, sort: {field: [k, n], order: [asc, desc], missing: [_first, _last]}}, mappings: {properties: {k: {type: keyword}, n: {type: long}, same: {type: long}}}}
    status: 200
  - do: POST /sorted/_bulk?refresh=true
    lines:
      - {index: {_id: '1'}}
      - {k: b, n: 1, same: 1}
      - {index: {_id: '2'}}
      - {k: a, n: 2, same: 1}
      - {index: {_id: '3'}}
      - {k: b, n: [0, 3], same: 1}
      - {index: {_id: '4'}}
      - {n: 4, same: 1}
    status: 200
    match: {errors: false}
  - {do: 'POST /sorted/_forcemerge?max_num_segments=1', status: 200}
  - {do: POST /sorted/_refresh, status: 200}

scenarios:
  - name: equal hits come in its order
    steps:
      - do: POST /sorted/_search
        body: {}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '4', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.3._id: '1'}
      - do: POST /sorted/_search
        body: {query: {term: {k: b}}, size: 1}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '3'}
        close: {hits.hits.0._score: 1.0}
      - do: POST /sorted/_search
        body: {sort: same, from: 1, size: 2}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '2', hits.hits.1._id: '3'}
      - do: POST /sorted/_search
        body: {sort: k, search_after: [a]}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '4'}
      - {do: POST /sorted/_search, body: {sort: same}, status: 200, match: {hits.hits.0.sort: [1]}}

  - name: _doc follows it
    steps:
      - do: POST /sorted/_search
        body: {sort: _doc}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '4', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.3._id: '1'}
      - do: POST /sorted/_search
        body: {sort: {_doc: desc}}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '3', hits.hits.2._id: '2', hits.hits.3._id: '4'}
      - do: POST /sorted/_search
        body: {sort: _doc, search_after: [1]}
        status: 200
        length: {hits.hits: 2}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1'}

  - name: a sort that cannot order anything is refused
    steps:
      - do: PUT /sorted-new
        body: {settings: {sort: {field: nope}}, mappings: {properties: {n: {type: long}, t: {type: text}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'unknown index sort field:[nope]'}
      - do: PUT /sorted-new
        body: {settings: {sort: {field: t}}, mappings: {properties: {n: {type: long}, t: {type: text}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'docvalues not found for index sort field:[t]'}
      - do: PUT /sorted-new
        body: {settings: {sort: {order: desc}}, mappings: {properties: {n: {type: long}, t: {type: text}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'index.sort.field:[] index.sort.order:[desc], size mismatch'}
      - do: PUT /sorted-new
        body: {settings: {sort: {field: n, order: up}}, mappings: {properties: {n: {type: long}, t: {type: text}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Illegal sort order:up'}
      - do: PUT /sorted-new
        body: {settings: {sort: {field: n, mode: avg}}, mappings: {properties: {n: {type: long}, t: {type: text}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Illegal index sort mode:[AVG], must be one of [MAX, MIN]'}
      - do: PUT /sorted-new
        body: {settings: {sort: {field: n, missing: '0'}}, mappings: {properties: {n: {type: long}, t: {type: text}}}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Illegal missing value:[0], must be one of [_last, _first]'}
