about: What `_snapshot` refuses without a repository. The scenarios that need `path.repo` are in tests/it/snapshots/scenarios.

scenarios:
  - name: a repository that is not registered is missing
    steps:
      - {do: GET /_snapshot/snapshots-none*, status: 200, match: {'': {}}}
      - {do: GET /_snapshot/snapshots-none, status: 404, error: {type: repository_missing_exception, reason: '[snapshots-none] missing'}}
      - {do: DELETE /_snapshot/snapshots-none, status: 404, match: {error.type: repository_missing_exception}}
      - {do: POST /_snapshot/snapshots-none/_verify, status: 404, match: {error.type: repository_missing_exception}}
      - {do: PUT /_snapshot/snapshots-none/s, status: 404, match: {error.type: repository_missing_exception}}
      - {do: GET /_snapshot/snapshots-none/s/_status, status: 404, match: {error.type: repository_missing_exception}}
      - {do: POST /_snapshot/snapshots-none/s/_restore, status: 404, match: {error.type: repository_missing_exception}}
      - {do: GET /_cat/snapshots/snapshots-none, status: 404, match: {error.type: repository_missing_exception}}

  - name: a bad repository is not registered
    steps:
      - {do: PUT /_snapshot/snapshots-bad, body: {settings: {}}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: type is missing;'}}
      - {do: PUT /_snapshot/snapshots-bad, body: {type: tape}, status: 500, error: {type: repository_exception, reason: '[snapshots-bad] repository type [tape] does not exist'}}
      - {do: PUT /_snapshot/snapshots-bad, body: {type: fs}, status: 500, match: {error.caused_by.reason: '[snapshots-bad] missing location'}}
      - {do: PUT /_snapshot/snapshots-bad, body: {type: fs, settings: {location: ../outside}}, status: 500, regex: {error.caused_by.reason: "doesn't match any of the locations specified by path.repo"}}
      - {do: PUT /_snapshot/snapshots-bad, body: {type: s3, settings: {bucket: b, secret_key: hidden}}, status: 500, match: {error.type: repository_exception}}
      - {do: GET /_snapshot/snapshots-bad, status: 404}

  - name: a bad body is refused
    steps:
      - {do: PUT /_snapshot/snapshots-none/s, body: {indices: 1}, status: 400, error: {type: illegal_argument_exception, reason: 'malformed indices section, should be an array of strings'}}
      - {do: POST /_snapshot/snapshots-none/s/_restore, body: {rename: x}, status: 400, error: {type: illegal_argument_exception, reason: Unknown parameter rename}}
      - {do: GET /_cat/snapshots, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: repository is missing;'}}
