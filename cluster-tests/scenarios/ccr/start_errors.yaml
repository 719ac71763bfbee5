about: Starts that are refused, in the order of the checks.

needs_follower: true
indices: [begin-leader, begin-second]
follower_indices: [begin-follower, begin-exists]
settings: [cluster.remote.back.seeds]
follower_settings: [cluster.remote.upstream.seeds, cluster.remote.dead.seeds, plugins.replication.follower.block.start]

before:
  - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.upstream.seeds: ['${leader_seed}']}}, status: 200}
  - {do: PUT /begin-leader, body: {settings: {number_of_replicas: 0}}, status: 200}

scenarios:
  - name: a body is required and must be whole
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, status: 400, error: {type: parse_exception, reason: request body or source parameter is required}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, send_text: '{"leader_alias":"upstream"', status: 400, error: {type: unexpected_end_of_input_exception}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, foo: 1}, status: 400, error: {type: x_content_parse_exception, like: '^\[1:[0-9]+\] \[FollowIndexRequestParser\] unknown field \[foo\]'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: 5, leader_index: {}}, status: 400, error: {type: x_content_parse_exception}}
      - {do: HEAD /begin-follower, on: follower, status: 404}

  - name: leader alias and index are required
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {}, status: 400, error: {type: action_request_validation_exception, like: 'Mandatory params \[leader_alias, leader_index\] are missing for the request'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream}, status: 400, error: {type: action_request_validation_exception, like: 'Mandatory params \[leader_index\] are missing for the request'}}

  - name: both names must be names of indices
    steps:
      - {do: PUT /_plugins/_replication/begin-Follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: action_request_validation_exception, like: 'Value begin-Follower must be lowercase'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: 'begin*'}, status: 400, error: {type: action_request_validation_exception, like: 'Value begin\* must not contain the following characters \[ , ", \*, \\, <, \|, ,, >, /, \?\]'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: '_x'}, status: 400, error: {type: action_request_validation_exception, like: "Value _x must not start with '_' or '-' or '\\+'"}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: 'a#b'}, status: 400, error: {type: action_request_validation_exception, like: "Value a#b must not contain '#' or ':'"}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: .hidden}, status: 400, error: {type: action_request_validation_exception, like: "Value \\.hidden must not start with '\\.'"}}

  - name: roles come in pairs
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, use_roles: {leader_cluster_role: a}}, status: 400, error: {type: action_request_validation_exception, like: Need roles for leader_cluster_role and follower_cluster_role}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, send_text: '{"use_roles":{"other":"a"}}', status: 400, error: {type: x_content_parse_exception, reason: '[1:23] [FollowIndexRequestParser] failed to parse field [use_roles]', cause: x_content_parse_exception}, match: {error.root_cause.0.reason: '[1:15] [UseRolesParser] unknown field [other]'}}

  - name: the alias must be known
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: nosuch, leader_index: begin-leader}, status: 404, error: {type: no_such_remote_cluster_exception, reason: 'no such remote cluster: [nosuch]'}}

  - name: the leader must be reachable
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {cluster.remote.dead.seeds: ['127.0.0.1:1']}}, status: 200}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: dead, leader_index: begin-leader}, status: 500, error: {type: connect_transport_exception, reason: '[][127.0.0.1:1] connect_exception', cause: annotated_connect_exception}, match: {error.caused_by: {type: annotated_connect_exception, reason: 'Connection refused: /127.0.0.1:1', caused_by: {type: connect_exception, reason: Connection refused}}}}
      - {do: GET /_plugins/_replication/begin-follower/_status, on: follower, status: 200, match: {status: REPLICATION NOT IN PROGRESS}}

  - name: the leader index must exist
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-missing}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [begin-missing]'}}
      - {do: HEAD /begin-follower, on: follower, status: 404}

  - name: the follower index must not be there already
    steps:
      - {do: PUT /begin-exists, on: follower, status: 200}
      - {do: PUT /_plugins/_replication/begin-exists/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: illegal_argument_exception, reason: 'Cant use same index again for replication. Delete the index:begin-exists'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 200}
      - {do: GET /_plugins/_replication/begin-follower/_status, on: follower, within_seconds: 30, status: 200, match: {status: SYNCING}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: illegal_argument_exception, reason: 'Cant use same index again for replication. Delete the index:begin-follower'}}

  - name: settings must be known
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.nosuch: 1}}, status: 400, error: {type: settings_exception, like: '^unknown setting \[index\.nosuch\]'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.number_of_replicas: many}}, status: 400, error: {type: illegal_argument_exception}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.nosuch: 1, index.other: 1}}, status: 400, error: {type: settings_exception, like: '^unknown setting \[index\.nosuch\]'}, length: {error.suppressed: 1}, regex: {error.suppressed.0.reason: '^unknown setting \[index\.other\]'}}

  - name: files that settings name are not there
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.analysis.filter.s.type: synonym, index.analysis.filter.s.synonyms_path: no/such.txt}}, status: 404, error: {type: resource_not_found_exception, like: '^IOException while reading index\.analysis\.filter\.s\.synonyms_path: .*no/such\.txt$'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.data_path: /x}}, status: 400, error: {type: validation_exception, reason: 'Validation Failed: 1: path.shared_data must be set in order to use custom data paths;'}}
      - {do: HEAD /begin-follower, on: follower, status: 404}

  - name: an override may name another leader, and changes nothing with that
    steps:
      - {do: 'PUT /_plugins/_replication/begin-follower/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.plugins.replication.follower.leader_index: 'a:b'}}, status: 200, match: {'': {acknowledged: true}}}
      - {do: GET /_plugins/_replication/begin-follower/_status, on: follower, within_seconds: 10, status: 200, match: {status: SYNCING, leader_index: begin-leader}}
      - {do: PUT /begin-leader/_settings, body: {index: {priority: 6}}, status: 200}
      - {do: GET /begin-follower/_settings, on: follower, within_seconds: 5, status: 200, match: {begin-follower.settings.index.priority: '6', begin-follower.settings.index.plugins.replication.follower.leader_index: 'upstream:begin-leader'}}

  - name: unknown parameters, wrong methods and wrong types are refused
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start?foo=1, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: illegal_argument_exception, like: 'contains unrecognized parameter: \[foo\]'}}
      - {do: POST /_plugins/_replication/begin-follower/_start, on: follower, body: {}, status: 405, match: {error: 'Incorrect HTTP method for uri [/_plugins/_replication/begin-follower/_start] and method [POST], allowed: [PUT]', status: 405}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, send_text: x, headers: {Content-Type: text/plain}, status: 406}
      - {do: HEAD /begin-follower, on: follower, status: 404}

  - name: an alias of the leader is no index, and every primary must be there
    steps:
      - {do: POST /_aliases, body: {actions: [{add: {index: begin-leader, alias: begin-alias}}]}, status: 200}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-alias}, status: 404, error: {type: index_not_found_exception, reason: 'no such index [upstream:begin-alias]'}}
      - {do: 'PUT /begin-second?wait_for_active_shards=0', body: {settings: {number_of_replicas: 0, index.routing.allocation.require.zone: none-such}}, status: 200}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-second}, status: 400, error: {type: validation_exception, reason: 'Validation Failed: 1: Primary shards in the Index[upstream:begin-second] are not active;'}}

  - name: an operator may refuse new starts
    steps:
      - {do: PUT /_cluster/settings, on: follower, body: {persistent: {plugins.replication.follower.block.start: true}}, status: 200}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 403, error: {type: status_exception, reason: '[FORBIDDEN] Replication START block is set'}}

  - name: analyzers that the overrides make impossible are refused before anything is made
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {index.analysis.analyzer.a.type: custom, index.analysis.analyzer.a.tokenizer: none-such}}, status: 400, error: {type: illegal_argument_exception}}
      - {do: HEAD /begin-follower, on: follower, status: 404}

  - name: names may not be empty or too short to be one
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: ''}, status: 404, error: {type: index_not_found_exception, reason: 'no such index []'}}
      - {do: PUT /_plugins/_replication//_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: invalid_index_name_exception}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: '..'}, status: 400, error: {type: action_request_validation_exception, like: "must not be '\\.' or '\\.\\.'"}}

  - name: parameters that a start does not have, or cannot read, are refused
    steps:
      - {do: 'PUT /_plugins/_replication/begin-follower/_start?timeout=1s', on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: illegal_argument_exception, like: 'unrecognized parameter: \[timeout\]'}}
      - {do: 'PUT /_plugins/_replication/begin-follower/_start?wait_for_restore=maybe', on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 400, error: {type: illegal_argument_exception}}

  - name: overrides need their prefix, and change neither the shards nor where documents are
    steps:
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-leader, settings: {number_of_replicas: 0}}, status: 400, error: {type: settings_exception}}
      - {do: PUT /begin-second, body: {settings: {number_of_shards: 2, number_of_replicas: 0}}, status: 200}
      - {do: POST /begin-second/_bulk, lines: [{index: {_id: a}}, {}, {index: {_id: b}}, {}, {index: {_id: c}}, {}, {index: {_id: d}}, {}, {index: {_id: e}}, {}, {index: {_id: f}}, {}], status: 200, match: {errors: false}}
      - {do: 'PUT /_plugins/_replication/begin-follower/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: begin-second, settings: {index.number_of_shards: 3}}, status: 400, error: {type: illegal_argument_exception, reason: 'cannot modify setting [index.number_of_shards] on restore'}}
      - {do: PUT /_plugins/_replication/begin-follower/_start, on: follower, body: {leader_alias: upstream, leader_index: begin-second, settings: {index.number_of_routing_shards: 6}}, status: 400, error: {type: illegal_argument_exception}}
      - {do: 'PUT /_plugins/_replication/begin-follower/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: begin-second, use_roles: {leader_cluster_role: a, follower_cluster_role: b}, settings: {index.number_of_shards: 2}}, status: 200}
      - {do: GET /begin-follower/_settings, on: follower, status: 200, match: {begin-follower.settings.index.number_of_shards: '2'}, absent: [begin-follower.settings.index.number_of_routing_shards]}
      - {do: POST /begin-follower/_mget, on: follower, body: {ids: [a, b, c, d, e, f]}, within_seconds: 10, status: 200, match: {docs.0.found: true, docs.1.found: true, docs.2.found: true, docs.3.found: true, docs.4.found: true, docs.5.found: true}}

  - name: what a follower follows may be followed, but not in a circle
    steps:
      - {do: 'GET /_cat/nodes?format=json&h=ip,port', on: follower, status: 200, capture: {ip: 0.ip, port: 0.port}}
      - {do: PUT /_cluster/settings, body: {persistent: {cluster.remote.back.seeds: ['${ip}:${port}']}}, status: 200}
      - {do: 'PUT /_plugins/_replication/begin-follower/_start?wait_for_restore=true', on: follower, body: {leader_alias: upstream, leader_index: begin-leader}, status: 200}
      # The seed may be another node of the follower, which learns a little later that the shard has started.
      - {do: PUT /_plugins/_replication/begin-leader/_start, body: {leader_alias: back, leader_index: begin-follower}, within_seconds: 10, status: 400, error: {type: illegal_argument_exception, reason: Cannot Replicate a Replicated Index begin-follower}}
      - {do: 'PUT /_plugins/_replication/begin-second/_start?wait_for_restore=true', body: {leader_alias: back, leader_index: begin-follower}, status: 200}
      - {do: PUT /begin-leader/_doc/1, body: {a: 1}, status: 201}
      - {do: GET /begin-second/_doc/1, within_seconds: 30, status: 200}
      - {do: POST /_plugins/_replication/begin-second/_stop, body: {}, status: 200}
