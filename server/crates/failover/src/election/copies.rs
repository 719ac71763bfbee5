//! Two clusters with one identity: how they are reported, and how an operator chooses one.

use super::commit;
use tandem_cluster::lead::{Clones, Objection};
use tandem_common::{Context, Error, Result, log};
use tandem_following::CcrServices;
use tandem_protection::election::CLONE_ADVICE;
use tandem_state::lead::{Change, Record, Vote};

/// Chooses this cluster over all others with its UUID. It also votes again, if it had stopped
/// because it runs on a copied folder.
///
/// # Errors
/// The change is not committed.
#[tandem_common::boxed]
pub async fn keep(services: &CcrServices, context: &Context) -> Result<()> {
    log::warn!("this cluster is chosen over its copies, on request");
    commit(services, context, "", Change::Keep).await?;
    Ok(())
}

/// Returns the sentence about two clusters with one identity.
pub fn describe_clones(record: &Record, clones: &Clones) -> String {
    let Clones {
        cluster,
        heard,
        barred,
    } = clones;
    format!(
        "two clusters have run as [{}] at the same time, at [{heard}] and at [{barred}]",
        record.name_of(cluster)
    )
}

/// Returns the name of an objection, for programs.
pub fn objection_type(objection: Objection) -> &'static str {
    match objection {
        Objection::Waiting => "waiting",
        Objection::Unsure => "unsure",
        Objection::Behind => "behind",
        Objection::Cloned => "cloned",
        Objection::Barred => "barred",
    }
}

/// Refuses to hand leadership to the candidate `uuid` while it is not known which of two clusters
/// that is.
pub(super) fn refuse_cloned(vote: &Vote, uuid: &str) -> Result<()> {
    match Clones::known_to(vote)
        .iter()
        .find(|clones| clones.cluster == uuid)
    {
        Some(clones) => Err(cloned(&vote.record, clones)),
        None => Ok(()),
    }
}

/// Returns the error for a request that needs an operator's choice first.
pub(super) fn cloned(record: &Record, clones: &Clones) -> Error {
    Error::named(
        "illegal_state_exception",
        409,
        format!("{}; {CLONE_ADVICE}", describe_clones(record, clones)),
    )
}
