about: Copying documents to another index.

indices: [reindex-from, reindex-to, reindex-other]

before:
  - {do: PUT /reindex-from, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
  - do: POST /reindex-from/_bulk?refresh
    lines: [{index: {_id: a}}, {n: 1}, {index: {_id: b}}, {n: 2}, {index: {_id: c, routing: r}}, {n: 3}, {index: {_id: d, version: 7, version_type: external}}, {n: 4}]
    status: 200

scenarios:
  - name: documents are copied with their ids and routing, in batches and in slices
    steps:
      - do: POST /_reindex?refresh
        body: {source: {index: reindex-from, size: 3}, dest: {index: reindex-to}}
        status: 200
        match: {total: 4, created: 4, updated: 0, batches: 2, timed_out: false, retries: {bulk: 0, search: 0}, failures: []}
        keys: {'': [took, timed_out, total, updated, created, deleted, batches, version_conflicts, noops, retries, throttled_millis, requests_per_second, throttled_until_millis, failures]}
      - {do: 'GET /reindex-to/_search?q=n:3', status: 200, match: {hits.hits.0._id: c, hits.hits.0._routing: r, hits.hits.0._source: {n: 3}}}
      - {do: 'POST /_reindex?slices=auto', body: {source: {index: reindex-from}, dest: {index: reindex-to}}, status: 200, match: {total: 4, updated: 4, slices.1.slice_id: 1}, length: {slices: 2}}
      - {do: 'POST /_reindex?slices=5', body: {source: {index: reindex-from}, dest: {index: reindex-to}}, status: 200, match: {total: 4, updated: 4}, length: {slices: 5}}
      - {do: POST /_reindex, body: {source: {index: reindex-from, slice: {id: 1, max: 2}}, dest: {index: reindex-to}}, status: 200, match: {slice_id: 1}, absent: [slices]}
      - do: POST /_reindex
        body: {max_docs: 1, source: {index: [reindex-from], query: {range: {n: {lt: 4}}}, sort: {n: desc}, _source: [m]}, dest: {index: reindex-to, routing: discard}}
        status: 200
        match: {total: 1, updated: 1}
      - {do: GET /reindex-to/_doc/c, status: 200, match: {_source: {}}, absent: [_routing]}

  - name: a conflict ends the task unless it is told to proceed
    steps:
      - {do: POST /_reindex, body: {source: {index: reindex-from}, dest: {index: reindex-to, version_type: external}}, status: 200, match: {created: 4}}
      - {do: GET /reindex-to/_doc/d, status: 200, match: {_version: 7}}
      - do: POST /_reindex
        body: {source: {index: reindex-from, size: 1, sort: n}, dest: {index: reindex-to, op_type: create}}
        status: 409
        match: {batches: 1, version_conflicts: 1, failures.0.index: reindex-to, failures.0.id: a, failures.0.status: 409, failures.0.cause.type: version_conflict_engine_exception}
      - do: POST /_reindex
        body: {conflicts: proceed, source: {index: reindex-from, size: 1}, dest: {index: reindex-to, version_type: external}}
        status: 200
        match: {batches: 4, version_conflicts: 4, failures: []}
      - {do: POST /_reindex, body: {max_docs: 1, source: {index: reindex-from}, dest: {index: reindex-to, pipeline: reindex-none}}, status: 400, match: {failures.0.cause.reason: 'pipeline with id [reindex-none] does not exist'}}

  - name: a script changes documents and where they go, and a pipeline comes after it
    steps:
      - {do: PUT /_ingest/pipeline/reindex-mark, body: {processors: [{set: {field: marked, value: true}}]}, status: 200}
      - do: POST /_reindex?refresh
        body:
          source: {index: reindex-from}
          dest: {index: reindex-to, pipeline: reindex-mark}
          script:
            source: "if (ctx._id == 'a') { ctx.op = 'noop' } else if (ctx._id == 'b') { ctx._index = 'reindex-other'; ctx._id = 5 } ctx._source.n *= params.by"
            params: {by: 10}
        status: 200
        match: {total: 4, created: 3, noops: 1}
      - {do: DELETE /_ingest/pipeline/reindex-mark, status: 200}
      - {do: GET /reindex-other/_doc/5, status: 200, match: {_source: {n: 20, marked: true}}}
      - {do: POST /_reindex?refresh, body: {source: {index: reindex-from, query: {term: {n: 4}}}, dest: {index: reindex-to}, script: {source: "ctx.op = 'delete'"}}, status: 200, match: {deleted: 1}}
      - {do: GET /reindex-to/_count, status: 200, match: {count: 1}}
      - {do: POST /_reindex, body: {source: {index: reindex-from}, dest: {index: reindex-to}, script: {source: "ctx.op = 'none'"}}, status: 400, error: {type: illegal_argument_exception, reason: 'Operation type [none] not allowed, only [noop, index, delete] are allowed'}}
      - {do: POST /_reindex, body: {source: {index: reindex-from}, dest: {index: reindex-to}, script: {source: 'ctx.more = 1'}}, status: 400, error: {type: illegal_argument_exception, reason: 'Invalid fields added to context [more]'}}

  - name: a request that cannot work is refused before it writes
    steps:
      - {do: POST /_reindex, body: {}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: use _all if you really want to copy from all existing indexes;2: index must be specified;'}}
      - {do: POST /_reindex, body: {source: {index: 'reindex-f*'}, dest: {index: reindex-from}}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: reindex cannot write into an index its reading from [reindex-from];'}}
      - {do: POST /_reindex, body: {source: {index: reindex-from, _source: false}, dest: {index: reindex-to}}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: _source:false is not supported in this context;'}}
      - {do: POST /_reindex, body: {source: {index: reindex-other}, dest: {index: reindex-to}}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [reindex-other]'}}
      - {do: POST /_reindex, body: {source: {index: reindex-from}, dest: {index: reindex-to, type: doc}}, status: 400, regex: {error.caused_by.reason: '\[dest\] unknown field \[type\]'}}
      - {do: 'POST /_reindex?slices=2&max_docs=1', body: {source: {index: reindex-from}, dest: {index: reindex-to}}, status: 400, error: {type: illegal_argument_exception, reason: '[max_docs] should be >= [slices]'}}
      - {do: 'POST /_reindex?requests_per_second=0', body: {source: {index: reindex-from}, dest: {index: reindex-to}}, status: 400, error: {type: illegal_argument_exception, reason: '[requests_per_second] must be a float greater than 0. Use -1 to disable throttling.'}}
      - {do: 'POST /_reindex?require_alias=true', body: {source: {index: reindex-from}, dest: {index: reindex-to}}, status: 404, match: {error.type: index_not_found_exception}}
      - {do: POST /_reindex, body: {source: {index: a, remote: {host: 'http://127.0.0.1:1'}}, dest: {index: reindex-to}}, status: 400, error: {type: illegal_argument_exception, reason: '[127.0.0.1:1] not allowlisted in reindex.remote.allowlist'}}
      - {do: HEAD /reindex-to, status: 404}
