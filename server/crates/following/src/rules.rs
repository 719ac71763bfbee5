//! Creates, pauses, deletes and lists auto-follow rules.

use super::calls::CALL_LIMIT;
use super::{CcrServices, names, overrides, roles};
use tandem_action::Services;
use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::warnings;
use tandem_common::{Context, Error, Result, Settings, Subject};
use tandem_proto::history as wire;
use tandem_security::access;
use tandem_state::command::{Command, DeleteFollowRule, PauseFollowRule, PutFollowRule};
use tandem_state::{ClusterState, FollowRule, Kept, UseRoles, resolve};

/// The permission that the creator of a rule needs to replicate lifecycle policies, because they
/// run as that user.
const WRITE_POLICY: &str = "cluster:admin/opendistro/ism/policy/write";

/// The parsed body of an `_autofollow` request.
#[derive(Clone, Debug, Default)]
pub struct RuleRequest {
    /// The alias of the leader cluster.
    pub leader_alias: Option<String>,
    /// The rule's name.
    pub name: Option<String>,
    /// The pattern of the leader indices to follow.
    pub pattern: Option<String>,
    /// The patterns of the leader indices to skip.
    pub excludes: Vec<String>,
    /// The pattern for the names of follower indices.
    pub follower_pattern: Option<String>,
    /// Settings of every follower.
    pub settings: Settings,
    /// The names or patterns of the leader's templates to replicate.
    pub templates: Vec<String>,
    /// Whether `use_roles` has only one of its two roles.
    pub half_roles: bool,
    /// The roles of `use_roles`, if it has both.
    pub roles: Option<UseRoles>,
    /// The leader's pipelines, scripts and policies to replicate.
    pub kept: Kept,
    /// Whether to ask the leader to acknowledge writes only when this cluster has them.
    pub synchronous: bool,
    /// Whether the indices of a REST leader are followed even if their `_source` is filtered.
    pub accepts_filtered_source: bool,
}

/// Creates a rule.
///
/// # Errors
/// The request is invalid, the alias is unknown, a permission is missing, the leader is
/// unreachable, or a rule of this name exists.
#[tandem_common::boxed]
pub async fn put(services: &CcrServices, context: &Context, request: RuleRequest) -> Result<()> {
    let (rule, _) = authorized(services, context, checked(request)?).await?;
    resolve::refuse_read_only(&services.cluster.state())?;
    if rule.synchronous
        && !services
            .cluster
            .state()
            .follow_rules
            .contains_key(&rule.key())
    {
        services
            .failover
            .synchronous_rules
            .put(services, context, &rule)
            .await?;
    }
    match services
        .cluster
        .submit(context, Command::PutFollowRule(PutFollowRule { rule }))
        .await
    {
        Err(cause @ Error::AlreadyExists { .. }) => Err(Error::FollowRuleExists {
            cause: Box::new(cause),
        }),
        other => other.map(|_| ()),
    }
}

/// Checks a rule against the permissions of the caller in both clusters. Returns it as it is
/// stored, and the leader's indices.
#[tandem_common::boxed]
pub async fn authorized(
    services: &CcrServices,
    context: &Context,
    mut rule: FollowRule,
) -> Result<(FollowRule, wire::WatchIndicesResponse)> {
    let state = services.cluster.state();
    rule.roles = roles::to_store(services, context, rule.roles.take())?;
    roles::require_start(
        services,
        context,
        rule.roles.as_ref(),
        &rule.renamed(&rule.pattern),
    )?;
    if !rule.templates.is_empty() || !rule.kept.is_empty() {
        roles::require_definitions(services, context, rule.roles.as_ref())?;
    }
    if let Subject::User(user) = &context.subject
        && !rule.kept.policies.is_empty()
    {
        access::require_cluster(&services.access, context, &[WRITE_POLICY])?;
        rule.user = Some((**user).clone());
    }
    let source = services.source(&rule.leader_alias);
    source.check_rule(services, context, &rule)?;
    let request = wire::WatchIndicesRequest {
        user: roles::user_of(context)?,
        ..watch_request(&state, &rule)
    };
    let there = source
        .list(services, &rule.leader_alias, request, CALL_LIMIT)
        .await?;
    overrides::check(&rule.settings)?;
    context.warnings.extend(warnings(&rule.settings));
    Ok((rule, there))
}

/// Returns the watch request for everything that a rule needs from its leader, without a long poll.
pub(crate) fn watch_request(state: &ClusterState, rule: &FollowRule) -> wire::WatchIndicesRequest {
    wire::WatchIndicesRequest {
        with_templates: !rule.templates.is_empty(),
        with_definitions: !rule.kept.is_empty(),
        role: roles::leader_role(rule.roles.as_ref()),
        feature_level: state.feature_level,
        ..wire::WatchIndicesRequest::default()
    }
}

/// Whether `follower` replicates this index of the rule's leader cluster, whoever started that.
/// Pure.
pub(crate) fn is_followed(
    state: &ClusterState,
    rule: &FollowRule,
    leader: &str,
    follower: &str,
) -> bool {
    state.replications.get(follower).is_some_and(|entry| {
        entry.leader_alias == rule.leader_alias && entry.leader_name() == leader
    })
}

/// Pauses or resumes a rule. Replications that it has already started keep running.
///
/// # Errors
/// Missing or unexpected request fields; `resource_not_found_exception`.
#[tandem_common::boxed]
pub async fn pause(
    cluster: &ClusterService,
    context: &Context,
    request: RuleRequest,
    paused: bool,
) -> Result<()> {
    let (leader_alias, name) = named(request)?;
    resolve::refuse_read_only(&cluster.state())?;
    let command = PauseFollowRule {
        leader_alias,
        name,
        paused,
        forgets_position: false,
    };
    cluster
        .submit(context, Command::PauseFollowRule(command))
        .await
        .map(|_| ())
}

/// Runs a rule again after a switchover. The clusters have just been made equal, so it forgets
/// which state of the leader it has seen.
///
/// # Errors
/// The cluster is read-only; `resource_not_found_exception`.
#[tandem_common::boxed]
pub async fn resume_afresh(
    cluster: &ClusterService,
    context: &Context,
    rule: &FollowRule,
) -> Result<()> {
    let forgets_position = cluster.state().position_of_rule(rule).is_some();
    if !rule.paused && !forgets_position {
        return Ok(());
    }
    resolve::refuse_read_only(&cluster.state())?;
    let command = PauseFollowRule {
        leader_alias: rule.leader_alias.clone(),
        name: rule.name.clone(),
        paused: false,
        forgets_position,
    };
    cluster
        .submit(context, Command::PauseFollowRule(command))
        .await
        .map(|_| ())
}

/// Deletes a rule. A missing rule is not an error.
///
/// # Errors
/// Missing or unexpected request fields.
#[tandem_common::boxed]
pub async fn delete(services: &CcrServices, context: &Context, request: RuleRequest) -> Result<()> {
    let (leader_alias, name) = named(request)?;
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    if let Some(rule) = state
        .follow_rules
        .get(&FollowRule::key_of(&leader_alias, &name))
        .filter(|rule| rule.synchronous)
    {
        services
            .failover
            .synchronous_rules
            .delete(services, context, rule)
            .await;
    }
    services
        .cluster
        .submit(
            context,
            Command::DeleteFollowRule(DeleteFollowRule { leader_alias, name }),
        )
        .await
        .map(|_| ())
}

/// Returns the name of the rule that a start by the name of a data stream makes.
pub(crate) fn stream_rule_name(stream: &str) -> String {
    format!("data-stream-{stream}")
}

/// Returns the rule that such a start has made for a data stream of this cluster.
pub(crate) fn of_stream<'a>(state: &'a ClusterState, stream: &str) -> Option<&'a FollowRule> {
    let name = stream_rule_name(stream);
    state
        .follow_rules
        .values()
        .map(|rule| &**rule)
        .find(|rule| rule.name == name)
}

/// Deletes the rule of the data stream whose write index is about to take writes of its own.
pub(crate) async fn end_with_stream(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<()> {
    let state = services.cluster.state();
    let Some(rule) = state
        .stream_writing_to(index)
        .and_then(|stream| of_stream(&state, stream))
    else {
        return Ok(());
    };
    let command = DeleteFollowRule {
        leader_alias: rule.leader_alias.clone(),
        name: rule.name.clone(),
    };
    services
        .cluster
        .submit(context, Command::DeleteFollowRule(command))
        .await?;
    Ok(())
}

/// Returns the leader alias and the rule name of a pause, resume or delete request. Rejects a
/// request with patterns.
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

/// Validates a request, and returns its rule. Pure.
pub fn checked(request: RuleRequest) -> Result<FollowRule> {
    let mut reasons = Vec::new();
    if request.leader_alias.is_none() || request.name.is_none() {
        reasons.push(MISSING.to_owned());
    }
    reasons.extend(request.name.iter().flat_map(|name| names::violations(name)));
    match &request.pattern {
        None => reasons.push("Missing pattern".to_owned()),
        Some(pattern) => reasons.extend(names::pattern_violations(pattern)),
    }
    reasons.extend(
        request
            .excludes
            .iter()
            .flat_map(|pattern| names::pattern_violations(pattern)),
    );
    if let Some(pattern) = &request.follower_pattern {
        if pattern.contains(FollowRule::PLACEHOLDER) {
            reasons.extend(names::violations(
                &pattern.replace(FollowRule::PLACEHOLDER, "sample"),
            ));
        } else {
            reasons.push(format!(
                "follower_index_pattern must contain the {} placeholder",
                FollowRule::PLACEHOLDER
            ));
        }
    }
    if request.half_roles {
        reasons.push("Need roles for leader_cluster_role and follower_cluster_role".to_owned());
    }
    match (request.leader_alias, request.name, request.pattern) {
        (Some(leader_alias), Some(name), Some(pattern)) if reasons.is_empty() => Ok(FollowRule {
            saved_objects: false,
            name,
            leader_alias,
            pattern,
            excludes: request.excludes,
            follower_pattern: request.follower_pattern,
            settings: request.settings,
            templates: request.templates,
            paused: false,
            kept: request.kept,
            roles: request.roles,
            user: None,
            synchronous: request.synchronous,
            accepts_filtered_source: request.accepts_filtered_source,
        }),
        _ => Err(Error::ActionRequestValidation { reasons }),
    }
}

/// Returns the rules, ordered by rule key.
pub fn list(services: &Services) -> Vec<FollowRule> {
    services
        .cluster
        .state()
        .follow_rules
        .values()
        .map(|rule| FollowRule::clone(rule))
        .collect()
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
        assert_eq!(
            reasons(RuleRequest::default()),
            [MISSING, "Missing pattern"]
        );
        let whole = RuleRequest {
            leader_alias: Some("a".into()),
            name: Some("r".into()),
            pattern: Some("l*".into()),
            follower_pattern: Some("copy-{{leader_index}}".into()),
            ..RuleRequest::default()
        };
        assert!(checked(whole.clone()).is_ok());
        let bad = RuleRequest {
            follower_pattern: Some("copy".into()),
            ..whole.clone()
        };
        assert_eq!(
            reasons(bad),
            ["follower_index_pattern must contain the {{leader_index}} placeholder"]
        );
        let bad = RuleRequest {
            follower_pattern: Some("Copy-{{leader_index}}".into()),
            ..whole.clone()
        };
        assert_eq!(reasons(bad), ["Value Copy-sample must be lowercase"]);
        let bad = RuleRequest {
            half_roles: true,
            pattern: Some(String::new()),
            ..whole
        };
        assert_eq!(reasons(bad).len(), 2);
    }
}
