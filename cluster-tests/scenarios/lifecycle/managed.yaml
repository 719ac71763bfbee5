about: Policies roll over, change and delete indices. The answers follow the documentation of OpenSearch's plugin.

indices: [ism-old, ism-000001, ism-000002, ism-a]
settings: [plugins.index_state_management.check_interval]

before:
  - {do: PUT /_cluster/settings, body: {persistent: {plugins.index_state_management.check_interval: 100ms}}, status: 200}

scenarios:
  - name: a template manages later indices, which roll over and are deleted
    steps:
      - {do: PUT /ism-old, status: 200}
      - do: PUT /_plugins/_ism/policies/logs
        body:
          policy:
            description: d
            default_state: hot
            ism_template: {index_patterns: [ism-*]}
            states:
              - {name: hot, actions: [{rollover: {min_doc_count: 2}}], transitions: [{state_name: gone, conditions: {min_rollover_age: 200ms}}]}
              - {name: gone, actions: [{delete: {}}]}
        status: 201
      - {do: PUT /ism-000001, body: {aliases: {lifecycle-write: {is_write_index: true}}}, status: 200}
      - {do: 'PUT /lifecycle-write/_doc/1?refresh', body: {}, status: 201}
      - do: GET /_plugins/_ism/explain/ism-*
        within_seconds: 20
        status: 200
        match:
          total_managed_indices: 1
          ism-old.enabled: null
          ism-old.tandem.matching_policy: logs
          ism-000001.step.step_status: condition_not_met
          ism-000001.info.conditions.min_doc_count: {condition: 2, current: 1}
      - {do: 'PUT /lifecycle-write/_doc/2?refresh', body: {}, status: 201}
      - {do: GET /ism-000001, within_seconds: 20, status: 404}
      - {do: GET /_plugins/_ism/explain, within_seconds: 20, status: 200, match: {total_managed_indices: 1, ism-000002.action.name: rollover}}
      - {do: POST /_plugins/_ism/remove/ism-*, status: 200, match: {updated_indices: 1, failed_indices.0.reason: This index does not have a policy to remove}}
      - {do: GET /_plugins/_ism/explain, status: 200, match: {? '' : {total_managed_indices: 0}}}
      - {do: DELETE /_plugins/_ism/policies/logs, status: 200}

  - name: an action that has used up its retries waits until it is retried
    steps:
      - {do: PUT /ism-000001, status: 200}
      - do: PUT /_plugins/_ism/policies/roll
        body: {policy: {description: d, default_state: hot, states: [{name: hot, actions: [{retry: {count: 2, delay: 10ms}, rollover: {}}]}]}}
        status: 201
      - {do: POST /_plugins/_ism/add/ism-000001, body: {policy_id: none}, status: 404}
      - {do: POST /_plugins/_ism/add/ism-000001, body: {policy_id: roll}, status: 200, match: {? '' : {updated_indices: 1, failures: false, failed_indices: []}}}
      - {do: DELETE /_plugins/_ism/policies/roll, status: 200}
      - do: POST /_plugins/_ism/explain
        body: {filter: {failed: true}}
        within_seconds: 20
        status: 200
        match: {ism-000001.enabled: false, ism-000001.action.consumed_retries: 2, ism-000001.info.message: 'Missing rollover_alias index setting [index=ism-000001]'}
      - {do: PUT /ism-000001/_alias/lifecycle-write, status: 200}
      - {do: PUT /ism-000001/_settings, body: {plugins.index_state_management.rollover_alias: lifecycle-write}, status: 200}
      - {do: POST /_plugins/_ism/retry/ism-000001, status: 200, match: {updated_indices: 1}}
      - do: GET /_plugins/_ism/explain/ism-000001
        within_seconds: 20
        status: 200
        match: {ism-000001.policy_completed: true, ism-000001.rolled_over_index_name: ism-000002}

  - name: an index keeps its copy of a policy until the policy is changed
    steps:
      - {do: PUT /ism-a, status: 200}
      - {do: PUT /_plugins/_ism/policies/edited, body: {policy: {description: d, default_state: a, states: [{name: a}]}}, status: 201, capture: {seq: _seq_no}}
      - {do: POST /_plugins/_ism/add/ism-a, body: {policy_id: edited}, status: 200}
      - do: 'PUT /_plugins/_ism/policies/edited?if_seq_no=${seq}&if_primary_term=1'
        body:
          policy:
            description: d
            default_state: a
            states:
              - name: a
                actions:
                  - replica_count: {number_of_replicas: 0}
                  - force_merge: {max_num_segments: 1}
                  - alias: {actions: [{add: {alias: lifecycle-warm}}]}
                  - allocation: {exclude: {box: hot}}
                  - close: {}
                  - open: {}
        status: 200
      - {do: GET /_plugins/_ism/explain/ism-a, within_seconds: 20, status: 200, match: {ism-a.policy_completed: true, ism-a.tandem.policy_outdated: true}}
      - {do: POST /_plugins/_ism/change_policy/ism-a, body: {policy_id: edited, state: ''}, status: 200, match: {updated_indices: 1}}
      - {do: GET /_plugins/_ism/explain/ism-a, within_seconds: 20, status: 200, match: {ism-a.policy_completed: true}, absent: [ism-a.tandem]}
      - do: GET /lifecycle-warm/_settings
        status: 200
        match: {ism-a.settings.index.number_of_replicas: '0', ism-a.settings.index.blocks.write: 'true', ism-a.settings.index.routing.allocation.exclude.box: hot}
      - {do: DELETE /_plugins/_ism/policies/edited, status: 200}

  - name: a deletion leaves time to remove the policy, which is added with the body that the Kubernetes operator sends
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {plugins.index_state_management.check_interval: null}}, status: 200}
      - {do: PUT /ism-a, status: 200}
      - {do: PUT /_plugins/_ism/policies/rash, body: {policy: {description: d, default_state: a, states: [{name: a, actions: [{timeout: 1ms, delete: {}}]}]}}, status: 201}
      - {do: POST /_plugins/_ism/add/ism-a, body: {policy_id: rash, state: '', include: null}, status: 200, match: {updated_indices: 1}}
      - {do: GET /_plugins/_ism/explain/ism-a, within_seconds: 20, status: 200, match: {ism-a.action.name: delete, ism-a.step.step_status: condition_not_met}}
      - {do: POST /_plugins/_ism/remove/ism-a, status: 200, match: {updated_indices: 1}}
      - {do: GET /ism-a, status: 200}
      - {do: DELETE /_plugins/_ism/policies/rash, status: 200}
