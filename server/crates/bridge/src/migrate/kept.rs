//! The definitions that an auto-follow rule keeps from a REST leader. They are read, translated and
//! validated as for a migration.

use super::definitions::{self, Found, INGEST_PIPELINE, POLICY, SCRIPT};
use super::plan::{Item, PolicyCheck};
use crate::Connection;
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::{Error, Result, log};
use tandem_following::CcrServices;
use tandem_following::definitions::context;
use tandem_state::FollowRule;
use tandem_state::definitions::{Definitions, Kind, with_needs};
use tandem_state::migration::selects;

/// Stores the definitions that the rule names and that differ here. All are tried.
///
/// # Errors
/// The leader does not answer; otherwise every definition that is refused.
#[tandem_common::boxed]
pub(crate) async fn keep_definitions(
    services: &CcrServices,
    connection: &Connection,
    rule: &FollowRule,
    check: PolicyCheck,
) -> Result<()> {
    let is_asked = |kind: &str| {
        !patterns(rule, kind).is_empty() || (kind == SCRIPT && !rule.kept.pipelines.is_empty())
    };
    let (found, mut items) = definitions::list(connection, is_asked).await?;
    let version = connection.version().await?;
    let needed = needed(rule, &found);
    let is_needed = |kind: &str, name: &str| {
        Kind::named(kind).is_some_and(|kind| needed.contains(&(kind, name.to_owned())))
    };
    let is_wanted =
        |kind: &str, name: &str| selects(patterns(rule, kind), name) || is_needed(kind, name);
    items.extend(definitions::judge_found(
        services, version, found, is_wanted, check,
    ));
    let here = Definitions::for_rules(&services.cluster.state());
    let mut reasons = Vec::new();
    for item in &items {
        if let Some(refusal) = item.refusal() {
            reasons.push(refusal);
        } else if !is_stored(&here, item) {
            match definitions::put(services, &context(), item, rule.user.clone()).await {
                Ok(()) => log::info!(
                    kind = item.kind,
                    id = item.name,
                    "replicated a definition of the leader"
                ),
                Err(error) => reasons.push(format!("{} [{}]: {error}", item.kind, item.name)),
            }
        }
    }
    if reasons.is_empty() {
        Ok(())
    } else {
        Err(Error::illegal_argument(reasons.join("; ")))
    }
}

fn patterns<'a>(rule: &'a FollowRule, kind: &str) -> &'a [String] {
    Kind::named(kind)
        .map(|kind| rule.patterns_of(kind))
        .unwrap_or_default()
}

/// Returns the rule's pipelines with those that they call, and the scripts that any of them runs.
/// Pure.
fn needed(rule: &FollowRule, found: &[Found]) -> BTreeSet<(Kind, String)> {
    let named = found
        .iter()
        .filter(|(kind, name, _)| *kind == INGEST_PIPELINE && selects(&rule.kept.pipelines, name));
    let body_of = |kind: Kind, name: &str| {
        found
            .iter()
            .find(|one| one.0 == kind.name() && one.1 == name)
            .map(|one| one.2.clone())
    };
    with_needs(
        named
            .map(|(_, name, _)| (Kind::IngestPipeline, name.clone()))
            .collect(),
        &body_of,
    )
}

/// Whether this cluster has the definition as it is. Pure.
pub(super) fn is_stored(here: &Definitions, item: &Item) -> bool {
    let timeless = |mut body: Value| {
        // Each validation of a policy gives it the present time.
        if item.kind == POLICY {
            body["last_updated_time"] = Value::Null;
        }
        body
    };
    let own = Kind::named(item.kind).and_then(|kind| here.value(kind, &item.name));
    own.zip(definitions::stored_form(item.kind, &item.body).ok())
        .is_some_and(|(own, theirs)| timeless(own) == timeless(theirs))
}
