//! The dispatch list of the requests between nodes. Each request is declared beside its handler, so
//! no module of this crate uses the list.

use crate::ask::Handler;
use crate::{
    Services, admin, certificates, copies, monitor, preflights, read, reindex, security, snapshots,
    vectors, write,
};

/// The handlers of the gRPC method `Ask`.
pub const ALL: &[&[Handler<Services>]] = &[
    admin::block::HANDLERS,
    admin::broadcast::HANDLERS,
    admin::clear_cache::HANDLERS,
    admin::dictionaries::HANDLERS,
    admin::publish::HANDLERS,
    admin::refresh_search_analyzers::HANDLERS,
    admin::reroute::HANDLERS,
    certificates::HANDLERS,
    copies::HANDLERS,
    monitor::copy_stats::HANDLERS,
    monitor::disk_watch::HANDLERS,
    monitor::follower_levels::HANDLERS,
    monitor::hot_threads::HANDLERS,
    monitor::metric_history::HANDLERS,
    monitor::node_stats::HANDLERS,
    monitor::pending_tasks::HANDLERS,
    monitor::recovery::HANDLERS,
    monitor::segments::HANDLERS,
    monitor::stores::HANDLERS,
    monitor::tasks::HANDLERS,
    monitor::top_queries::HANDLERS,
    read::can_match::HANDLERS,
    read::replicated::HANDLERS,
    reindex::HANDLERS,
    security::HANDLERS,
    security::configs::HANDLERS,
    snapshots::HANDLERS,
    preflights::HANDLERS,
    vectors::HANDLERS,
    write::refresh::HANDLERS,
];
