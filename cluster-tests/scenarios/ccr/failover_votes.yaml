about: Who leads a replication group, and what automatic failover refuses. Failovers need a third cluster, and are process tests.

needs_follower: true
indices: [vot-a]
follower_indices: [vot-a]
follower_settings: [cluster.remote.upstream.seeds, plugins.replication.leader.may_hold_writes]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /vot-a, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: a load balancer is told where a group without failover is led
    steps:
      - {do: PUT /_plugins/_replication/_group/vot, on: follower, body: {leader_alias: upstream, pattern: vot-*}, status: 200}
      - {do: GET /_plugins/_replication/vot-a/_status, on: follower, within_seconds: 60, status: 200, match: {status: SYNCING}}
      - {do: GET /_plugins/_replication/_group/vot/_leader, status: 404, match: {group: vot, leads: false}}
      - {do: 'GET /_plugins/_replication/_group/vot/_leader?index=vot-a', within_seconds: 60, status: 200, match: {leads: true}}
      - {do: 'GET /_plugins/_replication/_group/vot/_leader?index=vot-a', on: follower, status: 503, match: {leads: false}, regex: {reason: is led by cluster}}
      - {do: GET /_plugins/_replication/_group/vot/_failover, on: follower, status: 200, match: {'': {mode: 'off'}}}
      - {do: DELETE /_plugins/_replication/_group/vot/_failover, on: follower, status: 200, match: {'': {acknowledged: true}}}
      - {do: POST /_plugins/_replication/_group/vot/_promote, on: follower, status: 200}
      - {do: HEAD /_plugins/_replication/_group/vot/_leader, on: follower, within_seconds: 60, status: 200}
      - {do: DELETE /_plugins/_replication/_group/vot, on: follower, status: 200}

  - name: a failover that cannot work is refused, and no group is made
    steps:
      - {do: PUT /_plugins/_replication/_group/vot, on: follower, body: {leader_alias: upstream, pattern: vot-*, failover: {mode: manual}}, status: 400, error: {type: illegal_argument_exception, reason: '[failover.mode] must be [automatic] or [observe]'}}
      - {do: PUT /_plugins/_replication/_group/vot/_failover, on: follower, body: {witnesses: [w]}, status: 404, error: {type: resource_not_found_exception, reason: 'replication group [vot] does not exist'}}
      - {do: GET /_plugins/_replication/_group/vot/_failover, on: follower, status: 404}
      - {do: GET /_plugins/_replication/_votes, on: follower, status: 200, match: {'': {votes: []}}}

  - name: a cluster without a standby is unprotected
    steps:
      - {do: GET /_plugins/_replication/_protection/_status, status: 200, match: {state: unprotected, data_loss.extent: all, failover.automatic: false, problems.0.kind: no_standby, events: []}, regex: {headline: has no standby}}
      - {do: 'GET /_plugins/_replication/_protection/_status?verbose=true', status: 400}
