about: What the HTTP layer refuses before any endpoint is reached.

indices: [http-a]

differences:
  - name: body-without-its-type
    why: A body in the query string without its type is a mistake of the client; OpenSearch answers it with a server error (500), and Tandem never does that for a mistake of the client.

scenarios:
  - name: an unknown path is told so, without a status field
    steps:
      - {do: GET /no/such/path, status: 400, match: {'': {error: 'no handler found for uri [/no/such/path] and method [GET]'}}}
      - {do: GET /_cat/nosuch, status: 400, match: {'': {error: 'no handler found for uri [/_cat/nosuch] and method [GET]'}}}
      - {do: DELETE /http-a/_nosuch/1?x=y, status: 400, match: {error: 'no handler found for uri [/http-a/_nosuch/1] and method [DELETE]'}}

  - name: an unknown path answers HEAD without a body
    steps:
      - {do: HEAD /no/such/path, status: 400, text: ''}

  - name: a path that starts with an underscore is no index
    steps:
      - do: GET /_nosuch
        status: 400
        error: {type: invalid_index_name_exception, reason: "Invalid index name [_nosuch], must not start with '_'."}
        match: {error.index: _nosuch, error.index_uuid: _na_}

  - name: a known path with a wrong method lists those that it has
    steps:
      - do: POST /_cluster/health
        status: 405
        header: {allow: '^GET$', content-type: '^application/json'}
        match: {'': {error: 'Incorrect HTTP method for uri [/_cluster/health] and method [POST], allowed: [GET]', status: 405}}
      - {do: PUT /, body: {}, status: 405, header: {allow: '.'}, regex: {error: '^Incorrect HTTP method for uri \[/\] and method \[PUT\], allowed: \['}, match: {status: 405}}
      - {do: GET /http-a/_create/1, status: 405, header: {allow: '^(PUT,POST|POST,PUT)$'}}
      - {do: DELETE /http-a/_update/1, status: 405, header: {allow: '^POST$'}, match: {error: 'Incorrect HTTP method for uri [/http-a/_update/1] and method [DELETE], allowed: [POST]'}}
      - {do: GET /http-a/_doc, status: 405, header: {allow: '^POST$'}}
      - {do: PUT /http-a/_doc, body: {}, status: 405, header: {allow: '^POST$'}}
      - {do: PUT /http-a/_search, body: {}, status: 405, header: {allow: '^(GET,POST|POST,GET)$'}}
      - {do: PATCH /http-a/_count, status: 405, header: {allow: '^(GET,POST|POST,GET)$'}}
      - {do: PUT /_mapping, body: {}, status: 405, header: {allow: '^GET$'}}

  - name: OPTIONS lists the methods
    steps:
      - {do: OPTIONS /_search, status: 200, header: {allow: '^(GET,POST|POST,GET)$'}, text: ''}

  - name: a body needs a type that the server knows
    steps:
      - {do: PUT /http-a, send_text: '{}', headers: {Content-Type: text/plain}, status: 406, match: {'': {error: 'Content-Type header [text/plain] is not supported', status: 406}}}
      - {do: PUT /http-a, send_text: '{}', headers: {Content-Type: 'application/foo; charset=x'}, status: 406, match: {error: 'Content-Type header [application/foo; charset=x] is not supported'}}
      - {do: PUT /http-a, send_text: '{}', headers: {Content-Type: none}, status: 406, match: {'': {error: 'Content-Type header [] is not supported', status: 406}}}
      - {do: HEAD /http-a, status: 404}

  - name: a type may carry a charset, and a request without a body may carry a type
    steps:
      - {do: PUT /http-a, send_text: '{}', headers: {Content-Type: 'application/json; charset=utf-8'}, status: 200}
      - {do: GET /http-a, headers: {Content-Type: application/json}, status: 200}
      - {do: POST /http-a/_refresh, headers: {Content-Type: application/json}, status: 200}

  - name: the body may be in the query string if its type is there too
    steps:
      - {do: PUT /http-a, status: 200}
      - {do: 'GET /http-a/_count?source=%7B%22query%22%3A%7B%22match_none%22%3A%7B%7D%7D%7D&source_content_type=application/json', status: 200, match: {count: 0}}
      - do: GET /http-a/_search?source=%7B%7D
        regex: {error.reason: '^source and source_content_type parameters are required$'}
        differs:
          name: body-without-its-type
          tandem: {status: 400, error: {type: illegal_argument_exception}}
          opensearch: {status: 500, error: {type: illegal_state_exception}}

  - name: a request line may have 4096 bytes and no more
    steps:
      - {do: 'GET /${x*5000}', status: 400, error: {type: too_long_http_line_exception, reason: An HTTP line is larger than 4096 bytes.}}

  - name: slashes at the end and doubled ones change nothing
    steps:
      - {do: PUT /http-a/_doc/1, body: {a: 1}, status: 201}
      - {do: GET /http-a/, status: 200, types: {http-a: object}}
      - {do: GET /http-a/_doc/1/, status: 200, match: {found: true}}
      - {do: GET //, status: 200, match: {version.distribution: opensearch}}

  - name: broken JSON is a mistake of the client wherever it is sent
    steps:
      - {do: PUT /http-a, send_text: '{', status: 400, error: {type: parse_exception, reason: Failed to parse content to map}}
      - {do: PUT /http-a, send_text: '[]', status: 400, error: {type: not_x_content_exception}}
      - {do: PUT /http-a, status: 200}
      - {do: PUT /http-a/_settings, send_text: '{"a":', status: 400, error: {type: json_e_o_f_exception}}
      - {do: POST /http-a/_search, send_text: '{', status: 400, error: {type: json_e_o_f_exception}}
      - {do: POST /http-a/_search, send_text: '{"query":{"match_all":{}}}}', status: 400, error: {type: json_parse_exception}}
      - {do: POST /http-a/_update/1, send_text: '{', status: 400, error: {type: json_e_o_f_exception}}
      - {do: POST /http-a/_mget, send_text: '{', status: 400, error: {type: json_e_o_f_exception}}
      - {do: POST /http-a/_count, send_text: '{', status: 400, error: {type: parsing_exception, reason: Failed to parse, cause: json_e_o_f_exception}}
      - {do: PUT /_cluster/settings, send_text: '{', status: 400, error: {type: json_e_o_f_exception}}

  - name: JSON ten thousand levels deep is refused and the server lives on
    steps:
      - do: POST /http-a/_doc/1
        repeat: {times: 10000, before: '{"a":', middle: '1', after: '}'}
        status: 400
        error: {type: mapper_parsing_exception, reason: failed to parse, root: parse_exception, cause: parse_exception}
        regex: {error.caused_by.reason: '^The depth of the field has exceeded the allowed limit of \[20\]'}
      - do: POST /http-a/_doc/1
        repeat: {times: 10000, before: '[', after: ']'}
        status: 400
        error: {type: mapper_parsing_exception, reason: failed to parse}
      - {do: POST /http-a/_search, repeat: {times: 10000, before: '{"query":'}, status: 400, error: {type: parsing_exception, reason: 'unknown query [query]'}}
      - {do: POST /http-a/_search, repeat: {times: 10000, before: '{"query":{"bool":{"must":'}, status: 400, types: {error.reason: string}}
      - {do: PUT /http-b, repeat: {times: 10000, before: '{"settings":'}, status: 400, error: {type: parse_exception, reason: Failed to parse content to map}}
      - {do: GET /, status: 200}
