about: The fields that monitoring tools read from the statistics of shards, nodes and the cluster.

indices: [fields-a]

before:
  - do: PUT /fields-a
    body:
      settings: {number_of_replicas: 0, analysis: {analyzer: {own: {tokenizer: standard, filter: [lowercase, few]}}, filter: {few: {type: stop}}}}
      mappings: {properties: {t: {type: text, analyzer: english}, u: {type: text, analyzer: own}}}
    status: 200
  - {do: 'PUT /fields-a/_doc/1?refresh=true', body: {t: word}, status: 201}

scenarios:
  - name: a shard shows its commit and its path
    steps:
      - {do: 'GET /fields-a/_stats?level=shards', status: 200, match: {indices.fields-a.shards.0.0.commit.num_docs: 0}}
      - {do: POST /fields-a/_flush, status: 200}
      - do: GET /fields-a/_stats?level=shards
        status: 200
        keys: {indices.fields-a.shards.0.0.commit: [id, generation, user_data, num_docs]}
        match: {indices.fields-a.shards.0.0.commit.num_docs: 1, indices.fields-a.shards.0.0.commit.user_data.local_checkpoint: '0'}
        capture: {path: indices.fields-a.shards.0.0.shard_path.data_path}
      - {do: 'GET /_cat/shards/fields-a?h=pd&format=json', status: 200, match: {0.pd: '${path}'}}

  - name: a node counts the writes and searches that it coordinates
    steps:
      - {do: DELETE /fields-a/_doc/none, status: 404}
      - {do: GET /fields-a/_search, status: 200}
      - {do: 'GET /_nodes/stats/indices?filter_path=**.doc_status,**.request.took.total', status: 200, raw: ['"2xx":[1-9]', '"4xx":[1-9]', '"took":\{"total":[1-9]']}

  - name: the statistics of a node have every section
    steps:
      - {do: GET /_nodes/stats, status: 200, raw: ['"mount":"/', '"shard_indexing_pressure":', '"search_backpressure":', '"cluster_manager_throttling":', '"weighted_routing":', '"task_cancellation":', '"search_pipeline":', '"resource_usage_stats":', '"segment_replication_backpressure":', '"repositories":', '"admission_control":']}
      - {do: 'GET /_nodes/stats/caches,remote_store', status: 200, raw: ['"caches":\{"request_cache":\{"size_in_bytes":', '"remote_store":']}

  - name: a node describes its kernel and its aggregations
    steps:
      - {do: 'GET /_nodes/_local/info/os?filter_path=nodes.*.os.version', status: 200, raw: ['"version":"[0-9]']}
      - {do: GET /_nodes/aggregations, status: 200, raw: ['"filter":\{"types":\["other"\]', '"avg":\{"types":\["boolean","date","numeric"\]']}
      - {do: GET /_nodes/usage/aggregations, status: 200, length: {nodes: 1}}

  - name: the cluster counts the analysis components in use
    steps:
      - do: GET /_cluster/stats
        status: 200
        match:
          indices.analysis.analyzer_types: [{name: custom, count: 1, index_count: 1}]
          indices.analysis.filter_types: [{name: stop, count: 1, index_count: 1}]
          indices.analysis.built_in_filters: [{name: lowercase, count: 1, index_count: 1}]
          indices.analysis.built_in_tokenizers: [{name: standard, count: 1, index_count: 1}]
          indices.analysis.built_in_analyzers: [{name: english, count: 1, index_count: 1}]

  - name: the statistics of the cluster can be asked for by metric
    steps:
      - {do: GET /_cluster/stats/indices/docs/nodes/_all, status: 200, keys: {indices: [count, docs]}, absent: [nodes]}
      - {do: GET /_cluster/stats/fs/nodes/_all, status: 200, keys: {nodes: [count, versions, fs]}, absent: [indices]}
      - {do: GET /_cluster/stats/nope/nodes/_all, status: 400, error: {type: illegal_argument_exception, reason: 'request [/_cluster/stats/nope/nodes/_all] contains unrecognized metric: [nope]'}}

  - name: for people a start is a date, and a task has its running time
    steps:
      - {do: 'GET /_tasks?human&group_by=none', status: 200, regex: {tasks.0.start_time: '^20[0-9-]{8}T', tasks.0.running_time: '^[0-9.]+[a-z]+$'}}
