about: Which numbers and times settings take.

indices: [ranges, ranges-new]
settings: [cluster.info.update.interval, search_backpressure.search_task.cancellation_ratio]

before:
  - {do: PUT /ranges, body: {settings: {number_of_replicas: 0}, mappings: {properties: {n: {type: long}}}}, status: 200}

scenarios:
  - name: limits of mappings have 64 bits
    steps:
      - {do: PUT /ranges/_settings, body: {mapping.total_fields.limit: 9223372036854775807}, status: 200}
      - {do: PUT /ranges/_settings, body: {mapping.nested_fields.limit: 9223372036854775807}, status: 200}
      - {do: PUT /ranges/_settings, body: {mapping.nested_objects.limit: 9223372036854775807}, status: 200}
      - {do: 'POST /ranges/_bulk?refresh=true', lines: [{index: {_id: '1'}}, {a: 1}], status: 200, match: {errors: false}}

  - name: a month is no time
    steps:
      - do: PUT /ranges/_settings
        body: {refresh_interval: '1M'}
        status: 400
        error: {type: illegal_argument_exception, reason: 'failed to parse setting [index.refresh_interval] with value [1M] as a time value: unit is missing or unrecognized'}
      - do: PUT /ranges/_settings
        body: {search.slowlog.threshold.query.warn: '1M'}
        status: 400
        error: {type: illegal_argument_exception, reason: 'failed to parse setting [index.search.slowlog.threshold.query.warn] with value [1M] as a time value: unit is missing or unrecognized'}
      - {do: PUT /ranges/_settings, body: {refresh_interval: -1ms}, status: 200}

  - name: intervals have lower bounds
    steps:
      - do: PUT /ranges/_settings
        body: {translog.sync_interval: '99ms'}
        status: 400
        error: {type: illegal_argument_exception, reason: 'failed to parse value [99ms] for setting [index.translog.sync_interval], must be >= [100ms]'}
      - {do: PUT /ranges/_settings, body: {translog.sync_interval: '100ms'}, status: 200}
      - do: PUT /ranges/_settings
        body: {search.idle.after: '-1'}
        status: 400
        error: {type: illegal_argument_exception, reason: 'failed to parse value [-1] for setting [index.search.idle.after], must be >= [0m]'}
      - do: PUT /ranges-new
        body: {settings: {unassigned.node_left.delayed_timeout: '-1'}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'failed to parse value [-1] for setting [index.unassigned.node_left.delayed_timeout], must be >= [0ms]'}
      - {do: PUT /_template/ranges, body: {index_patterns: [ranges-new], settings: {translog.sync_interval: '1ms'}}, status: 400}
      - do: PUT /_cluster/settings
        body: {transient: {cluster.info.update.interval: '1s'}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'failed to parse value [1s] for setting [cluster.info.update.interval], must be >= [10s]'}

  - name: search backpressure has bounds
    steps:
      - do: PUT /_cluster/settings
        body: {transient: {search_backpressure.mode: 'on'}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Invalid SearchBackpressureMode: on'}
      - do: PUT /_cluster/settings
        body: {transient: {search_backpressure.search_shard_task.cancellation_rate: 0}}
        status: 400
        error: {type: illegal_argument_exception, reason: search_backpressure.search_shard_task.cancellation_rate must be > 0}
      - do: PUT /_cluster/settings
        body: {transient: {search_backpressure.search_task.cancellation_ratio: 1.5}}
        status: 400
        error: {type: illegal_argument_exception, reason: search_backpressure.search_task.cancellation_ratio must be <= 1.0}
      - do: PUT /_cluster/settings
        body: {transient: {search_backpressure.cancellation_burst: 0.5}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Failed to parse value [0.5] for setting [search_backpressure.cancellation_burst] must be >= 1.0'}
      - do: PUT /_cluster/settings
        body: {transient: {search_backpressure.node_duress.cpu_threshold: 2}}
        status: 400
        error: {type: illegal_argument_exception, reason: 'Failed to parse value [2] for setting [search_backpressure.node_duress.cpu_threshold] must be <= 1.0'}
      - {do: PUT /_cluster/settings, body: {transient: {search_backpressure.search_task.cancellation_ratio: 1}}, status: 200}
