about: Changing documents with scripts.

indices: [scripted-a]

scenarios:
  - name: a script changes, keeps, deletes or creates the document
    steps:
      - {do: PUT /_scripts/a, body: {script: {lang: painless, source: ctx._source.n += params.by}}, status: 200}
      - {do: PUT /scripted-a/_doc/1, body: {z: 1.1, n: 1, t: a b}, status: 201}
      - do: POST /scripted-a/_update/1?_source=true
        body: {script: {id: a, params: {by: 2}}}
        status: 200
        match: {result: updated, _version: 2, get: {_seq_no: 1, _primary_term: 1, found: true, _source: {z: 1.1, n: 3, t: a b}}}
      - do: POST /scripted-a/_update/1?_source=true
        body: {script: ctx._source.c = ctx._index + ctx._id + ctx._version + ctx._routing + ctx.op + ctx.size() + (ctx._now > 0)}
        status: 200
        match: {result: updated, _version: 3, get: {_seq_no: 2, _primary_term: 1, found: true, _source: {z: 1.1, n: 3, t: a b, c: scripted-a12nullindex7true}}}
      - do: POST /scripted-a/_update/1?_source=true
        body: {script: ctx._source.n = 9; ctx.op = 'none'}
        status: 200
        match: {result: noop, _version: 3, get: {_seq_no: 2, _primary_term: 1, found: true, _source: {z: 1.1, n: 3, t: a b, c: scripted-a12nullindex7true}}}
      - {do: POST /scripted-a/_update/1, body: {script: ctx.op = 'create'}, status: 200, match: {result: noop, _version: 3}}
      - {do: POST /scripted-a/_update/1, body: {script: ctx.op = 'noop'}, status: 200, match: {result: noop, _version: 3}}
      - {do: POST /scripted-a/_update/1, body: {script: ctx._id = 'x'}, status: 200, match: {result: updated, _version: 4}}
      - do: POST /scripted-a/_update/1
        body: {script: ctx._source.a = ctx._source}
        status: 400
        match: {error.type: illegal_argument_exception}
        raw: [Iterable object is self-referencing itself]
      - do: POST /scripted-a/_update/1
        body: {script: ctx._source.a.b = 1}
        status: 400
        match: {error.type: illegal_argument_exception, error.caused_by.reason: runtime error}
      - do: POST /scripted-a/_update/1
        body: {script: {id: none}}
        status: 400
        match: {error.type: illegal_argument_exception, error.caused_by.reason: 'unable to find script [none] in cluster state'}
      - do: POST /scripted-a/_update/1
        body: {script: {source: '1', lang: x}}
        status: 400
        match: {error.type: illegal_argument_exception, error.caused_by.reason: 'script_lang not supported [x]'}
      - do: POST /scripted-a/_update/1?_source=true
        body: {script: ctx.op = 'delete'}
        status: 200
        match: {result: deleted, _version: 5, get: {_seq_no: 4, _primary_term: 1, found: true}}
      - do: POST /scripted-a/_update/2
        body: {script: ctx._source.n++}
        status: 404
        match: {error.type: document_missing_exception, error.reason: '[2]: document missing'}
      - do: POST /scripted-a/_update/2?_source=true
        body: {script: ctx._source.n++, upsert: {n: 1}}
        status: 201
        match: {result: created, _version: 1, get: {_seq_no: 5, _primary_term: 1, found: true, _source: {n: 1}}}
      - do: POST /scripted-a/_update/3?_source=true
        body: {script: ctx._source.n++; ctx._source.c = ctx.op + ctx.size(), upsert: {n: 1}, scripted_upsert: true}
        status: 201
        match: {result: created, _version: 1, get: {_seq_no: 6, _primary_term: 1, found: true, _source: {c: create3, n: 2}}}
      - do: POST /scripted-a/_update/4?_source=true
        body: {script: ctx.op = 'none', upsert: {n: 1}, scripted_upsert: true}
        status: 200
        match: {result: noop, _version: -1, get: {found: false}}
      - do: POST /scripted-a/_update/4
        body: {script: ctx.op = 'index', upsert: {n: 1}, scripted_upsert: true}
        status: 200
        match: {result: noop, _version: -1, get: {found: false}}
      - do: POST /scripted-a/_update/4
        body: {script: ctx._source.n = 1, scripted_upsert: true}
        status: 404
        match: {error.type: document_missing_exception, error.reason: '[4]: document missing'}
      - do: POST /scripted-a/_bulk
        lines: [{update: {_id: '2'}}, {script: ctx._source.n++}, {update: {_id: '2'}}, {script: ctx._source.n++, _source: true}, {update: {_id: '3'}}, {script: ctx.op='delete'}, {update: {_id: '4'}}, {script: ctx.op = 'none', upsert: {}, scripted_upsert: true}]
        status: 200
        match: {items.0.update.result: updated, items.0.update._version: 2, items.1.update.result: updated, items.1.update._version: 3, items.2.update.result: deleted, items.2.update._version: 2, items.3.update.result: noop, items.3.update._version: -1}
      - {do: DELETE /_scripts/a, status: 200}
