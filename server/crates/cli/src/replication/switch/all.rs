//! `--all` where there are groups. The indices outside groups and each group are operations of
//! their own, under one plan.
//!
//! They run one after the other, because a secured leader keeps only one consent for a cluster.

use super::{Clusters, Part, Switch};
use crate::interruption::Interruption;
use crate::output::{Output, Page, Tone, failure_if};
use crate::plan::Plan;
use crate::replication::side::Side;
use crate::replication::{API, Follower, Group};
use crate::{error_json, words};
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::ExitCode;
use tandem_api::client::if_permitted;
use tandem_api::replication::{GroupHeadJson, GroupRole, GroupsJson};
use tandem_common::{Error, Result};

/// Which cluster knows of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Known {
    Here,
    /// The leader does. This cluster was rebuilt, or has led a group that asks nothing of its
    /// leader.
    There,
    /// A follower has left its definition here, and may have deleted the group since.
    Remembered,
}

/// What was planned.
#[derive(Default)]
struct Parts {
    planned: Vec<Part>,
    /// What cannot be planned: a group, or without a name the indices outside groups.
    refused: Vec<(Option<String>, Error)>,
    /// Groups of another connection than `--from`.
    elsewhere: Vec<String>,
}

impl Switch {
    /// Returns the groups that `--all` means.
    pub(super) async fn groups(
        &self,
        verb: &str,
        clusters: &Clusters,
    ) -> Result<BTreeMap<String, Known>> {
        let Clusters { here, there } = clusters;
        let own = group_heads(here).await?;
        let Some(there) = there else {
            let mut groups = chosen(verb, &own, &[]);
            if self.from.is_some() && verb != "_switchover" {
                let listing: Option<GroupsJson> = if_permitted(
                    here.api
                        .read(&format!("{API}/_group?include_remembered=true"))
                        .await,
                )?;
                for name in listing
                    .and_then(|listing| listing.remembered)
                    .into_iter()
                    .flatten()
                {
                    groups.entry(name).or_insert(Known::Remembered);
                }
            }
            return Ok(groups);
        };
        let theirs = group_heads(there).await?;
        Ok(chosen(
            verb,
            &shared_with(&own, there),
            &shared_with(&theirs, here),
        ))
    }

    /// `body` is the request for all indices.
    pub(super) async fn run_all(
        &self,
        verb: &str,
        clusters: &Clusters,
        groups: &BTreeMap<String, Known>,
        body: Value,
        output: Output,
    ) -> Result<ExitCode> {
        let parts = Box::pin(self.plan_all(verb, clusters, groups, body)).await?;
        let left = parts.planned.iter().filter(|part| !part.is_done()).count();
        if left > 0
            && !self
                .consent
                .is_given(&self.common_plan(&parts, clusters), output)?
        {
            return Ok(failure_if(!parts.refused.is_empty()));
        }
        let mut json = Value::Null;
        let mut interruption = Interruption::listen()?;
        json["indices"] = Value::Array(Vec::new());
        for (at, part) in parts.planned.iter().enumerate() {
            let later: Vec<String> = parts.planned[at + 1..]
                .iter()
                .filter(|part| !part.is_done())
                .map(|part| label(part.group()))
                .collect();
            let needs_consent = part
                .planned
                .warning_types
                .iter()
                .flatten()
                .any(|kind| kind == "no_consent");
            let waits = !self.no_wait || (needs_consent && !later.is_empty());
            let mut heading = Page::default();
            heading.toned(Tone::Heading, &format!("For {}:", label(part.group())));
            output.tell(&heading);
            let outcome = if part.is_done() {
                Ok(part.done_already(verb, &clusters.here))
            } else {
                Box::pin(part.carry_out(verb, clusters, waits.then_some(&mut interruption), output))
                    .await
            };
            let (result, page) = outcome.map_err(|error| with_rest(error, &later))?;
            output.tell(&page);
            put(&mut json, part.group(), result);
        }
        let mut page = Page::default();
        for (group, error) in &parts.refused {
            page.toned(Tone::Bad, &refusal(group.as_deref(), error));
            put(&mut json, group.as_deref(), error_json(error));
        }
        parts.elsewhere.iter().for_each(|note| page.line(note));
        output.print(&json, &page);
        Ok(failure_if(!parts.refused.is_empty()))
    }

    async fn plan_all(
        &self,
        verb: &str,
        clusters: &Clusters,
        groups: &BTreeMap<String, Known>,
        mut body: Value,
    ) -> Result<Parts> {
        let mut parts = Parts::default();
        let mut excepted = Vec::new();
        for (name, known) in groups {
            // A group that is known here finds its own connection, which tells whether --from means
            // it.
            let finds_alias = clusters.there.is_none() && *known == Known::Here;
            let mut own = body.clone();
            if let Some(fields) = own.as_object_mut() {
                fields.retain(|key, _| match key.as_str() {
                    "indices" | "rules" => false,
                    "use_roles" => !self.roles.are_built_in(),
                    "leader_alias" => !finds_alias,
                    _ => true,
                });
            }
            match Part::plan(Group::path(name, verb), own, clusters).await {
                Err(error) if *known == Known::Remembered && is_not_found(&error) => continue,
                Err(error) => parts.refused.push((Some(name.clone()), error)),
                Ok(part)
                    if self
                        .from
                        .as_deref()
                        .is_some_and(|from| part.alias() != from) =>
                {
                    parts.elsewhere.push(format!(
                        "The group {name} is left out: its connection is {}.",
                        part.alias()
                    ));
                }
                Ok(part) => parts.planned.push(part),
            }
            excepted.push(name.as_str());
        }
        let has_followers = Follower::all(&clusters.here.api)
            .await?
            .iter()
            .any(|follower| follower.group().is_none());
        if body["leader_alias"].is_null() && !has_followers {
            let Some(first) = parts.planned.first() else {
                return Ok(parts);
            };
            body["leader_alias"] = first.alias().into();
        }
        let has_groups = !excepted.is_empty();
        body["except_groups"] = excepted.into();
        match Part::plan(format!("{API}/{verb}"), body, clusters).await {
            // Every index is in a group.
            Err(error) if has_groups && is_not_found(&error) => {}
            Err(error) if !has_groups => return Err(error),
            Err(error) => parts.refused.push((None, error)),
            Ok(part) => parts.planned.insert(0, part),
        }
        Ok(parts)
    }

    fn common_plan(&self, parts: &Parts, clusters: &Clusters) -> Plan {
        let mut all = Plan::default();
        all.warnings.extend(
            parts
                .refused
                .iter()
                .map(|(group, error)| refusal(group.as_deref(), error)),
        );
        all.warnings.extend(parts.elsewhere.iter().cloned());
        for part in parts.planned.iter().filter(|part| !part.is_done()) {
            let plan = self.plan(&part.planned, &clusters.here.name, clusters.there.is_some());
            let label = label(part.group());
            all.subject.append(&plan.subject);
            all.steps
                .extend(plan.steps.iter().map(|step| format!("For {label}: {step}")));
            for warning in plan.warnings {
                if !all.warnings.contains(&warning) {
                    all.warnings.push(warning);
                }
            }
            put(&mut all.fields, part.group(), plan.fields);
        }
        all
    }
}

async fn group_heads(side: &Side) -> Result<Vec<GroupHeadJson>> {
    Ok(Group::definitions(&side.api)
        .await?
        .into_iter()
        .map(|group| group.head)
        .collect())
}

/// Returns the groups of a listing that `other` is the other cluster of. A rebuilt cluster has only
/// the name of the lost one.
fn shared_with(listing: &[GroupHeadJson], other: &Side) -> Vec<GroupHeadJson> {
    listing
        .iter()
        .filter(|group| {
            group.peer.cluster_uuid == other.uuid || group.peer.cluster_name == other.name
        })
        .cloned()
        .collect()
}

/// Chooses among the groups of this cluster and of the other. A switchover is about followers, and
/// a rejoin not about what the other cluster follows.
fn chosen(verb: &str, own: &[GroupHeadJson], theirs: &[GroupHeadJson]) -> BTreeMap<String, Known> {
    let is_followed = |group: &GroupHeadJson| group.role == GroupRole::Follower;
    let is_followed_there = |group: &GroupHeadJson| {
        theirs
            .iter()
            .any(|twin| twin.name == group.name && is_followed(twin))
    };
    let led_there = theirs
        .iter()
        .filter(|group| verb != "_switchover" && !is_followed(group));
    let here = own.iter().filter(|group| {
        is_followed(group)
            || verb == "_failback"
            || (verb == "_rejoin" && !is_followed_there(group))
    });
    let all = led_there
        .map(|group| (group, Known::There))
        .chain(here.map(|group| (group, Known::Here)));
    all.map(|(group, known)| (group.name.clone(), known))
        .collect()
}

fn is_not_found(error: &Error) -> bool {
    error.type_name() == "resource_not_found_exception"
}

fn label(group: Option<&str>) -> String {
    group.map_or_else(
        || "the indices outside groups".to_owned(),
        |name| format!("the group {name}"),
    )
}

fn refusal(group: Option<&str>, error: &Error) -> String {
    format!("Nothing is done for {}: {error}", label(group))
}

/// Adds to an error what it has kept from beginning.
fn with_rest(error: Error, later: &[String]) -> Error {
    if later.is_empty() {
        return error;
    }
    let later: Vec<&str> = later.iter().map(String::as_str).collect();
    Error::named(
        error.type_name(),
        error.status(),
        format!("{error}; nothing has begun for {}", words::listed(&later)),
    )
}

/// Puts the fields of a group under `groups`, and those of the other indices at the top, where they
/// are without groups.
fn put(json: &mut Value, group: Option<&str>, fields: Value) {
    match (group, fields) {
        (Some(name), fields) => json["groups"][name] = fields,
        (None, Value::Object(fields)) => fields
            .into_iter()
            .for_each(|(key, value)| json[key] = value),
        (None, _) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_verb_takes_the_groups_that_it_can_change() {
        let peer = json!({"cluster_name": "east", "cluster_uuid": "1"});
        let group = |name: &str, role: &str| {
            serde_json::from_value(
                json!({"name": name, "role": role, "peer": peer, "promotions": 0}),
            )
            .unwrap()
        };
        let own = [
            group("followed", "follower"),
            group("kept", "leader"),
            group("taken", "leader"),
        ];
        let theirs = [
            group("followed", "leader"),
            group("kept", "follower"),
            group("taken", "leader"),
            group("unknown", "leader"),
        ];
        let names = |verb: &str| chosen(verb, &own, &theirs).into_keys().collect::<Vec<_>>();
        assert_eq!(names("_failback"), ["followed", "kept", "taken", "unknown"]);
        assert_eq!(names("_rejoin"), ["followed", "taken", "unknown"]);
        assert_eq!(names("_switchover"), ["followed"]);
    }
}
