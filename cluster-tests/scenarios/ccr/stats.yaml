about: Statistics of both sides.

needs_follower: true
indices: [stat-leader]
follower_indices: [stat-follower, stat-paused]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /stat-leader, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /_plugins/_replication/stat-follower/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: stat-leader}, status: 200}
  - {do: PUT /stat-leader/_doc/1, body: {a: 1}, status: 201}
  - {do: PUT /stat-leader/_doc/2, body: {a: 1}, status: 201}
  - {do: GET /stat-follower/_doc/2, on: follower, within_seconds: 30, status: 200}

scenarios:
  - name: the leader counts what was read
    steps:
      - do: GET /_plugins/_replication/leader_stats
        within_seconds: 5
        status: 200
        raw: ['^\{\n  "num_replicated_indices" : 1,\n']
        keys: {'': [num_replicated_indices, operations_read, translog_size_bytes, operations_read_lucene, operations_read_translog, total_read_time_lucene_millis, total_read_time_translog_millis, bytes_read, index_stats], index_stats.stat-leader: [operations_read, translog_size_bytes, operations_read_lucene, operations_read_translog, total_read_time_lucene_millis, total_read_time_translog_millis, bytes_read]}
        match: {operations_read: 2, operations_read_lucene: 0, operations_read_translog: 2, bytes_read: 16, index_stats.stat-leader.operations_read: 2}

  - name: the follower counts what was written, and its indices by state
    steps:
      - {do: PUT /_plugins/_replication/stat-paused/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: stat-leader}, status: 200}
      - {do: POST /_plugins/_replication/stat-paused/_pause, on: follower, within_seconds: 10, status: 200}
      - do: GET /_plugins/_replication/follower_stats
        on: follower
        within_seconds: 5
        status: 200
        keys: {'': [num_syncing_indices, num_bootstrapping_indices, num_paused_indices, num_failed_indices, num_shard_tasks, num_index_tasks, operations_written, operations_read, failed_read_requests, throttled_read_requests, failed_write_requests, throttled_write_requests, follower_checkpoint, leader_checkpoint, total_write_time_millis, index_stats], index_stats: [stat-follower], index_stats.stat-follower: [operations_written, operations_read, failed_read_requests, throttled_read_requests, failed_write_requests, throttled_write_requests, follower_checkpoint, leader_checkpoint, total_write_time_millis]}
        match: {num_syncing_indices: 1, num_bootstrapping_indices: 0, num_paused_indices: 1, num_failed_indices: 0, num_shard_tasks: 1, num_index_tasks: 1, operations_written: 2, operations_read: 2, follower_checkpoint: 1, leader_checkpoint: 1, index_stats.stat-follower.operations_written: 2}

  - name: without rules the statistics of rules are zeros
    steps:
      - {do: GET /_plugins/_replication/autofollow_stats, on: follower, status: 200, match: {'': {num_success_start_replication: 0, num_failed_start_replication: 0, num_failed_leader_calls: 0, failed_indices: [], autofollow_stats: []}}}

  - name: a status tells how far behind it is, and whether the leader answers
    steps:
      - {do: GET /_plugins/_replication/stat-follower/_status, on: follower, within_seconds: 10, status: 200, match: {tandem.lag: {operations: 0, bytes: 0, seconds: 0.0}, tandem.leader: reachable}}

  - name: the task of a shard is listed
    steps:
      - {do: 'GET /_tasks?actions=*replication*&detailed=true&group_by=none', on: follower, status: 200, match: {tasks.0.type: persistent, tasks.0.action: 'cluster:indices/shards/replication[c]', tasks.0.description: 'replication:upstream:[stat-leader][0] -> [stat-follower][0]', tasks.0.cancellable: true}}

  - name: what runs is a part of what the cluster keeps
    steps:
      - do: GET /_cluster/state/metadata
        on: follower
        status: 200
        length: {metadata.persistent_tasks.tasks: 2}
        match:
          metadata.persistent_tasks.tasks.0.id: 'replication:index:stat-follower'
          metadata.persistent_tasks.tasks.0.task.cluster:indices/admin/replication.state: {state: MONITORING}
          metadata.persistent_tasks.tasks.1.id: 'replication:[stat-follower][0]'
          metadata.persistent_tasks.tasks.1.task.cluster:indices/shards/replication.state: {state: FOLLOWING}
          metadata.persistent_tasks.tasks.1.task.cluster:indices/shards/replication.params.follower_shard: '[stat-follower][0]'
        capture: {index: metadata.persistent_tasks.tasks.0.allocation_id, shard: metadata.persistent_tasks.tasks.1.allocation_id}
      - {do: 'GET /_tasks?parent_task_id=cluster:${index}&group_by=none', on: follower, status: 200, length: {tasks: 1}, match: {tasks.0.action: 'cluster:indices/admin/replication[c]', tasks.0.parent_task_id: 'cluster:${index}'}}
      - {do: 'GET /_cat/tasks?parent_task_id=cluster:${shard}&h=action,parent_task_id,type', on: follower, status: 200, raw: ['^cluster:indices/shards/replication\[c\] +cluster:[0-9]+ +persistent\n$']}

  - name: a copy tells which index it was made of
    steps:
      - {do: GET /stat-follower/_recovery, on: follower, status: 200, match: {stat-follower.shards.0.type: SNAPSHOT, stat-follower.shards.0.stage: DONE, stat-follower.shards.0.source.repository: replication-remote-repo-upstream, stat-follower.shards.0.source.snapshot: replication-remote-snapshot, stat-follower.shards.0.source.index: stat-leader}}

  - name: both sides have a pool, and that of the leader counts who has read
    steps:
      - {do: 'GET /_cat/thread_pool/replication_*?h=name,type,active,queue,queue_size,rejected,completed', status: 200, raw: ['^replication_follower scaling +0 +0 +-1 +0 +[0-9]+\n', '\nreplication_leader +fixed +[0-9]+ +0 +1000 +0 +[1-9]']}

  - name: statistics are read only, and take no parameters
    steps:
      - {do: POST /_plugins/_replication/leader_stats, body: {}, status: 405}
      - {do: GET /_plugins/_replication/follower_stats?verbose=true, on: follower, status: 400, error: {type: illegal_argument_exception, like: 'unrecognized parameter: \[verbose\]'}}

  - name: whoever cancels the task of an index pauses it, and that of a shard has it begin anew
    steps:
      - {do: 'GET /_cat/tasks?detailed&actions=*replication*&h=action,description', on: follower, status: 200, raw: ['cluster:indices/admin/replication\[c\] +replication:upstream:\[stat-leader/[^\]]+\] -> stat-follower']}
      - {do: 'POST /_tasks/_cancel?actions=cluster:indices/shards/replication*', on: follower, status: 200}
      - {do: PUT /stat-leader/_doc/3, body: {a: 1}, status: 201}
      - {do: GET /stat-follower/_doc/3, on: follower, within_seconds: 10, status: 200}
      - {do: GET /_plugins/_replication/stat-follower/_status, on: follower, status: 200, match: {status: SYNCING}}
      - {do: 'POST /_tasks/_cancel?actions=cluster:indices/admin/replication*', on: follower, status: 200}
      - {do: GET /_plugins/_replication/stat-follower/_status, on: follower, within_seconds: 5, status: 200, match: {status: PAUSED, reason: 'AutoPaused: Index replication task was cancelled by user'}}

  - name: a leader that nobody follows any more counts nothing
    steps:
      - {do: POST /_plugins/_replication/stat-follower/_stop, on: follower, body: {}, status: 200}
      - {do: GET /_plugins/_replication/leader_stats, within_seconds: 5, status: 200, match: {num_replicated_indices: 0, index_stats: {}}, length: {'': 9}}
