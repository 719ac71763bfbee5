about: The rollover of aliases.

indices: [streams-roll-*]

scenarios:
  - name: an alias moves with its filter once a condition is met
    steps:
      - {do: PUT /streams-roll-1, body: {aliases: {streams-w: {filter: {term: {a: 1}}}}}, status: 200}
      - do: POST /streams-w/_rollover
        body: {conditions: {max_docs: 1, max_age: 90m, max_size: 1b}}
        status: 200
        match: {'': {acknowledged: false, shards_acknowledged: false, old_index: streams-roll-1, new_index: streams-roll-000002, rolled_over: false, dry_run: false, conditions: {'[max_docs: 1]': false, '[max_age: 1.5h]': false, '[max_size: 1b]': false}}}
      - {do: POST /streams-w/_doc?refresh, body: {a: 1}, status: 201}
      - {do: POST /streams-w/_rollover?dry_run, body: {conditions: {max_size: 1b}}, status: 200, match: {rolled_over: false, dry_run: true, conditions: {'[max_size: 1b]': true}}}
      - {do: POST /streams-w/_rollover, body: {conditions: {max_docs: 1, max_age: 1d}, settings: {number_of_shards: 2}, mappings: {properties: {b: {type: ip}}}}, status: 200, match: {rolled_over: true, shards_acknowledged: true}}
      - {do: GET /_alias/streams-w, status: 200, match: {'': {streams-roll-000002: {aliases: {streams-w: {filter: {term: {a: 1}}}}}}}}
      - {do: GET /streams-w, status: 200, match: {streams-roll-000002.settings.index.number_of_shards: '2', streams-roll-000002.mappings.properties.b.type: ip}}
      - {do: GET /_cluster/state/metadata/streams-roll-1, status: 200, match: {metadata.indices.streams-roll-1.rollover_info.streams-w.met_conditions: {max_docs: 1}}}

  - name: an alias with a write index stays on the old one, and date math stays in the names
    steps:
      - {do: PUT /%3Cstreams-roll-%7Bnow%2Fd%7D-1%3E, body: {aliases: {streams-w: {is_write_index: true}}}, status: 200}
      - {do: POST /streams-w/_rollover, status: 200, regex: {new_index: '^streams-roll-\d{4}\.\d\d\.\d\d-000002$'}}
      - {do: GET /streams-w/_settings, status: 200, raw: ['<streams-roll-\{now/d\}-000002>']}
      - {do: POST /streams-w/_rollover/streams-roll-named, status: 200}
      - {do: GET /_alias/streams-w, status: 200, length: {'': 3}, match: {streams-roll-named.aliases.streams-w.is_write_index: true}}
      - {do: POST /streams-w/_doc, body: {}, status: 201, match: {_index: streams-roll-named}}
      - {do: POST /streams-w/_rollover, status: 400, error: {type: illegal_argument_exception, reason: 'index name [streams-roll-named] does not match pattern ''^.*-\d+$'''}}

  - name: mistakes change nothing
    steps:
      - {do: PUT /streams-roll-1, body: {aliases: {streams-w: {}, streams-r: {is_write_index: false}}}, status: 200}
      - {do: POST /streams-roll-1/_rollover, status: 400, error: {type: illegal_argument_exception, reason: 'rollover target is a [concrete index] but one of [alias,data_stream] was expected'}}
      - {do: POST /streams-none/_rollover, status: 400, error: {type: illegal_argument_exception, reason: 'rollover target [streams-none] does not exist'}}
      - {do: POST /streams-r/_rollover, status: 400, error: {type: illegal_argument_exception, reason: 'rollover target [streams-r] does not point to a write index'}}
      - {do: POST /streams-w/_rollover/streams-roll-1?dry_run, status: 400, match: {error.type: resource_already_exists_exception}}
      - {do: POST /streams-w/_rollover/streams-roll-A?dry_run, status: 400, match: {error.type: invalid_index_name_exception}}
      - {do: POST /streams-w/_rollover, send_text: '{"conditions":{"foo":1}}', status: 400, match: {error.reason: '[1:22] [rollover] failed to parse field [conditions]', error.caused_by.reason: '[1:16] [conditions] unknown field [foo]'}}
      - {do: POST /streams-w/_rollover, body: {mappings: {_doc: {}}}, status: 400, match: {error.caused_by.reason: The mapping definition cannot be nested under a type}}
      - {do: PUT /_index_template/streams-roll, body: {index_patterns: [streams-roll-*], template: {aliases: {streams-w: {}}}}, status: 200}
      - {do: POST /streams-w/_rollover, status: 400, error: {type: illegal_argument_exception, like: found duplicated alias}}
      - {do: DELETE /_index_template/streams-roll, status: 200}
      - {do: GET /streams-roll-*/_alias, status: 200, keys: {'': [streams-roll-1]}}
