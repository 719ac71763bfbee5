about: The console keeps saved requests and searches on the server. OpenSearch has no such API.
indices: [.tandem-console]

scenarios:
  - name: an object is saved, listed, replaced and deleted
    steps:
      - {do: GET /_saved_objects/request, status: 200, match: {objects: []}}
      - {do: GET /.tandem-console, status: 404}
      - {do: PUT /_saved_objects/request/b%2Fc, body: {text: GET /}, status: 201, match: {name: b/c, result: created}}
      - {do: PUT /_saved_objects/request/a, body: {'': {a.b: 1, a: 2}}, status: 201}
      - do: GET /_saved_objects/request
        status: 200
        length: {objects: 2}
        keys: {objects.0: [name, updated_at_millis, content]}
        match: {objects.0.name: a, objects.1.content.text: GET /}
      - {do: GET /_saved_objects/search, status: 200, match: {objects: []}}
      - {do: 'PUT /_saved_objects/request/a?create=true', body: {}, status: 409, error: {type: resource_already_exists_exception, reason: 'saved request [a] already exists'}}
      - {do: PUT /_saved_objects/request/a, body: {text: new}, status: 200, match: {result: updated}}
      - {do: GET /_saved_objects/request/a, status: 200, match: {content: {text: new}}}
      - {do: DELETE /_saved_objects/request/a, status: 200, match: {acknowledged: true}}
      - {do: DELETE /_saved_objects/request/a, status: 404, error: {type: resource_not_found_exception, reason: 'saved request [a] does not exist'}}
      - {do: GET /_saved_objects/request, status: 200, length: {objects: 1}}
      - {do: GET /_mapping, status: 200, absent: ['\.tandem-console']}

  - name: a bad kind, name or body is refused and creates nothing
    steps:
      - {do: GET /_saved_objects/chart, status: 400, error: {type: illegal_argument_exception, like: 'unknown kind of saved object \[chart\]'}}
      - {do: PUT /_saved_objects/search/%20, body: {}, status: 400, error: {type: illegal_argument_exception, like: the name of a saved object}}
      - {do: 'PUT /_saved_objects/search/${a*201}', body: {}, status: 400}
      - {do: PUT /_saved_objects/search/a, body: [1], status: 400, error: {type: illegal_argument_exception, like: must be a JSON object}}
      - {do: PUT /_saved_objects/search/a, status: 400, error: {type: parse_exception, reason: request body is required}}
      - {do: PUT /_saved_objects/search/a, body: {text: '${a*140000}'}, status: 400, error: {type: illegal_argument_exception, like: at most 131072 bytes}}
      - {do: GET /.tandem-console, status: 404}
