about: Many writes in one request.

indices: [bulk-a, bulk-b]

before:
  - {do: PUT /bulk-a, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: every action has its result, in order, and a failed one fails alone
    steps:
      - do: POST /_bulk
        lines:
          - {index: {_index: bulk-a, _id: '1'}}
          - {a: 1}
          - {create: {_index: bulk-a, _id: '1'}}
          - {a: 2}
          - {create: {_index: bulk-a, _id: '2'}}
          - {a: 2}
          - {update: {_index: bulk-a, _id: '1'}}
          - {doc: {b: 1}}
          - {update: {_index: bulk-a, _id: none}}
          - {doc: {b: 1}}
          - {delete: {_index: bulk-a, _id: '2'}}
          - {delete: {_index: bulk-a, _id: none}}
          - {index: {_index: bulk-a, _id: bad}}
          - {a: x}
          - {index: {_index: bulk-a}}
          - {a: 3}
        status: 200
        keys: {'': [took, errors, items]}
        types: {took: integer}
        length: {items: 9}
        raw: ['^\{"took":[0-9]+,"errors":true,"items":\[\{"index":\{"_index":"bulk-a","_id":"1",']
        match:
          items.0.index: {_index: bulk-a, _id: '1', _version: 1, result: created, _shards: {total: 1, successful: 1, failed: 0}, _seq_no: 0, _primary_term: 1, status: 201}
          items.1.create.status: 409
          items.1.create.error.type: version_conflict_engine_exception
          items.1.create.error.reason: '[1]: version conflict, document already exists (current version [1])'
          items.1.create.error.index: bulk-a
          items.1.create.error.shard: '0'
          items.2.create.status: 201
          items.2.create._seq_no: 1
          items.3.update: {_index: bulk-a, _id: '1', _version: 2, result: updated, _shards: {total: 1, successful: 1, failed: 0}, _seq_no: 2, _primary_term: 1, status: 200}
          items.4.update.status: 404
          items.4.update.error.type: document_missing_exception
          items.4.update.error.reason: '[none]: document missing'
          items.5.delete: {_index: bulk-a, _id: '2', _version: 2, result: deleted, _shards: {total: 1, successful: 1, failed: 0}, _seq_no: 3, _primary_term: 1, status: 200}
          items.6.delete.status: 404
          items.6.delete.result: not_found
          items.7.index.status: 400
          items.7.index.error.type: mapper_parsing_exception
          items.7.index.error.reason: "failed to parse field [a] of type [long] in document with id 'bad'. Preview of field's value: 'x'"
          items.7.index.error.caused_by.type: illegal_argument_exception
          items.8.index.status: 201
        regex: {items.8.index._id: '^[A-Za-z0-9_-]{20}$'}
        absent: [items.6.delete.error, items.7.index.result]

  - name: errors is false when nothing failed, and a delete of something missing is no failure
    steps:
      - do: POST /bulk-a/_bulk
        lines: [{index: {_id: '1'}}, {a: 1}, {delete: {_id: none}}]
        status: 200
        match: {errors: false, items.0.index.status: 201, items.1.delete.status: 404, items.1.delete.result: not_found}
        raw: ['^\{"took":[0-9]+,"errors":false,"items":\[']

  - name: the index of the path holds where an action names none
    steps:
      - {do: POST /bulk-a/_bulk, lines: [{index: {_id: '1'}}, {a: 1}, {index: {_index: bulk-b, _id: '1'}}, {a: 2}], status: 200, match: {errors: false, items.0.index._index: bulk-a, items.1.index._index: bulk-b}}
      - {do: GET /bulk-b/_source/1, status: 200, match: {'': {a: 2}}}

  - name: PUT is as good as POST
    steps:
      - {do: PUT /bulk-a/_bulk, lines: [{index: {_id: '1'}}, {a: 1}], status: 200, match: {errors: false}}
      - {do: PUT /_bulk, lines: [{index: {_index: bulk-a, _id: '1'}}, {a: 1}], status: 200, match: {errors: false, items.0.index.result: updated}}

  - name: lines may come as application/json, with a charset, with carriage returns and compressed
    steps:
      - {do: POST /bulk-a/_bulk, lines: [{index: {_id: j}}, {a: 1}], headers: {Content-Type: application/json}, status: 200, match: {errors: false}}
      - {do: POST /bulk-a/_bulk, lines: [{index: {_id: c}}, {a: 1}], headers: {Content-Type: 'application/json; charset=utf-8'}, status: 200, match: {errors: false}}
      - {do: POST /bulk-a/_bulk, lines: [{index: {_id: z}}, {a: 1}], gzip: true, status: 200, match: {errors: false}}
      - {do: POST /bulk-a/_bulk, send_text: "{\"index\":{\"_id\":\"r\"}}\r\n{\"a\":1}\r\n", headers: {Content-Type: application/x-ndjson}, status: 200, match: {errors: false, items.0.index._id: r}}
      - {do: POST /bulk-a/_refresh, status: 200}
      - {do: GET /bulk-a/_count, status: 200, match: {count: 4}}

  - name: an id that is a number becomes a text, and a null asks for an id
    steps:
      - {do: POST /bulk-a/_bulk, lines: [{index: {_id: 7}}, {a: 1}, {index: {_id: null}}, {a: 2}], status: 200, match: {items.0.index._id: '7'}, regex: {items.1.index._id: '^[A-Za-z0-9_-]{20}$'}}
      - {do: GET /bulk-a/_doc/7, status: 200, match: {_id: '7'}}

  - name: several actions on one id follow each other
    steps:
      - do: POST /bulk-a/_bulk
        lines: [{index: {_id: '1'}}, {a: 1}, {update: {_id: '1'}}, {doc: {b: 2}}, {delete: {_id: '1'}}, {create: {_id: '1'}}, {c: 3}]
        status: 200
        match: {errors: false, items.0.index._version: 1, items.1.update._version: 2, items.2.delete._version: 3, items.3.create._version: 4, items.3.create.result: created, items.3.create._seq_no: 3}
      - {do: GET /bulk-a/_source/1, status: 200, match: {'': {c: 3}}}

  - name: updates know upsert, doc_as_upsert and noop
    steps:
      - do: POST /bulk-a/_bulk
        lines: [{update: {_id: '1', retry_on_conflict: 3}}, {doc: {a: 1}, doc_as_upsert: true}, {update: {_id: '2'}}, {doc: {a: 1}, upsert: {z: 1}}, {update: {_id: '1'}}, {doc: {a: 1}}, {update: {_id: '1', _source: true}}, {doc: {b: 2}}]
        status: 200
        match: {errors: false, items.0.update.status: 201, items.1.update.result: created, items.2.update.result: noop, items.2.update.status: 200, 'items.2.update._shards': {total: 1, successful: 1, failed: 0}, items.3.update.get._source: {a: 1, b: 2}}
      - {do: GET /bulk-a/_source/2, status: 200, match: {'': {z: 1}}}

  - name: actions take conditions, versions and a routing value
    steps:
      - {do: PUT /bulk-a/_doc/1, body: {a: 1}, status: 201}
      - do: POST /bulk-a/_bulk
        lines: [{index: {_id: '1', if_seq_no: 0, if_primary_term: 1}}, {a: 2}, {index: {_id: '1', if_seq_no: 0, if_primary_term: 1}}, {a: 3}, {index: {_id: v, version: 7, version_type: external}}, {a: 1}, {index: {_id: v, version: 7, version_type: external}}, {a: 2}, {index: {_id: r, routing: q}}, {a: 1}]
        status: 200
        match:
          errors: true
          items.0.index.status: 200
          items.1.index.status: 409
          items.1.index.error.reason: '[1]: version conflict, required seqNo [0], primary term [1]. current document has seqNo [1] and primary term [1]'
          items.2.index._version: 7
          items.3.index.status: 409
          items.3.index.error.reason: '[v]: version conflict, current version [7] is higher or equal to the one provided [7]'
          items.4.index.status: 201
      - {do: GET /bulk-a/_doc/r?routing=q, status: 200, match: {_routing: q}}

  - name: a routing value in the request holds for all its actions
    steps:
      - {do: POST /bulk-a/_bulk?routing=z, lines: [{index: {_id: '1'}}, {a: 1}], status: 200, match: {errors: false}}
      - {do: GET /bulk-a/_doc/1?routing=z, status: 200, match: {_routing: z}}

  - name: refresh shows the documents to searches
    steps:
      - {do: POST /bulk-a/_bulk?refresh=true, lines: [{index: {_id: '1'}}, {a: 1}], status: 200, match: {items.0.index.forced_refresh: true}}
      - {do: GET /bulk-a/_count, status: 200, match: {count: 1}}
      - {do: POST /bulk-a/_bulk?refresh=wait_for, lines: [{index: {_id: '2'}}, {a: 1}], status: 200, absent: [items.0.index.forced_refresh]}
      - {do: GET /bulk-a/_count, status: 200, match: {count: 2}}

  - name: a bulk creates the indices that it names
    steps:
      - {do: POST /_bulk, lines: [{index: {_index: bulk-b, _id: '1'}}, {a: text}], status: 200, match: {errors: false}}
      - {do: GET /bulk-b/_mapping, status: 200, match: {bulk-b.mappings.properties.a.type: text}}

  - name: filter_path trims the answer
    steps:
      - {do: 'POST /bulk-a/_bulk?filter_path=errors,items.*.status', lines: [{index: {_id: '1'}}, {a: 1}], status: 200, match: {'': {errors: false, items: [{index: {status: 201}}]}}}

  - name: each item of a repeated id sees the result of the one before
    steps:
      - do: POST /bulk-a/_bulk
        lines:
          - {update: {_id: '1'}}
          - {script: 'ctx._source.count += 1', upsert: {count: 1}}
          - {update: {_id: '1'}}
          - {script: 'ctx._source.count += 1'}
          - {index: {_id: '2'}}
          - {count: 7}
          - {update: {_id: '1'}}
          - {doc: {count: 2}}
          - {update: {_id: '2'}}
          - {script: 'ctx._source.count += ctx._version'}
          - {delete: {_id: '1'}}
          - {update: {_id: '1'}}
          - {doc: {count: 9}}
          - {update: {_id: '1'}}
          - {doc: {count: 10}, doc_as_upsert: true}
          - {update: {_id: '1'}}
          - {script: 'ctx._source.count += ctx._version'}
        status: 200
        match:
          items.1.update._version: 2
          items.3.update.result: noop
          items.3.update._seq_no: 1
          items.3.update._version: 2
          items.4.update._seq_no: 3
          items.6.update.status: 404
          items.7.update.result: created
      - {do: GET /bulk-a/_doc/1, status: 200, match: {_version: 5, _seq_no: 6, _source.count: 14}}
      - {do: GET /bulk-a/_doc/2, status: 200, match: {_version: 2, _source.count: 8}}

  - name: a failed item of a repeated id leaves no trace in the later ones
    steps:
      - {do: POST /bulk-a/_bulk, lines: [{index: {_id: '1'}}, {count: 0}, {delete: {_id: '1'}}], status: 200}
      - do: POST /bulk-a/_bulk
        lines:
          - {index: {_id: '1'}}
          - {count: 1}
          - {update: {_id: '1'}}
          - {script: 'ctx._source.count += ctx._version'}
          - {update: {_id: '1'}}
          - {doc: {count: text, stray: 1}}
          - {update: {_id: '1'}}
          - {doc: {count: 4}}
          - {create: {_id: '1'}}
          - {count: 100}
          - {update: {_id: '1'}}
          - {script: 'ctx._source.count += 1'}
          - {update: {_id: '1', if_seq_no: 4, if_primary_term: 1}}
          - {script: 'ctx._source.count += 1'}
          - {update: {_id: '1', if_seq_no: 4, if_primary_term: 1}}
          - {script: 'ctx._source.count += 100'}
          - {update: {_id: '1'}}
          - {script: 'ctx._source.count *= 2'}
          - {index: {_id: '2'}}
          - {count: 1}
        status: 200
        match: {items.2.update.status: 400, items.3.update.result: noop, items.4.create.status: 409, items.6.update.status: 200, items.7.update.status: 409}
      - {do: GET /bulk-a/_doc/1, status: 200, match: {_version: 7, _source.count: 12}, absent: [_source.stray]}
      - {do: GET /bulk-a/_doc/2, status: 200, match: {_seq_no: 7}}
      - {do: GET /bulk-a/_mapping, status: 200, absent: [bulk-a.mappings.properties.stray]}
