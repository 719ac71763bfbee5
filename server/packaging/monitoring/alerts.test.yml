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
