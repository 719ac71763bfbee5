# The request bodies, in a shorthand that schema.rs turns into JSON Schema. They name the usual keys; the server may take more.
#
#   string integer number boolean object any    as in JSON Schema
#   time                                        a duration with its unit
#   index, field                                a string that names one; the console offers those that exist
#   Name                                        another schema
#   a|b                                         either
#   = a b c                                     one of these words
#   [a]                                         an array
#   {key: a, other!: b}                         an object; `!` marks a required key
#   {$name: a}, {$field: a}                     an object whose keys are any names, or fields
#   {$one: true, …}                             an object with exactly one key
#   {$or: a, …}                                 the object, or its short form

Error:
  error: string|ErrorCause
  status: integer|string
  message: string
ErrorCause: {type!: string, reason: any, root_cause: [ErrorCause], caused_by: ErrorCause}

All: = all
Auto: = auto
Operator: = and or
Order: = asc desc
Scalar: string|number|boolean
Fields: [field]
Indices: [index]
Queries: [Query]
Script: {$or: string, source: string, id: string, lang: = painless expression mustache, params: object}
Source: {$or: boolean|field|Fields, includes: Fields, excludes: Fields}
Patch: [{op!: = add remove replace move copy test, path!: string, from: string, value: any}]

# Documents

Document: {$field: any}
BulkTarget: {_index: index, _id: string, routing: string, pipeline: string, if_seq_no: integer, if_primary_term: integer, retry_on_conflict: integer}
BulkLine: {index: BulkTarget, create: BulkTarget, update: BulkTarget, delete: BulkTarget, doc: Document, $field: any}
Update: {doc: Document, script: Script, upsert: Document, doc_as_upsert: boolean, scripted_upsert: boolean, detect_noop: boolean, _source: Source}
MultiGet: {ids: [string], docs: [{_index: index, _id!: string, routing: string, _source: Source}]}
ByQuery: {query: Query, script: Script, max_docs: integer, conflicts: = abort proceed}
Reindex:
  source!: {index!: index|Indices, query: Query, size: integer, _source: Source, remote: {host!: string, username: string, password: string}}
  dest!: {index!: index, op_type: = index create, version_type: = internal external external_gte, pipeline: string, routing: string}
  script: Script
  max_docs: integer
  conflicts: = abort proceed

# Search

Search:
  query: Query
  size: integer
  from: integer
  sort: [Sort]
  aggs: Aggregations
  _source: Source
  fields: Fields
  docvalue_fields: Fields
  stored_fields: Fields
  script_fields: {$name: {script!: Script}}
  post_filter: Query
  highlight: {fields: {$field: {fragment_size: integer, number_of_fragments: integer}}, pre_tags: [string], post_tags: [string]}
  collapse: {field!: field, inner_hits: InnerHits}
  rescore: {window_size: integer, query!: {rescore_query!: Query, query_weight: number, rescore_query_weight: number}}
  suggest: {$name: {text: string, prefix: string, term: OfField, phrase: OfField, completion: OfField}}
  search_after: [Scalar]
  pit: {id!: string, keep_alive: time}
  slice: {id!: integer, max!: integer}
  track_total_hits: boolean|integer
  track_scores: boolean
  min_score: number
  terminate_after: integer
  timeout: time
  explain: boolean
  profile: boolean
  version: boolean
  seq_no_primary_term: boolean
Sort: {$or: field, $field: {$or: Order, order: Order, missing: Scalar, mode: = min max sum avg median, unmapped_type: FieldType}}
InnerHits: {name: string, size: integer, from: integer, sort: [Sort], _source: Source}
WithQuery: {query: Query}
MultiSearchLine: {index: index, preference: string, routing: string, query: Query, size: integer, from: integer, sort: [Sort], aggs: Aggregations}
MultiSearchTemplateLine: {index: index, id: string, source: string|object, params: object}
SearchTemplate: {id: string, source: string|object, params: object, explain: boolean, profile: boolean}
FieldCaps: {index_filter: Query}
RankEval:
  requests!: [{id!: string, request: WithQuery, ratings!: [{_index!: index, _id!: string, rating!: integer}]}]
  metric!: {$one: true, precision: {k: integer}, recall: {k: integer}, mean_reciprocal_rank: {k: integer}, dcg: {k: integer, normalize: boolean}}
Scroll: {scroll_id: string, scroll: time}
ClearScroll: {scroll_id: [string]}
DeletePointInTime: {pit_id!: [string]}
SearchPipeline: {description: string, request_processors: [object], response_processors: [object], phase_results_processors: [object]}
Analyze: {text!: string, analyzer: string, field: field, tokenizer: string, filter: [string], char_filter: [string], normalizer: string, explain: boolean}
StoredScript: {script!: {lang!: = painless expression mustache, source!: string}}
ExecuteScript: {script!: Script, context: = painless_test filter score, context_setup: {index: index, document: Document, query: Query}}

Query:
  $one: true
  match_all: {boost: number}
  match_none: {}
  match: {$field: {$or: Scalar, query!: Scalar, operator: Operator, fuzziness: string, minimum_should_match: string, analyzer: string, boost: number}}
  match_phrase: {$field: {$or: string, query!: string, slop: integer, analyzer: string}}
  match_phrase_prefix: {$field: {$or: string, query!: string, max_expansions: integer}}
  match_bool_prefix: {$field: string}
  multi_match: {query!: string, fields: Fields, type: = best_fields most_fields cross_fields phrase phrase_prefix bool_prefix, operator: Operator, tie_breaker: number}
  combined_fields: {query!: string, fields!: Fields, operator: Operator}
  query_string: {query!: string, default_field: field, fields: Fields, default_operator: Operator, analyze_wildcard: boolean, lenient: boolean}
  simple_query_string: {query!: string, fields: Fields, default_operator: Operator}
  term: {$field: TermValue}
  terms: {$field: [Scalar]}
  terms_set: {$field: {terms!: [string], minimum_should_match_field: field, minimum_should_match_script: Script}}
  range: {$field: {gte: Scalar, gt: Scalar, lte: Scalar, lt: Scalar, format: string, time_zone: string, relation: = intersects contains within}}
  exists: {field!: field}
  ids: {values!: [string]}
  prefix: {$field: TermValue}
  wildcard: {$field: TermValue}
  regexp: {$field: TermValue}
  fuzzy: {$field: {$or: string, value!: string, fuzziness: string, prefix_length: integer}}
  bool: {must: Queries, filter: Queries, should: Queries, must_not: Queries, minimum_should_match: integer|string, boost: number}
  boosting: {positive!: Query, negative!: Query, negative_boost!: number}
  constant_score: {filter!: Query, boost: number}
  dis_max: {queries!: Queries, tie_breaker: number}
  function_score:
    query: Query
    functions: [{filter: Query, weight: number, random_score: {}, field_value_factor: {field!: field, factor: number, missing: number}, script_score: {script!: Script}}]
    score_mode: = multiply sum avg first max min
    boost_mode: = multiply replace sum avg max min
  script: {script!: Script}
  script_score: {query!: Query, script!: Script, min_score: number}
  nested: {path!: field, query!: Query, score_mode: = avg max min sum none, inner_hits: InnerHits}
  has_child: {type!: string, query!: Query, inner_hits: InnerHits}
  has_parent: {parent_type!: string, query!: Query, inner_hits: InnerHits}
  parent_id: {type!: string, id!: string}
  knn: {$field: {vector!: [number], k: integer, filter: Query}}
  hybrid: {queries!: Queries}
  more_like_this: {like!: string, fields: Fields, min_term_freq: integer, min_doc_freq: integer}
  percolate: {field!: field, document: Document}
  rank_feature: {field!: field, boost: number}
  distance_feature: {field!: field, origin!: string, pivot!: string}
  geo_distance: {distance!: string, $field: Point}
  geo_bounding_box: {$field: {top_left!: Point, bottom_right!: Point}}
  geo_shape: {$field: {shape: object, relation: = intersects disjoint within contains}}
  intervals: {$field: {match: {query!: string, max_gaps: integer, ordered: boolean}}}
  span_term: {$field: string}
  span_near: {clauses!: Queries, slop: integer, in_order: boolean}
TermValue: {$or: Scalar, value!: Scalar, case_insensitive: boolean, boost: number}
Point: {$or: string, lat!: number, lon!: number}

Aggregations: {$name: Aggregation}
Aggregation:
  aggs: Aggregations
  terms: {field: field, size: integer, order: {$name: Order}, min_doc_count: integer, missing: Scalar, include: string, exclude: string}
  multi_terms: {terms!: [OfField], size: integer}
  rare_terms: {field!: field, max_doc_count: integer}
  significant_terms: {field!: field, size: integer}
  composite: {sources!: [{$name: {$one: true, terms: OfField, histogram: Histogram, date_histogram: DateHistogram}}], size: integer, after: object}
  histogram: Histogram
  date_histogram: DateHistogram
  auto_date_histogram: {field!: field, buckets: integer}
  range: Ranges
  date_range: Ranges
  ip_range: Ranges
  filter: Query
  filters: {filters!: {$name: Query}, other_bucket: boolean}
  missing: OfField
  global: {}
  nested: {path!: field}
  reverse_nested: {path: field}
  sampler: {shard_size: integer}
  geohash_grid: {field!: field, precision: integer}
  geotile_grid: {field!: field, precision: integer}
  avg: Metric
  sum: Metric
  min: Metric
  max: Metric
  stats: Metric
  extended_stats: Metric
  value_count: Metric
  cardinality: Metric
  median_absolute_deviation: Metric
  percentiles: {field!: field, percents: [number]}
  percentile_ranks: {field!: field, values!: [number]}
  weighted_avg: {value!: OfField, weight!: OfField}
  geo_bounds: OfField
  geo_centroid: OfField
  top_hits: {size: integer, sort: [Sort], _source: Source}
  avg_bucket: OfBuckets
  sum_bucket: OfBuckets
  min_bucket: OfBuckets
  max_bucket: OfBuckets
  stats_bucket: OfBuckets
  cumulative_sum: OfBuckets
  derivative: OfBuckets
  moving_fn: {buckets_path!: string, window!: integer, script!: string}
  bucket_script: {buckets_path!: {$name: string}, script!: Script}
  bucket_selector: {buckets_path!: {$name: string}, script!: Script}
  bucket_sort: {sort: [Sort], from: integer, size: integer}
OfField: {field!: field}
OfBuckets: {buckets_path!: string}
Metric: {field: field, missing: Scalar, script: Script}
Ranges: {field!: field, ranges!: [{from: Scalar, to: Scalar, key: string}], keyed: boolean}
Histogram: {field!: field, interval!: number, min_doc_count: integer}
DateHistogram: {field!: field, calendar_interval: = minute hour day week month quarter year, fixed_interval: time, format: string, time_zone: string, min_doc_count: integer}

# Indices. IndexSettings and ClusterSettings come from the catalogue of settings.

Index: {settings: IndexSettings, mappings: Mapping, aliases: {$name: Alias}}
Mapping: {properties: {$name: Property}, dynamic: = true false strict, dynamic_templates: [object], date_detection: boolean, _meta: object}
Property:
  type: FieldType
  properties: {$name: Property}
  fields: {$name: Property}
  analyzer: string
  search_analyzer: string
  normalizer: string
  format: string
  index: boolean
  doc_values: boolean
  store: boolean
  enabled: boolean
  ignore_above: integer
  null_value: Scalar
  copy_to: field
  dimension: integer
  scaling_factor: number
  path: field
FieldType: >
  = text keyword long integer short byte unsigned_long double float half_float scaled_float boolean date date_nanos ip object nested
  geo_point geo_shape flat_object binary constant_keyword match_only_text wildcard integer_range long_range float_range double_range
  date_range ip_range token_count completion search_as_you_type alias knn_vector join rank_feature rank_features percolator
Alias: {filter: Query, routing: string, is_write_index: boolean, is_hidden: boolean}
AliasActions:
  actions!:
    - $one: true
      add: {index!: index, alias!: string, filter: Query, routing: string, is_write_index: boolean}
      remove: {index!: index, alias!: index, must_exist: boolean}
      remove_index: {index!: index}
IndexTemplate: {index_patterns!: [string], template: Index, composed_of: [string], priority: integer, version: integer, data_stream: {}, _meta: object}
ComponentTemplate: {template!: Index, version: integer, _meta: object}
LegacyTemplate: {index_patterns!: [string], order: integer, version: integer, settings: IndexSettings, mappings: Mapping, aliases: {$name: Alias}}
Rollover: {conditions: {max_age: time, max_docs: integer, max_size: string}, settings: IndexSettings, mappings: Mapping, aliases: {$name: Alias}}

# Cluster

UpdateClusterSettings: {persistent: ClusterSettings, transient: ClusterSettings}
ExplainAllocation: {index: index, shard: integer, primary: boolean, current_node: string}
Reroute:
  commands:
    - $one: true
      move: {index!: index, shard!: integer, from_node!: string, to_node!: string}
      cancel: {index!: index, shard!: integer, node!: string, allow_primary: boolean}
      allocate_replica: {index!: index, shard!: integer, node!: string}
      allocate_stale_primary: ForcedPrimary
      allocate_empty_primary: ForcedPrimary
ForcedPrimary: {index!: index, shard!: integer, node!: string, accept_data_loss!: boolean}
WorkloadGroup: {name: string, resiliency_mode: = soft enforced monitor, resource_limits: {cpu: number, memory: number}}

# Ingest and index state management

Pipeline: {description: string, processors!: [Processor], on_failure: [Processor], version: integer}
SimulatePipeline: {pipeline: Pipeline, docs!: [{_source!: Document, _index: index, _id: string}]}
Processor:
  $one: true
  set: {field!: field, value!: any, override: boolean, if: string}
  append: {field!: field, value!: any}
  remove: {field!: field, ignore_missing: boolean}
  rename: {field!: field, target_field!: string, ignore_missing: boolean}
  convert: {field!: field, type!: = integer long float double boolean string ip auto, target_field: string}
  date: {field!: field, formats!: [string], target_field: string, timezone: string}
  grok: {field!: field, patterns!: [string], pattern_definitions: {$name: string}}
  dissect: {field!: field, pattern!: string}
  gsub: {field!: field, pattern!: string, replacement!: string}
  split: {field!: field, separator!: string}
  join: {field!: field, separator!: string}
  csv: {field!: field, target_fields!: [string], separator: string}
  kv: {field!: field, field_split!: string, value_split!: string}
  json: FieldProcessor
  lowercase: FieldProcessor
  uppercase: FieldProcessor
  trim: FieldProcessor
  bytes: FieldProcessor
  html_strip: FieldProcessor
  urldecode: FieldProcessor
  user_agent: FieldProcessor
  foreach: {field!: field, processor!: Processor}
  script: {source!: string, params: object}
  pipeline: {name!: string}
  drop: {if: string}
  fail: {message!: string, if: string}
FieldProcessor: {field!: field, target_field: string, if: string, ignore_failure: boolean}
Policy:
  policy!:
    description: string
    default_state!: string
    states!:
      - name!: string
        actions: [object]
        transitions: [{state_name!: string, conditions: {min_index_age: time, min_doc_count: integer, min_size: string}}]
    ism_template: [{index_patterns!: [string], priority: integer}]
ManagedIndex: {policy_id!: string}

# Snapshots

Repository: {type!: = fs s3, settings: {location: string, bucket: string, base_path: string, readonly: boolean}}
Snapshot: {indices: index, ignore_unavailable: boolean, include_global_state: boolean, partial: boolean, metadata: object}
Restore: {indices: index, ignore_unavailable: boolean, include_global_state: boolean, include_aliases: boolean, partial: boolean, rename_pattern: string, rename_replacement: string, index_settings: IndexSettings, key: string}

# Replication

UseRoles: {leader_cluster_role!: string, follower_cluster_role!: string}
StartReplication: {leader_alias!: string, leader_index!: string, use_roles: UseRoles, settings: IndexSettings, accept_filtered_source: boolean}
PauseReplication: {reason: string}
ResumeReplication: {force_resume: boolean}
ReplayLostWrites: {ids: [string], after: string, conflicts: = report overwrite discard, if_seq_no: integer, target: string, include_discarded: boolean}
DiscardLostWrites: {ids: [string], after: string}
UpdateReplication: {settings!: IndexSettings}
Promote: {indices: Indices, pattern: string, push_back: boolean, versions: = sequence keep}
Push: {target_alias!: string, target_index: string, from: = snapshot now, versions: = sequence keep}
ReadChanges: {since: string}
ChangesConsumer: {from: = now snapshot}
Migration: {indices: [string], definitions: [string], skip_refused: boolean, accept_filtered_source: boolean}
CompareSearches: {searches!: [{index!: string, body: object}]}
Cutover: {drain_timeout: time, push: boolean, versions: = sequence keep, force: boolean}
Rollback: {drain_timeout: time, skip_refused: boolean}
Finish: {force: boolean}
FollowRuleName: {leader_alias!: string, name!: string}
FollowRule:
  leader_alias!: string
  name!: string
  pattern!: string
  follower_index_pattern: string
  settings: IndexSettings
  use_roles: UseRoles
  templates: string
  pipelines: string
  scripts: string
  policies: string
  accept_filtered_source: boolean
  synchronous: boolean
Group:
  leader_alias!: string
  pattern!: string
  follower_index_pattern: string
  settings: IndexSettings
  use_roles: UseRoles
  filters: {exclude_index: [string]}
  templates: string
  pipelines: string
  scripts: string
  policies: string
  accept_filtered_source: boolean
  synchronous: boolean
  alone_after: time
  apply_delay: time
  forward_writes: boolean
  forward_requests: boolean
  refuse_stale_reads: boolean
  refuse_writes_if_replaced: boolean
  standby: boolean
  failover: Failover
Protection: {leader!: object, standby!: object, witness: object, without_standby: = stop continue, asynchronous: boolean, accept_data_loss: boolean}
PairFailover: {to: string, accept_two_leaders: boolean}
PairSwitchover: {to: string, operation: string}
PairMaintenance: {duration!: time}
PairRemoval: {accept_data_loss: boolean, accept_two_leaders: boolean}
RestoreRetired: {index: string, include_aliases: boolean}
PurgeRetired: {pattern!: string, ids: [string]}
AloneAfter: {alone_after!: time}
Rehearsal: {prefix: string, ttl: time, timeout: time, test_users: [string]}
RehearsalSchedule: {schedule!: object, prefix: string, ttl: time, timeout: time, test_users: [string]}
Failover: {mode: = automatic observe, witnesses: [string], lease: time, max_loss: time, rejoin: boolean}
PromoteGroup: {at: string|integer, moment: integer, before_deletion_of: index, seq_no: {$name: integer}, indices: Indices, accept_two_leaders: boolean, push_back: boolean, versions: = sequence keep}
ArchiveRestore:
  at: string|integer
  timeline: string
  mark: integer
  ignore_after: string|integer
  key: string
  without_key: boolean
  indices: Indices
  definitions: [string]
  rename_pattern: string
  rename_replacement: string
  include_aliases: boolean
  overwrite: boolean
  partial: boolean
  index_settings: object
  ignore_index_settings: [string]
ArchiveRestoreDocuments: {indices!: Indices, at: string|integer, task: string, key: string}
ArchiveStart: {repository: string, interval: time, retention: time, check_every: time, key: string, new_timeline: boolean, dry_run: boolean}
ArchiveCheck: {indices: Indices}
ArchiveTurnOn: {parts: [string]}
BulkReplication: {pattern!: string, leader_alias: string, use_roles: UseRoles, filters: {exclude_index: [string]}}

# Security

User: {password: string, hash: string, backend_roles: [string], opendistro_security_roles: [string], attributes: {$name: string}}
Role:
  cluster_permissions: [string]
  index_permissions: [{index_patterns: Indices, allowed_actions: [string], dls: string, fls: Fields, masked_fields: Fields}]
RoleMapping: {users: [string], backend_roles: [string], hosts: [string]}
