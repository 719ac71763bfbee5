about: The first copy, made slowly enough to be looked at.

needs_follower: true
indices: [slow-leader]
settings: [plugins.replication.leader.allowed_followers]
follower_indices: [slow-follower]
follower_settings: [cluster.remote.upstream.seeds, indices.recovery.max_bytes_per_sec]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}'], indices.recovery.max_bytes_per_sec: 200b}}, status: 200}
  - {do: PUT /slow-leader, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /slow-leader/_doc/1, body: {a: 1}, status: 201}
  - {do: PUT /_plugins/_replication/slow-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: slow-leader}, status: 200}

scenarios:
  - name: a copy that is being made is shown, cannot be paused or read, and goes with a stop
    steps:
      - do: GET /_plugins/_replication/slow-follower/_status?verbose=true
        on: follower
        within_seconds: 10
        status: 200
        match: {status: BOOTSTRAPPING}
        absent: [syncing_details]
        keys: {bootstrap_details: [bytes_total, bytes_recovered, bytes_percent, files_total, files_recovered, files_percent, start_time, running_time], shard_replication_details.0: [shard_id, bootstrap_task_details], tandem.bootstrap: [bytes_per_second, seconds_left]}
      - {do: GET /_plugins/_replication/follower_stats, on: follower, status: 200, match: {num_bootstrapping_indices: 1, num_index_tasks: 1, num_shard_tasks: 0}}
      - {do: 'GET /_cat/recovery/slow-follower?h=type,repository,snapshot,bytes_per_second,time_left', on: follower, within_seconds: 10, status: 200, raw: ['^snapshot +replication-remote-repo-upstream +replication-remote-snapshot +[0-9.]+[kmg]?b ']}
      - {do: GET /metrics, on: follower, within_seconds: 10, status: 200, raw: ['tandem_replication_bootstrap_bytes\{index="slow-follower",leader_alias="upstream"\} [1-9]']}
      - {do: GET /slow-follower/_doc/1, on: follower, status: 503, error: {type: no_shard_available_action_exception}}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {indices.recovery.max_bytes_per_sec: 1b}}, status: 200}
      - {do: POST /_plugins/_replication/slow-follower/_pause, on: follower, status: 400, error: {type: illegal_argument_exception, reason: 'Index is in restore phase currently for index: slow-follower. You can pause after restore completes.'}}
      - {do: POST /_plugins/_replication/slow-follower/_stop, on: follower, body: {}, status: 200}
      - {do: HEAD /slow-follower, on: follower, within_seconds: 2, status: 404}

  - name: a copy that cannot be made has failed with its reason, leaves nothing, and is not in the way of a new one
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {plugins.replication.leader.allowed_followers: [nobody]}}, status: 200}
      - {do: GET /_plugins/_replication/slow-follower/_status, on: follower, within_seconds: 60, status: 200, match: {status: FAILED}, regex: {reason: 'is not among \[plugins.replication.leader.allowed_followers\]'}, keys: {'': [status, reason, leader_alias, leader_index, follower_index]}}
      - {do: HEAD /slow-follower, on: follower, status: 404}
      - {do: GET /_plugins/_replication/follower_stats, on: follower, status: 200, match: {num_failed_indices: 1}}
      - {do: POST /_plugins/_replication/slow-follower/_pause, on: follower, status: 500, error: {type: illegal_state_exception, reason: Cannot pause when in FAILED state}}
      - {do: POST /_plugins/_replication/slow-follower/_resume, on: follower, body: {}, status: 400, error: {type: resource_already_exists_exception, reason: Replication on Index slow-follower is already running}}
      - {do: PUT /_plugins/_replication/slow-follower/_update, on: follower, body: {}, status: 500, error: {type: illegal_state_exception, reason: Cannot update settings when in FAILED state}}
      - {do: PUT /_plugins/_replication/slow-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: slow-leader}, status: 403, error: {type: status_exception}}
      - {do: PUT /_cluster/settings, body: {persistent: {plugins.replication.leader.allowed_followers: null}}, status: 200}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {indices.recovery.max_bytes_per_sec: null}}, status: 200}
      - {do: PUT /_plugins/_replication/slow-follower/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: slow-leader}, status: 200}
      - {do: GET /slow-follower/_doc/1, on: follower, within_seconds: 10, status: 200}

  - name: the task of the index is listed during the bootstrap, and cancelling it pauses the index afterwards
    steps:
      - {do: 'GET /_tasks?actions=cluster:indices/*&group_by=none', on: follower, within_seconds: 3, status: 200, length: {tasks: 1}, match: {tasks.0.action: 'cluster:indices/admin/replication[c]'}}
      - {do: 'POST /_tasks/_cancel?actions=cluster:indices/admin/replication*', on: follower, status: 200}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {indices.recovery.max_bytes_per_sec: null}}, status: 200}
      - {do: GET /_plugins/_replication/slow-follower/_status, on: follower, within_seconds: 60, status: 200, match: {status: PAUSED, reason: 'AutoPaused: Index replication task was cancelled by user'}}
