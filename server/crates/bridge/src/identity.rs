//! Which cluster a connection may lead to.
//!
//! An address can be turned at any time, also to this cluster itself, which would then fence its
//! own indices.

use serde_json::Value;
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tandem_state::migration::Phase;

/// What the other end of a connection has to be.
pub(crate) struct Peer {
    /// The UUID of this cluster.
    own: String,
    /// The UUID of the old cluster of the migration that is under way.
    expected: Option<String>,
}

impl Peer {
    /// Pure.
    pub(crate) fn of(state: &ClusterState, alias: &str) -> Self {
        let migration = state
            .migrations
            .get(alias)
            .filter(|migration| migration.phase != Phase::Finished);
        Self {
            own: state.cluster_uuid.clone(),
            expected: migration.and_then(|migration| migration.ledger.old_cluster.clone()),
        }
    }

    /// Returns what is wrong with the cluster that has answered `GET /` with `root`. Pure.
    ///
    /// # Errors
    /// It does not say which cluster it is.
    pub(crate) fn mismatch(&self, alias: &str, root: &Value) -> Result<Option<String>> {
        let other = match (uuid_in(root), self.expected.as_deref()) {
            (Some(found), _) if found == self.own => "this cluster itself".to_owned(),
            (Some(found), Some(expected)) if found != expected => {
                format!("the cluster [{found}], and the migration is from [{expected}]")
            }
            (None, Some(_)) => {
                return Err(Error::named(
                    "status_exception",
                    503,
                    format!("[{alias}] does not say which cluster it is"),
                ));
            }
            _ => return Ok(None),
        };
        Ok(Some(format!(
            "the connection [{alias}] leads to {other}, so nothing is sent to it; give it the other cluster's own address"
        )))
    }
}

/// Reads the answer to `GET /`. A node that has not joined its cluster has no UUID. Pure.
pub(crate) fn uuid_in(root: &Value) -> Option<&str> {
    root["cluster_uuid"]
        .as_str()
        .filter(|uuid| !uuid.is_empty() && *uuid != "_na_")
}

/// The error of a request that was not sent for a [mismatch](Peer::mismatch). Unlike a refusal by
/// the right cluster, it may pass.
pub(crate) fn wrong_cluster(reason: String) -> Error {
    Error::named("wrong_cluster_exception", 409, reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_expected_cluster_passes_and_never_this_one() {
        for (expected, found, is_wrong) in [
            (None, "own", Some(true)),
            (None, "old", Some(false)),
            (Some("old"), "old", Some(false)),
            (Some("old"), "own", Some(true)),
            (Some("old"), "third", Some(true)),
            (Some("old"), "_na_", None),
        ] {
            let peer = Peer {
                own: "own".to_owned(),
                expected: expected.map(str::to_owned),
            };
            let mismatch = peer.mismatch("a", &Value::from_iter([("cluster_uuid", found)]));
            assert_eq!(
                mismatch.ok().map(|reason| reason.is_some()),
                is_wrong,
                "{expected:?} {found}"
            );
        }
    }
}
