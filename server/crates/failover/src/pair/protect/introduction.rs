//! A cluster's description of itself, so that the others can trust it, reach it, and tell what it
//! has.

use super::inventory::Inventory;
use super::tiers::{self, TierDemand};
use super::{GROUP, PRIVILEGE, WithoutStandby, definition};
use serde::{Deserialize, Serialize};
use tandem_action::certificates::trusted;
use tandem_action::security::caller::require_full_admin;
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_state::definitions::Digests;
use tandem_state::groups::Peer;

/// How many nodes a cluster names as its seeds.
const SEEDS_MAX: usize = 5;

/// A cluster's description of itself. It holds no secret.
#[derive(Clone, Debug, Deserialize)]
pub struct Introduction {
    /// Its name.
    pub cluster_name: String,
    /// Its UUID.
    pub cluster_uuid: String,
    /// The transport addresses of some of its nodes. A client may replace them.
    pub seeds: Vec<String>,
    /// The CA that its REST clients trust, in PEM; `None` unless it has made the certificate of
    /// that port itself.
    pub authority: Option<String>,
    /// What its group does with writes while the standby is away, if it has a synchronous one.
    pub without_standby: Option<WithoutStandby>,
    /// Whether it is in an asynchronous pair.
    #[serde(default)]
    pub asynchronous: bool,
    /// What only the other clusters read.
    pub facts: Facts,
}

/// The part of an [`Introduction`] that a client passes on unread. It travels between releases, so
/// a new field needs a default.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Facts {
    /// Release 0.13 chooses the options of the group by it.
    pub(super) feature_level: u32,
    pub(super) is_secured: bool,
    pub(super) is_dual_mode: bool,
    pub(super) has_data_nodes: bool,
    /// How its nodes are recognized, as in a pairing.
    pub(super) trusted_cas: String,
    pub(super) nodes_dn: Vec<String>,
    pub(super) fingerprints: Vec<String>,
    /// The subject of the certificate of the node that has answered.
    pub(super) subject: String,
    /// The seeds that it has named itself.
    pub(super) published_seeds: Vec<String>,
    /// Set by the command line when the operator has given the seeds, which may equal the published
    /// ones.
    pub(super) has_given_seeds: bool,
    /// The number of its indices, without those of saved objects.
    pub(super) indices: usize,
    /// The indices that the group would cover.
    pub(super) inventory: Option<Inventory>,
    /// The allocation filters of its policies and templates. The command line of 0.13 takes a
    /// cluster without them for an older one.
    pub(super) tier_demands: Option<Vec<TierDemand>>,
    pub(super) definitions: Option<Digests>,
    pub(super) group: Option<Standing>,
}

/// A cluster's role in the group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Standing {
    pub(super) peer: Peer,
    pub(super) is_followed: bool,
    pub(super) promotions: u64,
    pub(super) has_witness: bool,
}

impl Introduction {
    /// Whether the seeds are the operator's choice.
    pub(super) fn has_given_seeds(&self) -> bool {
        self.facts.has_given_seeds
            || (!self.facts.published_seeds.is_empty() && self.facts.published_seeds != self.seeds)
    }

    pub(super) fn peer(&self) -> Peer {
        Peer {
            uuid: self.cluster_uuid.clone(),
            name: self.cluster_name.clone(),
        }
    }
}

/// Describes this cluster.
///
/// # Errors
/// The caller is not a full administrator; the cluster has no cluster manager.
#[tandem_common::boxed]
pub async fn introduce(services: &CcrServices, context: &Context) -> Result<Introduction> {
    require_full_admin(services, context, PRIVILEGE)?;
    let state = services.cluster.read_index(context).await?;
    let tls = services.cluster.tls();
    let own = state.groups.get(GROUP);
    let whole = definition::whole_cluster();
    let inventory = Some(Inventory::measure(services, context, &state, &whole).await);

    let certificates = tls.map(|tls| tls.own_certificates()).unwrap_or_default();
    let facts = Facts {
        feature_level: state.feature_level,
        is_secured: state.security.is_some(),
        is_dual_mode: tls.is_some_and(|tls| tls.is_dual_mode()),
        has_data_nodes: state.nodes.values().any(|node| node.is_data()),
        fingerprints: trusted::fingerprints(&certificates),
        trusted_cas: certificates.trusted_cas,
        subject: tandem_action::certificates::local(&services.cluster)
            .transport
            .first()
            .map(|own| own.subject_dn.clone())
            .unwrap_or_default(),
        published_seeds: state
            .nodes
            .values()
            .take(SEEDS_MAX)
            .map(|node| node.transport_address.clone())
            .collect(),
        has_given_seeds: false,
        nodes_dn: certificates.nodes_dn,
        indices: state
            .indices
            .values()
            .filter(|index| whole.covers(index) && !whole.rule.takes_saved_objects(&index.name))
            .count(),
        inventory,
        tier_demands: Some(tiers::demands(&state)),
        definitions: Some(Digests::of(&state)),
        group: own.map(|own| Standing {
            peer: own.peer.clone(),
            is_followed: own.is_followed(),
            promotions: own.promotions,
            has_witness: state.candidacy(GROUP).is_some(),
        }),
    };

    Ok(Introduction {
        cluster_name: state.cluster_name.clone(),
        cluster_uuid: state.cluster_uuid.clone(),
        seeds: facts.published_seeds.clone(),
        authority: tls.and_then(|tls| tls.authority_for_clients()),
        without_standby: own
            .filter(|own| own.options.synchronous)
            .map(|own| WithoutStandby::of(&own.options)),
        asynchronous: own
            .is_some_and(|own| own.options.forward_requests && !own.options.synchronous),
        facts,
    })
}
