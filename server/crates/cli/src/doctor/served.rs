//! The doctor as a node runs it for its console: the same requests and checks, without a socket.

use super::{Facts, Finding, examine};
use crate::answer::text;
use crate::api::{Api, Transport};
use std::time::Duration;
use tandem_common::Result;

/// What the doctor has found.
#[derive(Debug)]
pub struct Diagnosis {
    /// The name of the cluster; empty if the user may not see its health.
    pub cluster: String,
    /// The problems, and then the warnings. Their commands have no connection options.
    pub findings: Vec<Finding>,
    /// What could not be checked, each with the reason.
    pub not_checked: Vec<(String, String)>,
}

/// Examines the cluster that `transport` reaches. A follower that is further behind than `lag_max` is a finding.
///
/// # Errors
/// The node rejects the credentials.
#[tandem_common::boxed]
pub async fn diagnose(transport: Transport, lag_max: Duration) -> Result<Diagnosis> {
    let api = Api::through(transport);
    let facts = Box::pin(Facts::of(&api)).await?;
    Ok(Diagnosis {
        cluster: text(&facts.health["cluster_name"]).to_owned(),
        findings: examine(&api, &facts, lag_max),
        not_checked: facts.missing.iter().map(|(name, why)| (name.clone(), text(why).to_owned())).collect(),
    })
}
