about: Comments in request bodies.

indices: [comments]

differences:
  - {name: comments-in-documents, why: A source goes back to clients byte for byte and must be JSON for them.}

before:
  - {do: PUT /comments, send_text: '{"settings": {"number_of_replicas": 0 /* one node */}} // the end', status: 200}

scenarios:
  - name: settings, mappings, templates and searches may have comments
    steps:
      - {do: PUT /comments/_settings, send_text: "// rarely\r\n{\"refresh_interval\": \"9s\"}", status: 200}
      - {do: PUT /comments/_mapping, send_text: '{"properties": {/* "old": {}, */ "url": {"type": "keyword"}}}', status: 200}
      - {do: POST /_index_template/_simulate, send_text: "{\"index_patterns\": [\"comments-*\"] // all\n}", status: 200}
      - {do: 'PUT /comments/_doc/1?refresh=true', body: {url: 'a://b/*c*/'}, status: 201}
      - do: POST /comments/_search
        send_text: '{"query": /**/ {"term": {"url": "a://b/*c*/"}}}'
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - {do: POST /comments/_mget, send_text: '{/* one */ "ids": ["1"]}', status: 200, match: {docs.0.found: true}}
      - do: POST /comments/_search
        send_text: '{"size": 0 /* open'
        status: 400
        error: {type: json_e_o_f_exception, reason: "Unexpected end-of-input in a comment\n at [Source: REDACTED (`StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION` disabled); line: 1, column: 19]"}

  - name: documents may not
    steps:
      - {do: PUT /comments/_doc/1, send_text: '{"a": 1 /* one */}', differs: {name: comments-in-documents, tandem: {status: 400}, opensearch: {status: 201}}}
