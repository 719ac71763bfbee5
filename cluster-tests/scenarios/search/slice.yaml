about: Which documents a slice has.

indices: [slicehash-a]

scenarios:
  - name: documents are hashed by id or by a number, and malformed slices are refused
    steps:
      - do: PUT /slicehash-a
        body:
          mappings:
            properties:
              k: {type: keyword}
              t: {type: text}
              n: {type: long}
              f: {type: float}
              d: {type: date}
              m: {type: long}
              mk: {type: keyword}
              nd: {type: keyword, doc_values: false}
              ni: {type: keyword, index: false}
        status: 200
      - {do: PUT /slicehash-a/_doc/1, body: {k: a, t: x y, n: 1, f: 1.1, m: [1, 2], mk: [a, b]}, status: 201}
      - {do: PUT /slicehash-a/_doc/2, body: {k: a, t: x, n: 2, f: 1.1}, status: 201}
      - {do: PUT /slicehash-a/_doc/3, body: {k: b, t: x y z, n: 3}, status: 201}
      - {do: 'PUT /slicehash-a/_doc/4?refresh', body: {t: x z z z, n: 4}, status: 201}
      - do: POST /slicehash-a/_search
        body: {slice: {id: 0, max: 2}}
        status: 500
        match:
          error.root_cause.0.type: search_exception
          error.root_cause.0.reason: '`slice` cannot be used outside of a scroll context or PIT context'
      - do: POST /slicehash-a/_search
        body: {slice: {id: 2, max: 2}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:24] [slice] failed to parse field [max]'
          error.caused_by.reason: max must be greater than id
      - do: POST /slicehash-a/_search
        body: {slice: {max: 2, id: 2}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:24] [slice] failed to parse field [id]'
          error.caused_by.reason: max must be greater than id
      - do: POST /slicehash-a/_search
        body: {slice: {id: -1, max: 2}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:16] [slice] failed to parse field [id]'
          error.caused_by.reason: id must be greater than or equal to 0
      - do: POST /slicehash-a/_search
        body: {slice: {id: 0, max: 1}}
        status: 400
        match:
          error.root_cause.0.type: x_content_parse_exception
          error.root_cause.0.reason: '[1:24] [slice] failed to parse field [max]'
          error.caused_by.reason: max must be greater than 1
      - do: POST /slicehash-a/_search?scroll=1s
        body: {slice: {id: 0, max: 1025}}
        status: 400
        match:
          error.root_cause.0.type: illegal_argument_exception
          error.root_cause.0.reason: The number of slices [1025] is too large. It must be less than [1024]. This limit can be set by changing the [index.max_slices_per_scroll] index level setting.
      - do: POST /slicehash-a/_search?scroll=1s
        body: {slice: {id: 0, max: 2, field: x}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: field x not found}
      - do: POST /slicehash-a/_search?scroll=1s
        body: {slice: {id: 0, max: 2, field: k}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: cannot load numeric doc values on k}
      - do: POST /slicehash-a/_search?scroll=1s
        body: {slice: {id: 0, max: 2, field: t}}
        status: 400
        match: {error.root_cause.0.type: illegal_argument_exception, error.root_cause.0.reason: cannot load numeric doc values on t}
      - do: POST /slicehash-a/_search?scroll=1s
        body: {_source: false, slice: {id: 0, max: 2, field: n}}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits: [{_index: slicehash-a, _id: '3', _score: 1.0}, {_index: slicehash-a, _id: '4', _score: 1.0}]
      - do: POST /slicehash-a/_search?scroll=1s
        body: {_source: false, slice: {id: 0, max: 2}}
        status: 200
        match:
          hits:
            total: {value: 2, relation: eq}
            max_score: 1.0
            hits: [{_index: slicehash-a, _id: '3', _score: 1.0}, {_index: slicehash-a, _id: '4', _score: 1.0}]

  - name: documents without a value are in the first slice
    steps:
      - {do: PUT /slicehash-a, body: {mappings: {properties: {n: {type: long}}}}, status: 200}
      - {do: 'PUT /slicehash-a/_doc/alone?refresh', body: {}, status: 201}
      - {do: 'POST /slicehash-a/_bulk?refresh', lines: [{index: {_id: with}}, {n: 1}, {index: {_id: without}}, {}], status: 200}
      - do: POST /slicehash-a/_search?scroll=1s
        body: {slice: {id: 0, max: 2, field: n}, query: {ids: {values: [alone, without]}}}
        status: 200
        match: {hits.total.value: 2}
      - do: POST /slicehash-a/_search?scroll=1s
        body: {slice: {id: 1, max: 2, field: n}, query: {ids: {values: [alone, without]}}}
        status: 200
        match: {hits.total.value: 0}
