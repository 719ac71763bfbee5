about: Reading and extending mappings.

indices: [mapping-a, mapping-b]

before:
  - {do: PUT /mapping-a, body: {mappings: {properties: {t: {type: text}, k: {type: keyword}, o: {properties: {x: {type: long}}}}}}, status: 200}

scenarios:
  - name: fields and sub-fields can be added
    steps:
      - {do: PUT /mapping-a/_mapping, body: {properties: {n: {type: long}, t: {type: text, fields: {raw: {type: keyword}}}, o: {properties: {y: {type: boolean}}}}}, status: 200, match: {'': {acknowledged: true}}}
      - do: GET /mapping-a/_mapping
        status: 200
        match: {'': {mapping-a: {mappings: {properties: {k: {type: keyword}, n: {type: long}, o: {properties: {x: {type: long}, y: {type: boolean}}}, t: {type: text, fields: {raw: {type: keyword}}}}}}}}

  - name: a search knows a field as soon as it is acknowledged, and shows no document early
    steps:
      - {do: PUT /mapping-b, body: {settings: {refresh_interval: -1, number_of_replicas: 0}}, status: 200}
      - {do: PUT /mapping-b/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - {do: PUT /mapping-b/_mapping, body: {properties: {n: {type: long}, inner: {type: nested}}}, status: 200}
      - {do: GET /mapping-b/_search, body: {sort: [n]}, status: 200, match: {hits.total.value: 1}}
      - {do: GET /mapping-b/_count, body: {query: {nested: {path: inner, query: {match_all: {}}}}}, status: 200, match: {count: 0}}
      - {do: PUT /mapping-b/_doc/2, body: {b: 1}, status: 201}
      - {do: GET /mapping-b/_count, status: 200, match: {count: 1}}

  - name: the same mapping again changes nothing, and POST is as good as PUT
    steps:
      - {do: POST /mapping-a/_mapping, body: {properties: {k: {type: keyword}}}, status: 200, match: {acknowledged: true}}
      - {do: GET /mapping-a/_mapping, status: 200, match: {mapping-a.mappings.properties: {k: {type: keyword}, o: {properties: {x: {type: long}}}, t: {type: text}}}}

  - name: the type of a field cannot be changed
    steps:
      - {do: PUT /mapping-a/_mapping, body: {properties: {t: {type: keyword}}}, status: 400, error: {type: illegal_argument_exception, reason: 'mapper [t] cannot be changed from type [text] to [keyword]'}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {o: {properties: {x: {type: date}, new: {type: long}}}}}, status: 400, error: {type: illegal_argument_exception, reason: 'mapper [o.x] cannot be changed from type [long] to [date]'}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {t: {properties: {x: {type: long}}}}}, status: 400, error: {type: illegal_argument_exception, reason: "can't merge a non object mapping [t] with an object mapping"}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {o: {type: long}}}, status: 400, error: {type: illegal_argument_exception, reason: "can't merge a non object mapping [o] with an object mapping"}}
      - {do: GET /mapping-a/_mapping, status: 200, match: {mapping-a.mappings.properties: {k: {type: keyword}, o: {properties: {x: {type: long}}}, t: {type: text}}}}

  - name: most parameters of a field cannot be changed
    steps:
      - {do: PUT /mapping-a/_mapping, body: {properties: {k: {type: keyword, doc_values: false}}}, status: 400, error: {type: illegal_argument_exception, reason: "Mapper for [k] conflicts with existing mapper:\n\tCannot update parameter [doc_values] from [true] to [false]"}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {t: {type: text, analyzer: simple}}}, status: 400, error: {type: illegal_argument_exception, reason: "Mapper for [t] conflicts with existing mapper:\n\tCannot update parameter [analyzer] from [default] to [simple]"}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {k: {type: keyword, ignore_above: 20}}}, status: 200}
      - {do: GET /mapping-a/_mapping, status: 200, match: {mapping-a.mappings.properties.k: {type: keyword, ignore_above: 20}}}

  - name: a faulty field is refused
    steps:
      - {do: PUT /mapping-a/_mapping, body: {properties: {h: {type: nosuch}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'No handler for type [nosuch] declared on field [h]'}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {h: {type: text, analyzer: nosuch}}}, status: 400, error: {type: illegal_argument_exception, reason: 'analyzer [nosuch] has not been configured in mappings'}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {'': {type: long}}}, status: 400, error: {type: illegal_argument_exception, reason: name cannot be empty string}}
      - {do: PUT /mapping-a/_mapping, body: {foo: 1}, status: 400, error: {type: mapper_parsing_exception, reason: 'Root mapping definition has unsupported parameters:  [foo : 1]'}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {h: {type: date, format: nosuch-fmt}}}, status: 400, error: {type: illegal_argument_exception, like: '^Error parsing \[format\] on field \[h\]: Invalid format: \[nosuch-fmt\]'}}
      - {do: PUT /mapping-a/_mapping, body: {properties: {h: {type: long, coerce: x}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [x] as only [true] or [false] are allowed.'}}
      - {do: GET /mapping-a/_mapping, status: 200, absent: [mapping-a.mappings.properties.h]}

  - name: a body is required, and an empty one changes nothing
    steps:
      - {do: PUT /mapping-a/_mapping, status: 400, error: {type: parse_exception, reason: request body is required}}
      - {do: PUT /mapping-a/_mapping, body: {}, status: 200, match: {acknowledged: true}}

  - name: dots in a name make objects
    steps:
      - {do: PUT /mapping-a/_mapping, body: {properties: {p.q: {type: long}}}, status: 200}
      - {do: GET /mapping-a/_mapping, status: 200, match: {mapping-a.mappings.properties.p: {properties: {q: {type: long}}}}}

  - name: a mapping of several indices at once
    steps:
      - {do: PUT /mapping-b, status: 200}
      - {do: 'PUT /mapping-a,mapping-b/_mapping', body: {properties: {both: {type: date}}}, status: 200}
      - {do: 'GET /mapping-*/_mapping', status: 200, keys: {'': [mapping-a, mapping-b]}, match: {mapping-a.mappings.properties.both.type: date, mapping-b.mappings.properties.both.type: date}}
      - {do: GET /_mapping, status: 200, match: {mapping-b.mappings: {properties: {both: {type: date}}}}}

  - name: an index without fields has an empty mapping
    steps:
      - {do: PUT /mapping-b, status: 200}
      - {do: GET /mapping-b/_mapping, status: 200, match: {'': {mapping-b: {mappings: {}}}}}

  - name: a missing index is 404, a wildcard that finds none is not
    steps:
      - {do: GET /mapping-missing/_mapping, status: 404, error: {type: index_not_found_exception, reason: 'no such index [mapping-missing]'}}
      - {do: PUT /mapping-missing/_mapping, body: {properties: {}}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [mapping-missing]'}}
      - {do: 'GET /mapping-missing*/_mapping', status: 200, match: {'': {}}}

  - name: a new mapping holds for the next document
    steps:
      - {do: PUT /mapping-a/_mapping, body: {properties: {later: {type: keyword}}}, status: 200}
      - {do: PUT /mapping-a/_doc/1?refresh=true, body: {later: Two Words}, status: 201}
      - {do: POST /mapping-a/_count, body: {query: {term: {later: Two Words}}}, status: 200, match: {count: 1}}

  - name: an unknown parameter is refused
    steps:
      - {do: PUT /mapping-a/_mapping?foo=1, body: {properties: {}}, status: 400, error: {type: illegal_argument_exception, reason: 'request [/mapping-a/_mapping] contains unrecognized parameter: [foo]'}}
