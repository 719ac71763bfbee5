about: Objects whose leaves are keywords under their paths.

indices: [flat-a]

before:
  - {do: PUT /flat-a, body: {settings: {number_of_replicas: 0}, mappings: {properties: {f: {type: flat_object}}}}, status: 200}
  - {do: 'PUT /flat-a/_doc/1?refresh=true', body: {f: {a: {b: x, 'n': 5}, c: [true, y z]}}, status: 201}
  - {do: 'PUT /flat-a/_doc/2?refresh=true', body: {f: {a: {b: z}}}, status: 201}
  - {do: 'PUT /flat-a/_doc/3?refresh=true', body: {g: 1}, status: 201}

scenarios:
  - name: a leaf is found under its path
    steps:
      - {do: GET /flat-a/_search, body: {query: {term: {f.a.b: x}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {term: {f.a: x}}}, status: 200, match: {hits.total.value: 0}}
      - {do: GET /flat-a/_search, body: {query: {term: {f.b: x}}}, status: 200, match: {hits.total.value: 0}}
      - {do: GET /flat-a/_search, body: {query: {term: {f.a.n: 5}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {term: {f.c: true}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {terms: {f.a.b: [x, z]}}}, status: 200, match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '2'}}
      - {do: GET /flat-a/_search, body: {query: {match: {f.c: y z}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {match: {f.c: 'y'}}}, status: 200, match: {hits.total.value: 0}}
      - {do: GET /flat-a/_search, body: {query: {prefix: {f.a.b: x}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {wildcard: {f.c: y*}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {range: {f.a.b: {gte: 'y'}}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '2'}}
      - {do: GET /flat-a/_search, body: {query: {term: {f.a.b: {value: X, case_insensitive: true}}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {query_string: {query: 'f.a.b:x'}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}

  - name: a value is found under any path
    steps:
      - {do: GET /flat-a/_search, body: {query: {term: {f: x}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {terms: {f: [x, z]}}}, status: 200, match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '2'}}
      - {do: GET /flat-a/_search, body: {query: {match: {f: y z}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {prefix: {f: x}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {wildcard: {f: y*}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {range: {f: {gte: 'y'}}}}, status: 200, match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '2'}}

  - name: a path exists where it has a value
    steps:
      - {do: GET /flat-a/_search, body: {query: {exists: {field: f}}}, status: 200, match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '2'}}
      - {do: GET /flat-a/_search, body: {query: {exists: {field: f.a}}}, status: 200, match: {hits.total.value: 0}}
      - {do: GET /flat-a/_search, body: {query: {exists: {field: f.a.b}}}, status: 200, match: {hits.total.value: 2, hits.hits.0._id: '1', hits.hits.1._id: '2'}}
      - {do: GET /flat-a/_search, body: {query: {exists: {field: f.c}}}, status: 200, match: {hits.total.value: 1, hits.hits.0._id: '1'}}
      - {do: GET /flat-a/_search, body: {query: {exists: {field: f.zz}}}, status: 200, match: {hits.total.value: 0}}

  - name: leaves are sorted and shown, the whole is not
    steps:
      - {do: GET /flat-a/_search, body: {sort: [f.a.b]}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '1', hits.hits.0.sort: [x], hits.hits.1._id: '2', hits.hits.1.sort: [z], hits.hits.2._id: '3', hits.hits.2.sort: [null]}}
      - {do: GET /flat-a/_search, body: {sort: [f.a.b], search_after: [x]}, status: 200, match: {hits.total.value: 3, hits.hits.0._id: '2', hits.hits.0.sort: [z], hits.hits.1._id: '3', hits.hits.1.sort: [null]}}
      - do: GET /flat-a/_search
        body: {sort: [_id], docvalue_fields: [f.a.b]}
        status: 200
        match: {hits.total.value: 3, hits.hits.0._id: '1', hits.hits.0.sort: ['1'], hits.hits.0.fields: {f.a.b: [x]}, hits.hits.1._id: '2', hits.hits.1.sort: ['2'], hits.hits.1.fields: {f.a.b: [z]}, hits.hits.2._id: '3', hits.hits.2.sort: ['3']}
      - do: GET /flat-a/_search
        body: {sort: [f]}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [f] of type [flat_object] does not support doc_value in root field'}
      - do: GET /flat-a/_search
        body: {docvalue_fields: [f]}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [f] of type [flat_object] does not support doc_value in root field'}

  - name: a numeric aggregation refuses a leaf and names the type of the field
    steps:
      - do: GET /flat-a/_search
        body: {aggs: {mean: {avg: {field: f.a.n}}}}
        status: 400
        error: {type: search_phase_execution_exception, reason: all shards failed, root: illegal_argument_exception}
        match: {error.root_cause.0.reason: 'Field [f.a.n] of type [flat_object] is not supported for aggregation [avg]'}

  - name: it takes objects and lists of them
    steps:
      - {do: PUT /flat-a/_doc/4, body: {f: [{a: 1}, {b: 2}]}, status: 201}
      - {do: PUT /flat-a/_doc/4, body: {f: {}}, status: 200}
      - {do: PUT /flat-a/_doc/4, body: {f: null}, status: 200}
      - {do: PUT /flat-a/_doc/4, body: {f: {a.b: 1}}, status: 200}
      - do: PUT /flat-a/_doc/4
        body: {f: x}
        status: 400
        error: {type: mapper_parsing_exception, reason: "failed to parse field [f] of type [flat_object] in document with id '4'. Preview of field's value: 'x'", root: parsing_exception, cause: parsing_exception}
        match: {error.caused_by.reason: '[f] unexpected token [VALUE_STRING] in flat_object field value'}
      - do: PUT /flat-a/_doc/4
        body: {f: 5}
        status: 400
        error: {type: mapper_parsing_exception, reason: "failed to parse field [f] of type [flat_object] in document with id '4'. Preview of field's value: '5'", root: parsing_exception, cause: parsing_exception}
        match: {error.caused_by.reason: '[f] unexpected token [VALUE_NUMBER] in flat_object field value'}
      - do: PUT /flat-a/_doc/4
        body: {f: [x]}
        status: 400
        error: {type: mapper_parsing_exception, reason: "failed to parse field [f] of type [flat_object] in document with id '4'. Preview of field's value: 'x'", root: parsing_exception, cause: parsing_exception}
        match: {error.caused_by.reason: '[f] unexpected token [VALUE_STRING] in flat_object field value'}
      - {do: PUT /flat-a/_doc/4, body: {f.a: 1}, status: 400, error: {type: mapper_parsing_exception, reason: 'Could not dynamically add mapping for field [f.a]. Existing mapping for [f] must be of type object but found [flat_object].'}}
      - {do: GET /flat-a/_mapping, status: 200, match: {'flat-a.mappings': {properties: {f: {type: flat_object}, g: {type: long}}}}}

  - name: it has no parameters
    steps:
      - {do: PUT /flat-a/_mapping, body: {properties: {s: {type: flat_object, index: false}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'Mapping definition for [s] has unsupported parameters:  [index : false]'}}
      - {do: PUT /flat-a/_mapping, body: {properties: {s: {type: flat_object, fields: {}}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'Mapping definition for [s] has unsupported parameters:  [fields : {}]'}}
