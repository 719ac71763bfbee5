# Prometheus rules for the series at /_prometheus/metrics. Every node reports its whole cluster, so the rules take the maximum or minimum
# over the nodes of a job: scrape each cluster as a job of its own, with a name that begins with `tandem`.
#
# A lost region pages once. No rule has a series for each index, and while the alert of a pair or of a silent leader covers a cluster, the
# rules for the effects on its replication stay quiet.
groups:
  - name: tandem
    rules:
      - alert: TandemNodeDown
        # A cluster of which no node answers has one alert, without an instance.
        expr: (up{job=~"tandem.*"} == 0 and on (job) up == 1) or max by (job) (up{job=~"tandem.*"}) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ with $labels.instance }}{{ . }} of {{ end }}{{ $labels.job }} does not answer."
          action: Run `tandem doctor` against another node.
      - alert: TandemNoClusterManager
        expr: max by (job) (tandem_cluster_has_manager) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no cluster manager, and refuses writes."
          action: "Start a majority of the nodes that may vote."
      - alert: TandemClusterRed
        expr: max by (job) (tandem_cluster_health{status="red"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} lacks a primary shard."
          action: "`GET /_cluster/allocation/explain` says why."
      - alert: TandemClusterYellow
        expr: max by (job) (tandem_cluster_health{status="yellow"}) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} lacks a replica."
          action: "`GET /_cluster/allocation/explain` says why."
      - alert: TandemDiskFilling
        expr: min by (job, node) (tandem_node_disk_available_bytes / tandem_node_disk_size_bytes) < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node }} of {{ $labels.job }} has {{ $value | humanizePercentage }} left."
          action: "Add space or delete indices before the flood stage blocks writes."
      - alert: TandemDiskSlow
        expr: max by (job, node) (tandem_node_disk_sync_seconds) and on (job, node) tandem_node_disk_fault{fault="slow"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A sync on the disk of {{ $labels.node }} of {{ $labels.job }} takes {{ $value | humanizeDuration }}."
          action: "Writes wait for it. Take other load off the disk, or replace it."
      - alert: TandemDiskFailed
        expr: max by (job, node, fault) (tandem_node_disk_fault{fault!="slow"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.node }} of {{ $labels.job }} is {{ $labels.fault }}."
          action: "Repair or replace the disk. The node returns by itself once it works."
      - alert: TandemOpenFiles
        expr: max by (job, node) (tandem_node_open_files / (tandem_node_open_files_limit > 0)) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.job }} is near its limit on open files."
          action: "Raise the hard limit of the process."
      - alert: TandemMemoryMaps
        expr: max by (job, node) (tandem_node_memory_maps / (tandem_node_memory_maps_limit > 0)) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.job }} is near its limit on memory maps."
          action: "Raise `vm.max_map_count` on its machine."
      - alert: TandemBreakerTripping
        expr: max by (job, node, breaker) (increase(tandem_node_breaker_tripped_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The breaker {{ $labels.breaker }} of {{ $labels.node }} of {{ $labels.job }} refuses requests."
          action: "Send smaller or fewer requests, or give the node more memory."
      - alert: TandemWritesFailing
        expr: max by (job, node) (increase(tandem_node_writes_total{status="5xx"}[5m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Writes through {{ $labels.node }} of {{ $labels.job }} fail."
          action: "Run `tandem doctor`."
      - alert: TandemSearchesSlow
        expr: max by (job, node) (rate(tandem_node_search_seconds_total[5m]) / rate(tandem_node_search_requests_total[5m])) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Searches through {{ $labels.node }} of {{ $labels.job }} take {{ $value | humanizeDuration }} on average."
          action: "The slow log names them. Set the threshold to what your users expect."
      - alert: TandemSnapshotFailed
        expr: max by (job, repository) (tandem_snapshot_last_failure_timestamp_seconds > tandem_snapshot_last_success_timestamp_seconds)
        labels: {severity: warning}
        annotations:
          summary: "The last snapshot of {{ $labels.job }} in {{ $labels.repository }} is not complete."
          action: "`GET /_snapshot/{{ $labels.repository }}/_all` has the reason."
      - alert: TandemSnapshotOld
        # Leave out the repositories that get no daily snapshot. One that holds only the archive is exempt.
        expr: >-
          time() - max by (job, repository) (tandem_snapshot_last_success_timestamp_seconds{repository!~"archive-source.*"}) > 26 * 3600
          unless on (job, repository)
          (tandem_archive_repository and on (job, repository) tandem_snapshot_last_success_timestamp_seconds == 0)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.repository }} of {{ $labels.job }} has no complete snapshot of the last day."
          action: "Check what takes the snapshots."
      - alert: TandemRepositoryUnreadable
        expr: max by (job, repository) (tandem_snapshot_repository_readable) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} cannot list {{ $labels.repository }}."
          action: "`POST /_snapshot/{{ $labels.repository }}/_verify` has the error."
      - alert: TandemArchiveBehind
        expr: max by (job) (tandem_archive_problem{kind="archive_behind",severity="critical"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The archive of {{ $labels.job }} lacks the latest writes."
          action: "`tandem archive status` gives the reason."
      - alert: TandemArchiveNotRunning
        # It also covers an archive that takes too long to store its first bases.
        expr: max by (job) (tandem_archive_problem{kind=~"archive_stopped|archive_behind"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} is stopped, is not written, or lacks an index."
          action: "`tandem archive status` gives the reason."
      - alert: TandemArchivePastMissing
        expr: max by (job) (tandem_archive_problem{kind="archive_past_missing"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The repository of the archive of {{ $labels.job }} lacks an earlier timeline."
          action: "`tandem doctor` names the timeline, and what to do."
      - alert: TandemArchiveRetentionShortened
        expr: max by (job) (tandem_archive_problem{kind="archive_retention_shortened"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The retention of the archive of {{ $labels.job }} was shortened, and older times expire within a day."
          action: "`tandem archive status` says when, and how to undo it."
      - alert: TandemArchiveCheckFailed
        expr: max by (job) (tandem_archive_problem{kind="archive_check_failed"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The last check of the archive of {{ $labels.job }} has failed."
          action: "`tandem doctor` names the shard or the object, and what to do."
      - alert: TandemArchiveUnchecked
        expr: max by (job) (tandem_archive_problem{kind="archive_unchecked"}) == 1
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} has missed its checks."
          action: "Run `tandem archive check`."
      - alert: TandemReplicationStopped
        expr: >-
          count by (job, state) (max by (job, index, state) (tandem_replication_follower_index_state{state=~"paused|failed"}) == 1)
          unless on (job) tandem_protection_state{state=~"unprotected|split_brain"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Follower indices of {{ $labels.job }} are {{ $labels.state }}: {{ $value }}."
          action: "`tandem replication status` gives the reason. Resume before the retention lease expires."
      - alert: TandemLeaderUnreachable
        expr: min by (job, leader_alias) (tandem_replication_leader_reachable) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} cannot reach its leader {{ $labels.leader_alias }}."
          action: "In a pair, `tandem dr status` says what to do. Otherwise `tandem replication promote --all --dry-run` shows the loss."
      - alert: TandemReplicationLag
        expr: >-
          max by (job) (tandem_replication_lag_seconds) > 60
          unless on (job) tandem_protection_state{state=~"unprotected|split_brain"} == 1
          unless on (job) ALERTS{alertname="TandemLeaderUnreachable",alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "An index in {{ $labels.job }} is {{ $value | humanizeDuration }} behind its leader."
          action: "`tandem replication status` names it. Check the link and the disks. Set the threshold to the loss that you can afford."
      - alert: TandemPushStopped
        expr: >-
          count by (job, target_alias) (max by (job, index, target_alias) (tandem_replication_push_state{state=~"paused|retrying"}) == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} does not push {{ $value }} of its indices to {{ $labels.target_alias }}, which falls behind."
          action: "`tandem doctor` names them, and `GET /_plugins/_replication/INDEX/_push` gives the reason."
      - alert: TandemAutoFollowFailed
        expr: max by (job, rule, leader_index, reason) (tandem_replication_autofollow_failed_index) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The rule {{ $labels.rule }} in {{ $labels.job }} cannot follow {{ $labels.leader_index }}: {{ $labels.reason }}."
          action: "`GET /_plugins/_replication/autofollow_stats` has the error."
      - alert: TandemRetentionLeaseAging
        # Half of the default lease period of 12 hours.
        expr: max by (job, follower_cluster) (tandem_replication_leader_lease_age_seconds) > 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.follower_cluster }} has not renewed a lease in {{ $labels.job }} for {{ $value | humanizeDuration }}."
          action: Resume the follower, or release its history with `_forget_follower`.
      - alert: TandemFollowerNotSynchronous
        expr: >-
          count by (job, follower_cluster) (max by (job, index, follower_cluster) (tandem_replication_synchronous_state{state="complete"}) == 0)
          unless on (job) tandem_protection_state{state=~"unprotected|split_brain"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} acknowledges writes to {{ $value }} of its indices without {{ $labels.follower_cluster }}."
          action: Losing the leader now loses writes. Run `tandem doctor` on the follower.
      - alert: TandemPairUnprotected
        expr: >-
          max by (job) (tandem_protection_state{state=~"unprotected|split_brain"}) == 1
          unless on (job) ALERTS{alertname="TandemLeaderUnreachable",alertstate="firing"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The pair of {{ $labels.job }} would lose data with one cluster, or refuses writes."
          action: "`tandem dr status` says why, and what to do."
      - alert: TandemPairNeedsAttention
        expr: max by (job) (tandem_protection_state{state=~"degraded|unknown"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The pair of {{ $labels.job }} is degraded, or its state is unknown."
          action: "`tandem dr status` says why, and what to do."
      - alert: TandemTwoLeaders
        expr: max by (job) (tandem_replication_two_leaders) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} and another cluster both take writes to the same indices."
          action: Point all writers at the promoted cluster. `tandem doctor` names it, and how the other rejoins.
      - alert: TandemGroupWithoutHeir
        # A pair has the alerts of its state instead. Its standby may be asynchronous on purpose.
        expr: max by (job, group) (tandem_replication_lead_heirs) < 2 unless on (job) tandem_protection_state
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No other cluster has every acknowledged write of the group {{ $labels.group }}."
          action: It fails over by itself only within `max_loss`. Bring its follower back.
      - alert: TandemGroupNotReady
        expr: >-
          max by (job, group) (tandem_replication_ready{group!=""}) == 0
          unless on (job) tandem_protection_state{state=~"unprotected|split_brain"} == 1
          unless on (job) ALERTS{alertname="TandemLeaderUnreachable",alertstate="firing"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "If the leader of {{ $labels.group }} were lost now, {{ $labels.job }} would lack something."
          action: "`tandem replication readiness` says what."
      - alert: TandemLeaderNotCovered
        # Remove this rule where only a part of the leader is meant to be protected.
        expr: max by (job, leader_alias, kind) (tandem_replication_readiness_problems{group="",kind=~"not_covered|definitions"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.leader_alias }} has indices or cluster metadata that {{ $labels.job }} lacks: {{ $labels.kind }}."
          action: "`tandem replication readiness` names them."
      - alert: TandemMomentAging
        expr: >-
          max by (job, group) (tandem_replication_moment_age_seconds) > 60
          unless on (job) tandem_protection_state{state=~"unprotected|split_brain"} == 1
          unless on (job) ALERTS{alertname="TandemLeaderUnreachable",alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The common checkpoint of {{ $labels.group }} in {{ $labels.job }} is {{ $value | humanizeDuration }} old."
          action: The group's `_status` names the indices that it waits for.
      - alert: TandemCertificateExpiring
        expr: min by (job, node, port) (tandem_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.port }} certificate of {{ $labels.node }} expires in {{ $value | humanizeDuration }}."
          action: Replace its files; the node loads them without a restart.
      - alert: TandemPlainTransport
        expr: max by (job) (tandem_tls_plain_transport) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The transport port of {{ $labels.job }} still takes connections without TLS."
          action: End dual mode.
