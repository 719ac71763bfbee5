about: A follower takes writes from its leader only.

needs_follower: true
indices: [guard-leader]
follower_indices: [guard-follower]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /guard-leader, body: {settings: {number_of_replicas: 0}}, status: 200}
  - {do: PUT /guard-leader/_doc/1, body: {n: 1}, status: 201}
  - {do: PUT /_plugins/_replication/guard-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: guard-leader}, status: 200}
  - {do: GET /_plugins/_replication/guard-follower/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING, syncing_details.follower_checkpoint: 0}}

scenarios:
  - name: writes of documents are blocked
    steps:
      - {do: PUT /guard-follower/_doc/2, on: follower, body: {n: 2}, status: 403, error: {type: cluster_block_exception, reason: 'index [guard-follower] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];'}}
      - {do: DELETE /guard-follower/_doc/1, on: follower, status: 403, error: {type: cluster_block_exception}}
      - {do: POST /guard-follower/_update/1, on: follower, body: {doc: {n: 3}}, status: 403, error: {type: cluster_block_exception}}
      - do: POST /guard-follower/_bulk
        on: follower
        lines: [{index: {_id: '2'}}, {n: 2}, {delete: {_id: '1'}}]
        status: 200
        match: {errors: true, items.0.index.status: 403, items.0.index.error.type: cluster_block_exception, items.0.index.error.reason: 'index [guard-follower] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];', items.1.delete.status: 403}
      - {do: GET /guard-follower/_doc/1, on: follower, status: 200, match: {_source: {n: 1}}}
      - {do: GET /guard-follower/_doc/2, on: follower, status: 404}

  - name: changes of the index are blocked
    steps:
      - {do: DELETE /guard-follower, on: follower, status: 403, error: {type: cluster_block_exception, reason: 'index [guard-follower] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];'}}
      - {do: PUT /guard-follower/_mapping, on: follower, body: {properties: {x: {type: long}}}, status: 403, error: {type: cluster_block_exception}}
      - {do: PUT /guard-follower/_settings, on: follower, body: {number_of_replicas: 1}, status: 403, error: {type: cluster_block_exception}}
      - {do: HEAD /guard-follower, on: follower, status: 200}

  - name: reads, refreshes and flushes are allowed
    steps:
      - {do: POST /guard-follower/_refresh, on: follower, status: 200}
      - {do: POST /guard-follower/_flush, on: follower, status: 200}
      - {do: GET /guard-follower/_search, on: follower, status: 200, match: {hits.total.value: 1}}
      - {do: GET /guard-follower/_count, on: follower, status: 200, match: {count: 1}}
      - {do: POST /guard-follower/_mget, on: follower, body: {ids: ['1']}, status: 200, match: {docs.0.found: true}}
      - {do: GET /guard-follower/_mapping, on: follower, status: 200}
      - {do: GET /guard-follower/_settings, on: follower, status: 200}

  - name: the block stays through a pause and goes with the stop
    steps:
      - {do: POST /_plugins/_replication/guard-follower/_pause, on: follower, status: 200}
      - {do: PUT /guard-follower/_doc/2, on: follower, body: {n: 2}, status: 403, error: {type: cluster_block_exception}}
      - {do: POST /_plugins/_replication/guard-follower/_stop, on: follower, body: {}, status: 200}
      - {do: PUT /guard-follower/_doc/2, on: follower, body: {n: 2}, status: 201}
      - {do: DELETE /guard-follower, on: follower, status: 200}

  - name: an index that follows is not opened, closed, merged, made again or given aliases
    steps:
      - {do: POST /guard-follower/_close, on: follower, status: 403, error: {type: cluster_block_exception}}
      - {do: POST /guard-follower/_open, on: follower, status: 403, error: {type: cluster_block_exception}}
      - {do: POST /guard-follower/_forcemerge, on: follower, status: 403, error: {type: cluster_block_exception}}
      - {do: 'POST /guard-follower/_forcemerge?only_expunge_deletes=true', on: follower, status: 200, match: {_shards.failed: 0}}
      - {do: PUT /guard-follower, on: follower, status: 403, error: {type: cluster_block_exception}}
      - {do: PUT /guard-follower/_settings, on: follower, body: {index.blocks.write: true}, status: 403, error: {type: cluster_block_exception}}
      - {do: POST /_aliases, on: follower, body: {actions: [{add: {index: guard-follower, alias: guard-alias}}]}, status: 403, error: {type: cluster_block_exception}}
      - {do: PUT /guard-follower/_create/5, on: follower, body: {}, status: 403, error: {type: cluster_block_exception}}

  - name: the block is in the state of the cluster, and what follows what
    steps:
      - {do: GET /_cluster/state/blocks, on: follower, status: 200, match: {blocks.indices.guard-follower.1000: {description: index read-only(cross-cluster-replication), retryable: false, levels: [write, metadata_write]}}}
      - {do: GET /_cluster/state/metadata, on: follower, status: 200, match: {metadata.replication_metadata.replication_details.guard-follower: {REPLICATION_LAST_KNOWN_OVERALL_STATE: RUNNING, connection_name: upstream}, metadata.persistent_tasks.tasks.0.id: 'replication:index:guard-follower'}}
      - {do: 'GET /_cat/plugins?h=component', on: follower, status: 200, raw: ['(^|\n)opensearch-cross-cluster-replication']}

  - name: what only looks is allowed
    steps:
      - {do: GET /guard-follower/_stats, on: follower, status: 200}
      - {do: GET /guard-follower/_segments, on: follower, status: 200}
      - {do: GET /guard-follower/_recovery, on: follower, status: 200}
      - {do: GET /guard-follower/_alias, on: follower, status: 200}
      - {do: GET /_cat/indices/guard-follower, on: follower, status: 200}
