about: What a follower does when its leader index is deleted, closed, opened or made anew, and when the connection goes.

needs_follower: true
indices: [event-leader, event-other]
follower_indices: [event-follower, event-second]
follower_settings: [cluster.remote.upstream.seeds, cluster.remote.spare.seeds, cluster.blocks.read_only, plugins.replication.replicate.delete_index]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /event-leader, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /event-leader/_doc/1, body: {a: 1}, status: 201}
  - {do: PUT /_plugins/_replication/event-follower/_start?wait_for_restore=true, on: follower, body: {leader_alias: upstream, leader_index: event-leader}, status: 200}
  - {do: GET /event-follower/_doc/1, on: follower, within_seconds: 30, status: 200}

scenarios:
  - name: a deleted leader pauses the follower, which keeps its documents
    steps:
      - {do: DELETE /event-leader, status: 200}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: PAUSED, reason: 'AutoPaused:  + [[event-follower][0] - org.opensearch.index.IndexNotFoundException - "no such index [event-leader]"], '}}
      - {do: GET /event-follower/_doc/1, on: follower, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [event-leader]'}}
      - {do: PUT /event-follower/_doc/2, on: follower, body: {}, status: 403, error: {type: cluster_block_exception}}

  - name: a leader that was made anew is not followed into the old copy, and force_resume makes a new one
    steps:
      - {do: DELETE /event-leader, status: 200}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: PAUSED}}
      - {do: PUT /event-leader, body: {settings: {number_of_replicas: 0}}, status: 200}
      - {do: PUT /event-leader/_doc/7, body: {a: 7}, status: 201}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 404, error: {type: resource_not_found_exception, reason: "Retention lease doesn't exist. Replication can't be resumed for event-follower. Use force_resume=true to restore from snapshot."}}
      - {do: GET /event-follower/_doc/1, on: follower, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {force_resume: true}, status: 200, match: {'': {acknowledged: true}}}
      - {do: GET /event-follower/_doc/7, on: follower, within_seconds: 30, status: 200}
      - {do: GET /event-follower/_doc/1, on: follower, status: 404}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING, reason: User initiated}}

  - name: a copy that is made anew has the shards that its leader has now
    steps:
      - {do: PUT /_plugins/_replication/event-follower/_update, on: follower, body: {index.number_of_shards: 1}, status: 200}
      - {do: DELETE /event-leader, status: 200}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: PAUSED}}
      - {do: PUT /event-leader, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {force_resume: true}, status: 200}
      - {do: GET /event-follower/_settings, on: follower, within_seconds: 30, status: 200, match: {event-follower.settings.index.number_of_shards: '2'}}

  - name: force_resume of a follower that lacks nothing is a resume
    steps:
      - {do: POST /_plugins/_replication/event-follower/_pause, on: follower, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {force_resume: true}, status: 200}
      - {do: GET /event-follower/_doc/1, on: follower, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {force_resume: true}, status: 400, error: {type: resource_already_exists_exception, reason: Replication on Index event-follower is already running}}

  - name: a closed leader pauses the follower, which is resumed when the leader is open again
    steps:
      - {do: POST /event-leader/_close, status: 200}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: PAUSED, reason: 'AutoPaused:  + [[event-follower][0] - org.opensearch.indices.IndexClosedException - "closed"], '}}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: PUT /_plugins/_replication/event-second/_start, on: follower, body: {leader_alias: upstream, leader_index: event-leader}, status: 400, error: {type: index_closed_exception, reason: closed}}
      - {do: POST /event-leader/_open, status: 200}
      - {do: PUT /event-leader/_doc/2, body: {a: 2}, within_seconds: 30, status: 201}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 200}
      - {do: GET /event-follower/_doc/2, on: follower, within_seconds: 30, status: 200}

  - name: a follower goes with its leader when that is wanted
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {plugins.replication.replicate.delete_index: true}}, status: 200}
      - {do: DELETE /event-leader, status: 200}
      - {do: GET /event-follower, on: follower, within_seconds: 30, status: 404}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, status: 200, match: {'': {status: REPLICATION NOT IN PROGRESS}}}

  - name: a connection that is removed pauses its followers, and they can be stopped
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: null}}, status: 200}
      - {do: PUT /event-leader/_doc/2, body: {a: 2}, status: 201}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 45, status: 200, match: {status: PAUSED, reason: 'AutoPaused:  + [[event-follower][0] - org.opensearch.transport.NoSuchRemoteClusterException - "no such remote cluster: [upstream]"], '}}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 404, error: {type: no_such_remote_cluster_exception, reason: 'no such remote cluster: [upstream]'}}
      - {do: POST /_plugins/_replication/event-follower/_stop, on: follower, body: {}, status: 200}
      - {do: PUT /event-follower/_doc/mine, on: follower, body: {a: 2}, status: 201}

  - name: a cluster that takes no changes takes none of replication
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.blocks.read_only: true}}, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_pause, on: follower, status: 403, error: {type: cluster_block_exception, reason: 'blocked by: [FORBIDDEN/6/cluster read-only (api)];'}}
      - {do: POST /_plugins/_replication/event-follower/_stop, on: follower, body: {}, status: 403, error: {type: cluster_block_exception}}
      - {do: PUT /_plugins/_replication/event-follower/_update, on: follower, body: {}, status: 403, error: {type: cluster_block_exception}}
      - {do: PUT /_plugins/_replication/event-second/_start, on: follower, body: {leader_alias: upstream, leader_index: event-leader}, status: 403, error: {type: cluster_block_exception, reason: 'blocked by: [FORBIDDEN/6/cluster read-only (api)];'}}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.blocks.read_only: null}}, status: 200}

  - name: a leader that cannot be reached is an error of the start
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.spare.seeds: ['127.0.0.1:1']}}, status: 200}
      - {do: PUT /_plugins/_replication/event-second/_start, on: follower, body: {leader_alias: spare, leader_index: event-leader}, status: 500, error: {type: connect_transport_exception}}

  - name: a leader that is not heard leaves its follower behind, which waits, answers, and cannot be resumed
    steps:
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING, tandem.leader: reachable}}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['127.0.0.1:1']}}, status: 200}
      - {do: PUT /event-leader/_doc/2, body: {a: 2}, status: 201}
      - {do: GET /_plugins/_replication/follower_stats, on: follower, within_seconds: 45, status: 200, regex: {failed_read_requests: '^[1-9]'}}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING, tandem.leader: unreachable}, regex: {tandem.lag.seconds: '^([1-9]|0\.0*[1-9])'}}
      - {do: GET /_remote/info, on: follower, status: 200, match: {upstream.connected: false, upstream.tandem.last_error.type: connect_transport_exception}}
      - {do: POST /_plugins/_replication/event-follower/_pause, on: follower, body: {reason: ''}, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 500, error: {type: connect_transport_exception}}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {force_resume: true}, status: 500, error: {type: connect_transport_exception}}
      - {do: 'GET /_plugins/_replication/event-follower/_status?verbose=true', on: follower, status: 200, match: {status: PAUSED, reason: ''}, absent: [shard_replication_details]}

  - name: a follower whose documents are blocked by more than being one is paused, and goes on when resumed
    steps:
      - {do: PUT /_plugins/_replication/event-follower/_update, on: follower, body: {index.blocks.write: true}, status: 200}
      - {do: GET /event-follower/_settings, on: follower, within_seconds: 10, status: 200, match: {event-follower.settings.index.blocks.write: 'true'}}
      - {do: PUT /event-leader/_doc/2, body: {a: 2}, status: 201}
      - {do: GET /_plugins/_replication/event-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: PAUSED}, regex: {reason: 'ClusterBlockException.*FORBIDDEN/8/index write'}}
      - {do: GET /event-follower/_doc/2, on: follower, status: 404}
      - {do: PUT /_plugins/_replication/event-follower/_update, on: follower, body: {}, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 200}
      - {do: GET /event-follower/_doc/2, on: follower, within_seconds: 30, status: 200}

  - name: a cluster that takes no changes takes no rules and no resume
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.blocks.read_only: true}}, status: 200}
      - {do: POST /_plugins/_replication/event-follower/_resume, on: follower, body: {}, status: 403, error: {type: cluster_block_exception}}
      - {do: POST /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: r, pattern: none-*}, status: 403, error: {type: cluster_block_exception}}
      - {do: DELETE /_plugins/_replication/_autofollow, on: follower, body: {leader_alias: upstream, name: r}, status: 403, error: {type: cluster_block_exception}}
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.blocks.read_only: null}}, status: 200}
