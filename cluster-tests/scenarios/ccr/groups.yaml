about: Replication groups, whose indices are followed, paused, verified and promoted as one.

needs_follower: true
indices: [grp-a, grp-b, grp-c]
follower_indices: [grp-a, grp-b, grp-c]
follower_settings: [cluster.remote.upstream.seeds]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /grp-a, body: {settings: {number_of_replicas: 0}, aliases: {grp: {is_write_index: true}}}, status: 200}

scenarios:
  - name: a group is followed, paused, verified and promoted as one
    steps:
      - {do: PUT /grp-a/_doc/1, body: {n: 1}, status: 201}
      - {do: PUT /_plugins/_replication/_group/grp, on: follower, body: {leader_alias: upstream, pattern: grp-*}, status: 200, match: {'': {acknowledged: true}}}
      - {do: PUT /grp-b, body: {settings: {number_of_replicas: 0}}, status: 200}
      - {do: GET /_plugins/_replication/_group/grp/_status, on: follower, within_seconds: 60, status: 200, match: {status: SYNCING, role: follower, indices.grp-a.status: SYNCING, indices.grp-b.tandem.group.name: grp}, types: {tandem.group.common.at: string}}
      - {do: GET /_plugins/_replication/_group, on: follower, status: 200, match: {groups.0.name: grp, groups.0.indices: [grp-a, grp-b], groups.0.definition: {leader_alias: upstream, pattern: grp-*, settings: {}, apply_delay: 0s, synchronous: false, forward_writes: false}}}
      - {do: 'GET /_plugins/_replication/_group/grp/_moments?verbose=true', on: follower, status: 200, match: {moments.0.common: true, moments.0.indices.grp-a: [0]}}
      - {do: GET /_prometheus/metrics, on: follower, status: 200, raw: ['tandem_replication_moment_age_seconds\{group="grp"\} ']}
      - {do: POST /_plugins/_replication/grp-a/_pause, on: follower, status: 400, error: {type: illegal_argument_exception, like: '_group/grp/_pause'}}
      - {do: POST /_plugins/_replication/grp-a/_stop, on: follower, body: {}, status: 400, error: {type: illegal_argument_exception, like: '_group/grp/_promote'}}
      - {do: POST /_plugins/_replication/_bulk_stop, on: follower, body: {pattern: grp-*}, status: 400, error: {type: illegal_argument_exception, like: 'is in replication group \[grp\]'}}
      - {do: POST /_plugins/_replication/_promote, on: follower, body: {pattern: grp-*}, status: 200, match: {acknowledged: false, promoted: 0}}
      - {do: POST /_plugins/_replication/_group/grp/_pause, on: follower, body: {reason: maintenance}, status: 200}
      - {do: GET /_plugins/_replication/_group/grp/_status, on: follower, status: 200, match: {status: PAUSED, reason: maintenance, indices.grp-a.status: PAUSED, indices.grp-b.status: PAUSED}}
      - {do: PUT /grp-b/_doc/2, body: {n: 2}, status: 201}
      - {do: POST /_plugins/_replication/_group/grp/_resume, on: follower, status: 200, match: {'': {acknowledged: true}}}
      - {do: GET /_plugins/_replication/_group/grp/_verify, on: follower, status: 200, match: {equal: true, indices.grp-b.shards.0.follower_documents: 1}}
      - {do: 'POST /_plugins/_replication/_group/grp/_promote?dry_run=true', on: follower, status: 200, match: {dry_run: true, promoted: 0}, keys: {indices: [grp-a, grp-b]}}
      - {do: PUT /grp-a/_doc/3, on: follower, body: {n: 3}, status: 403}
      - {do: POST /_plugins/_replication/_group/grp/_promote, on: follower, status: 200, match: {acknowledged: true, promoted: 2}}
      - {do: PUT /grp/_doc/3, on: follower, body: {n: 3}, status: 201, match: {_index: grp-a}}
      - {do: GET /_plugins/_replication/_group/grp/_status, on: follower, status: 200, match: {status: LEADING, role: leader}}
      - {do: PUT /_plugins/_replication/_group/grp, on: follower, body: {leader_alias: upstream, pattern: grp-*}, status: 400, error: {type: illegal_argument_exception, like: was promoted here}}
      - {do: DELETE /_plugins/_replication/_group/grp, on: follower, status: 200}

  - name: what is wrong with a request is named, and nothing is changed
    steps:
      - {do: GET /_plugins/_replication/_group/none/_status, on: follower, status: 404, error: {type: resource_not_found_exception, reason: 'replication group [none] does not exist'}}
      - {do: PUT /_plugins/_replication/_group/grp, on: follower, body: {leader_alias: upstream}, status: 400, error: {type: action_request_validation_exception, like: Missing pattern}}
      - {do: PUT /_plugins/_replication/_group/grp, on: follower, body: {leader_alias: upstream, pattern: grp-*, delay: 1h}, status: 400, error: {type: x_content_parse_exception, like: 'unknown field \[delay\]'}}
      - {do: GET /_plugins/_replication/_group, on: follower, status: 200, match: {'': {groups: []}}}

  - name: a local index that shares no history with the leader's is retired
    steps:
      - {do: PUT /grp-a/_doc/own, on: follower, body: {n: 1}, status: 201}
      - {do: PUT /_plugins/_replication/_group/grp, on: follower, body: {leader_alias: upstream, pattern: grp-*}, status: 200, match: {retired: [grp-a]}}
      - {do: GET /grp-a/_doc/own, on: follower, within_seconds: 60, status: 404, match: {found: false}}
      - {do: GET /_plugins/_replication/_retired, on: follower, status: 200, match: {retired.0.index: grp-a, retired.0.group: grp}}
      - {do: POST /_plugins/_replication/_group/grp/_promote, on: follower, status: 200}
      - {do: DELETE /_plugins/_replication/_group/grp, on: follower, status: 200}
