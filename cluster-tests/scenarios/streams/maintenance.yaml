about: Blocks, cache clearing, upgrades, dangling indices and workload management.

indices: [streams-kept]

differences:
  - name: workload-plugin
    why: OpenSearch manages workload groups through a plugin, which the server that the scenarios were run against lacks.
  - name: segment-memory
    why: Tandem shows what it keeps in memory for segments, where OpenSearch always shows 0.

before:
  - {do: PUT /streams-kept, body: {settings: {number_of_replicas: 0}, mappings: {properties: {a: {type: text, fielddata: true}}}}, status: 200}
  - {do: PUT /streams-kept/_doc/1?refresh, body: {a: x}, status: 201}

scenarios:
  - name: a block holds until its setting is cleared
    steps:
      - {do: PUT /streams-kept/_block/write, status: 200}
      - {do: PUT /streams-kept/_block/write, status: 200, match: {'': {acknowledged: true, shards_acknowledged: false, indices: []}}}
      - {do: PUT /streams-kept/_doc/2, body: {}, status: 403, match: {error.type: cluster_block_exception}}
      - {do: PUT /streams-kept/_block/read, status: 200}
      - {do: GET /streams-kept/_doc/1, status: 403}
      - {do: PUT /streams-kept/_settings, body: {index.blocks.write: false, index.blocks.read: null}, status: 200}
      - {do: PUT /streams-kept/_doc/2, body: {}, status: 201}
      - {do: PUT /streams-kept/_block/some, status: 400, error: {type: illegal_argument_exception, reason: No block found with name some}}
      - {do: PUT /streams-kept/_block/read_only_allow_delete, status: 400, match: {error.type: action_request_validation_exception}}

  - name: only the named cache is cleared
    steps:
      - {do: POST /streams-kept/_search, body: {sort: [a]}, status: 200}
      - {do: POST /streams-kept/_search?request_cache=true, body: {size: 0, aggs: {n: {max: {field: _seq_no}}}}, status: 200}
      - {do: POST /streams-kept/_cache/clear?fields=other, status: 200, match: {'': {_shards: {total: 1, successful: 1, failed: 0}}}}
      - {do: GET /streams-kept/_stats?filter_path=_all.total.*.memory_size_in_bytes, status: 200, raw: ['"fielddata":\{"memory_size_in_bytes":[1-9]', '"request_cache":\{"memory_size_in_bytes":[1-9]']}
      - {do: POST /streams-kept/_cache/clear?fielddata=true&fields=a, status: 200}
      - {do: GET /streams-kept/_stats, within_seconds: 5, status: 200, match: {_all.total.fielddata.memory_size_in_bytes: 0}}
      - {do: POST /streams-kept/_cache/clear, status: 200}
      - {do: GET /streams-kept/_stats, within_seconds: 5, status: 200, match: {_all.total.request_cache.memory_size_in_bytes: 0}}

  - name: open columns are counted, and cleared if no cache is named
    steps:
      - {do: POST /streams-kept/_search, body: {sort: [_seq_no]}, status: 200}
      - {do: POST /streams-kept/_cache/clear?query=true, status: 200}
      - do: GET /streams-kept/_stats/segments
        differs: {name: segment-memory, opensearch: {status: 200}, tandem: {status: 200, raw: ['"memory_in_bytes":[1-9]', '"doc_values_memory_in_bytes":[1-9]']}}
      - {do: POST /streams-kept/_cache/clear, status: 200}
      - {do: GET /streams-kept/_stats/segments, within_seconds: 5, status: 200, match: {_all.total.segments.memory_in_bytes: 0}}

  - name: nothing needs an upgrade and no index dangles
    steps:
      - {do: POST /streams-kept/_upgrade, status: 200, match: {_shards.total: 1, upgraded_indices.streams-kept.upgrade_version: 3.1.0}}
      - {do: GET /streams-kept/_upgrade, status: 200, match: {indices.streams-kept.size_to_upgrade_in_bytes: 0}}
      - {do: GET /_dangling, status: 200, match: {_nodes.successful: 1, dangling_indices: []}}
      - {do: POST /_dangling/abc?accept_data_loss=true, status: 400, error: {type: illegal_argument_exception, reason: 'No dangling index found for UUID [abc]'}}

  - name: workload groups are stored, and searches count for the default one
    steps:
      - {do: GET /_wlm/stats, status: 200, raw: ['"DEFAULT_WORKLOAD_GROUP":\{"total_completions":\d+']}
      - {do: GET /_wlm/_local/stats/none, status: 200, match: {_nodes.failed: 1, _nodes.failures.0.caused_by.reason: WorkloadGroup with id none does not exist}}
      - {do: GET /_list/wlm_stats?v, status: 200, raw: ['^NODE_ID +\| WORKLOAD_GROUP_ID', 'No more pages available']}
      - {do: GET /_list/wlm_stats?sort=workload_group&order=DESC&format=json, status: 200, raw: ['"WORKLOAD_GROUP_ID":"DEFAULT_WORKLOAD_GROUP"']}
      - {do: GET /_list/wlm_stats?next_token=stale, status: 400, regex: {error: ^Pagination state has changed}}
      - do: PUT /_wlm/workload_group
        body: {name: streams-a, resiliency_mode: soft, resource_limits: {cpu: 0.75}}
        differs: {name: workload-plugin, opensearch: {status: 400}, tandem: {status: 200, match: {name: streams-a}}}
      - do: PUT /_wlm/workload_group
        body: {name: streams-b, resiliency_mode: soft, resource_limits: {cpu: 0.5}}
        differs: {name: workload-plugin, opensearch: {status: 400}, tandem: {status: 400, match: {error.reason: Total resource allocation for cpu will go above the max limit of 1.0.}}}
      - do: PUT /_wlm/workload_group/streams-a
        body: {resource_limits: {memory: 0.5}}
        differs: {name: workload-plugin, opensearch: {status: 400}, tandem: {status: 200}}
      - {do: GET /_wlm/workload_group, differs: {name: workload-plugin, opensearch: {status: 400}, tandem: {status: 200, match: {workload_groups.0.resource_limits: {cpu: 0.75, memory: 0.5}}}}}
      - {do: DELETE /_wlm/workload_group/streams-a, differs: {name: workload-plugin, opensearch: {status: 400}, tandem: {status: 200}}}
