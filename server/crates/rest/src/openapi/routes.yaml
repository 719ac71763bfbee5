# What the route list does not say: the types of parameters, the bodies and the statuses.
#
# A pattern is matched against "METHOD path", and `*` stands for any text. Types are written as in schemas.yaml.

# The parameters of each type. Any other parameter is a string.
parameters:
  boolean: >
    pretty human error_trace accept_data_loss accept_two_leaders active_only all_shards allow_no_indices allow_partial_pit_creation
    allow_partial_search_results analyze_wildcard ccs_minimize_roundtrips copy_settings create detailed doc_as_upsert dry_run explain
    fieldStatistics field_statistics fielddata file flat_settings flush forbid_closed_indices force full full_id help ignore_idle_threads
    ignore_throttled ignore_unavailable include_all top include_defaults include_disk_info include_named_queries_score include_segment_file_sizes
    include_unloaded_segments include_unmapped include_yes_decisions lenient local offsets only_ancient_segments only_expunge_deletes
    payloads phase_took positions preserve_existing pri primary_only query realtime request request_cache require_alias
    rest_total_hits_as_int retry_failed rewrite seq_no_primary_term show_policy termStatistics term_statistics track_scores ts typed_keys
    v verbose verbose_pipeline verify wait_for_completion wait_for_no_initializing_shards wait_for_no_relocating_shards wait_for_removal
    wait_for_restore wait_if_ongoing write_index_only include_remembered include_settled include_standbys replace
  integer: >
    batched_reduce_size from if_primary_term if_seq_no max_concurrent_searches max_concurrent_shard_requests max_docs max_num_segments
    order pre_filter_shard_size retry_on_conflict scroll_size size snapshots suggest_size terminate_after threads version
    wait_for_metadata_version
  number: min_score requests_per_second
  time: >
    answer_timeout cancel_after_time_interval cluster_manager_timeout drain_timeout interval keep_alive master_timeout scroll search_timeout
    task_execution_timeout timeout wait wait_for_checkpoint_timeout wait_for_timeout
  index: index indices
  field: _source_excludes _source_includes completion_fields df docvalue_fields fielddata_fields fields stored_fields suggest_field
  boolean|field: _source
  boolean|integer: track_total_hits
  integer|All: wait_for_active_shards
  integer|Auto: slices
  Operator: default_operator
  = b kb mb gb tb pb: bytes
  = d h m s ms micros nanos: time
  = json yaml cbor smile: format
  = open closed hidden none all: expand_wildcards
  = true false wait_for: refresh
  = abort proceed: conflicts
  = revoke keep: api_tokens
  = replicated: consistency
  = nodes parents none: group_by
  = green yellow red: health wait_for_status
  = cluster indices shards: level
  = index create: op_type
  = query_then_fetch dfs_query_then_fetch: search_type
  = missing popular always: suggest_mode
  = checkpoints: tandem
  = internal external external_gte: version_type
  = immediate urgent high normal low languid: wait_for_events
  = read write read_only read_only_allow_delete metadata: block
  = all http transport: cert_type

# Parameters that have another type on some routes.
exceptions:
  "*/_search*": {version: boolean}
  "*_by_query": {version: boolean, refresh: boolean}
  "*/_reindex": {refresh: boolean}
  "*/_mget": {refresh: boolean, consistency: = linearizable replicated}
  "GET /{index}/_*/{id}": {refresh: boolean, consistency: = linearizable replicated}
  "HEAD /{index}/_*/{id}": {refresh: boolean, consistency: = linearizable replicated}
  "*/_nodes*": {level: = node indices shards}
  "*/_cluster/health*": {level: = cluster indices shards awareness_attributes}
  "*/_list/wlm_stats*": {order: = asc desc, sort: = node_id workload_group}
  "*/_insights/*": {from: string}
  "*/_console/history": {from: string}
  "*/_saved_objects/*": {kind: = request search}

# The body of each route; the first pattern that matches counts. `?` marks an optional body, `lines of` NDJSON.
# Without a match PUT, POST and PATCH may have an object, and other methods have no body.
bodies:
  "HEAD *": none
  "PATCH *": Patch
  "PUT /_saved_objects/*": object
  "POST /_console/load": object
  "POST */_bulk": lines of BulkLine
  "PUT */_bulk": lines of BulkLine
  "*/_msearch": lines of MultiSearchLine
  "*/_msearch/template": lines of MultiSearchTemplateLine
  "*/_search": Search?
  "*/_count": WithQuery?
  "*/_validate/query": WithQuery?
  "*/_explain/{id}": WithQuery?
  "*/_field_caps": FieldCaps?
  "*/_rank_eval": RankEval
  "*/_search/template": SearchTemplate
  "*/_render/template*": SearchTemplate?
  "DELETE /_search/scroll*": ClearScroll?
  "* /_search/scroll*": Scroll?
  "DELETE /_search/point_in_time": DeletePointInTime
  "PUT /_search/pipeline/{id}": SearchPipeline
  "*/_analyze": Analyze
  "*/_mget": MultiGet
  "*termvectors*": object?
  "P* /{index}/_doc*": Document
  "P* /{index}/_create/{id}": Document
  "POST /{index}/_update/{id}": Update
  "*/_update_by_query": ByQuery?
  "*/_delete_by_query": ByQuery
  "POST /_reindex": Reindex
  "* /_scripts/painless/_execute": ExecuteScript
  "P* /_scripts/*": StoredScript
  "PUT /{index}": Index?
  "P* /{index}/_mapping*": Mapping
  "PUT */_settings": IndexSettings
  "POST /_aliases": AliasActions
  "P* */_alias*": Alias?
  "POST /_index_template/_simulate*": IndexTemplate?
  "P* /_index_template/{name}": IndexTemplate
  "P* /_component_template/{name}": ComponentTemplate
  "P* /_template/{name}": LegacyTemplate
  "*/_rollover*": Rollover?
  "*/{target}": Index?
  "PUT /_cluster/settings": UpdateClusterSettings
  "POST /_cluster/reroute": Reroute?
  "*/allocation/explain": ExplainAllocation?
  "PUT /_ingest/pipeline/{id}": Pipeline
  "* /_ingest/pipeline*/_simulate": SimulatePipeline
  "PUT */_ism/policies*": Policy
  "POST */_ism/add*": ManagedIndex
  "POST */_ism/change_policy*": ManagedIndex
  "P* /_wlm/workload_group*": WorkloadGroup
  "P* /_snapshot/{repository}": Repository
  "P* /_snapshot/{repository}/{snapshot}": Snapshot?
  "*/_archive/*/_restore": ArchiveRestore
  "*/_archive/*/_restore_documents": ArchiveRestoreDocuments
  "*/_retired/{id}/_restore": RestoreRetired?
  "*/_retired/_purge": PurgeRetired
  "*/_restore": Restore?
  "*/_clone/{target_snapshot}": Snapshot
  "*/_replication/{index}/_start": StartReplication
  "*/_replication/{index}/_pause": PauseReplication?
  "*/_replication/{index}/_resume": ResumeReplication?
  "*/_replication/{index}/_stop": object?
  "*/_replication/{index}/_update": UpdateReplication
  "*/_replication/_promote": Promote
  "PUT */_replication/{index}/_push": Push
  "*/_lost_writes*/_replay": ReplayLostWrites?
  "*/_lost_writes/{name}/_discard": DiscardLostWrites?
  "*/_push/*": none
  "*/_separate": none
  "POST /{index}/_changes": ReadChanges?
  "PUT /{index}/_changes/*": ChangesConsumer?
  "*/_migration/{alias}/_plan": Migration?
  "*/_migration/{alias}/_start": Migration?
  "*/_migration/{alias}/_compare": CompareSearches
  "*/_migration/{alias}/_cutover": Cutover?
  "*/_migration/{alias}/_rollback": Rollback?
  "*/_migration/{alias}/_finish": Finish?
  "PUT */_replication/_group/{name}": Group
  "*/_group/{name}/_plan": Group
  "POST */_replication/_protection": Protection
  "*/_protection/_failover": PairFailover?
  "*/_protection/_switchover": PairSwitchover?
  "POST */_protection/_maintenance": PairMaintenance
  "*/_protection/_remove": PairRemoval?
  "*/_group/{name}/_pause": PauseReplication?
  "*/_group/{name}/_resume": ResumeReplication?
  "*/_group/{name}/_promote": PromoteGroup?
  "PUT */_group/{name}/_alone_after": AloneAfter
  "PUT */_group/{name}/_failover": Failover
  "POST */_group/{name}/_rehearsal": Rehearsal?
  "PUT */_group/{name}/_rehearsal/_schedule": RehearsalSchedule
  "PUT */_archive": ArchiveStart
  "POST */_archive/_check": ArchiveCheck?
  "POST */_archive/_turn_on": ArchiveTurnOn?
  "POST */_replication/_autofollow": FollowRule
  "DELETE */_replication/_autofollow": FollowRuleName
  "POST */_replication/_autofollow/*": FollowRuleName
  "POST */_replication/_bulk_*": BulkReplication
  "PUT */api/internalusers/{name}": User
  "PUT */api/roles/{name}": Role
  "PUT */api/rolesmapping/{name}": RoleMapping
  "*/_refresh": none
  "*/_flush": none
  "*/_forcemerge": none
  "*/_open": none
  "*/_close": none
  "*/_cache/clear": none
  "*/_refresh_search_analyzers*": none
  "*/_block/{block}": none
  "*/_cancel": none
  "*/_rethrottle": none
  "*/_search/point_in_time": none

# The routes that can answer each status. 401 is added on a node with security, and 404 to routes that take `allow_no_indices`.
statuses:
  "200": ["*"]
  "201": ["P* /{index}/_doc*", "P* /{index}/_create/*", "POST /{index}/_update/*", "PUT */_ism/policies*", "POST */_sm/policies/{name}", "PUT /_saved_objects/*", "P* */_security/api/*"]
  "400": ["*"]
  "403": ["*"]
  "404": ["*{*", "P* *", "DELETE *", "*/_search*", "*/_analyze", "*/_render/*", "*/_scripts/*", "*/explain", "*/_ingest/pipeline", "*/_cat/snapshots", "*/pit_segments*", "*/_replication/*", "*/_ism/policies"]
  "405": ["*{*"]
  "406": ["*"]
  "408": ["*/_cluster/health*", "*_by_query", "*/_reindex"]
  "409": ["P* *", "DELETE *", "* /{index}/_*/{id}", "*termvectors", "*/_archive/*/_events"]
  "410": ["*/_changes"]
  "413": ["*"]
  "429": ["*"]
  "500": ["*"]
  "503": ["*"]
  "504": ["*"]
