about: Derived fields, whose values a script emits at search time.

indices: [derived-a]

differences:
  - {name: derived-exists, why: OpenSearch refuses an exists query on a derived field; Tandem answers it.}
  - {name: derived-cached, why: OpenSearch answers from its request cache with the old definition.}
  - {name: derived-off, why: OpenSearch takes a field that is turned off for unmapped and finds nothing; Tandem says why.}

before:
  - do: PUT /derived-a
    body:
      settings: {number_of_replicas: 0}
      mappings:
        properties:
          line: {type: keyword}
          kind: {type: keyword}
          raw: {type: text, index: false}
        derived:
          verb: {type: keyword, script: "emit(doc['line'].value.splitOnToken(' ')[0])"}
          size: {type: long, script: "emit(Long.parseLong(doc['line'].value.splitOnToken(' ')[2]))"}
          day: {type: date, format: dd.MM.yyyy, script: "emit(86400000L * Long.parseLong(doc['line'].value.splitOnToken(' ')[2]))"}
          event: {type: object, properties: {user: keyword}, script: "emit(params._source['raw'])"}
    status: 200
  - do: POST /derived-a/_bulk?refresh=true
    lines:
      - {index: {_id: a}}
      - {line: GET /red-wine 10, kind: web, raw: '{"user": "Ann Lee", "took": 7}'}
      - {index: {_id: b}}
      - {line: PUT /white-tea 30, kind: web, raw: '{"user": "Bo", "took": 90}'}
      - {index: {_id: c}}
      - {line: GET /tea 50, kind: batch, raw: '{"user": "Bo", "took": 8}'}
    status: 200

scenarios:
  - name: the mapping shows them
    steps:
      - {do: GET /derived-a/_mapping, status: 200, match: {derived-a.mappings.derived.size.type: long, derived-a.mappings.derived.size.script.lang: painless}}

  - name: they are searched and fetched as fields of their type
    steps:
      - do: POST /derived-a/_search
        body: {query: {bool: {filter: [{term: {verb: GET}}, {range: {size: {gt: 10}}}]}}, fields: [verb, size, day]}
        status: 200
        match: {hits.total.value: 1, hits.hits.0.fields: {verb: [GET], size: [50], day: [20.02.1970]}}
      - {do: POST /derived-a/_search, body: {query: {range: {day: {lt: '1970-02-01'}}}}, status: 200, match: {hits.total.value: 2}}
      - {do: 'GET /derived-a/_search?q=verb:GET+AND+kind:web', status: 200, match: {hits.total.value: 1, hits.hits.0._id: a}}
      - do: POST /derived-a/_search
        body: {query: {exists: {field: verb}}}
        differs: {name: derived-exists, tandem: {status: 200, match: {hits.total.value: 3}}, opensearch: {status: 400}}

  - name: they are aggregated
    steps:
      - do: POST /derived-a/_search
        body: {size: 0, aggs: {v: {terms: {field: verb}, aggs: {s: {sum: {field: size}}}}}}
        status: 200
        match: {aggregations.v.buckets.0: {key: GET, doc_count: 2, s: {value: 60.0}}}

  - name: a subfield of an object has its declared type, or else an inferred one
    steps:
      - {do: POST /derived-a/_search, body: {query: {term: {event.user: Ann Lee}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /derived-a/_search, body: {query: {range: {event.took: {lt: 10}}}}, status: 200, match: {hits.total.value: 2}}

  - name: a search defines its own, and highlights them
    steps:
      - do: POST /derived-a/_search
        body:
          derived: {path: {type: text, script: "emit(doc['line'].value.splitOnToken(' ')[1])"}}
          query: {match: {path: wine}}
          fields: [path]
          highlight: {fields: {path: {}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0.highlight.path: [/red-<em>wine</em>]}

  - name: a script fails only on a document that the other clauses leave
    steps:
      - {do: PUT /derived-a/_doc/d?refresh=true, body: {kind: empty}, status: 201}
      - {do: POST /derived-a/_search, body: {query: {bool: {filter: [{term: {kind: web}}, {term: {verb: GET}}]}}}, status: 200, match: {hits.total.value: 1}}
      - {do: POST /derived-a/_search, body: {query: {term: {verb: GET}}}, status: 400, match: {error.root_cause.0.type: script_exception}}

  - name: a new definition counts at once
    steps:
      - {do: POST /derived-a/_search, body: {size: 0, query: {term: {verb: GET}}}, status: 200, match: {hits.total.value: 2}}
      - {do: PUT /derived-a/_mapping, body: {derived: {verb: {type: keyword, script: "emit('GET')"}}}, status: 200}
      - do: POST /derived-a/_search
        body: {size: 0, query: {term: {verb: GET}}}
        status: 200
        differs: {name: derived-cached, tandem: {match: {hits.total.value: 3}}, opensearch: {match: {hits.total.value: 2}}}

  - name: a mapped field cannot become one, and an index can turn them off
    steps:
      - do: PUT /derived-a/_mapping
        body: {derived: {kind: {type: keyword, script: "emit('x')"}}}
        status: 400
        match: {error.reason: 'mapper [kind] cannot be changed from type [keyword] to [derived]'}
      - {do: PUT /derived-a/_settings, body: {index.query.derived_field.enabled: false}, status: 200}
      - do: POST /derived-a/_search
        body: {query: {term: {verb: GET}}}
        differs: {name: derived-off, tandem: {status: 400}, opensearch: {status: 200}}

  - name: the words of a text may be spread over derived and mapped fields
    steps:
      - do: POST /derived-a/_search
        body: {query: {simple_query_string: {query: GET +batch, fields: [verb, kind]}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: c}
      - do: POST /derived-a/_search
        body: {query: {simple_query_string: {query: -GET, fields: [verb, kind]}}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: b}

  - name: cross_fields finds each word in any field, and a clause without words is left out
    steps:
      - do: POST /derived-a/_search
        body:
          derived: {one: {type: text, script: "emit(doc['line'].value)"}, two: {type: text, script: "emit(doc['kind'].value)"}}
          query: {multi_match: {query: tea web, type: cross_fields, operator: and, fields: [one, two]}}
        status: 200
        match: {hits.total.value: 1, hits.hits.0._id: b}
      - do: POST /derived-a/_search
        body:
          derived: {one: {type: text, script: "emit(doc['line'].value)"}}
          query: {query_string: {query: 'one:the AND one:tea', analyzer: stop}}
        status: 200
        match: {hits.total.value: 2}
