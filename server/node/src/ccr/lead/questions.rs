//! Node-level requests about automatic failover.

use super::status::Report;
use super::{situation, voting};
use crate::action::ask::ask;
use crate::ccr::CcrServices;
use crate::ccr::questions::{CcrAnswer, CcrQuestion};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_cluster::lead::{Reply, Request};
use tandem_common::{Context, Error, NodeId, Result};

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeadQuestion {
    /// For the cluster manager: the request of the cluster with this UUID to the voter.
    Vote(String, Request),
    /// For the cluster manager: what the task of the record with this id has seen.
    Report(String),
    /// For how long the primaries of this group on the node may have been behind.
    Lag(String),
}

/// Its response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LeadAnswer {
    /// The voter's reply.
    Vote(Reply),
    /// The report, if the task runs.
    Report(Option<Report>),
    /// The lag, if it is known.
    Lag(Option<Duration>),
}

pub(in crate::ccr) async fn answer(services: &CcrServices, question: &LeadQuestion) -> Result<LeadAnswer> {
    Ok(match question {
        LeadQuestion::Vote(caller, request) => LeadAnswer::Vote(voting::decide(services, caller, request).await?),
        LeadQuestion::Report(id) => LeadAnswer::Report(services.lead.reports.lock().get(id).cloned()),
        LeadQuestion::Lag(group) => LeadAnswer::Lag(situation::lag_here(services, group)),
    })
}

/// Asks a node, until the context's deadline.
pub(super) async fn ask_node(services: &CcrServices, context: &Context, node: &NodeId, question: LeadQuestion) -> Result<LeadAnswer> {
    match ask(services, context, node, CcrQuestion::Lead(question), context.remaining()).await? {
        CcrAnswer::Lead(answer) => Ok(answer),
        _ => Err(mismatch()),
    }
}

/// Asks the cluster manager.
pub(super) async fn ask_manager(services: &CcrServices, context: &Context, question: LeadQuestion) -> Result<LeadAnswer> {
    let unknown = || Error::ClusterManagerNotDiscovered { reason: "the cluster manager is not known".into() };
    let manager = services.cluster.manager().ok_or_else(unknown)?;
    ask_node(services, context, &manager.id, question).await
}

pub(super) fn mismatch() -> Error {
    Error::internal("a node answered another question")
}
