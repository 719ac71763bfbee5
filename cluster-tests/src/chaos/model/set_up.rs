//! Connects the clusters and puts the groups, at the start and for a rebuilt region.

use super::director::{Checked, Director};
use super::plan::Change;
use crate::chaos::regions::operator::{Answer, GROUP, Operator};
use crate::chaos::regions::{Act, Region};
use serde_json::{Value, json};

const SOUTH_DELAY: &str = "1s";

impl Director<'_> {
    pub(super) fn set_up(&mut self) -> Checked {
        let operator = self.operator;
        let plan = self.plan;
        for region in Region::STAGED
            .into_iter()
            .filter(|region| plan.south || *region != Region::South)
        {
            self.insist("forming the clusters", || operator.is_whole(region))?;
        }
        if plan.secured {
            for (from, to) in [
                (Region::West, Region::East),
                (Region::East, Region::West),
                (Region::West, Region::Witness),
                (Region::East, Region::Witness),
            ] {
                self.insist("pairing", || pair(operator, from, to))?;
            }
        }
        if plan.secured && plan.standby {
            for region in Region::CANDIDATES {
                self.insist("allowing forwarded requests", || {
                    allow_forwarding(operator, region)
                })?;
            }
        }
        for region in Region::CANDIDATES {
            self.connect(region)?;
        }
        self.prepare(Region::Plain)?;
        if plan.standby {
            self.prepare(Region::East)?;
        }
        for step in self.draw(Change::Write)? {
            self.perform(&step)?;
        }

        let mut group = operator.definition_with_failover(Region::West);
        if plan.secured {
            group["use_roles"] = json!({
                "leader_cluster_role": "cross_cluster_replication_leader_full_access",
                "follower_cluster_role": "cross_cluster_replication_follower_full_access",
            });
        }
        self.insist("defining the group", || {
            operator.define(Region::West, &group)
        })?;
        if plan.south {
            self.configure(
                Region::South,
                &json!({"cluster.remote.east.seeds": operator.seeds(Region::East)}),
            )?;
            let settings = json!({"index.number_of_replicas": 0});
            let group = json!({"leader_alias": "east", "pattern": "shop-*", "apply_delay": SOUTH_DELAY, "settings": settings});
            self.insist("defining the delayed group", || {
                operator.define(Region::South, &group)
            })?;
        }
        self.settle()
    }

    /// Gives a region empty disks. It then gets only what an operator must give it: its
    /// connections, its consents, and one request.
    pub(super) fn rebuild(&mut self, region: Region) -> Checked {
        let operator = self.operator;
        self.act(Act::Wipe(region));
        self.act(Act::Heal);
        self.insist("forming the rebuilt cluster", || operator.is_whole(region))?;
        self.connect(region)?;
        let body = json!({"leader_alias": region.other().name()});
        self.insist("rejoining", || {
            operator
                .send(region, "POST", &format!("{GROUP}/_rejoin"), Some(&body))
                .map(drop)
        })
    }

    fn connect(&self, region: Region) -> Checked {
        self.insist("connecting", || self.operator.connect(region))?;
        if self.plan.standby {
            Ok(())
        } else {
            self.prepare(region)
        }
    }

    fn prepare(&self, region: Region) -> Checked {
        for call in self.steps.preparations() {
            self.insist("preparing", || {
                self.operator
                    .send(region, call.method, &call.target, call.body.as_ref())
            })?;
        }
        Ok(())
    }

    pub(super) fn configure(&self, region: Region, settings: &Value) -> Checked {
        let body = json!({"persistent": settings});
        self.insist("configuring", || {
            self.operator
                .send(region, "PUT", "/_cluster/settings", Some(&body))
                .map(drop)
        })
    }
}

fn pair(operator: Operator<'_>, from: Region, to: Region) -> Answer<()> {
    let mut remote = json!({"alias": to.name(), "seeds": operator.seeds(to)});
    // East already trusts west, from pairing in the other direction.
    if to != Region::West {
        remote["code"] = operator.send(
            to,
            "POST",
            "/_plugins/_security/api/remote_clusters/_invite",
            None,
        )?["code"]
            .clone();
    }
    operator
        .send(from, "POST", "/_remote/_add", Some(&remote))
        .map(drop)
}

/// Gives the other candidate the roles that `tandem protect` would give it. Those of a new
/// connection allow no writes.
fn allow_forwarding(operator: Operator<'_>, region: Region) -> Answer<()> {
    let roles = json!({"roles": ["cross_cluster_replication_leader_full_access", "cross_cluster_replication_forwarder"]});
    let target = format!(
        "/_plugins/_security/api/remote_clusters/{}",
        region.other().name()
    );
    operator
        .send(region, "PUT", &target, Some(&roles))
        .map(drop)
}
