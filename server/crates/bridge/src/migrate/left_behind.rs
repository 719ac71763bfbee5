//! All that stays in the old cluster, so that nothing stops working unannounced when that is
//! switched off.
//!
//! It is what the old cluster has, less what a plan has an item for and what has moved already. So
//! a plan of nothing lists what would be left if the migration ended now.

use super::plan::Item;
use super::{cluster_settings, dashboards, definitions, in_use, inventory, waves};
use crate::Connection;
use crate::push::target::FENCE;
use std::collections::BTreeSet;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::migration::selects_index;
use tandem_state::name_fence;

/// Kinds and names that a plan has items for.
type Planned<'a> = BTreeSet<(&'a str, &'a str)>;

/// The things of one kind that stay in the old cluster.
#[derive(Clone, Debug)]
pub struct LeftBehind {
    /// Such as `monitors`.
    pub kind: &'static str,
    /// How many there are; `None` if the old cluster does not list them.
    pub count: Option<u64>,
    /// Their names, as far as it has given them.
    pub names: Vec<String>,
    /// What to do about them, or why they are not listed.
    pub advice: String,
}

impl LeftBehind {
    pub(super) fn unlisted(kind: &'static str, error: &Error) -> Self {
        Self {
            kind,
            count: None,
            names: Vec::new(),
            advice: format!("look for yourself: {error}"),
        }
    }

    fn named(kind: &'static str, names: Vec<String>, advice: &str) -> Self {
        Self {
            kind,
            count: Some(names.len() as u64),
            names,
            advice: advice.to_owned(),
        }
    }
}

/// Returns what stays behind besides these `items`, by kind.
///
/// # Errors
/// The old cluster does not answer at all.
#[tandem_common::boxed]
pub(super) async fn list(
    services: &CcrServices,
    alias: &str,
    items: &[Item],
) -> Result<Vec<LeftBehind>> {
    let connection = Connection::get(services, alias)?.patient();
    let state = services.cluster.state();
    let planned: Planned<'_> = items
        .iter()
        .map(|item| (item.kind, item.name.as_str()))
        .collect();
    let version = connection.version().await?;
    let mut all = Vec::new();
    for (kind, listed) in [
        ("indices", indices(services, &connection, &planned).await),
        ("definitions", stored(&state, &connection, &planned).await),
        (
            "cluster_settings",
            settings(&state, &connection, &planned).await,
        ),
    ] {
        all.extend(listed.unwrap_or_else(|error| vec![LeftBehind::unlisted(kind, &error)]));
    }
    all.extend(in_use::list(&connection, version).await);
    for policies in all
        .iter_mut()
        .filter(|one| one.kind == in_use::OPEN_DISTRO_POLICIES && one.count.is_some())
    {
        policies.names.retain(|name| {
            !planned.contains(&(definitions::POLICY, name.as_str()))
                && !state.lifecycle.policies.contains_key(name)
        });
        policies.count = Some(policies.names.len() as u64);
    }
    all.retain(|one| one.count != Some(0));
    Ok(all)
}

/// Whether the old index of this name has moved here, also in an earlier wave or over another
/// connection. Pure.
fn has_moved(state: &ClusterState, alias: &str, name: &str) -> bool {
    state.migrations.iter().any(|(of, migration)| {
        let is_counted = of != alias || migration.phase.leads_here();
        (is_counted && migration.indices.contains_key(name))
            || (state.indices.contains_key(name)
                && selects_index(&Vec::from_iter(waves::finished(migration)), name))
    })
}

#[tandem_common::boxed]
async fn indices(
    services: &CcrServices,
    connection: &Connection,
    planned: &Planned<'_>,
) -> Result<Vec<LeftBehind>> {
    let mut saved = Vec::new();
    let mut system = Vec::new();
    let mut closed = Vec::new();
    let mut others = Vec::new();
    let state = services.cluster.state();
    let undotted = ["*".to_owned()];
    let all = ["*", ".*"].map(str::to_owned);
    for (name, listed) in inventory::list_with_closed(services, connection, &all).await? {
        if planned.contains(&(Item::INDEX, name.as_str()))
            || has_moved(&state, connection.alias(), &name)
        {
            continue;
        }
        if name.starts_with(dashboards::PREFIX) {
            saved.push(name);
        } else if !selects_index(&undotted, &name) {
            system.push(name);
        } else if listed.is_open {
            others.push(name);
        } else {
            closed.push(name);
        }
    }
    Ok(vec![
        LeftBehind::named(
            "indices",
            others,
            "select them, or move them in a later wave",
        ),
        LeftBehind::named(
            "closed_indices",
            closed,
            "open them there; a selected one is then followed",
        ),
        LeftBehind::named(
            "saved_objects",
            saved,
            "select [.kibana*] to move them or to see why not, or export them in Dashboards",
        ),
        LeftBehind::named(
            "system_indices",
            system,
            "they belong to the server or to a plugin; select one by its name to move it",
        ),
    ])
}

#[tandem_common::boxed]
async fn stored(
    state: &ClusterState,
    connection: &Connection,
    planned: &Planned<'_>,
) -> Result<Vec<LeftBehind>> {
    let (found, refused) =
        definitions::list(connection, |kind| Kind::named(kind).is_some()).await?;
    let here = Definitions::of_cluster(state);
    let mut managed = Vec::new();
    let mut others = Vec::new();
    for (kind, name, body) in found {
        let is_here = Kind::named(kind).is_some_and(|kind| here.get(kind, &name).is_some());
        if is_here || planned.contains(&(kind, name.as_str())) || name.starts_with(FENCE) {
            continue;
        }
        let names: &mut Vec<String> = if definitions::is_managed(&body) {
            &mut managed
        } else {
            &mut others
        };
        names.push(format!("{kind} [{name}]"));
    }
    let mut all = vec![
        LeftBehind::named(
            "managed_definitions",
            managed,
            "the server or a shipper has installed them; store those that you need here",
        ),
        LeftBehind::named("definitions", others, "select them with [definitions]"),
    ];
    all.extend(
        refused
            .iter()
            .filter_map(Item::refusal)
            .map(|reason| LeftBehind::unlisted("definitions", &Error::illegal_argument(reason))),
    );
    Ok(all)
}

#[tandem_common::boxed]
async fn settings(
    state: &ClusterState,
    connection: &Connection,
    planned: &Planned<'_>,
) -> Result<Vec<LeftBehind>> {
    let is_fenced = state
        .migrations
        .get(connection.alias())
        .is_some_and(|migration| migration.phase.leads_here());
    let mut names = Vec::new();
    for (key, value) in cluster_settings::read(connection).await? {
        let is_alike = planned.contains(&(cluster_settings::KIND, key.as_str()))
            || cluster_settings::value_here(state, &key) == Some(value);
        let is_fence = is_fenced && key == name_fence::KEY;
        if !is_alike && !is_fence {
            names.push(key);
        }
    }
    Ok(vec![LeftBehind::named(
        "cluster_settings",
        names,
        "set those that you need here",
    )])
}
