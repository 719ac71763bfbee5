//! Pairs two clusters with a code that one cluster generates and an operator enters at the other.
//!
//! Each side sends an *offer*, which describes how to authenticate its nodes, with a proof derived
//! from the code. A man in the middle cannot replace either offer, and gains nothing by relaying
//! them. Afterwards each cluster trusts the other.

use super::tls_of;
use super::trusted::{check, roles_or_default};
use crate::Services;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster::transport::enrolment;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, Result, log};
use tandem_proto::cluster as wire;
use tandem_state::command::Command;
use tandem_state::command::trust::{TrustCommand, wrong_code};
use tandem_state::trust::{Invitation, TrustedCluster};
use tandem_tls::{PairingKey, RemoteCertificates};

/// How long a code is valid unless the request says otherwise.
const LIFETIME: Duration = Duration::from_secs(15 * 60);
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 3_600);
/// How long to wait for an unknown code to appear in the cluster state.
const STATE_WAIT: Duration = Duration::from_millis(300);

/// The identity that a cluster presents when pairing.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Offer {
    uuid: String,
    name: String,
    certificates: RemoteCertificates,
}

/// Generates a pairing code, and returns it with its expiry time in epoch milliseconds.
///
/// # Errors
/// The lifetime is too long, or too many codes are outstanding.
#[tandem_common::boxed]
pub async fn invite(
    services: &Services,
    context: &Context,
    lifetime: Option<Duration>,
    roles: Option<BTreeSet<String>>,
) -> Result<(String, i64)> {
    tls_of(&services.cluster)?;
    let lifetime = lifetime.unwrap_or(LIFETIME);
    if lifetime > LIFETIME_MAX {
        return Err(Error::illegal_argument(
            "a pairing code is valid for at most [24h]",
        ));
    }
    let (code, key) = PairingKey::generate();
    let now_millis = clock::wall_millis();
    let expires_millis = now_millis + i64::try_from(lifetime.as_millis()).unwrap_or_default();
    let invitation = Invitation {
        key: key.0,
        expires_millis,
        roles: roles_or_default(roles),
    };
    services
        .cluster
        .submit(
            context,
            Command::Trust(Box::new(TrustCommand::Invite {
                invitation,
                now_millis,
            })),
        )
        .await?;
    Ok((code, expires_millis))
}

/// Handles a pairing request from a cluster that claims to know one of this cluster's codes.
///
/// # Errors
/// `security_exception` for a wrong, used or expired code.
#[tandem_common::boxed]
pub async fn answer_pair(
    services: &Services,
    context: &Context,
    request: wire::PairMessage,
) -> Result<wire::PairMessage> {
    let own = own_offer(services)?;
    // Another node may have just generated the code. An unauthenticated caller must not be able to
    // load the cluster manager, so wait for the cluster state to arrive instead of requesting it.
    let patience = Context::with_timeout(context.subject.clone(), context.action, STATE_WAIT);
    let found = services.cluster.wait_for(&patience, |state| {
        state
            .security
            .as_ref()?
            .trust
            .invitations
            .iter()
            .find(|open| is_proved(open, &request))
            .cloned()
    });
    let invitation = found.await.ok_or_else(wrong_code)?;
    let proof = PairingKey(invitation.key.clone()).prove(&[&request.offer[..], &own[..]]);
    trust(
        services,
        context,
        &request.offer,
        invitation.roles.clone(),
        Some(invitation),
    )
    .await?;
    Ok(wire::PairMessage {
        offer: own,
        proof: proof.into(),
    })
}

fn is_proved(invitation: &Invitation, request: &wire::PairMessage) -> bool {
    invitation.expires_millis > clock::wall_millis()
        && PairingKey(invitation.key.clone()).verify(&[&request.offer[..]], &request.proof)
}

/// Redeems `code` at the first of `addresses` that responds, and returns the data that
/// authenticates the nodes of that cluster.
pub(super) async fn redeem(
    services: &Services,
    context: &Context,
    (addresses, server_name): (&[String], &str),
    code: &str,
    roles: Option<BTreeSet<String>>,
) -> Result<RemoteCertificates> {
    let key = PairingKey::of_code(code)?;
    let own = own_offer(services)?;
    let request = wire::PairMessage {
        offer: own.clone(),
        proof: key.prove(&[&own[..]]).into(),
    };
    let mut last = Error::illegal_argument("a remote cluster needs an address");
    for address in addresses {
        match enrolment::pair(address, server_name, request.clone()).await {
            Ok(response) if key.verify(&[&own[..], &response.offer[..]], &response.proof) => {
                return trust(
                    services,
                    context,
                    &response.offer,
                    roles_or_default(roles),
                    None,
                )
                .await;
            }
            Ok(_) => {
                return Err(Error::named(
                    "security_exception",
                    403,
                    format!("[{address}] does not know the pairing code"),
                ));
            }
            Err(error) if error.is_absence() => last = error,
            Err(error) => return Err(error),
        }
    }
    Err(last)
}

fn own_offer(services: &Services) -> Result<bytes::Bytes> {
    let tls = tls_of(&services.cluster)?;
    let state = services.cluster.state();
    to_bytes(&Offer {
        uuid: state.cluster_uuid.clone(),
        name: state.cluster_name.clone(),
        certificates: tls.own_certificates(),
    })
}

async fn trust(
    services: &Services,
    context: &Context,
    offer: &[u8],
    roles: BTreeSet<String>,
    redeemed: Option<Invitation>,
) -> Result<RemoteCertificates> {
    let Offer {
        uuid,
        name,
        certificates,
    } = serde_json::from_slice(offer).map_err(|error| {
        Error::illegal_argument(format!("the offer to pair cannot be read: {error}"))
    })?;
    if uuid == services.cluster.state().cluster_uuid {
        return Err(Error::illegal_argument(
            "a cluster cannot be paired with itself",
        ));
    }
    let cluster = TrustedCluster {
        name: name.clone(),
        certificates: certificates.clone(),
        roles,
    };
    check(&uuid, &cluster)?;
    services
        .cluster
        .submit(
            context,
            Command::Trust(Box::new(TrustCommand::Pair {
                redeemed,
                uuid: uuid.clone(),
                cluster,
            })),
        )
        .await?;
    log::info!(cluster = ?name, ?uuid, "paired with another cluster");
    Ok(certificates)
}
