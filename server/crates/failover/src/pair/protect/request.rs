//! The clusters of a request: which of them leads, and what blocks them from forming a pair. All of
//! it is pure.

use super::introduction::Standing;
use super::{Introduction, Role};
use serde::Deserialize;
use tandem_common::{Error, Result};
use tandem_state::groups::GroupOptions;

/// The clusters that protect each other.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    pub(super) leader: Introduction,
    pub(super) standby: Introduction,
    pub(super) witness: Option<Introduction>,
    /// `None` keeps what the group does.
    pub(super) without_standby: Option<WithoutStandby>,
    /// Whether writes do not wait for the standby.
    #[serde(default)]
    asynchronous: bool,
    /// Whether the standby may retire more data than the leader has.
    #[serde(default)]
    pub(super) accept_data_loss: bool,
}

/// What the leader does with writes while its standby is away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WithoutStandby {
    /// It refuses them.
    Stop,
    /// It falls back to asynchronous replication.
    Continue,
}

impl WithoutStandby {
    pub(super) fn of(options: &GroupOptions) -> Self {
        if options.alone_after.limit.is_some() {
            Self::Continue
        } else {
            Self::Stop
        }
    }

    /// `stop` or `continue`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Stop => "stop",
            Self::Continue => "continue",
        }
    }
}

impl Request {
    /// Swaps leader and standby if the one follows the other, as after a failover. Repeating a
    /// request must not change the leader.
    pub(super) fn oriented(mut self) -> Self {
        if self
            .leader
            .facts
            .group
            .as_ref()
            .is_some_and(|group| group.is_followed && group.peer.uuid == self.standby.cluster_uuid)
        {
            std::mem::swap(&mut self.leader, &mut self.standby);
        }
        self
    }

    /// An asynchronous pair stays so, unless the request says what writes do without the standby.
    pub(super) fn is_asynchronous(&self) -> bool {
        let present = if self.standby.facts.group.is_some() {
            &self.standby
        } else {
            &self.leader
        };
        self.asynchronous || (self.without_standby.is_none() && present.asynchronous)
    }

    pub(super) fn clusters(&self) -> impl Iterator<Item = (Role, &Introduction)> {
        let witness = self.witness.iter().map(|witness| (Role::Witness, witness));
        [(Role::Leader, &self.leader), (Role::Standby, &self.standby)]
            .into_iter()
            .chain(witness)
    }

    pub(super) fn role_of(&self, uuid: &str) -> Result<Role> {
        let found = self
            .clusters()
            .find(|(_, cluster)| cluster.cluster_uuid == uuid)
            .map(|(role, _)| role);
        found.ok_or_else(|| {
            Error::illegal_argument(
                "this cluster is neither the leader, the standby nor the witness of the request",
            )
        })
    }

    /// Returns what settings call a cluster: its name, unless that is empty, a pattern, or not its
    /// own alone.
    pub(super) fn id_of<'a>(&self, cluster: &'a Introduction) -> &'a str {
        let name = &cluster.cluster_name;
        let is_shared = self
            .clusters()
            .filter(|(_, other)| other.cluster_name == *name)
            .count()
            > 1;
        if is_shared || name.is_empty() || name.contains(['*', ',']) {
            &cluster.cluster_uuid
        } else {
            name
        }
    }

    /// The leader's role in the group, if another cluster than the standby is its peer there.
    pub(super) fn replaced(&self) -> Option<&Standing> {
        self.leader
            .facts
            .group
            .as_ref()
            .filter(|group| !group.is_followed && group.peer.uuid != self.standby.cluster_uuid)
    }

    /// Returns the blockers that an operator has to resolve first.
    pub(super) fn obstacles(&self) -> Vec<String> {
        let mut found = Vec::new();
        for (at, (role, cluster)) in self.clusters().enumerate() {
            let name = &cluster.cluster_name;
            let facts = &cluster.facts;
            if let Some((first, _)) = self
                .clusters()
                .take(at)
                .find(|(_, other)| other.cluster_uuid == cluster.cluster_uuid)
            {
                found.push(format!(
                    "The {} and the {} are the same cluster, {name}.",
                    first.as_str(),
                    role.as_str()
                ));
            }
            if facts.is_secured != self.leader.facts.is_secured {
                let (secured, open) = if facts.is_secured {
                    (name, &self.leader.cluster_name)
                } else {
                    (&self.leader.cluster_name, name)
                };
                found.push(format!(
                    "{secured} is secured and {open} is open; turn security on there."
                ));
            }
            if facts.is_dual_mode {
                found.push(format!(
                    "{name} still takes connections without TLS; end its dual mode."
                ));
            }
            if role != Role::Witness && !facts.has_data_nodes {
                found.push(format!(
                    "{name} has no data node, so it can only be the witness."
                ));
            }
        }

        found.extend(self.against_direction());

        let mut groups = [&self.leader, &self.standby]
            .into_iter()
            .filter_map(|cluster| cluster.facts.group.as_ref());
        if self.witness.is_none() && groups.any(|group| group.has_witness) {
            found.push("The clusters have a witness; name it, or one that replaces it.".to_owned());
        }
        if self.asynchronous && self.without_standby.is_some() {
            found.push("The writes of an asynchronous pair never wait for the standby; leave --without-standby out.".to_owned());
        }
        if !self.is_asynchronous()
            && self
                .without_standby
                .or(self.standby.without_standby)
                .or(self.leader.without_standby)
                .is_none()
        {
            found.push("Say whether writes stop or continue while the standby is away: --without-standby stop, or continue.".to_owned());
        }
        found
    }

    /// Returns why the standby must not follow the leader.
    fn against_direction(&self) -> Option<String> {
        let leader = &self.leader.cluster_name;
        let standby = &self.standby.cluster_name;
        Some(
            match (&self.leader.facts.group, &self.standby.facts.group) {
                (Some(own), _) if own.is_followed => format!(
                    "{leader} is the standby of a third cluster, {}.",
                    own.peer.name
                ),
                (_, Some(other))
                    if other.is_followed && other.peer.uuid == self.leader.cluster_uuid =>
                {
                    return None;
                }
                (_, Some(other)) if other.is_followed => format!(
                    "{standby} is the standby of another cluster, {} with the UUID {}. If that is lost, promote {standby}, and name it first.",
                    other.peer.name, other.peer.uuid
                ),
                (Some(own), Some(other)) if own.peer.uuid == self.standby.cluster_uuid => {
                    let (new, old) = if own.promotions > other.promotions {
                        (leader, standby)
                    } else {
                        (standby, leader)
                    };
                    format!(
                        "{new} has taken over, and {old} does not follow it yet. At {old}: tandem dr rejoin"
                    )
                }
                (_, Some(_)) => format!(
                    "{standby} is the leader of a pair, so it cannot become a standby; name it first."
                ),
                (_, None) if self.leader.facts.indices == 0 && self.standby.facts.indices > 0 => {
                    format!(
                        "{standby} has indices and {leader} has none. Name the cluster with the data first, or delete those indices."
                    )
                }
                (_, None) => return None,
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::Facts;
    use super::*;
    use tandem_state::groups::Peer;

    fn cluster(name: &str, group: Option<Standing>) -> Introduction {
        let facts = Facts {
            feature_level: tandem_state::FEATURE_LEVEL,
            has_data_nodes: true,
            group,
            ..Facts::default()
        };
        let cluster_name = name.to_owned();
        let cluster_uuid = name.to_uppercase();
        Introduction {
            cluster_name,
            cluster_uuid,
            seeds: Vec::new(),
            authority: None,
            without_standby: None,
            asynchronous: false,
            facts,
        }
    }

    fn request(east: Option<Standing>, west: Option<Standing>) -> Request {
        Request {
            leader: cluster("east", east),
            standby: cluster("west", west),
            witness: None,
            without_standby: Some(WithoutStandby::Stop),
            asynchronous: false,
            accept_data_loss: false,
        }
    }

    #[test]
    fn a_cluster_that_leads_or_follows_another_never_becomes_the_standby() {
        let peer = |name: &str| Peer {
            uuid: name.to_uppercase(),
            name: name.to_owned(),
        };
        let follows = |name: &str| {
            Some(Standing {
                peer: peer(name),
                is_followed: true,
                ..Standing::default()
            })
        };
        let leads = |name: &str, promotions| {
            Some(Standing {
                peer: peer(name),
                promotions,
                ..Standing::default()
            })
        };
        for (east, west, leader, obstacle) in [
            (None, None, "east", None),
            (None, follows("east"), "east", None),
            (leads("west", 0), follows("east"), "east", None),
            (follows("west"), leads("east", 1), "west", None),
            (leads("lost", 0), None, "east", None),
            (
                leads("west", 0),
                leads("east", 1),
                "east",
                Some("At east: tandem dr rejoin"),
            ),
            (None, leads("lost", 1), "east", Some("name it first")),
            (None, follows("lost"), "east", Some("promote west")),
            (follows("north"), None, "east", Some("a third cluster")),
        ] {
            let request = request(east, west).oriented();
            let found = request.obstacles();
            assert_eq!(
                (request.leader.cluster_name.as_str(), found.len()),
                (leader, usize::from(obstacle.is_some())),
                "{found:?}"
            );
            assert!(
                obstacle.is_none_or(|part| found[0].contains(part)),
                "{found:?}"
            );
        }
    }

    #[test]
    fn all_obstacles_are_named_at_once() {
        let mut request = Request {
            witness: Some(cluster("east", None)),
            without_standby: None,
            ..request(None, None)
        };
        request.standby.facts = Facts {
            is_secured: true,
            is_dual_mode: true,
            indices: 1,
            ..Facts::default()
        };
        assert_eq!(request.obstacles().len(), 6, "{:?}", request.obstacles());
        assert_eq!(
            [&request.leader, &request.standby].map(|cluster| request.id_of(cluster)),
            ["EAST", "west"]
        );
    }
}
