//! Changes the trusted remote clusters and the open pairing invitations.

use super::Facts;
use crate::ClusterState;
use crate::trust::{Invitation, Trust, TrustedCluster};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// How many pairing codes may be open at once.
const INVITATIONS_MAX: usize = 16;
/// How many clusters may be trusted. The certificate of an unknown caller is checked against each.
const CLUSTERS_MAX: usize = 256;

/// Changes the trusted clusters or the invitations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum TrustCommand {
    /// Opens an invitation, and drops those that have expired.
    Invite {
        /// The new invitation.
        invitation: Invitation,
        /// The time, in epoch milliseconds.
        now_millis: i64,
    },
    /// Trusts a cluster that has proved that it knows a pairing code.
    Pair {
        /// The invitation that this redeems; `None` in the cluster where the code was entered.
        redeemed: Option<Invitation>,
        /// The cluster's UUID.
        uuid: String,
        /// The cluster.
        cluster: TrustedCluster,
    },
    /// Trusts a cluster that an administrator has specified.
    Put {
        /// The cluster's UUID.
        uuid: String,
        /// The cluster.
        cluster: TrustedCluster,
    },
    /// Stops trusting a cluster.
    Remove {
        /// The cluster's UUID.
        uuid: String,
    },
}

impl TrustCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match self {
            Self::Invite { .. } => "invite-remote-cluster".to_owned(),
            Self::Pair { uuid, .. } | Self::Put { uuid, .. } => {
                format!("trust-remote-cluster [{uuid}]")
            }
            Self::Remove { uuid } => format!("distrust-remote-cluster [{uuid}]"),
        }
    }

    pub(super) fn apply(&self, state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        let no_users = || {
            Error::illegal_argument(
                "other clusters can be trusted only by a cluster that has users and roles",
            )
        };
        let document = state.security.as_mut().ok_or_else(no_users)?;
        let mut trust = document.trust.clone();
        self.change(&mut trust)?;
        Arc::make_mut(document).trust = trust;
        if let Self::Pair { uuid, .. } | Self::Put { uuid, .. } = self {
            state.revoked_clusters.remove(uuid);
        }
        Ok(())
    }

    fn change(&self, trust: &mut Trust) -> Result<()> {
        match self {
            Self::Invite {
                invitation,
                now_millis,
            } => {
                trust
                    .invitations
                    .retain(|open| open.expires_millis > *now_millis);
                if trust.invitations.len() >= INVITATIONS_MAX {
                    return Err(Error::illegal_argument(format!(
                        "[{INVITATIONS_MAX}] pairing codes are open; use one, or let it expire"
                    )));
                }
                trust.invitations.push(invitation.clone());
            }
            Self::Pair {
                redeemed,
                uuid,
                cluster,
            } => {
                if let Some(redeemed) = redeemed {
                    let position = trust
                        .invitations
                        .iter()
                        .position(|open| open == redeemed)
                        .ok_or_else(wrong_code)?;
                    trust.invitations.remove(position);
                }
                // A cluster reports its own UUID, so it must not be able to replace another cluster
                // by claiming that one's UUID.
                if trust.clusters.get(uuid).is_some_and(|known| {
                    known.certificates.trusted_cas != cluster.certificates.trusted_cas
                }) {
                    let reason = format!(
                        "a cluster with the UUID [{uuid}] is trusted under other certificates; remove it first"
                    );
                    return Err(Error::illegal_argument(reason));
                }
                insert(trust, uuid, cluster)?;
            }
            Self::Put { uuid, cluster } => insert(trust, uuid, cluster)?,
            Self::Remove { uuid } => {
                trust.clusters.remove(uuid);
            }
        }
        Ok(())
    }
}

fn insert(trust: &mut Trust, uuid: &str, cluster: &TrustedCluster) -> Result<()> {
    if trust.clusters.len() >= CLUSTERS_MAX && !trust.clusters.contains_key(uuid) {
        return Err(Error::illegal_argument(format!(
            "at most [{CLUSTERS_MAX}] clusters can be trusted"
        )));
    }
    trust.clusters.insert(uuid.to_owned(), cluster.clone());
    Ok(())
}

/// The error for a wrong, expired or used pairing code. It does not reveal which of the three
/// applies.
pub fn wrong_code() -> Error {
    Error::named(
        "security_exception",
        403,
        "the pairing code is wrong, used or expired",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_tls::RemoteCertificates;

    fn pair(redeemed: Option<Invitation>, trusted_cas: &str) -> TrustCommand {
        let certificates = RemoteCertificates {
            trusted_cas: trusted_cas.to_owned(),
            nodes_dn: Vec::new(),
        };
        TrustCommand::Pair {
            redeemed,
            uuid: "b".to_owned(),
            cluster: TrustedCluster {
                certificates,
                ..TrustedCluster::default()
            },
        }
    }

    #[test]
    fn an_invitation_is_redeemed_once() {
        let invitation = Invitation {
            key: "k".to_owned(),
            expires_millis: 9,
            ..Invitation::default()
        };
        let mut trust = Trust::default();
        TrustCommand::Invite {
            invitation: invitation.clone(),
            now_millis: 1,
        }
        .change(&mut trust)
        .unwrap();
        let redeem = pair(Some(invitation), "one");
        assert_eq!(
            (redeem.change(&mut trust), redeem.change(&mut trust)),
            (Ok(()), Err(wrong_code()))
        );
    }

    #[test]
    fn a_pairing_does_not_replace_the_certificates_of_a_trusted_cluster() {
        let mut trust = Trust::default();
        assert_eq!(
            ["one", "one", "other"]
                .map(|authority| pair(None, authority).change(&mut trust).is_ok()),
            [true, true, false]
        );
    }
}
