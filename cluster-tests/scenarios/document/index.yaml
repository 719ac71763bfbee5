about: Writing documents one by one.

indices: [write-a, write-b]

before:
  - {do: PUT /write-a, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: the first write of an id creates, the second replaces
    steps:
      - do: PUT /write-a/_doc/1
        body: {a: 1, b: 2}
        status: 201
        header: {location: '^/write-a/_doc/1$'}
        match: {'': {_index: write-a, _id: '1', _version: 1, result: created, _shards: {total: 1, successful: 1, failed: 0}, _seq_no: 0, _primary_term: 1}}
      - do: POST /write-a/_doc/1
        body: {a: 2}
        status: 200
        match: {'': {_index: write-a, _id: '1', _version: 2, result: updated, _shards: {total: 1, successful: 1, failed: 0}, _seq_no: 1, _primary_term: 1}}
      - {do: GET /write-a/_source/1, status: 200, match: {'': {a: 2}}}

  - name: a write creates its index
    steps:
      - {do: PUT /write-b/_doc/1, body: {a: 1}, status: 201, match: {_shards: {total: 2, successful: 1, failed: 0}}}
      - {do: GET /write-b, status: 200, match: {write-b.mappings: {properties: {a: {type: long}}}}}

  - name: a write without an id gets one of its own
    steps:
      - do: POST /write-a/_doc
        body: {a: 1}
        status: 201
        regex: {_id: '^[A-Za-z0-9_-]{20}$'}
        match: {_version: 1, result: created}
        capture: {first: _id}
      - {do: POST /write-a/_doc, body: {a: 1}, status: 201, capture: {second: _id}}
      - {do: 'GET /write-a/_doc/${first}', status: 200, match: {_id: '${first}', found: true}}
      - {do: 'GET /write-a/_doc/${second}', status: 200, match: {_id: '${second}', _version: 1}}
      - {do: POST /write-a/_refresh, status: 200}
      - {do: GET /write-a/_count, status: 200, match: {count: 2}}

  - name: create refuses an id that exists
    steps:
      - {do: PUT /write-a/_create/1, body: {a: 1}, status: 201, match: {result: created}}
      - do: PUT /write-a/_create/1
        body: {a: 2}
        status: 409
        error: {type: version_conflict_engine_exception, reason: '[1]: version conflict, document already exists (current version [1])'}
        match: {error.index: write-a, error.shard: '0'}
        types: {error.index_uuid: string}
      - {do: POST /write-a/_create/2, body: {a: 2}, status: 201}
      - {do: GET /write-a/_source/1, status: 200, match: {'': {a: 1}}}

  - name: op_type says whether to create or to replace
    steps:
      - {do: PUT /write-a/_doc/1?op_type=create, body: {a: 1}, status: 201}
      - {do: PUT /write-a/_doc/1?op_type=create, body: {a: 2}, status: 409, error: {type: version_conflict_engine_exception}}
      - {do: PUT /write-a/_doc/1?op_type=index, body: {a: 3}, status: 200, match: {_version: 2}}
      - {do: POST /write-a/_doc?op_type=create, body: {a: 4}, status: 201}
      - {do: PUT /write-a/_doc/1?op_type=foo, body: {a: 5}, status: 400, error: {type: illegal_argument_exception, reason: "opType must be 'create' or 'index', found: [foo]"}}

  - name: refresh=true shows the document to searches at once
    steps:
      - {do: PUT /write-a/_doc/1?refresh=true, body: {a: 1}, status: 201, match: {forced_refresh: true}}
      - {do: GET /write-a/_count, status: 200, match: {count: 1}}
      - {do: PUT /write-a/_doc/2?refresh, body: {a: 1}, status: 201, match: {forced_refresh: true}}
      - {do: GET /write-a/_count, status: 200, match: {count: 2}}

  - name: refresh=wait_for answers when the document can be found, without a refresh of its own
    steps:
      - {do: PUT /write-a/_doc/1?refresh=wait_for, body: {a: 1}, status: 201, absent: [forced_refresh]}
      - {do: GET /write-a/_count, status: 200, match: {count: 1}}

  - name: no refresh waits for the sync interval of async durability
    steps:
      - {do: PUT /write-b, body: {settings: {number_of_replicas: 0, translog: {durability: async, sync_interval: 1h}}}, status: 200}
      - {do: PUT /write-b/_doc/1?refresh=true, body: {a: 1}, status: 201}
      - {do: PUT /write-b/_doc/2?refresh=wait_for, body: {a: 1}, status: 201}
      - {do: GET /write-b/_count, status: 200, match: {count: 2}}
      - {do: PUT /write-b/_doc/3, body: {a: 1}, status: 201}
      - {do: GET /write-b/_count, within_seconds: 30, status: 200, match: {count: 3}}

  - name: refresh=false leaves searches alone
    steps:
      - {do: PUT /write-a/_settings, body: {refresh_interval: -1}, status: 200}
      - {do: PUT /write-a/_doc/1?refresh=false, body: {a: 1}, status: 201, absent: [forced_refresh]}
      - {do: GET /write-a/_count, status: 200, match: {count: 0}}
      - {do: GET /write-a/_doc/1, status: 200, match: {found: true}}
      - {do: POST /write-a/_refresh, status: 200}
      - {do: GET /write-a/_count, status: 200, match: {count: 1}}

  - name: an unknown refresh is refused
    steps:
      - {do: PUT /write-a/_doc/1?refresh=maybe, body: {a: 1}, status: 400, error: {type: illegal_argument_exception, reason: 'Unknown value for refresh: [maybe].'}}

  - name: an id may have 512 bytes and any character
    steps:
      - {do: 'PUT /write-a/_doc/${x*512}', body: {a: 1}, status: 201}
      - {do: 'PUT /write-a/_doc/${x*513}', body: {a: 1}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: id [${x*513}] is too long, must be no longer than 512 bytes but was: 513;'}}
      - {do: 'PUT /write-a/_doc/${%C3%A9*257}', body: {a: 1}, status: 400, error: {type: action_request_validation_exception, like: 'must be no longer than 512 bytes but was: 514;$'}}
      - {do: PUT /write-a/_doc/%C3%A9%2Fb%20c, body: {a: 1}, status: 201, match: {_id: é/b c}}
      - {do: GET /write-a/_doc/%C3%A9%2Fb%20c, status: 200, match: {_id: é/b c, found: true}}

  - name: a routing value is kept with the document
    steps:
      - {do: PUT /write-a/_doc/1?routing=here, body: {a: 1}, status: 201, absent: [_routing]}
      - {do: GET /write-a/_doc/1?routing=here, status: 200, match: {_routing: here, found: true}}

  - name: with several shards a document is found by its routing
    steps:
      - {do: PUT /write-b, body: {settings: {number_of_shards: 5, number_of_replicas: 0}}, status: 200}
      - {do: PUT /write-b/_doc/1?routing=a, body: {a: 1}, status: 201}
      - {do: GET /write-b/_doc/1?routing=a, status: 200, match: {found: true}}
      - {do: POST /write-b/_refresh, status: 200}
      - {do: GET /write-b/_search?routing=a, status: 200, match: {hits.total.value: 1, hits.hits.0._routing: a, _shards.total: 1}}
      - {do: GET /write-b/_search, status: 200, match: {hits.total.value: 1, _shards.total: 5}}

  - name: a body is required and must be one object
    steps:
      - {do: PUT /write-a/_doc/1, status: 400, error: {type: parse_exception, reason: request body is required}}
      - {do: PUT /write-a/_doc/1, send_text: '', status: 400, error: {type: parse_exception, reason: request body is required}}
      - {do: PUT /write-a/_doc/1, send_text: '[]', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse}}
      - {do: PUT /write-a/_doc/1, send_text: '"x"', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse}}
      - {do: PUT /write-a/_doc/1, send_text: '{"a":1', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse, cause: json_e_o_f_exception}}
      - {do: PUT /write-a/_doc/1, send_text: '{"a":}', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse, cause: json_parse_exception}}
      - {do: PUT /write-a/_doc/1, send_text: '{"a":1}{"b":2}', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse, cause: illegal_argument_exception}}
      - {do: PUT /write-a/_doc/1, send_text: '{"a":1,"a":2}', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse, cause: json_parse_exception}, regex: {error.caused_by.reason: "^Duplicate field 'a'"}}
      - {do: PUT /write-a/_doc/1, send_text: '{"a":NaN}', status: 400, error: {type: mapper_parsing_exception, reason: failed to parse, cause: json_parse_exception}}
      - {do: GET /write-a/_doc/1, status: 404}

  - name: the source comes back byte by byte
    steps:
      - {do: PUT /write-a/_doc/1, send_text: '{ "b" : 1.50,  "a":"\u00e9" }', status: 201}
      - {do: GET /write-a/_source/1, status: 200, text: '{ "b" : 1.50,  "a":"\u00e9" }'}

  - name: an empty document is a document
    steps:
      - {do: PUT /write-a/_doc/1?refresh=true, body: {}, status: 201}
      - {do: GET /write-a/_search, status: 200, match: {hits.total.value: 1, hits.hits.0._source: {}}}

  - name: one write goes to one index
    steps:
      - {do: 'PUT /write-a,write-b/_doc/1', body: {a: 1}, status: 400, error: {type: invalid_index_name_exception, like: 'must not contain the following characters'}}
      - {do: 'PUT /write-*/_doc/1', body: {a: 1}, status: 400, error: {type: invalid_index_name_exception}}

  - name: bad parameters are refused
    steps:
      - {do: PUT /write-a/_doc/1?foo=1, body: {a: 1}, status: 400, error: {type: illegal_argument_exception, reason: 'request [/write-a/_doc/1] contains unrecognized parameter: [foo]'}}
      - {do: PUT /write-a/_doc/1?timeout=x, body: {a: 1}, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse setting [timeout] with value [x] as a time value: unit is missing or unrecognized'}}
      - {do: PUT /write-a/_doc/1?require_alias=true, body: {a: 1}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [write-a] and [require_alias] request flag is [true] and [write-a] is not an alias'}}
      - {do: PUT /write-a/_doc/1?wait_for_active_shards=2&timeout=10ms, body: {a: 1}, status: 503, error: {type: unavailable_shards_exception, reason: '[write-a][0] Not enough active copies to meet shard count of [2] (have 1, needed 2). Timeout: [10ms]'}}
      - {do: GET /write-a/_doc/1, status: 404}

  - name: a write that can begin at once needs no time to wait
    steps:
      - {do: PUT /write-a/_mapping, body: {properties: {a: {type: long}}}, status: 200}
      - {do: PUT /write-a/_doc/1?timeout=0, body: {a: 1}, status: 201}
      - {do: POST /write-a/_update/1?timeout=0ms, body: {doc: {a: 2}}, status: 200, match: {result: updated}}
      - {do: POST /write-a/_bulk?timeout=0, lines: [{index: {_id: '2'}}, {a: 1}], status: 200, match: {errors: false}}
      - {do: DELETE /write-a/_doc/1?timeout=0, status: 200, match: {result: deleted}}

  - name: a path that creates takes no other kind of write
    steps:
      - {do: PUT /write-a/_create/1?op_type=index, body: {a: 1}, status: 400, error: {type: illegal_argument_exception, reason: "opType must be 'create', found: [index]"}}
      - {do: PUT /write-a/_create/1?op_type=create, body: {a: 1}, status: 201}

  - name: what is given an id is new and takes no conditions
    steps:
      - {do: POST /write-a/_doc?if_seq_no=0&if_primary_term=1, body: {a: 1}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: create operations do not support compare and set. use index instead;'}}
      - {do: POST /write-a/_doc?version=1, body: {a: 1}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: create operations do not support explicit versions. use index instead;'}}
      - {do: POST /write-a/_doc?version=1&version_type=external, body: {a: 1}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: create operations only support internal versioning. use index instead;'}}

  - name: times have no fractions, and copies to wait for are a number
    steps:
      - {do: PUT /write-a/_doc/1?timeout=1.5s, body: {a: 1}, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse [1.5s], fractional time values are not supported', cause: number_format_exception}}
      - {do: PUT /write-a/_doc/1?wait_for_active_shards=, body: {a: 1}, status: 400, error: {type: illegal_argument_exception, reason: 'cannot parse ActiveShardCount[]', cause: number_format_exception}}

  - name: no sequence number may be sent as a number
    steps:
      - {do: PUT /write-a/_doc/1?if_seq_no=-2&if_primary_term=0, body: {a: 1}, status: 201}
