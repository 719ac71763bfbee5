about: The action shrink, and transitions by the calendar. The answers follow the documentation of OpenSearch's plugin.

indices: [wide-a, wide-a-small]
settings: [plugins.index_state_management.check_interval]

before:
  - {do: PUT /_cluster/settings, body: {persistent: {plugins.index_state_management.check_interval: 100ms}}, status: 200}
  - {do: PUT /wide-a, body: {settings: {number_of_shards: 4, number_of_replicas: 0}, aliases: {wide-read: {}}}, status: 200}
  - {do: 'PUT /wide-a/_doc/1?refresh', body: {}, status: 201}

scenarios:
  - name: an index is shrunk to a factor of its shards, hands over its aliases and takes writes again
    steps:
      - do: PUT /_plugins/_ism/policies/shrinks
        body:
          policy:
            description: d
            default_state: a
            states:
              - name: a
                actions:
                  - shrink:
                      {num_new_shards: 3, target_index_name_template: {source: '{{ctx.index}}-small'}, aliases: [{wide-new: {}}], switch_aliases: true, force_unsafe: true}
        status: 201
      - {do: POST /_plugins/_ism/add/wide-a, body: {policy_id: shrinks}, status: 200}
      - {do: DELETE /_plugins/_ism/policies/shrinks, status: 200}
      - {do: GET /_plugins/_ism/explain/wide-a, within_seconds: 30, status: 200, match: {wide-a.policy_completed: true}}
      - do: GET /wide-read
        status: 200
        keys: {? '' : [wide-a-small], wide-a-small.aliases: [wide-new, wide-read]}
        match: {wide-a-small.settings.index.number_of_shards: '2'}
      - {do: 'PUT /wide-read/_doc/1', body: {}, status: 200}
      - {do: 'PUT /wide-a/_doc/2', body: {}, status: 201}

  - name: an index without replicas is not shrunk unless that is forced, and is left as it was
    steps:
      - do: PUT /_plugins/_ism/policies/shrinks
        body: {policy: {description: d, default_state: a, states: [{name: a, actions: [{shrink: {num_new_shards: 1, max_shard_size: 1gb}}]}]}}
        status: 400
        raw: [Exactly one option]
      - do: PUT /_plugins/_ism/policies/shrinks
        body: {policy: {description: d, default_state: a, states: [{name: a, actions: [{retry: {count: 0}, shrink: {percentage_of_source_shards: 0.5}}]}]}}
        status: 201
      - {do: POST /_plugins/_ism/add/wide-a, body: {policy_id: shrinks}, status: 200}
      - {do: DELETE /_plugins/_ism/policies/shrinks, status: 200}
      - {do: GET /_plugins/_ism/explain/wide-a, within_seconds: 30, status: 200, regex: {wide-a.info.message: force_unsafe}}
      - {do: 'PUT /wide-a/_doc/2', body: {}, status: 201}

  - name: a transition waits for its time in the calendar
    steps:
      - do: PUT /_plugins/_ism/policies/calendar
        body:
          policy: {description: d, default_state: a, states: [{name: a, transitions: [{state_name: a, conditions: {cron: {cron: {expression: '61 * * * *', timezone: UTC}}}}]}]}
        status: 400
      - do: PUT /_plugins/_ism/policies/calendar
        body:
          policy:
            description: d
            default_state: a
            states:
              - {name: a, transitions: [{state_name: b, conditions: {cron: {cron: {expression: '0 0 29 2 *', timezone: Europe/Berlin}}}}]}
              - {name: b}
        status: 201
      - {do: POST /_plugins/_ism/add/wide-a, body: {policy_id: calendar}, status: 200}
      - {do: DELETE /_plugins/_ism/policies/calendar, status: 200}
      - {do: GET /_plugins/_ism/explain/wide-a, within_seconds: 20, status: 200, match: {wide-a.state.name: a, wide-a.step.step_status: condition_not_met}}
