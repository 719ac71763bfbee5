about: Updating and deleting what a query finds, at once or as a task.

indices: [reindex-from]

before:
  - {do: PUT /reindex-from, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
  - do: POST /reindex-from/_bulk?refresh
    lines: [{index: {_id: a}}, {n: 1}, {index: {_id: b}}, {n: 2}, {index: {_id: c, routing: r}}, {n: 3}, {index: {_id: d, version: 7, version_type: external}}, {n: 4}]
    status: 200

scenarios:
  - name: matching documents are updated or deleted in place
    steps:
      - do: POST /reindex-from/_update_by_query?refresh&scroll_size=1
        body: {query: {range: {n: {gte: 2}}}, script: "if (ctx._source.n == 4) { ctx.op = 'delete' } else { ctx._source.n += 10 }"}
        status: 200
        match: {total: 3, updated: 2, deleted: 1, batches: 3}
        absent: [created]
      - {do: 'GET /reindex-from/_doc/c?routing=r', status: 200, match: {_source: {n: 13}, _version: 2}}
      - {do: 'POST /reindex-from/_update_by_query?refresh&size=2', status: 200, match: {total: 2, updated: 2}}
      - {do: POST /reindex-from/_update_by_query, body: {script: "ctx._id = 'x'"}, status: 400, error: {type: illegal_argument_exception, reason: 'Modifying [_id] not allowed'}}
      - {do: POST /reindex-from/_delete_by_query, body: {}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: query is missing;'}}
      - {do: 'POST /reindex-from/_delete_by_query?refresh&slices=2&q=n:%3E10', status: 200, match: {total: 2, deleted: 2}, absent: [created, updated]}
      - {do: GET /reindex-from/_count, status: 200, match: {count: 1}}

  - name: a document that changed after the search is a conflict and stays
    steps:
      - {do: PUT /reindex-from/_settings, body: {refresh_interval: -1}, status: 200}
      - {do: PUT /reindex-from/_doc/a, body: {n: 100}, status: 200}
      - {do: 'POST /reindex-from/_update_by_query?q=n:1', status: 409, match: {version_conflicts: 1, updated: 0, failures.0.id: a}}
      - {do: 'POST /reindex-from/_delete_by_query?conflicts=proceed', body: {query: {match_all: {}}}, status: 200, match: {version_conflicts: 1, deleted: 3, failures: []}}
      - {do: GET /reindex-from/_doc/a, status: 200, match: {_source: {n: 100}}}

  - name: a throttled task shows its status, and is hurried or cancelled
    steps:
      - {do: 'POST /reindex-from/_update_by_query?wait_for_completion=false&requests_per_second=0.01&scroll_size=1&refresh', status: 200, capture: {task: task}}
      - {do: 'GET /_tasks/${task}', within_seconds: 20, status: 200, match: {completed: false, task.action: indices:data/write/update/byquery, task.description: 'update-by-query [reindex-from]', task.status.total: 4, task.status.updated: 1}}
      - {do: 'POST /_update_by_query/${task}/_rethrottle', status: 400, error: {type: illegal_argument_exception, reason: requests_per_second is a required parameter}}
      - {do: 'POST /_update_by_query/${task}/_rethrottle?requests_per_second=-1', status: 200, length: {nodes: 1}}
      - {do: 'GET /_tasks/${task}?wait_for_completion', status: 200, match: {completed: true, response.updated: 4, response.failures: [], task.status.batches: 4}}
      - {do: 'POST /_update_by_query/${task}/_rethrottle?requests_per_second=1', status: 200, match: {nodes: {}, node_failures.0.caused_by.type: resource_not_found_exception}}
      - {do: 'POST /reindex-from/_delete_by_query?wait_for_completion=false&requests_per_second=0.01&scroll_size=1&q=*', status: 200, capture: {task: task}}
      - {do: 'GET /_tasks/${task}', within_seconds: 20, status: 200, match: {task.status.deleted: 1}}
      - {do: 'POST /_tasks/${task}/_cancel', status: 200}
      - {do: 'GET /_tasks/${task}?wait_for_completion', status: 200, match: {completed: true, task.cancelled: true, response.deleted: 1, response.canceled: by user request}}
      - {do: 'POST /reindex-none/_update_by_query?wait_for_completion=false', status: 200, capture: {task: task}}
      - {do: 'GET /_tasks/${task}?wait_for_completion', status: 200, match: {completed: true, error.type: index_not_found_exception}}
