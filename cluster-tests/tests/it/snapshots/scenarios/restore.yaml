about: Restoring snapshots. The node needs a `path.repo`.

indices: [snapshots-a, snapshots-copy]

differences:
  - name: backing-names
    why: Tandem tells the stream of a backing index from its name, so a renamed stream keeps the generation at the end.

before:
  - {do: PUT /_snapshot/snapshots-back, body: {type: fs, settings: {location: snapshots-restored}}, status: 200}
  - {do: DELETE /_snapshot/snapshots-back/*, status: 200}
  - {do: PUT /snapshots-a, body: {settings: {number_of_replicas: 0, refresh_interval: 7s}, aliases: {snapshots-alias: {is_write_index: true}}}, status: 200}
  - {do: PUT /snapshots-a/_doc/1, body: {n: 1}, status: 201}
  - {do: PUT /_snapshot/snapshots-back/s?wait_for_completion=true, body: {indices: snapshots-a, include_global_state: false}, status: 200}
  - {do: PUT /snapshots-a/_doc/2, body: {later: 2}, status: 201}

scenarios:
  - name: an index comes back under other names and with other settings
    steps:
      - do: POST /_snapshot/snapshots-back/s/_restore?wait_for_completion=true
        body: {rename_pattern: '(.+)-a', rename_replacement: '$1-copy', rename_alias_pattern: alias, rename_alias_replacement: other, index_settings: {max_result_window: 50}, ignore_index_settings: ['index.refresh*']}
        status: 200
        match: {'': {snapshot: {snapshot: s, indices: [snapshots-copy], shards: {total: 1, failed: 0, successful: 1}}}}
      - {do: GET /snapshots-copy, status: 200, keys: {snapshots-copy.aliases: [snapshots-other]}, match: {snapshots-copy.settings.index.max_result_window: '50', snapshots-copy.settings.index.provided_name: snapshots-a}, absent: [snapshots-copy.settings.index.refresh_interval]}
      - {do: GET /snapshots-other/_count, status: 200, match: {count: 1}}
      - {do: GET /snapshots-copy/_recovery, status: 200, match: {snapshots-copy.shards.0.type: SNAPSHOT, snapshots-copy.shards.0.source.snapshot: s, snapshots-copy.shards.0.source.index: snapshots-a, snapshots-copy.shards.0.index.size.percent: 100.0%}}
      - {do: 'GET /_cat/recovery/snapshots-copy?h=type,repository,snapshot', status: 200, text: "snapshot snapshots-back s\n"}
      - {do: PUT /snapshots-other/_doc/1, body: {n: 3}, status: 200, match: {_version: 2, _seq_no: 1}}

  - name: a closed index is replaced, and keeps its aliases if those of the snapshot are left out
    steps:
      - {do: POST /_snapshot/snapshots-back/s/_restore, status: 500, error: {type: snapshot_restore_exception, like: 'an open index with same name already exists'}}
      - {do: PUT /snapshots-a/_alias/snapshots-later, status: 200}
      - {do: POST /snapshots-a/_close, status: 200}
      - {do: POST /_snapshot/snapshots-back/s/_restore?wait_for_completion=true, body: {include_aliases: false}, status: 200, match: {snapshot.shards.successful: 1}}
      - {do: GET /snapshots-later/_count, status: 200, match: {count: 1}}
      - {do: GET /snapshots-a/_mapping, status: 200, keys: {snapshots-a.mappings.properties: [n]}}
      - {do: PUT /snapshots-a/_doc/2, body: {later: now a text}, status: 201}

  - name: a data stream comes back under another name
    steps:
      - {do: PUT /_index_template/snapshots-streams, body: {index_patterns: ['snapshots-stream*'], data_stream: {}, template: {settings: {number_of_replicas: 0}}}, status: 200}
      - {do: POST /snapshots-stream/_doc, body: {'@timestamp': 1}, status: 201}
      - {do: POST /snapshots-stream/_rollover, status: 200}
      - {do: PUT /_snapshot/snapshots-back/stream?wait_for_completion=true, body: {indices: snapshots-stream}, status: 200, match: {snapshot.data_streams: [snapshots-stream]}}
      - {do: POST /_snapshot/snapshots-back/stream/_restore?wait_for_completion=true, body: {indices: snapshots-stream, rename_pattern: '(.+)', rename_replacement: '$1-old'}, status: 200, match: {snapshot.shards.successful: 2}}
      - {do: GET /_data_stream/snapshots-stream-old, status: 200, match: {data_streams.0.generation: 2}, differs: {name: backing-names, opensearch: {match: {data_streams.0.indices.0.index_name: .ds-snapshots-stream-000001-old}}, tandem: {match: {data_streams.0.indices.0.index_name: .ds-snapshots-stream-old-000001}}}}
      - {do: GET /snapshots-stream-old/_count, status: 200, match: {count: 1}}
      - {do: DELETE /_data_stream/snapshots-stream*, status: 200}
      - {do: DELETE /_index_template/snapshots-streams, status: 200}

  - name: a bad restore is refused
    steps:
      - {do: POST /_snapshot/snapshots-back/no/_restore, status: 500, error: {type: snapshot_restore_exception, reason: '[snapshots-back:no] snapshot does not exist'}}
      - {do: POST /_snapshot/snapshots-back/s/_restore, body: {indices: no}, status: 404, match: {error.type: index_not_found_exception}}
      - {do: POST /_snapshot/snapshots-back/s/_restore, body: {rename_pattern: '(', rename_replacement: x}, status: 400, match: {error.type: pattern_syntax_exception}}
      - {do: POST /_snapshot/snapshots-back/s/_restore, body: {rename_pattern: '-a', rename_replacement: -A}, status: 400, match: {error.type: invalid_index_name_exception}}
      - {do: POST /_snapshot/snapshots-back/s/_restore, body: {rename_pattern: '-a', rename_replacement: -copy}, status: 500, error: {type: illegal_state_exception, like: 'has more than one write index'}}
      - {do: POST /_snapshot/snapshots-back/s/_restore, body: {rename_pattern: '-a', rename_replacement: -copy, index_settings: {number_of_shards: 2}}, status: 500, error: {type: snapshot_restore_exception, like: 'cannot modify UnmodifiableOnRestore setting \[index.number_of_shards\] on restore'}}
      - {do: HEAD /snapshots-copy, status: 404}
      - {do: POST /_snapshot/snapshots-back/s/_restore, body: {indices: no, ignore_unavailable: true}, status: 200, match: {snapshot.shards.total: 0}}
      - {do: DELETE /_snapshot/snapshots-back, status: 200}

  - name: newer clients say what becomes of write aliases
    steps:
      - do: POST /_snapshot/snapshots-back/s/_restore?wait_for_completion=true
        body: {rename_pattern: '(.+)-a', rename_replacement: '$1-copy', alias_write_index_policy: strip_write_index, attach_to_data_stream: false}
        status: 200
      - do: GET /_alias/snapshots-alias
        status: 200
        match: {snapshots-a.aliases.snapshots-alias.is_write_index: true, snapshots-copy.aliases.snapshots-alias.is_write_index: false}

  - name: a snapshot policy may be wrapped, and have nulls and unknown keys
    steps:
      - do: POST /_plugins/_sm/policies/wrapped
        body: {policy: {enabled: false, owner: x, deletion: null, snapshot_config: {repository: snapshots-back}, creation: {schedule: {cron: {expression: 0 1 * * *, timezone: UTC}}, time_limit: null}}}
        status: 201
        match: {sm_policy.enabled: false, sm_policy.snapshot_config.repository: snapshots-back}
      - {do: DELETE /_plugins/_sm/policies/wrapped, status: 200}
