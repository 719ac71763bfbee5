//! The statistics of what Tandem lacks or does not measure, as OpenSearch shows them when the
//! feature is off. `Default` gives each.

use crate::framework::typed::{EmptyJson, response};

#[response]
#[derive(Default)]
pub(super) struct ShardPressureJson {
    stats: EmptyJson,
    enabled: bool,
    enforced: bool,
    total_rejections_breakup_shadow_mode: ShadowRejectionsJson,
}

#[response]
#[derive(Default)]
struct ShadowRejectionsJson {
    node_limits: u64,
    no_successful_request_limits: u64,
    throughput_degradation_limits: u64,
}

#[response]
pub(super) struct SearchBackpressureJson {
    search_task: TaskBackpressureJson,
    search_shard_task: TaskBackpressureJson,
    mode: &'static str,
}

impl Default for SearchBackpressureJson {
    fn default() -> Self {
        Self {
            search_task: TaskBackpressureJson::default(),
            search_shard_task: TaskBackpressureJson::default(),
            mode: "disabled",
        }
    }
}

#[response]
#[derive(Default)]
struct TaskBackpressureJson {
    resource_tracker_stats: EmptyJson,
    cancellation_stats: CancellationsJson,
}

#[response]
#[derive(Default)]
struct CancellationsJson {
    cancellation_count: u64,
    cancellation_limit_reached_count: u64,
}

#[response]
#[derive(Default)]
pub(super) struct ManagerThrottlingJson {
    stats: ThrottledTasksJson,
}

#[response]
#[derive(Default)]
struct ThrottledTasksJson {
    total_throttled_tasks: u64,
    throttled_tasks_per_task_type: EmptyJson,
}

#[response]
#[derive(Default)]
pub(super) struct WeightedRoutingJson {
    stats: FailOpenJson,
}

#[response]
#[derive(Default)]
struct FailOpenJson {
    fail_open_count: u64,
}

#[response]
#[derive(Default)]
pub(super) struct TaskCancellationJson {
    search_task: AfterCancellationJson,
    search_shard_task: AfterCancellationJson,
}

#[response]
#[derive(Default)]
struct AfterCancellationJson {
    current_count_post_cancel: u64,
    total_count_post_cancel: u64,
}

#[response]
#[derive(Default)]
pub(super) struct SegmentBackpressureJson {
    total_rejected_requests: u64,
}

#[response]
#[derive(Default)]
pub(super) struct AdmissionControlJson {
    global_io_usage: AdmissionJson,
    global_cpu_usage: AdmissionJson,
}

#[response]
#[derive(Default)]
struct AdmissionJson {
    transport: AdmissionRejectionsJson,
}

#[response]
#[derive(Default)]
struct AdmissionRejectionsJson {
    rejection_count: EmptyJson,
}

#[response]
pub(super) struct NodeRemoteStoreJson {
    last_successful_fetch_of_pinned_timestamps: i64,
}

impl Default for NodeRemoteStoreJson {
    fn default() -> Self {
        Self {
            last_successful_fetch_of_pinned_timestamps: -1,
        }
    }
}

#[response]
#[derive(Default)]
pub(super) struct GarbageCollectionJson {
    collectors: CollectorsJson,
}

#[response]
#[derive(Default)]
struct CollectorsJson {
    young: CollectorJson,
    old: CollectorJson,
}

#[response]
#[derive(Default)]
struct CollectorJson {
    collection_count: u64,
    collection_time_in_millis: u64,
}

#[response]
#[derive(Default)]
pub(super) struct LoadedClassesJson {
    current_loaded_count: u64,
    total_loaded_count: u64,
    total_unloaded_count: u64,
}

#[response]
#[derive(Default)]
pub(super) struct SegmentRemoteStoreJson {
    upload: SegmentUploadJson,
    download: SegmentDownloadJson,
}

#[response]
#[derive(Default)]
struct SegmentUploadJson {
    total_upload_size: SegmentBytesJson,
    refresh_size_lag: RefreshSizeLagJson,
    max_refresh_time_lag_in_millis: u64,
    total_time_spent_in_millis: u64,
    pressure: UploadPressureJson,
}

#[response]
#[derive(Default)]
struct SegmentDownloadJson {
    total_download_size: SegmentBytesJson,
    total_time_spent_in_millis: u64,
}

#[response]
#[derive(Default)]
struct SegmentBytesJson {
    started_bytes: u64,
    succeeded_bytes: u64,
    failed_bytes: u64,
}

#[response]
#[derive(Default)]
struct RefreshSizeLagJson {
    total_bytes: u64,
    max_bytes: u64,
}

#[response]
#[derive(Default)]
struct UploadPressureJson {
    total_rejections: u64,
}

#[response]
#[derive(Default)]
pub(super) struct SegmentReplicationJson {
    max_bytes_behind: u64,
    total_bytes_behind: u64,
    max_replication_lag: u64,
}

#[response]
#[derive(Default)]
pub(super) struct TranslogRemoteStoreJson {
    upload: TranslogUploadJson,
}

#[response]
#[derive(Default)]
struct TranslogUploadJson {
    total_uploads: TranslogUploadsJson,
    total_upload_size: TranslogBytesJson,
}

#[response]
#[derive(Default)]
struct TranslogUploadsJson {
    started: u64,
    failed: u64,
    succeeded: u64,
}

#[response]
#[derive(Default)]
struct TranslogBytesJson {
    started_bytes: u64,
    failed_bytes: u64,
    succeeded_bytes: u64,
}

/// Time and memory are not measured per request. OpenSearch also shows zeros until it has measured
/// them.
#[response]
#[derive(Default)]
pub(crate) struct TaskResourcesJson {
    average: TaskUsageJson,
    total: TaskUsageJson,
    min: TaskUsageJson,
    max: TaskUsageJson,
    thread_info: TaskThreadsJson,
}

#[response]
#[derive(Default)]
struct TaskUsageJson {
    cpu_time_in_nanos: u64,
    memory_in_bytes: u64,
}

#[response]
#[derive(Default)]
struct TaskThreadsJson {
    thread_executions: u64,
    active_threads: u64,
}
