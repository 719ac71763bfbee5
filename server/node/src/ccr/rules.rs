//! Rules that follow new indices as soon as they are there: how they are made, and how they get on.

use super::{names, overrides};
use crate::action::{Services, resolve};
use std::time::Duration;
use tandem_cluster::Command;
use tandem_cluster::command::{DeleteFollowRule, PauseFollowRule, PutFollowRule};
use tandem_cluster::state::FollowRule;
use tandem_common::settings::catalogue::warnings;
use tandem_common::{Context, Error, Result, Settings};
use tandem_proto::history as wire;

/// How long the leader may take to answer when a rule is made.
const ASK_LIMIT: Duration = Duration::from_secs(10);

/// The body of `_autofollow`, as the door read it.
#[derive(Clone, Debug, Default)]
pub struct RuleRequest {
    /// The connection.
    pub leader_alias: Option<String>,
    /// The rule's name.
    pub name: Option<String>,
    /// What leader indices match.
    pub pattern: Option<String>,
    /// What they must not match.
    pub excludes: Vec<String>,
    /// What a follower is called.
    pub follower_pattern: Option<String>,
    /// Settings of every follower.
    pub settings: Settings,
    /// The names or patterns of the leader's templates that come along.
    pub templates: Vec<String>,
    /// `use_roles` with only one of its two roles.
    pub half_roles: bool,
}

/// Makes a rule.
///
/// # Errors
/// What the request lacks or gets wrong; the alias; a leader that cannot be reached; a rule of this name.
#[tandem_common::boxed]
pub async fn put(services: &Services, context: &Context, request: RuleRequest) -> Result<()> {
    let rule = checked(request)?;
    let state = services.cluster.state();
    let remote = services.remotes.get(&state, &rule.leader_alias)?;
    remote.watch_indices(wire::WatchIndicesRequest::default(), ASK_LIMIT).await?;
    resolve::refuse_read_only(&state)?;
    overrides::check(&rule.settings)?;
    context.warnings.extend(warnings(&rule.settings));
    match services.cluster.submit(context, Command::PutFollowRule(PutFollowRule { rule })).await {
        Err(cause @ Error::AlreadyExists { .. }) => Err(Error::FollowRuleExists { cause: Box::new(cause) }),
        other => other.map(|_| ()),
    }
}

/// Has a rule stand still, or go on; what it has begun to follow is followed all the while.
///
/// # Errors
/// What the request lacks, or has too much; `resource_not_found_exception`.
#[tandem_common::boxed]
pub async fn pause(services: &Services, context: &Context, request: RuleRequest, paused: bool) -> Result<()> {
    let (leader_alias, name) = named(request)?;
    resolve::refuse_read_only(&services.cluster.state())?;
    let command = PauseFollowRule { leader_alias, name, paused };
    services.cluster.submit(context, Command::PauseFollowRule(command)).await.map(|_| ())
}

/// Removes a rule; one that is not there is no error.
///
/// # Errors
/// What the request lacks, or has too much.
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, request: RuleRequest) -> Result<()> {
    let (leader_alias, name) = named(request)?;
    resolve::refuse_read_only(&services.cluster.state())?;
    services.cluster.submit(context, Command::DeleteFollowRule(DeleteFollowRule { leader_alias, name })).await.map(|_| ())
}

/// The connection and the name of a rule that is there, from a request that has nothing else.
fn named(request: RuleRequest) -> Result<(String, String)> {
    let mut reasons = Vec::new();
    if request.pattern.is_some() {
        reasons.push("Unexpected pattern".to_owned());
    }
    if request.follower_pattern.is_some() {
        reasons.push("Unexpected follower_index_pattern for remove action".to_owned());
    }
    let (Some(leader_alias), Some(name)) = (request.leader_alias, request.name) else {
        reasons.insert(0, MISSING.to_owned());
        return Err(Error::ActionRequestValidation { reasons });
    };
    reasons.splice(0..0, names::violations(&name));
    if !reasons.is_empty() {
        return Err(Error::ActionRequestValidation { reasons });
    }
    Ok((leader_alias, name))
}

const MISSING: &str = "Missing connection or name in the request";

fn checked(request: RuleRequest) -> Result<FollowRule> {
    let mut reasons = Vec::new();
    if request.leader_alias.is_none() || request.name.is_none() {
        reasons.push(MISSING.to_owned());
    }
    reasons.extend(request.name.iter().flat_map(|name| names::violations(name)));
    match &request.pattern {
        None => reasons.push("Missing pattern".to_owned()),
        Some(pattern) => reasons.extend(names::pattern_violations(pattern)),
    }
    reasons.extend(request.excludes.iter().flat_map(|pattern| names::pattern_violations(pattern)));
    if let Some(pattern) = &request.follower_pattern {
        if pattern.contains(FollowRule::PLACEHOLDER) {
            reasons.extend(names::violations(&pattern.replace(FollowRule::PLACEHOLDER, "sample")));
        } else {
            reasons.push(format!("follower_index_pattern must contain the {} placeholder", FollowRule::PLACEHOLDER));
        }
    }
    if request.half_roles {
        reasons.push("Need roles for leader_cluster_role and follower_cluster_role".to_owned());
    }
    match (request.leader_alias, request.name, request.pattern) {
        (Some(leader_alias), Some(name), Some(pattern)) if reasons.is_empty() => Ok(FollowRule {
            name,
            leader_alias,
            pattern,
            excludes: request.excludes,
            follower_pattern: request.follower_pattern,
            settings: request.settings,
            templates: request.templates,
            paused: false,
        }),
        _ => Err(Error::ActionRequestValidation { reasons }),
    }
}

/// The rules, in the order of their names.
pub fn list(services: &Services) -> Vec<FollowRule> {
    services.cluster.state().follow_rules.values().map(|rule| FollowRule::clone(rule)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reasons(request: RuleRequest) -> Vec<String> {
        match checked(request) {
            Err(Error::ActionRequestValidation { reasons }) => reasons,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_rule_is_checked_as_a_whole() {
        assert_eq!(reasons(RuleRequest::default()), [MISSING, "Missing pattern"]);
        let whole = RuleRequest {
            leader_alias: Some("a".into()),
            name: Some("r".into()),
            pattern: Some("l*".into()),
            follower_pattern: Some("copy-{{leader_index}}".into()),
            ..RuleRequest::default()
        };
        assert!(checked(whole.clone()).is_ok());
        let bad = RuleRequest { follower_pattern: Some("copy".into()), ..whole.clone() };
        assert_eq!(reasons(bad), ["follower_index_pattern must contain the {{leader_index}} placeholder"]);
        let bad = RuleRequest { follower_pattern: Some("Copy-{{leader_index}}".into()), ..whole.clone() };
        assert_eq!(reasons(bad), ["Value Copy-sample must be lowercase"]);
        let bad = RuleRequest { half_roles: true, pattern: Some(String::new()), ..whole };
        assert_eq!(reasons(bad).len(), 2);
    }
}
