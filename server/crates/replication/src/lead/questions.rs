//! Node-level requests about automatic failover.

use super::status::Report;
use super::voting;
use crate::CcrServices;
use crate::questions::{CcrAnswer, CcrQuestion};
use serde::{Deserialize, Serialize};
use tandem_action::ask::ask;
use tandem_cluster::lead::{Reply, Request};
use tandem_common::{Context, Error, Result};

/// A request to the cluster manager.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeadQuestion {
    /// A request to the voter from the cluster with this UUID.
    Vote(String, Request),
    /// The report of the task for the lead record with this id.
    Report(String),
}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeadAnswer {
    /// The voter's reply.
    Vote(Reply),
    /// The report, if the task runs.
    Report(Option<Report>),
}

pub(crate) async fn answer(services: &CcrServices, question: &LeadQuestion) -> Result<LeadAnswer> {
    Ok(match question {
        LeadQuestion::Vote(caller, request) => LeadAnswer::Vote(voting::decide(services, caller, request).await?),
        LeadQuestion::Report(id) => LeadAnswer::Report(services.lead.reports.lock().get(id).cloned()),
    })
}

/// Asks the cluster manager, until the context's deadline.
pub(super) async fn ask_manager(services: &CcrServices, context: &Context, question: LeadQuestion) -> Result<LeadAnswer> {
    let unknown = || Error::ClusterManagerNotDiscovered { reason: "the cluster manager is not known".into() };
    let manager = services.cluster.manager().ok_or_else(unknown)?;
    match ask(services, context, &manager.id, CcrQuestion::Lead(question), context.remaining()).await? {
        CcrAnswer::Lead(answer) => Ok(answer),
        _ => Err(mismatch()),
    }
}

pub(super) fn mismatch() -> Error {
    Error::internal("a node answered another question")
}
