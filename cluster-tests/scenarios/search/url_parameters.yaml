about: How the URL parameters of a search combine with its body.

indices: [inurl-a]

before:
  - {do: PUT /inurl-a, body: {mappings: {properties: {k: {type: keyword}, n: {type: long}}}}, status: 200}
  - {do: PUT /inurl-a/_doc/1, body: {k: a, n: 1}, status: 201}
  - {do: PUT /inurl-a/_doc/2, body: {k: a, n: 2}, status: 201}
  - {do: 'PUT /inurl-a/_doc/3?refresh', body: {k: b, n: 3}, status: 201}

scenarios:
  - name: an empty q matches nothing
    steps:
      - {do: 'GET /inurl-a/_search?q=', status: 200, match: {hits.total.value: 0}}
      - {do: 'GET /inurl-a/_count?q=', status: 200, match: {count: 0}}
      - {do: 'GET /inurl-a/_explain/1?q=', status: 200, match: {matched: false}}

  - name: sort and docvalue_fields add to those of the body
    steps:
      - do: 'POST /inurl-a/_search?sort=n:desc&docvalue_fields=n'
        body: {sort: k, docvalue_fields: [k]}
        status: 200
        match: {hits.hits.0.sort: [a, 2], hits.hits.0.fields: {k: [a], n: [2]}}

  - name: a terminate_after of 0 leaves that of the body
    steps:
      - {do: 'POST /inurl-a/_search?terminate_after=0', body: {terminate_after: 1}, status: 200, length: {hits.hits: 1}}

  - name: empty stored_fields leave out the source
    steps:
      - {do: 'GET /inurl-a/_search?stored_fields=', status: 200, length: {hits.hits: 3}, absent: [hits.hits.0._source]}

  - name: cancel_after_time_interval must be a time
    steps:
      - {do: 'GET /inurl-a/_search?cancel_after_time_interval=x', status: 400, error: {type: illegal_argument_exception, like: failed to parse setting}}

  - name: every page of a scroll with terminate_after says whether it was reached
    steps:
      - {do: 'GET /inurl-a/_search?scroll=10s&size=1&terminate_after=2', status: 200, capture: {id: _scroll_id}}
      - {do: POST /_search/scroll, body: {scroll_id: '${id}', scroll: 10s}, status: 200, match: {terminated_early: true}}
      - {do: DELETE /_search/scroll, body: {scroll_id: '${id}'}, status: 200}
