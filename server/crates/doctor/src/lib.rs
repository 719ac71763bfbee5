//! Finds what is wrong with a cluster, and says what to do.
//!
//! - *What it is*: `facts` collects a node's responses with the caller's permissions. The checks
//!   are pure functions from those to findings.
//! - *Types to know*: [`diagnose`]. Internally, `Facts` and `Report`.
//! - **Invariants**: it only reads. The commands of a finding change only the cluster that was
//!   examined; one for its leader is part of the advice, which names that cluster. A verdict that
//!   another crate gives is printed, not repeated.
//! - *How it fails*: a request that fails is listed under `not_checked`, and the other checks still
//!   run.
//! - *How it is tested*: unit tests on responses, and process tests that run the printed commands.
#![warn(missing_docs)]

mod alters;
mod archive;
mod assessment;
mod cluster;
mod copies;
mod copy_to;
mod facts;
mod followers;
mod lost_writes;
mod notes;
mod old_tokens;
mod overrides;
mod pending;
mod readiness;
mod replication;
mod report;
mod set_aside;
mod shards;
mod sign_in;
mod standby;
mod synchronous;
mod two_leaders;

use facts::Facts;
use report::Report;
use std::time::Duration;
use tandem_api::client::Client;
use tandem_api::doctor::{DoctorFindingJson as Finding, DoctorJson, FindingSeverity as Severity};
use tandem_common::Result;

/// Examines the cluster that `client` reaches. A follower that is further behind than `lag_max` is
/// a finding.
///
/// # Errors
/// The node rejects the credentials.
#[tandem_common::boxed]
pub async fn diagnose(client: &dyn Client, lag_max: Duration) -> Result<DoctorJson> {
    let facts = Box::pin(Facts::collect(client)).await?;
    Ok(DoctorJson::new(
        facts.cluster_name().to_owned(),
        examine(&facts, lag_max),
        facts.missing,
    ))
}

/// Runs the checks, causes before their effects. `assessment` and `readiness` leave out what an
/// earlier check has told.
fn examine(facts: &Facts, lag_max: Duration) -> Vec<Finding> {
    let mut report = Report::default();
    cluster::check(facts, &mut report);
    sign_in::check(facts, &mut report);
    shards::check(facts, &mut report);
    copy_to::check(facts, &mut report);
    set_aside::check(facts, &mut report);
    two_leaders::check(facts, &mut report);
    old_tokens::check(facts, &mut report);
    alters::check(facts, &mut report);
    archive::check(facts, &mut report);
    assessment::check(facts, lag_max, &mut report);
    replication::check(facts, &mut report);
    followers::check(facts, lag_max, &mut report);
    synchronous::check(facts, &mut report);
    readiness::check(facts, &mut report);
    overrides::check(facts, &mut report);
    pending::check(facts, &mut report);
    copies::check(facts, &mut report);
    lost_writes::check(facts, &mut report);
    notes::check(facts, &mut report);
    report.findings.sort_by_key(|finding| finding.severity);
    report.findings
}

#[cfg(test)]
mod tests;
