about: Numbers keep their digits wherever a document is rebuilt.

indices: [digits]

before:
  - do: PUT /digits
    body: {settings: {number_of_replicas: 0}, mappings: {properties: {trace: {type: keyword}, spans: {type: nested, properties: {trace: {type: keyword}}}}}}
    status: 200
  - {do: 'PUT /digits/_doc/1?refresh=true', send_text: '{"trace":123456789012345678901234567890,"size_in_bytes":5}', status: 201}

scenarios:
  - name: an update keeps them
    steps:
      - {do: 'POST /digits/_update/1?_source=true', send_text: '{"doc":{"n":1}}', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: GET /digits/_doc/1, status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: POST /digits/_update/1, send_text: '{"doc":{"trace":123456789012345678901234567891}}', status: 200, match: {result: updated}}
      - do: POST /digits/_update/2?doc_as_upsert=true&_source=trace
        send_text: '{"doc":{"trace":123456789012345678901234567890}}'
        status: 201
        raw: ['trace"? ?: ?123456789012345678901234567890']
      - do: POST /digits/_bulk
        send_text: "{\"update\":{\"_id\":123456789012345678901234567890,\"_source\":true}}\n{\"doc\":{},\"upsert\":{\"trace\":123456789012345678901234567890}}\n"
        status: 200
        raw: ['trace"? ?: ?123456789012345678901234567890']
        match: {items.0.update._id: '123456789012345678901234567890'}

  - name: every view of an answer keeps them
    steps:
      - {do: 'GET /digits/_doc/1?_source=trace', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: 'GET /digits/_doc/1?pretty', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: 'GET /digits/_doc/1?format=yaml', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: 'GET /digits/_source/1?_source_excludes=size*', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: 'GET /digits/_search?filter_path=hits.hits._source', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: 'GET /digits/_doc/1?human', status: 200, raw: ['trace"? ?: ?123456789012345678901234567890'], absent: [_source.size]}

  - name: top hits keep them
    steps:
      - {do: POST /digits/_search, body: {size: 0, aggs: {top: {top_hits: {}}}}, status: 200, raw: ['trace"? ?: ?123456789012345678901234567890']}
      - {do: 'PUT /digits/_doc/1?refresh=true', send_text: '{"spans":[{"trace":123456789012345678901234567890}]}', status: 200}
      - do: POST /digits/_search
        body: {size: 0, aggs: {spans: {nested: {path: spans}, aggs: {top: {top_hits: {}}}}}}
        status: 200
        raw: ['trace"? ?: ?123456789012345678901234567890']

  - name: a search finds them
    steps:
      - do: POST /digits/_search
        send_text: '{"query":{"term":{"trace":123456789012345678901234567890}}}'
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /digits/_search
        send_text: '{"query":{"terms":{"trace":[123456789012345678901234567890]}}}'
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /digits/_search
        send_text: '{"query":{"match":{"trace":123456789012345678901234567890}}}'
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
      - do: POST /digits/_search
        send_text: '{"query":{"range":{"trace":{"lte":123456789012345678901234567890}}}}'
        status: 200
        length: {hits.hits: 1}
        match: {hits.hits.0._id: '1'}
