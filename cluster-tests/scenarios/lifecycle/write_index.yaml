about: A policy takes no young document and no write from a data stream or a write alias.

indices: [ism-series-*]
settings: [plugins.index_state_management.check_interval]

before:
  - {do: PUT /_cluster/settings, body: {persistent: {plugins.index_state_management.check_interval: 100ms}}, status: 200}

scenarios:
  - name: the write index of a data stream is rolled over, and its age counts from then
    steps:
      - {do: PUT /_index_template/ism-stream, body: {index_patterns: [ism-stream], data_stream: {}}, status: 200}
      - do: PUT /_plugins/_ism/policies/by-age
        body:
          policy:
            description: d
            default_state: hot
            states:
              - {name: hot, transitions: [{state_name: gone, conditions: {min_index_age: 2s}}]}
              - {name: gone, actions: [{delete: {}}]}
        status: 201
      - {do: 'POST /ism-stream/_doc?refresh', body: {'@timestamp': 1}, status: 201}
      - {do: POST /_plugins/_ism/add/.ds-ism-stream-000001, body: {policy_id: by-age}, status: 200}
      - {do: GET /_data_stream/ism-stream, within_seconds: 20, status: 200, match: {data_streams.0.generation: 2}}
      - {do: GET /_plugins/_ism/explain/.ds-ism-stream-000001, within_seconds: 20, status: 200, match: {'\.ds-ism-stream-000001.state.name': hot}}
      - {do: GET /ism-stream/_count, status: 200, match: {count: 1}}
      - {do: GET /.ds-ism-stream-000001, within_seconds: 20, status: 404}
      - {do: DELETE /_data_stream/ism-stream, status: 200}
      - {do: DELETE /_index_template/ism-stream, status: 200}
      - {do: DELETE /_plugins/_ism/policies/by-age, status: 200}

  - name: the ages of a policy without a rollover count from a manual one
    steps:
      - do: PUT /_plugins/_ism/policies/by-age
        body:
          policy:
            description: d
            default_state: hot
            states:
              - name: hot
                transitions:
                  - {state_name: gone, conditions: {min_index_age: 3s}}
              - {name: gone, actions: [{delete: {}}]}
        status: 201
      - do: PUT /_plugins/_ism/policies/timer
        body:
          policy:
            description: d
            default_state: young
            states:
              - {name: young, transitions: [{state_name: old, conditions: {min_index_age: 3s}}]}
              - {name: old}
        status: 201
      - {do: PUT /ism-series-000001, body: {aliases: {ism-series: {is_write_index: true}}}, status: 200}
      - {do: POST /_plugins/_ism/add/ism-series-000001, body: {policy_id: timer}, status: 200}
      - {do: GET /_plugins/_ism/explain/ism-series-000001, within_seconds: 20, status: 200, match: {ism-series-000001.state.name: old}}
      - {do: POST /_plugins/_ism/remove/ism-series-000001, status: 200}
      - {do: POST /ism-series/_rollover, status: 200}
      - {do: POST /_plugins/_ism/add/ism-series-000001, body: {policy_id: by-age}, status: 200}
      - {do: GET /_plugins/_ism/explain/ism-series-000001, within_seconds: 20, status: 200, regex: {ism-series-000001.info.message: Evaluating transition}}
      - {do: GET /ism-series-000001, within_seconds: 20, status: 404}
      - {do: DELETE /_plugins/_ism/policies/by-age, status: 200}
      - {do: DELETE /_plugins/_ism/policies/timer, status: 200}

  - name: a write alias moves on before its index is blocked
    steps:
      - do: PUT /_plugins/_ism/policies/block
        body: {policy: {description: d, default_state: cold, states: [{name: cold, actions: [{read_only: {}}]}]}}
        status: 201
      - {do: PUT /ism-series-000001, body: {aliases: {ism-series: {}}, mappings: {properties: {k: {type: keyword}}}}, status: 200}
      - {do: 'PUT /ism-series/_doc/1?refresh', body: {k: a}, status: 201}
      - {do: POST /_plugins/_ism/add/ism-series-000001, body: {policy_id: block}, status: 200}
      - {do: GET /ism-series-000001/_settings, within_seconds: 20, status: 200, match: {ism-series-000001.settings.index.blocks.write: 'true'}}
      - {do: 'PUT /ism-series/_doc/2?refresh', body: {k: b}, status: 201, match: {_index: ism-series-000002}}
      - {do: GET /ism-series/_count, status: 200, match: {count: 2}}
      - {do: GET /ism-series-000002/_mapping, status: 200, match: {ism-series-000002.mappings.properties.k.type: keyword}}
      - {do: DELETE /_plugins/_ism/policies/block, status: 200}

  - name: an index that is full stays until the next one is
    steps:
      - do: PUT /_plugins/_ism/policies/by-size
        body:
          policy:
            description: d
            default_state: hot
            states:
              - {name: hot, transitions: [{state_name: gone, conditions: {min_doc_count: 1}}]}
              - {name: gone, actions: [{delete: {}}]}
        status: 201
      - {do: PUT /ism-series-000001, body: {aliases: {ism-series: {is_write_index: true}}}, status: 200}
      - {do: 'PUT /ism-series/_doc/1?refresh', body: {}, status: 201}
      - {do: POST /_plugins/_ism/add/ism-series-000001, body: {policy_id: by-size}, status: 200}
      - {do: GET /_plugins/_ism/explain/ism-series-000001, within_seconds: 20, status: 200, regex: {ism-series-000001.info.message: Pending rollover of the next index}}
      - {do: POST /ism-series/_rollover, status: 200}
      - {do: GET /ism-series-000001, within_seconds: 20, status: 404}
      - {do: DELETE /_plugins/_ism/policies/by-size, status: 200}

  - name: an index that cannot be rolled over waits until its write alias has moved
    steps:
      - do: PUT /_plugins/_ism/policies/shut
        body: {policy: {description: d, default_state: cold, states: [{name: cold, actions: [{close: {}}]}]}}
        status: 201
      - {do: PUT /ism-series-blue, body: {aliases: {ism-series: {is_write_index: true}}}, status: 200}
      - {do: POST /_plugins/_ism/add/ism-series-blue, body: {policy_id: shut}, status: 200}
      - {do: GET /_plugins/_ism/explain/ism-series-blue, within_seconds: 20, status: 200, regex: {ism-series-blue.info.message: Pending move of the write alias}}
      - {do: PUT /ism-series/_doc/1, body: {}, status: 201}
      - {do: POST /ism-series/_rollover/ism-series-green, status: 200}
      - {do: GET /ism-series-blue/_count, within_seconds: 20, status: 400}
      - {do: DELETE /_plugins/_ism/policies/shut, status: 200}
