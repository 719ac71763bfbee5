about: The verbs of replication for many indices at once.

needs_follower: true
indices: [bulk-1, bulk-2, bulk-10, bulk-skip]
follower_indices: [bulk-1, bulk-2, bulk-10, bulk-skip]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /bulk-1, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /bulk-2, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /bulk-10, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /bulk-skip, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: start, pause, resume and stop of all that match
    steps:
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: bulk-*, filters: {exclude_index: [bulk-skip]}}, status: 200, keys: {'': [acknowledged, task_id]}, match: {acknowledged: true}, capture: {task: task_id}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 10, status: 200, keys: {'': [operation_type, pattern, start_time, num_success, num_failed, num_pending, num_cancelled, failed_indices]}, match: {operation_type: bulk_start_replication, pattern: bulk-*, num_success: 3, num_failed: 0, num_pending: 0, num_cancelled: 0, failed_indices: []}}
      - {do: 'GET /_plugins/_replication/_bulk_status?pattern=bulk-*', on: follower, within_seconds: 20, status: 200, match: {indices.bulk-1.status: SYNCING, indices.bulk-2.status: SYNCING, indices.bulk-10.status: SYNCING}, raw: ['"bulk-1":.*"bulk-2":.*"bulk-10":'], absent: [indices.bulk-skip]}
      - {do: POST /_plugins/_replication/_bulk_pause, on: follower, body: {pattern: bulk-*, filters: {exclude_index: ['bulk-1*']}}, status: 200, capture: {task: task_id}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 10, status: 200, match: {operation_type: bulk_pause_replication, num_success: 1, num_pending: 0}}
      - {do: GET /_plugins/_replication/bulk-2/_status, on: follower, status: 200, match: {status: PAUSED, reason: bulk_pause}}
      - {do: POST /_plugins/_replication/_bulk_resume, on: follower, body: {pattern: bulk-*}, status: 200, capture: {task: task_id}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 10, status: 200, match: {operation_type: bulk_resume_replication, num_success: 1, num_failed: 2, num_pending: 0, failed_indices.0: {index: bulk-1, failure_reason: Replication on Index bulk-1 is already running}}}
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: bulk-*}, status: 200, capture: {task: task_id}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 10, status: 200, match: {operation_type: bulk_stop_replication, num_success: 3, num_pending: 0}}
      - {do: PUT /bulk-10/_doc/1, on: follower, body: {a: 1}, status: 201}
      - {do: 'GET /_plugins/_replication/_bulk_status?pattern=bulk-1', on: follower, status: 200, match: {'': {indices: {bulk-1: {status: REPLICATION NOT IN PROGRESS}}}}}
      - {do: 'POST /_plugins/_replication/_task_cancel/${task}', on: follower, status: 404, error: {type: resource_not_found_exception, like: not found or already completed}}

  - name: what cannot be done is said at once
    steps:
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: bulk-*}, status: 404, error: {type: resource_not_found_exception, reason: 'No indices found matching pattern: [bulk-*]'}}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: none-*}, status: 404, error: {type: resource_not_found_exception, reason: 'No indices found matching pattern: [none-*] on leader cluster'}}
      - {do: PUT /bulk-1, on: follower, status: 200}
      - {do: PUT /bulk-2, on: follower, status: 200}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: bulk-1, filters: {exclude_index: []}}, status: 400, error: {type: illegal_argument_exception, reason: "Can't use same index again for replication. Delete the index:bulk-1"}}
      - {do: POST /_plugins/_replication/_bulk_pause, on: follower, body: {pattern: bulk-*}, status: 400, error: {type: illegal_argument_exception, reason: 'No replication in progress for index:bulk-1; No replication in progress for index:bulk-2'}}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: nowhere, pattern: bulk-*}, status: 404, error: {type: no_such_remote_cluster_exception, reason: 'no such remote cluster: [nowhere]'}}

  - name: a follower whose history is gone is not resumed, which is said at once
    steps:
      - {do: 'PUT /_plugins/_replication/bulk-1/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: bulk-1}, status: 200}
      - {do: 'PUT /_plugins/_replication/bulk-2/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: bulk-2}, status: 200}
      - {do: POST /_plugins/_replication/bulk-1/_pause, on: follower, within_seconds: 10, status: 200}
      - {do: POST /_plugins/_replication/bulk-2/_pause, on: follower, within_seconds: 10, status: 200}
      - {do: DELETE /bulk-1, status: 200}
      - {do: PUT /bulk-1, body: {settings: {number_of_replicas: 0}}, status: 200}
      - {do: POST /_plugins/_replication/_bulk_resume, on: follower, body: {pattern: bulk-1}, status: 400, error: {type: illegal_argument_exception, reason: "Retention lease doesn't exist. Replication can't be resumed for bulk-1"}}
      - {do: POST /_plugins/_replication/_bulk_resume, on: follower, body: {pattern: bulk-*}, status: 200, capture: {task: task_id}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 10, status: 200, match: {num_success: 1, num_failed: 1, num_pending: 0, failed_indices: [{index: bulk-1, failure_reason: "Retention lease doesn't exist. Replication can't be resumed for bulk-1"}]}}

  - name: bodies are strict
    steps:
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, status: 400, error: {type: parse_exception, reason: request body or source parameter is required}}
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: pattern is required;'}}
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: 'a b'}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: pattern contains invalid characters: a b;'}}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {pattern: a}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: leader_alias is required for bulk start;'}}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {pattern: a, foo: 1}, status: 400, error: {type: x_content_parse_exception, like: '\[BulkReplicationRequestParser\] unknown field \[foo\]'}}
      - {do: GET /_plugins/_replication/_bulk_status, on: follower, status: 400, text: pattern parameter is required}
      - {do: 'GET /_plugins/_replication/_bulk_status?pattern=none*', on: follower, status: 200, match: {'': {indices: {}}}}
      - {do: 'GET /_plugins/_replication/_bulk_status?pattern=', on: follower, status: 404, error: {type: index_not_found_exception, like: no such index}}
      - {do: 'GET /_plugins/_replication/_bulk_status?pattern=_x', on: follower, status: 400, error: {type: invalid_index_name_exception, like: 'Invalid index name \[_x\]'}}
      - {do: 'GET /_plugins/_replication/_task_status/nothing:1', on: follower, status: 404, error: {type: resource_not_found_exception, reason: 'Task nothing:1 not found or already completed'}}
      - {do: POST /_plugins/_replication/_task_cancel/nothing, on: follower, status: 400, text: Invalid task_id format}
      - {do: 'POST /_plugins/_replication/_task_cancel/nothing:1', on: follower, status: 404, error: {type: resource_not_found_exception, reason: 'Task nothing:1 not found or already completed'}}

  - name: one verb at a time, and it ends when somebody says so
    steps:
      - {do: 'PUT /_plugins/_replication/bulk-1/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: bulk-1}, status: 200}
      - {do: GET /_plugins/_replication/bulk-1/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING}}
      - {do: POST /_plugins/_replication/bulk-1/_pause, on: follower, status: 200}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['127.0.0.1:1']}}, status: 200}
      - {do: POST /_plugins/_replication/_bulk_resume, on: follower, body: {pattern: bulk-1}, status: 200, capture: {task: task_id}}
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: bulk-1}, status: 400, error: {type: resource_already_exists_exception, reason: A bulk replication task is already running. Only one bulk task is allowed at a time.}}
      - {do: 'POST /_plugins/_replication/_task_cancel/${task}', on: follower, status: 200, match: {'': {acknowledged: true}}}
      - {do: 'GET /_plugins/_replication/_task_status/${task}', on: follower, within_seconds: 3, status: 200, match: {num_cancelled: 1, num_pending: 0}}
      - {do: GET /_plugins/_replication/bulk-1/_status, on: follower, status: 200, match: {status: PAUSED}}

  - name: a pattern is one, of open indices
    steps:
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: ' '}, status: 400, error: {type: action_request_validation_exception, like: pattern is required}}
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: _x}, status: 400, error: {type: action_request_validation_exception, like: 'invalid characters: _x'}}
      - {do: 'GET /_plugins/_replication/_bulk_status?pattern=a&verbose=true', on: follower, status: 400, error: {type: illegal_argument_exception, like: 'unrecognized parameter: \[verbose\]'}}
      - {do: POST /bulk-2/_close, status: 200}
      - {do: POST /_plugins/_replication/_bulk_start, on: follower, body: {leader_alias: upstream, pattern: bulk-2}, status: 404, error: {type: resource_not_found_exception, reason: 'No indices found matching pattern: [bulk-2] on leader cluster'}}

  - name: a pause right after the start waits for a short bootstrap
    steps:
      - {do: PUT /_plugins/_replication/bulk-1/_start, on: follower, body: {leader_alias: upstream, leader_index: bulk-1}, status: 200}
      - {do: POST /_plugins/_replication/bulk-1/_pause, on: follower, status: 200}
      - {do: POST /_plugins/_replication/bulk-1/_resume, on: follower, body: {}, status: 200}
      - {do: GET /_plugins/_replication/bulk-1/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING}}
