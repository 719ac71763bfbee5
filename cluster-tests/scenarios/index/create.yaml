about: Creating an index with settings, mappings and aliases.

indices: [create-a, create-b]

differences:
  - name: mapping-that-is-a-list
    why: A list in the place of an object is a mistake of the client; OpenSearch answers it with a server error (500), and Tandem never does that for a mistake of the client.

scenarios:
  - name: an index without a body has the defaults
    steps:
      - {do: PUT /create-a, status: 200, match: {'': {acknowledged: true, shards_acknowledged: true, index: create-a}}}
      - do: GET /create-a
        status: 200
        keys: {'': [create-a], create-a: [aliases, mappings, settings], create-a.settings.index: [replication, number_of_shards, provided_name, creation_date, number_of_replicas, uuid, version]}
        match: {create-a.aliases: {}, create-a.mappings: {}, create-a.settings.index.number_of_shards: '1', create-a.settings.index.number_of_replicas: '1', create-a.settings.index.provided_name: create-a, create-a.settings.index.replication.type: DOCUMENT}
        regex: {create-a.settings.index.uuid: '^[A-Za-z0-9_-]{22}$', create-a.settings.index.creation_date: '^[0-9]{13}$', create-a.settings.index.version.created: '^[0-9]{9}$'}

  - name: settings may be written flat, nested, and with or without the prefix
    steps:
      - {do: PUT /create-a, body: {settings: {number_of_shards: 2, index.number_of_replicas: 0}}, status: 200}
      - {do: PUT /create-b, body: {settings: {index: {number_of_shards: '3', refresh_interval: 5s}, number_of_replicas: 0}}, status: 200}
      - {do: GET /create-a?flat_settings=true, status: 200, match: {'create-a.settings.index\.number_of_shards': '2', 'create-a.settings.index\.number_of_replicas': '0'}}
      - {do: GET /create-b, status: 200, match: {create-b.settings.index.number_of_shards: '3', create-b.settings.index.refresh_interval: 5s, create-b.settings.index.number_of_replicas: '0'}}

  - name: mappings come back as they were given
    steps:
      - do: PUT /create-a
        body:
          mappings:
            _meta: {owner: tests, list: [1, 2]}
            properties:
              title: {type: text, fields: {raw: {type: keyword, ignore_above: 100}}}
              tag: {type: keyword}
              day: {type: date, format: yyyy-MM-dd}
              author: {properties: {name: {type: text}, born: {type: integer}}}
        status: 200
      - do: GET /create-a
        status: 200
        match:
          create-a.mappings:
            _meta: {owner: tests, list: [1, 2]}
            properties:
              author: {properties: {born: {type: integer}, name: {type: text}}}
              day: {type: date, format: yyyy-MM-dd}
              tag: {type: keyword}
              title: {type: text, fields: {raw: {type: keyword, ignore_above: 100}}}

  - name: an index can be created once only
    steps:
      - {do: PUT /create-a, status: 200}
      - {do: GET /create-a, status: 200, capture: {uuid: create-a.settings.index.uuid}}
      - do: PUT /create-a
        status: 400
        error: {type: resource_already_exists_exception, reason: 'index [create-a/${uuid}] already exists'}
        match: {error.index: create-a, error.index_uuid: '${uuid}'}

  - name: an unknown setting is refused, with a hint where there is one
    steps:
      - do: PUT /create-a
        body: {settings: {nosuch: 1}}
        status: 400
        error: {type: settings_exception, reason: 'unknown setting [index.nosuch] please check that any required plugins are installed, or check the breaking changes documentation for removed settings'}
      - do: PUT /create-a
        body: {settings: {number_of_shard: 1}}
        status: 400
        error: {type: settings_exception, reason: 'unknown setting [index.number_of_shard] did you mean [index.number_of_shards]?'}
      - {do: HEAD /create-a, status: 404}

  - name: all that is wrong with settings is told, and data is where the server has it
    steps:
      - do: PUT /create-a
        body: {settings: {index.nosuch: 1, index.number_of_replicas: x, index.other: 1}}
        status: 400
        error: {type: settings_exception, like: '^unknown setting \[index\.nosuch\]'}
        length: {error.suppressed: 2, error.root_cause.0.suppressed: 2}
        match: {error.suppressed.0.type: illegal_argument_exception, error.suppressed.1.type: settings_exception}
      - {do: PUT /create-a, body: {settings: {index.data_path: /x}}, status: 400, error: {type: validation_exception, reason: 'Validation Failed: 1: path.shared_data must be set in order to use custom data paths;'}}

  - name: a setting with a bad value is refused
    steps:
      - {do: PUT /create-a, body: {settings: {number_of_shards: 0}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [0] for setting [index.number_of_shards] must be >= 1'}}
      - {do: PUT /create-a, body: {settings: {number_of_shards: 1025}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [1025] for setting [index.number_of_shards] must be <= 1024'}}
      - {do: PUT /create-a, body: {settings: {number_of_shards: many}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [many] for setting [index.number_of_shards]', cause: number_format_exception}}
      - {do: PUT /create-a, body: {settings: {number_of_replicas: -1}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [-1] for setting [index.number_of_replicas] must be >= 0'}}
      - {do: PUT /create-a, body: {settings: {refresh_interval: soon}}, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse setting [index.refresh_interval] with value [soon] as a time value: unit is missing or unrecognized'}}
      - {do: PUT /create-a, body: {settings: {refresh_interval: -5s}}, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse setting [index.refresh_interval] with value [-5s] as a time value: negative durations are not supported'}}
      - {do: PUT /create-a, body: {settings: {index: {max_result_window: 0}}}, status: 400, error: {type: illegal_argument_exception, reason: 'Failed to parse value [0] for setting [index.max_result_window] must be >= 1'}}
      - {do: HEAD /create-a, status: 404}

  - name: an unknown key in the body is refused
    steps:
      - {do: PUT /create-a, body: {setings: {}}, status: 400, error: {type: parse_exception, reason: 'unknown key [setings] for create index'}}

  - name: a faulty mapping is refused and no index is left
    steps:
      - {do: PUT /create-a, body: {mappings: {properties: {a: {type: nosuch}}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'Failed to parse mapping [_doc]: No handler for type [nosuch] declared on field [a]', cause: mapper_parsing_exception}}
      - {do: PUT /create-a, body: {mappings: {properties: {a: {type: text, foo: 1}}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'Failed to parse mapping [_doc]: unknown parameter [foo] on mapper [a] of type [text]'}}
      - {do: PUT /create-a, body: {mappings: {properties: {a: {}}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'Failed to parse mapping [_doc]: No type specified for field [a]'}}
      - {do: PUT /create-a, body: {mappings: {foo: {}}}, status: 400, error: {type: mapper_parsing_exception, reason: 'Failed to parse mapping [_doc]: Root mapping definition has unsupported parameters:  [foo : {}]'}}
      - {do: PUT /create-a, body: {mappings: {_doc: {properties: {a: {type: long}}}}}, status: 400, error: {type: illegal_argument_exception, reason: The mapping definition cannot be nested under a type}}
      - {do: HEAD /create-a, status: 404}

  - name: a list in the place of the mapping is refused
    steps:
      - do: PUT /create-a
        body: {mappings: []}
        types: {error.reason: string}
        differs:
          name: mapping-that-is-a-list
          tandem: {status: 400}
          opensearch: {status: 500}
      - {do: HEAD /create-a, status: 404}

  - name: a wait for copies that cannot come ends with the time-out
    steps:
      - {do: PUT /create-a?wait_for_active_shards=2&timeout=500ms, status: 200, match: {acknowledged: true, shards_acknowledged: false, index: create-a}}
      - {do: HEAD /create-a, status: 200}

  - name: a wait for more copies than the index would have creates nothing
    steps:
      - {do: PUT /create-a?wait_for_active_shards=3, status: 400, error: {type: illegal_argument_exception, reason: 'invalid wait_for_active_shards[3]: cannot be greater than number of shard copies [2]'}}
      - {do: PUT /create-a?wait_for_active_shards=3, body: {settings: {auto_expand_replicas: 0-1}}, status: 400}
      - {do: PUT /create-a, body: {settings: {write.wait_for_active_shards: 3}}, status: 400, error: {type: illegal_argument_exception}}
      - {do: HEAD /create-a, status: 404}
      - {do: PUT /create-a?wait_for_active_shards=2&timeout=2s, body: {settings: {auto_expand_replicas: 0-1}}, status: 200, match: {shards_acknowledged: false}}

  - name: bad parameters are refused
    steps:
      - {do: PUT /create-a?timeout=abc, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse setting [timeout] with value [abc] as a time value: unit is missing or unrecognized'}}
      - {do: PUT /create-a?timeout=10, status: 400, error: {type: illegal_argument_exception, reason: 'failed to parse setting [timeout] with value [10] as a time value: unit is missing or unrecognized'}}
      - {do: PUT /create-a?wait_for_active_shards=x, status: 400, error: {type: illegal_argument_exception, reason: 'cannot parse ActiveShardCount[x]', cause: number_format_exception}}
      - {do: PUT /create-a?foo=1, status: 400, error: {type: illegal_argument_exception, reason: 'request [/create-a] contains unrecognized parameter: [foo]'}}
      - {do: HEAD /create-a, status: 404}
