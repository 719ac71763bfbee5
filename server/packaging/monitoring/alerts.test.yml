# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
tests:
  - name: a lost leader raises one alert for the cluster, however many nodes and indices report it
    interval: 15s
    input_series:
      - {series: 'tandem_replication_leader_reachable{job="tandem-west",instance="a",index="x",leader_alias="east"}', values: 1 1 0x10}
      - {series: 'tandem_replication_leader_reachable{job="tandem-west",instance="b",index="y",leader_alias="east"}', values: 1 1 0x10}
      - {series: 'tandem_replication_follower_index_state{job="tandem-west",index="x",state="syncing"}', values: 1x12}
      - {series: 'tandem_replication_follower_index_state{job="tandem-west",index="x",state="paused"}', values: 0x12}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15s, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TandemLeaderUnreachable"}', value: 1}
  - name: a lost region pages once at the other, and warns once of its own nodes, whether or not the standby has taken over
    interval: 1m
    input_series:
      - {series: 'up{job="tandem-east",instance="a"}', values: 1 0x20}
      - {series: 'up{job="tandem-east",instance="b"}', values: 1 0x20}
      - {series: 'tandem_protection_state{job="tandem-west",state="unprotected"}', values: 0 1x20}
      - {series: 'tandem_replication_synchronous_state{job="tandem-west",index="x",follower_cluster="east",state="complete"}', values: 1 0x20}
      - {series: 'tandem_replication_synchronous_state{job="tandem-west",index="y",follower_cluster="east",state="complete"}', values: 1 0x20}
      - {series: 'tandem_protection_state{job="tandem-south",state="unprotected"}', values: 0 1x20}
      - {series: 'tandem_replication_leader_reachable{job="tandem-south",index="x",leader_alias="north"}', values: 1 0x20}
      - {series: 'tandem_replication_lag_seconds{job="tandem-south",index="x"}', values: 0+60x20}
      - {series: 'tandem_replication_lag_seconds{job="tandem-south",index="y"}', values: 0+60x20}
      - {series: 'tandem_replication_moment_age_seconds{job="tandem-south",group="standby"}', values: 0+60x20}
      - {series: 'tandem_replication_ready{job="tandem-south",group="standby"}', values: 1 0x20}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TandemNodeDown",job="tandem-east"}', value: 1}
          - {labels: '{alertname="TandemPairUnprotected",job="tandem-west"}', value: 1}
          - {labels: '{alertname="TandemLeaderUnreachable",job="tandem-south"}', value: 1}
  - name: followers outside a pair raise one alert for all their indices, and a single node its own
    interval: 1m
    input_series:
      - {series: 'up{job="tandem-east",instance="a"}', values: 1 0x20}
      - {series: 'up{job="tandem-east",instance="b"}', values: 1x21}
      - {series: 'tandem_replication_synchronous_state{job="tandem-east",index="x",follower_cluster="west",state="complete"}', values: 1 0x20}
      - {series: 'tandem_replication_synchronous_state{job="tandem-east",index="y",follower_cluster="west",state="complete"}', values: 1 0x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TandemNodeDown",instance="a"}', value: 1}
          - {labels: '{alertname="TandemFollowerNotSynchronous"}', value: 1}
  - name: a link that keeps dropping briefly hides no lag
    interval: 1m
    input_series:
      - {series: 'tandem_replication_leader_reachable{job="tandem-west",index="x",leader_alias="east"}', values: 1 0 1 0 1 0 1 0 1 0 1}
      - {series: 'tandem_replication_lag_seconds{job="tandem-west",index="x"}', values: 0+50x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TandemReplicationLag"}', value: 1}
  - name: two leaders raise an alert at once
    interval: 1m
    input_series:
      - {series: 'tandem_replication_two_leaders{job="tandem-west",instance="a"}', values: 0 2}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="TandemTwoLeaders"}', value: 1}
  - name: a pair raises the alert of its state
    interval: 1m
    input_series:
      - {series: 'tandem_protection_state{job="tandem-east",state="unprotected"}', values: 0 1x15}
      - {series: 'tandem_protection_state{job="tandem-north",state="unknown"}', values: 0 1x15}
      - {series: 'tandem_protection_state{job="tandem-south",state="protected"}', values: 1x16}
      - {series: 'tandem_replication_lead_heirs{job="tandem-south",group="standby"}', values: 1x16}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="TandemPairUnprotected"}', value: 1}
          - {labels: '{alertname="TandemPairNeedsAttention"}', value: 1}
  - name: a group that is not ready for ten minutes raises an alert
    interval: 1m
    input_series:
      - {series: 'tandem_replication_ready{job="tandem-west",leader_alias="east",group="shop"}', values: 1 0x15}
      - {series: 'tandem_replication_ready{job="tandem-west",leader_alias="east",group=""}', values: 1 0x15}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="TandemGroupNotReady"}', value: 1}
  - name: a red cluster, a full disk and a failed snapshot raise one alert each
    interval: 1m
    input_series:
      - {series: 'tandem_cluster_health{job="tandem-west",instance="a",status="red"}', values: 0 1x10}
      - {series: 'tandem_cluster_health{job="tandem-west",instance="b",status="red"}', values: 0 1x10}
      - {series: 'tandem_node_disk_available_bytes{job="tandem-west",node="a"}', values: 50 10x10}
      - {series: 'tandem_node_disk_size_bytes{job="tandem-west",node="a"}', values: 100x11}
      - {series: 'tandem_snapshot_last_success_timestamp_seconds{job="tandem-west",repository="r"}', values: 1x11}
      - {series: 'tandem_snapshot_last_failure_timestamp_seconds{job="tandem-west",repository="r"}', values: 0 60x10}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="TandemClusterRed"}', value: 1}
          - {labels: '{alertname="TandemDiskFilling"}', value: 1}
          - {labels: '{alertname="TandemSnapshotFailed"}', value: 1}
  - name: a slow disk and a stalled one raise one alert each
    interval: 1m
    input_series:
      - {series: 'tandem_node_disk_sync_seconds{job="tandem-west",node="a"}', values: 1x10}
      - {series: 'tandem_node_disk_sync_seconds{job="tandem-west",node="b"}', values: 0x10}
      - {series: 'tandem_node_disk_fault{job="tandem-west",node="a",fault="slow"}', values: 1x10}
      - {series: 'tandem_node_disk_fault{job="tandem-west",node="b",fault="stalled"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TandemDiskSlow"}', value: 1}
          - {labels: '{alertname="TandemDiskFailed"}', value: 1}
  - name: an archive that falls behind, loses its past, fails its check and then misses the next raises one alert each
    interval: 1m
    input_series:
      - {series: 'tandem_archive_problem{job="tandem-west",kind="archive_behind",severity="critical"}', values: _ 1x20}
      - {series: 'tandem_archive_problem{job="tandem-west",kind="archive_past_missing",severity="critical"}', values: _ 1x20}
      - {series: 'tandem_archive_problem{job="tandem-west",kind="archive_check_failed",severity="critical"}', values: _ 1x20}
      - {series: 'tandem_archive_problem{job="tandem-west",kind="archive_unchecked",severity="warning"}', values: _ 1x20}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TandemArchiveBehind"}', value: 1}
          - {labels: '{alertname="TandemArchiveNotRunning"}', value: 1}
          - {labels: '{alertname="TandemArchivePastMissing"}', value: 1}
          - {labels: '{alertname="TandemArchiveCheckFailed"}', value: 1}
          - {labels: '{alertname="TandemArchiveUnchecked"}', value: 1}
  - name: the repository of an archive needs no snapshots, and a shortened retention raises an alert
    interval: 4m
    input_series:
      - {series: 'tandem_snapshot_last_success_timestamp_seconds{job="tandem-west",repository="vault"}', values: 0x430}
      - {series: 'tandem_snapshot_last_success_timestamp_seconds{job="tandem-west",repository="daily"}', values: 0x430}
      - {series: 'tandem_archive_repository{job="tandem-west",repository="vault"}', values: 1x430}
      - {series: 'tandem_archive_problem{job="tandem-west",kind="archive_retention_shortened",severity="warning"}', values: 1x430}
    promql_expr_test:
      - expr: count by (alertname, repository) (ALERTS{alertstate="firing"})
        eval_time: 28h
        exp_samples:
          - {labels: '{alertname="TandemSnapshotOld",repository="daily"}', value: 1}
          - {labels: '{alertname="TandemArchiveRetentionShortened"}', value: 1}
