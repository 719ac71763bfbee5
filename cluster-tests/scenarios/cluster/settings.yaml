about: Settings of the whole cluster.

indices: [auto-a]
settings: [cluster.max_shards_per_node, search.max_buckets, action.auto_create_index, cluster.remote.elsewhere.seeds]

differences:
  - name: settings-that-are-a-list
    why: A list in the place of an object is a mistake of the client; OpenSearch answers it with a server error (500), and Tandem never does that for a mistake of the client.

scenarios:
  - name: settings are kept, persistent and transient apart, and come back as text
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.max_shards_per_node: 1500}, transient: {search.max_buckets: 20000}}, status: 200, match: {'': {acknowledged: true, persistent: {cluster: {max_shards_per_node: '1500'}}, transient: {search: {max_buckets: '20000'}}}}}
      - {do: GET /_cluster/settings, status: 200, keys: {'': [persistent, transient]}, match: {persistent.cluster.max_shards_per_node: '1500', transient.search.max_buckets: '20000'}}
      - {do: GET /_cluster/settings?flat_settings=true, status: 200, match: {'persistent.cluster\.max_shards_per_node': '1500', 'transient.search\.max_buckets': '20000'}}

  - name: the answer to a change holds that change only
    steps:
      - {do: PUT /_cluster/settings, body: {transient: {search.max_buckets: 20000}}, status: 200}
      - {do: PUT /_cluster/settings?flat_settings=true, body: {persistent: {cluster: {max_shards_per_node: 1600}}}, status: 200, match: {'': {acknowledged: true, persistent: {cluster.max_shards_per_node: '1600'}, transient: {}}}}

  - name: null takes a setting back, by name or by wildcard
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.max_shards_per_node: 1500}, transient: {search.max_buckets: 20000}}, status: 200}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.max_shards_per_node: null}, transient: {'search.*': null}}, status: 200, match: {'': {acknowledged: true, persistent: {}, transient: {}}}}
      - {do: GET /_cluster/settings, status: 200, absent: [persistent.cluster.max_shards_per_node, transient.search]}

  - name: defaults come when asked
    steps:
      - {do: GET /_cluster/settings?include_defaults=true, status: 200, keys: {'': [persistent, transient, defaults]}, match: {defaults.action.auto_create_index: 'true', defaults.cluster.max_shards_per_node: '1000'}}

  - name: an unknown setting is refused and nothing of the request is taken
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {nosuch.setting: 1, cluster.max_shards_per_node: 1500}}, status: 400, error: {type: settings_exception, reason: 'persistent setting [nosuch.setting], not recognized'}}
      - {do: PUT /_cluster/settings, body: {transient: {nosuch.setting: 1}}, status: 400, error: {type: settings_exception, reason: 'transient setting [nosuch.setting], not recognized'}}
      - {do: GET /_cluster/settings, status: 200, absent: [persistent.cluster.max_shards_per_node]}

  - name: a setting of the start cannot be changed later
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.name: x}}, status: 400, error: {type: settings_exception, reason: 'persistent setting [cluster.name], not dynamically updateable'}}
      - {do: PUT /_cluster/settings, body: {persistent: {http.port: '9'}}, status: 400, error: {type: settings_exception, reason: 'persistent setting [http.port], not dynamically updateable'}}

  - name: a bad value is refused
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.max_shards_per_node: x}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [x] for setting [cluster.max_shards_per_node]', cause: number_format_exception}}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.max_shards_per_node: 0}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [0] for setting [cluster.max_shards_per_node] must be >= 1'}}

  - name: there must be something to change
    steps:
      - {do: PUT /_cluster/settings, body: {}, status: 400, error: {type: action_request_validation_exception, reason: 'Validation Failed: 1: no settings to update;'}}
      - {do: PUT /_cluster/settings, status: 400, error: {type: parse_exception, reason: request body is required}}
      - do: PUT /_cluster/settings
        body: {persistent: []}
        types: {error.reason: string}
        differs:
          name: settings-that-are-a-list
          tandem: {status: 400}
          opensearch: {status: 500}
      - {do: PUT /_cluster/settings?foo=1, body: {persistent: {}}, status: 400, error: {type: illegal_argument_exception, reason: 'request [/_cluster/settings] contains unrecognized parameter: [foo]'}}

  - name: the seeds of a remote cluster are a list, and removed by null
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.remote.elsewhere.seeds: ['127.0.0.1:1']}}, status: 200, match: {persistent: {cluster: {remote: {elsewhere: {seeds: ['127.0.0.1:1']}}}}}}
      - {do: GET /_cluster/settings?flat_settings=true, status: 200, match: {'persistent.cluster\.remote\.elsewhere\.seeds': ['127.0.0.1:1']}}
      - {do: GET /_remote/info, status: 200, match: {elsewhere.connected: false, elsewhere.mode: sniff, elsewhere.seeds: ['127.0.0.1:1'], elsewhere.num_nodes_connected: 0}}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.remote.elsewhere.seeds: null}}, status: 200, match: {persistent: {}}}
      - {do: GET /_remote/info, status: 200, absent: [elsewhere]}

  - name: the seeds of a remote cluster have a host and a port
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.remote.elsewhere.seeds: [nohost]}}, status: 400, error: {type: illegal_argument_exception, reason: 'remote hosts need to be configured as [host:port], found [nohost] instead'}}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.remote.elsewhere.seeds: ['a:b']}}, status: 400, error: {type: illegal_argument_exception, reason: failed to parse port, cause: number_format_exception}}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.remote.elsewhere.sseds: ['a:1']}}, status: 400, error: {type: settings_exception, reason: 'persistent setting [cluster.remote.elsewhere.sseds], not recognized'}}

  - name: indices are not created by writes when that is off
    steps:
      - {do: PUT /_cluster/settings, body: {persistent: {action.auto_create_index: 'false'}}, status: 200}
      - {do: PUT /auto-a/_doc/1, body: {a: 1}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [auto-a]'}}
      - {do: POST /_bulk, lines: [{index: {_index: auto-a, _id: '1'}}, {a: 1}], status: 200, match: {errors: true, items.0.index.status: 404, items.0.index.error.type: index_not_found_exception}}
      - {do: HEAD /auto-a, status: 404}
      - {do: PUT /_cluster/settings, body: {persistent: {action.auto_create_index: null}}, status: 200}
      - {do: PUT /auto-a/_doc/1, body: {a: 1}, status: 201}

  - name: the default of a list is a list, also an empty one
    steps:
      - {do: 'GET /_cluster/settings?include_defaults=true', status: 200, types: {defaults.path.repo: array, defaults.path.data: array}, length: {defaults.node.roles: 4}, match: {defaults.cluster.routing.allocation.awareness.attributes: []}}
