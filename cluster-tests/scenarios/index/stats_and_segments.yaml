about: What shards hold and did.

indices: [st-a, st-b]

differences:
  - name: force-merge-without-flush
    why: Tandem flushes after every force merge, also with `flush=false`.
  - name: force-merge-refreshes
    why: Tandem refreshes before and after a force merge, so the statistics show its result at once.

before:
  - {do: PUT /st-a, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: the figures of an index have the shape that clients know
    steps:
      - {do: PUT /st-a/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - do: GET /st-a/_stats
        status: 200
        keys:
          _all.primaries: [docs, store, indexing, get, search, merges, refresh, flush, warmer, query_cache, fielddata, completion, segments, translog, request_cache, recovery]
          indices.st-a.primaries.indexing: [index_total, index_time_in_millis, index_current, index_failed, delete_total, delete_time_in_millis, delete_current, noop_update_total, is_throttled, throttle_time_in_millis, doc_status]
          indices.st-a.primaries.get: [total, getTime, time_in_millis, exists_total, exists_time_in_millis, missing_total, missing_time_in_millis, current]
          indices.st-a.primaries.merges: [current, current_docs, current_size_in_bytes, total, total_time_in_millis, total_docs, total_size_in_bytes, total_stopped_time_in_millis, total_throttled_time_in_millis, total_auto_throttle_in_bytes, unreferenced_file_cleanups_performed]
          indices.st-a.primaries.refresh: [total, total_time_in_millis, external_total, external_total_time_in_millis, listeners]
          indices.st-a.primaries.translog: [operations, size_in_bytes, uncommitted_operations, uncommitted_size_in_bytes, earliest_last_modified_age, remote_store]
        match: {_all.primaries.docs: {count: 1, deleted: 0}, indices.st-a.primaries.indexing.index_total: 1, indices.st-a.total.translog.operations: 1, _shards: {total: 1, successful: 1, failed: 0}}

  - name: what is done is counted
    steps:
      - {do: PUT /st-a/_doc/1, body: {a: 1}, status: 201}
      - {do: POST /st-a/_update/1, body: {doc: {a: 1}}, status: 200}
      - {do: GET /st-a/_doc/1, status: 200}
      - {do: GET /st-a/_doc/2, status: 404}
      - {do: DELETE /st-a/_doc/1, status: 200}
      - do: GET /st-a/_stats/indexing,get
        status: 200
        keys: {_all.primaries: [indexing, get]}
        match: {_all.primaries.indexing.index_total: 1, _all.primaries.indexing.delete_total: 1, _all.primaries.indexing.noop_update_total: 1, _all.primaries.get.missing_total: 1}

  - name: searches are counted, by their groups as well
    steps:
      - {do: PUT /st-a/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - {do: GET /st-a/_search, body: {stats: [g1, other]}, status: 200}
      - {do: GET /st-a/_search, status: 200}
      - {do: GET /st-a/_stats/search, status: 200, match: {_all.primaries.search.query_total: 2, _all.primaries.search.fetch_total: 2}, absent: [_all.primaries.search.groups]}
      - {do: 'GET /st-a/_stats/search?groups=g*', status: 200, match: {_all.primaries.search.groups.g1.query_total: 1, _all.primaries.search.groups.g1.fetch_total: 1}, keys: {_all.primaries.search.groups: [g1]}}

  - name: metrics and levels are checked
    steps:
      - {do: GET /st-a/_stats/fieldata, status: 400, error: {type: illegal_argument_exception, reason: 'request [/st-a/_stats/fieldata] contains unrecognized metric: [fieldata] -> did you mean [fielddata]?'}}
      - {do: 'GET /st-a/_stats/_all,docs', status: 400, error: {type: illegal_argument_exception, reason: 'request [/st-a/_stats/_all,docs] contains _all and individual metrics [_all,docs]'}}
      - {do: 'GET /st-a/_stats/docs?level=cluster', status: 200, absent: [indices]}
      - {do: 'GET /st-a/_stats/docs?level=shards', status: 200, match: {indices.st-a.shards.0.0.routing.primary: true, indices.st-a.shards.0.0.docs.count: 0}}
      - {do: 'GET /st-a/_stats/docs?level=nope', status: 400, error: {type: illegal_argument_exception, reason: 'level parameter must be one of [cluster] or [indices] or [shards] but was [nope]'}}

  - name: segments show their documents
    steps:
      - {do: GET /st-a/_segments, status: 200, match: {_shards: {total: 1, successful: 1, failed: 0}, indices.st-a.shards.0.0.num_search_segments: 0}}
      - {do: PUT /st-a/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - do: GET /st-a/_segments
        status: 200
        match: {indices.st-a.shards.0.0.routing.primary: true, indices.st-a.shards.0.0.segments._0.num_docs: 1, indices.st-a.shards.0.0.segments._0.committed: false, indices.st-a.shards.0.0.num_committed_segments: 0}
        keys: {indices.st-a.shards.0.0.segments._0: [generation, num_docs, deleted_docs, size_in_bytes, memory_in_bytes, committed, search, version, compound, attributes]}
      - {do: POST /st-a/_flush?force=true, status: 200}
      - {do: GET /st-a/_segments, status: 200, match: {indices.st-a.shards.0.0.segments._0.committed: true, indices.st-a.shards.0.0.num_committed_segments: 1}}
      - {do: 'GET /_cat/segments/st-a?h=index,shard,prirep,segment,docs.count,docs.deleted,committed,searchable', status: 200, text: "st-a 0 p _0 1 0 true true\n"}
      - {do: GET /st-none/_segments, status: 404, error: {type: index_not_found_exception, reason: 'no such index [st-none]'}}
      - {do: 'GET /st-none*/_segments', status: 200, match: {'': {_shards: {total: 0, successful: 0, failed: 0}, indices: {}}}}

  - name: a force merge flushes
    steps:
      - {do: PUT /st-a/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - {do: PUT /st-a/_doc/2?refresh=true, body: {a: 2}, status: 201}
      - {do: GET /st-a/_segments, status: 200, match: {indices.st-a.shards.0.0.num_search_segments: 2, indices.st-a.shards.0.0.num_committed_segments: 0}}
      - {do: 'POST /st-a/_forcemerge?max_num_segments=1', status: 200, match: {_shards.failed: 0}}
      - {do: GET /st-a/_segments, status: 200, match: {indices.st-a.shards.0.0.num_committed_segments: 1}}

  - name: a force merge takes the writes that are acknowledged and not yet synced
    steps:
      - {do: PUT /st-b, body: {settings: {number_of_replicas: 0, refresh_interval: -1, translog: {durability: async, sync_interval: 1h}}}, status: 200}
      - {do: PUT /st-b/_doc/1, body: {a: 1}, status: 201}
      - {do: PUT /st-b/_doc/2?refresh=true, body: {a: 2}, status: 201}
      - {do: DELETE /st-b/_doc/1?refresh=true, status: 200}
      - {do: PUT /st-b/_doc/3?refresh=true, body: {a: 3}, status: 201}
      - {do: DELETE /st-b/_doc/2, status: 200}
      - {do: PUT /st-b/_doc/4, body: {a: 4}, status: 201}
      - {do: 'POST /st-b/_forcemerge?max_num_segments=1', status: 200, match: {_shards.failed: 0}}
      - do: GET /st-b/_stats
        differs:
          name: force-merge-refreshes
          tandem: {status: 200, match: {_all.total.segments.count: 1, _all.total.docs: {count: 2, deleted: 0}}}
          opensearch: {status: 200}

  - name: a force merge that is asked not to flush
    steps:
      - {do: PUT /st-a/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - {do: PUT /st-a/_doc/2?refresh=true, body: {a: 2}, status: 201}
      - {do: 'POST /st-a/_forcemerge?max_num_segments=1&flush=false', status: 200, match: {_shards.failed: 0}}
      - do: GET /st-a/_segments
        differs:
          name: force-merge-without-flush
          tandem: {status: 200, match: {indices.st-a.shards.0.0.num_committed_segments: 1}}
          opensearch: {status: 200, match: {indices.st-a.shards.0.0.num_committed_segments: 0}}

  - name: the memory of words and the size of suggestions are shown by field
    steps:
      - {do: PUT /st-b, body: {settings: {number_of_replicas: 0}, mappings: {properties: {t: {type: text, fielddata: true}, c: {type: completion}, d: {type: completion}}}}, status: 200}
      - {do: PUT /st-b/_doc/1?refresh=true, body: {t: some words, c: an input, d: another}, status: 201}
      - {do: GET /st-b/_stats/fielddata, status: 200, match: {_all.total.fielddata: {memory_size_in_bytes: 0, evictions: 0}}}
      - {do: GET /st-b/_search, body: {sort: [t]}, status: 200}
      - {do: 'GET /st-b/_stats/fielddata,completion', status: 200, absent: [_all.total.fielddata.fields, _all.total.completion.fields], regex: {_all.total.fielddata.memory_size_in_bytes: '^[1-9]', _all.total.completion.size_in_bytes: '^[1-9]'}}
      - {do: 'GET /st-b/_stats?fields=c', status: 200, keys: {_all.total.completion.fields: [c]}, match: {_all.total.fielddata.fields: {}}, regex: {_all.total.completion.fields.c.size_in_bytes: '^[1-9]'}}
      - {do: 'GET /st-b/_stats?fielddata_fields=t&completion_fields=*', status: 200, keys: {_all.total.completion.fields: [c, d], _all.total.fielddata.fields: [t]}, regex: {_all.total.fielddata.fields.t.memory_size_in_bytes: '^[1-9]'}}

  - name: the segments of a closed index are counted if that is asked for
    steps:
      - {do: PUT /st-a/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - {do: POST /st-a/_flush, status: 200}
      - {do: 'POST /st-a/_close?wait_for_active_shards=1', status: 200}
      - {do: 'GET /st-a/_stats/segments?expand_wildcards=closed&forbid_closed_indices=false', status: 200, match: {indices.st-a.primaries.segments.count: 0}}
      - {do: 'GET /st-a/_stats/segments?expand_wildcards=closed&forbid_closed_indices=false&include_unloaded_segments=true', status: 200, match: {indices.st-a.primaries.segments.count: 1}}
