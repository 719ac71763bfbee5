about: A request that destroys something refuses a body that it would ignore. OpenSearch carries it out.

indices: [unread-a]

before:
  - {do: 'PUT /unread-a/_doc/1?refresh', body: {a: 1}, status: 201}

scenarios:
  - name: a deletion with a query deletes nothing
    steps:
      - do: DELETE /unread-a
        body: {query: {term: {a: 2}}}
        status: 400
        error: {type: illegal_argument_exception, like: 'request \[DELETE /unread-a\] does not support having a body.*'}
      - {do: DELETE /unread-a/_doc/1, body: {query: {term: {a: 2}}}, status: 400}
      - {do: PUT /unread-a/_alias/unread-alias, status: 200}
      - {do: DELETE /unread-a/_alias/_all, body: {aliases: [other]}, status: 400}
      - {do: 'DELETE /_data_stream/unread-*', body: {query: {match_none: {}}}, status: 400}
      - {do: 'DELETE /_ingest/pipeline/unread-*', body: {id: other}, status: 400}
      - {do: DELETE /_snapshot/unread/all, body: {indices: other}, status: 400}
      - {do: GET /unread-alias/_count, status: 200, match: {count: 1}}

  - name: nor is an index closed, blocked or merged, or a task cancelled
    steps:
      - {do: POST /unread-a/_close, body: {indices: other}, status: 400}
      - {do: PUT /unread-a/_block/write, body: {value: false}, status: 400}
      - {do: POST /unread-a/_forcemerge, body: {only_expunge_deletes: true}, status: 400}
      - {do: 'POST /_tasks/_cancel?actions=unread', body: {task_id: 'a:1'}, status: 400}
      - {do: PUT /unread-a/_doc/2, body: {a: 2}, status: 201}

  - name: an empty object is no body
    steps:
      - {do: DELETE /unread-a, body: {}, status: 200}
