about: Data streams, from their template to their deletion.

indices: [streams-plain]

before:
  - {do: DELETE /_data_stream/streams-logs*, status: 200}
  - {do: PUT /_index_template/streams-logs, body: {index_patterns: [streams-logs*], data_stream: {}, template: {settings: {number_of_replicas: 0}}}, status: 200}

scenarios:
  - name: a write makes the stream, a rollover its next index, and its name means all of them
    steps:
      - {do: POST /streams-logs/_doc?refresh, body: {'@timestamp': 10000, n: 1}, status: 201, match: {_index: .ds-streams-logs-000001}}
      - {do: POST /streams-logs/_rollover, status: 200, match: {old_index: .ds-streams-logs-000001, new_index: .ds-streams-logs-000002, rolled_over: true}}
      - do: POST /streams-logs/_bulk?refresh
        lines: [{create: {_id: a}}, {'@timestamp': 20000, n: 2}, {index: {}}, {'@timestamp': 3000}]
        status: 200
        match: {items.0.create._index: .ds-streams-logs-000002, items.1.index.error.reason: only write ops with an op_type of create are allowed in data streams}
      - do: GET /_data_stream/streams-log*
        status: 200
        match: {data_streams.0.name: streams-logs, data_streams.0.generation: 2, data_streams.0.status: GREEN, data_streams.0.template: streams-logs, data_streams.0.timestamp_field: {name: '@timestamp'}, data_streams.0.indices.1.index_name: .ds-streams-logs-000002}
      - {do: GET /streams-logs/_count, status: 200, match: {count: 2}}
      - {do: GET /streams-log*/_count, status: 200, match: {count: 2}}
      - {do: GET /_data_stream/streams-logs/_stats, status: 200, match: {data_stream_count: 1, backing_indices: 2, _shards.successful: 2, data_streams.0.maximum_timestamp: 20000}}
      - do: GET /streams-logs
        status: 200
        match:
          \.ds-streams-logs-000001.data_stream: streams-logs
          \.ds-streams-logs-000001.settings.index.hidden: 'true'
          \.ds-streams-logs-000001.mappings: {_data_stream_timestamp: {enabled: true}, properties: {'@timestamp': {type: date}, n: {type: long}}}
      - {do: GET /_resolve/index/streams-log*, status: 200, match: {'': {indices: [], aliases: [], data_streams: [{name: streams-logs, backing_indices: [.ds-streams-logs-000001, .ds-streams-logs-000002], timestamp_field: '@timestamp'}]}}}
      - {do: GET /_resolve/index/.ds-streams-logs-000001, status: 200, match: {indices: [{name: .ds-streams-logs-000001, attributes: [hidden, open], data_stream: streams-logs}]}}
      - {do: PUT /streams-logs/_mapping?write_index_only=true, body: {properties: {w: {type: ip}}}, status: 200}
      - {do: GET /streams-logs/_mapping, status: 200, match: {\.ds-streams-logs-000002.mappings.properties.w.type: ip}, absent: [\.ds-streams-logs-000001.mappings.properties.w]}
      - {do: POST /.ds-streams-logs-000002/_update/a, body: {doc: {n: 3}}, status: 200}
      - {do: DELETE /.ds-streams-logs-000001, status: 200}
      - {do: GET /_data_stream/streams-logs, status: 200, length: {data_streams.0.indices: 1}}
      - {do: DELETE /_data_stream/streams-logs, status: 200}
      - {do: GET /.ds-streams-logs-000002, status: 404}
      - {do: GET /_data_stream/streams-logs, status: 404}
      - {do: DELETE /_index_template/streams-logs, status: 200}

  - name: a stream takes only new documents with one timestamp, and keeps its write index and its template
    steps:
      - {do: PUT /_index_template/streams-logs, body: {index_patterns: [streams-logs*], data_stream: {timestamp_field: {name: at.time}}}, status: 200}
      - {do: GET /_index_template/streams-logs, status: 200, match: {index_templates.0.index_template.data_stream: {timestamp_field: {name: at.time}}}}
      - {do: PUT /_data_stream/streams-logs, status: 200, match: {'': {acknowledged: true}}}
      - {do: PUT /_data_stream/streams-logs, status: 400, error: {type: resource_already_exists_exception, reason: 'data_stream [streams-logs] already exists'}}
      - {do: PUT /_data_stream/streams-none, status: 400, error: {type: illegal_argument_exception, reason: 'no matching index template found for data stream [streams-none]'}}
      - {do: PUT /_data_stream/streams-logsA, status: 400, error: {type: illegal_argument_exception, reason: 'data_stream [streams-logsA] must be lowercase'}}
      - {do: PUT /streams-logs-2, status: 400, error: {type: illegal_argument_exception, like: that creates data streams only}}
      - {do: POST /streams-logs/_doc, body: {at: {time: 1}}, status: 201}
      - {do: POST /streams-logs/_doc, body: {'@timestamp': 1}, status: 400, match: {error.caused_by.reason: "documents must contain a single-valued timestamp field 'at.time' of date type"}}
      - {do: POST /streams-logs/_doc, body: {at.time: [1, 2]}, status: 400, match: {error.type: mapper_parsing_exception}}
      - {do: PUT /streams-logs/_doc/1, body: {at.time: 1}, status: 400, error: {type: illegal_argument_exception, like: only write ops with an op_type of create}}
      - {do: POST /streams-logs/_doc?routing=r, body: {at.time: 1}, status: 400, error: {type: illegal_argument_exception, like: specifies a custom routing}}
      - {do: POST /.ds-streams-logs-000001/_doc, body: {at.time: 1}, status: 400, error: {type: illegal_argument_exception, like: op_type=create targeting backing indices is disallowed}}
      - {do: GET /streams-logs/_doc/1, status: 404, match: {error.type: index_not_found_exception}}
      - {do: DELETE /streams-logs, status: 404}
      - {do: POST /streams-logs/_close, status: 404}
      - {do: DELETE /.ds-streams-logs-000001, status: 400, error: {type: illegal_argument_exception, reason: 'index [.ds-streams-logs-000001] is the write index for data stream [streams-logs] and cannot be deleted'}}
      - {do: POST /.ds-streams-logs-000001/_close, status: 400, error: {type: illegal_argument_exception, reason: 'cannot close the following data stream write indices [.ds-streams-logs-000001]'}}
      - {do: PUT /.ds-streams-logs-000001/_alias/streams-alias, status: 400, error: {type: illegal_argument_exception, like: "don't support aliases"}}
      - {do: PUT /.ds-streams-logs-000002, status: 500, error: {type: illegal_state_exception, like: could create backing indices that conflict}}
      - {do: PUT /streams-plain, body: {aliases: {streams-logs: {}}}, status: 500, error: {type: illegal_state_exception, like: names need to be unique}}
      - {do: POST /streams-logs/_rollover/streams-other, status: 400, error: {type: illegal_argument_exception, reason: new index name may not be specified when rolling over a data stream}}
      - {do: DELETE /_index_template/streams-logs, status: 400, error: {type: illegal_argument_exception, reason: 'unable to remove composable templates [streams-logs] as they are in use by a data streams [streams-logs]'}}
      - {do: PUT /_index_template/streams-logs, body: {index_patterns: [streams-logs*]}, status: 400, error: {type: illegal_argument_exception, like: 'would cause data streams \[streams-logs\] to no longer match'}}
      - {do: DELETE /_data_stream/streams-logs*, status: 200}
      - {do: DELETE /_index_template/streams-logs, status: 200}
