about: What the Index Management pages of OpenSearch Dashboards ask of the core APIs. Their policies are in lifecycle.

indices: [manage-a, manage-b, manage-split, manage-shrunk]

before:
  - {do: PUT /manage-a, body: {settings: {number_of_shards: 2, number_of_replicas: 0}, aliases: {manage-all: {}}}, status: 200}
  - {do: POST /manage-a/_bulk?refresh=true, lines: [{index: {}}, {n: 1}, {index: {}}, {n: 2}], status: 200}

scenarios:
  - name: the lists of indices, aliases, templates, streams, repositories and recoveries
    steps:
      - {do: 'GET /_cat/indices/*manage-*?format=json&s=index:desc&expand_wildcards=all', status: 200, match: {0.index: manage-a, 0.pri: '2'}}
      - {do: 'GET /_cat/aliases/*manage-*?format=json&s=alias:desc', status: 200, match: {0.alias: manage-all, 0.index: manage-a}}
      - {do: 'GET /_cat/templates/*manage-*?format=json&s=name:asc', status: 200, match: {? '' : []}}
      - {do: 'GET /_data_stream/*manage-*', status: 200, match: {data_streams: []}}
      - {do: 'GET /_cat/repositories?format=json', status: 200, types: {? '' : array}}
      - {do: 'GET /_cat/recovery/manage-a?format=json&detailed=true', status: 200, match: {0.index: manage-a, 0.stage: done}}

  - name: a running reindex is recognised by its description
    steps:
      - do: 'POST /_reindex?wait_for_completion=false&requests_per_second=0.01'
        body: {source: {index: manage-a, size: 1}, dest: {index: manage-b}}
        status: 200
        capture: {task: task}
      - do: 'GET /_cat/tasks?format=json&detailed=true&actions=indices:data/write/reindex'
        within_seconds: 20
        status: 200
        raw: ['reindex from \[manage-a\] to \[manage-b\]']
      - {do: 'POST /_reindex/${task}/_rethrottle?requests_per_second=-1', status: 200}
      - {do: 'GET /_tasks/${task}', within_seconds: 20, status: 200, match: {completed: true}}

  - name: long operations answer with a task
    steps:
      - {do: PUT /manage-a/_settings, body: {index.blocks.write: true}, status: 200}
      - {do: 'PUT /manage-a/_split/manage-split?wait_for_completion=false', body: {settings: {index.number_of_shards: 4}}, status: 200, capture: {task: task}}
      - &done {do: 'GET /_tasks/${task}', within_seconds: 20, status: 200, match: {completed: true}, absent: [error]}
      - {do: 'PUT /manage-a/_shrink/manage-shrunk?wait_for_completion=false', body: {settings: {index.number_of_shards: 1}}, status: 200, capture: {task: task}}
      - *done
      - {do: 'POST /manage-a/_forcemerge?wait_for_completion=false&max_num_segments=1', status: 200, capture: {task: task}}
      - *done
      - {do: POST /manage-a/_close, status: 200}
      - {do: 'POST /manage-a/_open?wait_for_completion=false', status: 200, capture: {task: task}}
      - *done
