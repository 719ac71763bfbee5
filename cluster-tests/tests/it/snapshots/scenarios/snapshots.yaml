about: Taking, listing, cloning and deleting snapshots. The node needs a `path.repo`.

indices: [snapshots-a, snapshots-b]

before:
  - {do: PUT /_snapshot/snapshots-r, body: {type: fs, settings: {location: snapshots-taken, compress: true}}, status: 200, match: {'': {acknowledged: true}}}
  - {do: DELETE /_snapshot/snapshots-r/*, status: 200}
  - {do: PUT /snapshots-a, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
  - {do: PUT /snapshots-b, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /snapshots-a/_doc/1, body: {n: 1}, status: 201}

scenarios:
  - name: a repository is shown, verified, cleaned up and unregistered
    steps:
      - {do: GET /_snapshot/snapshots-r*, status: 200, match: {'': {snapshots-r: {type: fs, settings: {location: snapshots-taken, compress: 'true'}}}}}
      - {do: GET /_cat/repositories, status: 200, raw: ['snapshots-r +fs\n']}
      - {do: POST /_snapshot/snapshots-r/_verify, status: 200, length: {nodes: 1}}
      - {do: POST /_snapshot/snapshots-r/_cleanup, status: 200, match: {'': {results: {deleted_bytes: 0, deleted_blobs: 0}}}}
      - {do: DELETE /_snapshot/snapshots-r, status: 200}
      - {do: GET /_snapshot/snapshots-r, status: 404}

  - name: a snapshot is described and listed
    steps:
      - do: PUT /_snapshot/snapshots-r/one?wait_for_completion=true
        body: {indices: 'snapshots-a,snapshots-b', include_global_state: false, metadata: {by: me}}
        status: 200
        keys: {snapshot: [snapshot, uuid, version_id, version, remote_store_index_shallow_copy, indices, data_streams, include_global_state, metadata, state, start_time, start_time_in_millis, end_time, end_time_in_millis, duration_in_millis, failures, shards]}
        match: {snapshot.state: SUCCESS, snapshot.metadata: {by: me}, snapshot.failures: [], snapshot.shards: {total: 3, failed: 0, successful: 3}, snapshot.version: 3.1.0}
      - {do: PUT /_snapshot/snapshots-r/two, body: {indices: [snapshots-b]}, status: 200, match: {'': {accepted: true}}}
      - {do: GET /_snapshot/snapshots-r/two, within_seconds: 10, status: 200, match: {snapshots.0.state: SUCCESS, snapshots.0.include_global_state: true}}
      - {do: GET /_snapshot/snapshots-r/_all, status: 200, match: {snapshots.0.snapshot: one, snapshots.1.snapshot: two}}
      - {do: GET /_snapshot/snapshots-r/t*?verbose=false, status: 200, length: {snapshots: 1}, keys: {snapshots.0: [snapshot, uuid, indices, data_streams, state]}}
      - {do: GET /_snapshot/snapshots-r/_current, status: 200, match: {snapshots: []}}
      - {do: GET /_snapshot/snapshots-r/no, status: 404, error: {type: snapshot_missing_exception, reason: '[snapshots-r:no] is missing'}}
      - {do: 'GET /_snapshot/snapshots-r/no,one?ignore_unavailable=true', status: 200, length: {snapshots: 1}}
      - {do: 'GET /_cat/snapshots/snapshots-r?h=id,status,indices,successful_shards,total_shards', status: 200, text: "one SUCCESS 2 3 3\ntwo SUCCESS 1 1 1\n"}
      - {do: 'DELETE /_snapshot/snapshots-r/one,t*', status: 200}
      - {do: DELETE /_snapshot/snapshots-r/one, status: 404}
      - {do: PUT /_snapshot/snapshots-r/%3Cdaily-%7Bnow%2Fd%7D%3E?wait_for_completion=true, body: {indices: snapshots-b}, status: 200, regex: {snapshot.snapshot: '^daily-\d{4}\.\d\d\.\d\d$'}}

  - name: a second snapshot copies nothing that the first has
    steps:
      - {do: PUT /_snapshot/snapshots-r/one?wait_for_completion=true, body: {indices: snapshots-a}, status: 200}
      - {do: PUT /_snapshot/snapshots-r/two?wait_for_completion=true, body: {indices: snapshots-a}, status: 200}
      - {do: GET /_snapshot/snapshots-r/one/_status, status: 200, types: {snapshots.0.stats.incremental.size_in_bytes: integer}, match: {snapshots.0.shards_stats.done: 2, snapshots.0.indices.snapshots-a.shards.1.stage: DONE}}
      - {do: GET /_snapshot/snapshots-r/two/snapshots-a/_status, status: 200, match: {snapshots.0.state: SUCCESS, snapshots.0.stats.incremental: {file_count: 0, size_in_bytes: 0}}}
      - {do: GET /_snapshot/snapshots-r/two/snapshots-b/_status, status: 404, match: {error.type: index_not_found_exception}}
      - {do: GET /_snapshot/snapshots-r/_status, status: 200, match: {snapshots: []}}

  - name: a clone outlives its source
    steps:
      - {do: PUT /_snapshot/snapshots-r/one?wait_for_completion=true, body: {indices: 'snapshots-a,snapshots-b'}, status: 200}
      - {do: PUT /_snapshot/snapshots-r/one/_clone/two, body: {indices: 'snapshots-a*'}, status: 200, match: {'': {acknowledged: true}}}
      - {do: PUT /_snapshot/snapshots-r/one/_clone/three, body: {indices: 'nothing*'}, status: 500, match: {error.type: snapshot_exception}}
      - {do: DELETE /_snapshot/snapshots-r/one, status: 200}
      - {do: DELETE /snapshots-a, status: 200}
      - {do: POST /_snapshot/snapshots-r/two/_restore?wait_for_completion=true, status: 200, match: {snapshot.indices: [snapshots-a]}}
      - {do: GET /snapshots-a/_doc/1, status: 200}

  - name: a closed index is taken when it is named
    steps:
      - {do: POST /snapshots-a/_close, status: 200}
      - {do: PUT /_snapshot/snapshots-r/one?wait_for_completion=true, body: {indices: 'snapshots-a*,snapshots-b*'}, status: 200, match: {snapshot.indices: [snapshots-b]}}
      - {do: PUT /_snapshot/snapshots-r/two?wait_for_completion=true, body: {indices: snapshots-a}, status: 200, match: {snapshot.state: SUCCESS}}
      - {do: DELETE /snapshots-a, status: 200}
      - {do: POST /_snapshot/snapshots-r/two/_restore?wait_for_completion=true, status: 200}
      - {do: GET /snapshots-a/_doc/1, status: 200}

  - name: a bad snapshot is refused
    steps:
      - {do: PUT /_snapshot/snapshots-r/one?wait_for_completion=true, body: {indices: snapshots-b}, status: 200}
      - {do: PUT /_snapshot/snapshots-r/one, status: 400, error: {type: invalid_snapshot_name_exception, reason: '[snapshots-r:one] Invalid snapshot name [one], snapshot with the same name already exists'}}
      - {do: PUT /_snapshot/snapshots-r/One, status: 400, error: {type: invalid_snapshot_name_exception, reason: '[snapshots-r:One] Invalid snapshot name [One], must be lowercase'}}
      - {do: PUT /_snapshot/snapshots-r/a%2Fb, status: 400, match: {error.type: invalid_snapshot_name_exception}}
      - {do: PUT /_snapshot/snapshots-r/two, body: {indices: snapshots-none}, status: 404, match: {error.type: index_not_found_exception}}
      - {do: PUT /_snapshot/snapshots-r/two, body: {metadata: {text: '${a*1100}'}}, status: 400, match: {error.type: action_request_validation_exception}}
      - {do: PUT /_snapshot/snapshots-r, body: {type: fs, settings: {location: snapshots-taken, readonly: true}}, status: 200}
      - {do: PUT /_snapshot/snapshots-r/two, status: 500, error: {type: repository_exception, reason: '[snapshots-r] cannot create snapshot in a readonly repository'}}
      - {do: DELETE /_snapshot/snapshots-r/one, status: 500, error: {type: repository_exception, reason: '[snapshots-r] cannot delete snapshot from a readonly repository'}}
      - {do: DELETE /_snapshot/snapshots-r, status: 200}
