//! The archive: the operations, metadata and definitions of a cluster in a repository.
//! `docs/internals/archive.md` has the design.
//!
//! - *What it is*: the stored [`format`](mod@format), its writer, the requests that start and stop
//!   it, its reader, [`restore`] and the [`check`].
//! - *Types to know*: [`format::Mark`], [`format::Catalogue`], [`format::TimelineStore`],
//!   [`status::Status`].
//! - **Invariants**: a mark is written after everything that it names. No key is written twice. A
//!   cluster writes only its own timeline. No write waits for the repository.
//! - *How it fails*: the writer tries again, and its next mark tells of the gap. A reader names the
//!   object that is damaged or missing.
//! - *How it is tested*: the format and the decisions by tables, the whole with real clusters in
//!   `cluster-tests`.
#![warn(missing_docs)]

pub mod check;
pub mod cleanup;
pub mod control;
pub mod format;
mod pair;
pub mod read;
pub mod restore;
mod scratch;
pub mod standby;
pub mod status;
pub mod write;

use tandem_action::ask::Handler;
use tandem_failover::observe::pair_status::set_archive_reporter;
use tandem_failover::observe::readiness::preflights::set_archive_preflight;
use tandem_following::CcrServices;

/// The handlers of this crate's requests, for the gRPC method `AskReplication`.
pub const REQUESTS: &[&[Handler<CcrServices>]] = &[
    status::HANDLERS,
    write::requests::HANDLERS,
    write::flush::HANDLERS,
    check::HANDLERS,
    standby::HANDLERS,
    restore::documents::HANDLERS,
];

/// Starts the background tasks.
pub fn start(services: &CcrServices) {
    set_archive_preflight(services, |services, leader| {
        Box::pin(standby::preflight(services, leader))
    });
    set_archive_reporter(services, |services| {
        Box::pin(status::report_for_pair(services))
    });
    write::start(services);
    check::start(services);
    services
        .tasks
        .spawn("archive-pair", pair::watch(services.clone()));
}
