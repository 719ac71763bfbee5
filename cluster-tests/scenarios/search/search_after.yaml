about: Pages over segments that lack the value to go on after.

indices: [after]

before:
  - do: PUT /after
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {k: {type: keyword}, t: {type: text, fielddata: true}, f: {type: float}, id: {type: long}}}}
    status: 200
  - {do: 'POST /after/_bulk?refresh=true', lines: [{index: {_id: '1'}}, {id: 1}], status: 200, match: {errors: false}}
  - do: POST /after/_bulk?refresh=true
    lines:
      - {index: {_id: '2'}}
      - {id: 2, k: b, t: b, f: [0.1, 0.7]}
      - {index: {_id: '3'}}
      - {id: 3, k: a, t: a, f: [0.1, 0.7]}
    status: 200
    match: {errors: false}
  - do: POST /after/_bulk?refresh=true
    lines:
      - {index: {_id: '4'}}
      - {id: 4, k: c, t: c}
      - {index: {_id: '5'}}
      - {id: 5}
    status: 200
    match: {errors: false}

scenarios:
  - name: keywords, words and the name of the index
    steps:
      - do: POST /after/_search
        body: {sort: [{k: desc}, {id: asc}], search_after: [b, 2]}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '5'}
      - do: POST /after/_search
        body: {sort: [{k: asc}, {id: asc}], search_after: [b, 2]}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '4', hits.hits.1._id: '1', hits.hits.2._id: '5'}
      - do: POST /after/_search
        body: {sort: [{k: desc}, {id: asc}], search_after: [null, 2]}
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '5'}
      - do: POST /after/_search
        body: {sort: [{t: desc}, {id: asc}], search_after: [b, 2]}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '5'}
      - do: POST /after/_search
        body: {sort: [{_index: desc}, {id: asc}], search_after: [after, 2]}
        status: 200
        length: {hits.hits: 3}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '4', hits.hits.2._id: '5'}
      - do: POST /after/_search
        body: {sort: [{_index: desc}, {id: asc}], search_after: [b, 2]}
        status: 200
        length: {hits.hits: 5}
        match: {hits.hits.0._id: '1', hits.hits.1._id: '2', hits.hits.2._id: '3', hits.hits.3._id: '4', hits.hits.4._id: '5'}
      - {do: POST /after/_search, body: {sort: [{_index: asc}, {id: asc}], search_after: [b, 2]}, status: 200, length: {hits.hits: 0}}

  - name: sums of floats
    steps:
      - do: POST /after/_search
        body: {sort: [{f: {mode: sum, order: asc}}, id], search_after: [0.8, 2]}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '4', hits.hits.3._id: '5'}
      - do: POST /after/_search
        body: {sort: [{f: {mode: sum, order: desc}}, id], search_after: [0.8, 2]}
        status: 200
        length: {hits.hits: 4}
        match: {hits.hits.0._id: '3', hits.hits.1._id: '1', hits.hits.2._id: '4', hits.hits.3._id: '5'}
