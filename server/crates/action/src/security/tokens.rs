//! API tokens. A token has permissions of its own, at most those of its creator, and only its hash
//! is stored.

use super::caller::{Caller, expand};
use super::edit::{Edited, Mode, edit};
use super::shape::Shape::{Integer, Objects, Text, Texts};
use super::shape::{self, Fields, items, texts};
use super::{Refusal, Reply, document};
use crate::Services;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_common::Context;
use tandem_common::env::clock;
use tandem_common::security::UserKind;
use tandem_security::authentication::config::TokenLimits;
use tandem_security::authentication::{passwords, token_hash};
use tandem_security::authorization::validate_role;
use tandem_state::security::{ApiToken, IndexPermission, Role, SecurityDocument};

const NAME_BYTES_MAX: usize = 128;
const TOKEN: Fields = &[
    ("name", Text),
    ("duration_seconds", Integer),
    ("cluster_permissions", Texts),
    (
        "index_permissions",
        Objects(&[("index_pattern", Texts), ("allowed_actions", Texts)]),
    ),
];

/// Lists the tokens, without their secrets.
///
/// # Errors
/// There is no security document yet.
pub fn list(services: &Services) -> Result<Vec<Value>, Refusal> {
    let shown = |(id, token): (&String, &ApiToken)| {
        let indices = token.permissions.index_permissions.iter();
        let indices: Vec<Value> =
            indices.map(|one| json!({"index_pattern": one.index_patterns, "allowed_actions": one.allowed_actions})).collect();
        json!({
            "id": id,
            "name": token.name,
            "iat": token.issued_at_millis,
            "expires_at": token.expires_at_millis,
            "created_by": token.created_by,
            "cluster_permissions": token.permissions.cluster_permissions,
            "index_permissions": indices,
        })
    };
    Ok(document(services)?.api_tokens.iter().map(shown).collect())
}

/// Creates a token. Returns its id and its secret, which cannot be retrieved later.
///
/// # Errors
/// The body is invalid, a limit is reached, or the token could do something that the caller cannot.
#[tandem_common::boxed]
pub async fn create(
    services: &Services,
    context: &Context,
    body: Value,
) -> Result<(String, String), Refusal> {
    shape::check(&body, TOKEN, &["name"])?;
    let name = shape::text(&body["name"]);
    if name.is_empty()
        || name.len() > NAME_BYTES_MAX
        || !name
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter))
    {
        return Err(Refusal::bad(format!(
            "The name of a token must have 1 to {NAME_BYTES_MAX} letters, digits, '-', '_' and '.'."
        )));
    }
    let index_permission = |entry: &Value| IndexPermission {
        index_patterns: texts(&entry["index_pattern"]),
        allowed_actions: texts(&entry["allowed_actions"]),
        ..IndexPermission::default()
    };
    let permissions = Role {
        cluster_permissions: texts(&body["cluster_permissions"]),
        index_permissions: items(&body["index_permissions"])
            .map(index_permission)
            .collect(),
        ..Role::default()
    };
    validate_role(&permissions).map_err(|error| Refusal::bad(error.to_string()))?;
    let caller = Caller::of(services, context)?;
    refuse_excess(services, &caller, &permissions)?;
    let id = token_hash(&passwords::random_text(16))[..20].to_owned();
    let secret = format!("os_{}", passwords::random_text(32));
    let now = clock::wall_millis();
    let created_by = caller.user.name.clone();
    let token = ApiToken {
        name,
        hash: token_hash(&secret),
        permissions,
        created_by,
        issued_at_millis: now,
        expires_at_millis: now,
    };
    let own = id.clone();
    let seconds = body["duration_seconds"].as_u64();
    let editor = move |document: &mut SecurityDocument| {
        add(document, &own, token.clone(), seconds).map(|()| Edited::default())
    };
    edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok((id, secret))
}

/// Revokes a token.
///
/// # Errors
/// No token has this id.
#[tandem_common::boxed]
pub async fn revoke(services: &Services, context: &Context, id: &str) -> Result<Reply, Refusal> {
    let own = id.to_owned();
    let editor = move |document: &mut SecurityDocument| {
        document
            .api_tokens
            .remove(&own)
            .map(|_| Edited::default())
            .ok_or_else(|| Refusal::Status(404, format!("token '{own}' not found.")))
    };
    edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok(Reply::ok(format!("Token {id} revoked successfully.")))
}

fn add(
    document: &mut SecurityDocument,
    id: &str,
    mut token: ApiToken,
    seconds: Option<u64>,
) -> Result<(), Refusal> {
    let limits = TokenLimits::parse(&document.config);
    if !limits.enabled {
        return Err(Refusal::bad(
            "API tokens are not enabled; set [api_tokens.enabled] in the security configuration.",
        ));
    }
    let seconds = seconds.unwrap_or(limits.seconds_max);
    if !(1..=limits.seconds_max).contains(&seconds) {
        return Err(Refusal::bad(format!(
            "[duration_seconds] must be between 1 and {}.",
            limits.seconds_max
        )));
    }
    document
        .api_tokens
        .retain(|_, other| other.expires_at_millis > token.issued_at_millis);
    if document
        .api_tokens
        .values()
        .any(|other| other.name == token.name)
    {
        return Err(Refusal::bad(format!(
            "A token with the name '{}' already exists.",
            token.name
        )));
    }
    if document.api_tokens.len() as u64 >= limits.count_max {
        return Err(Refusal::Status(
            429,
            format!("Maximum limit of {} API tokens reached.", limits.count_max),
        ));
    }
    token.expires_at_millis = token
        .issued_at_millis
        .saturating_add(i64::try_from(seconds.saturating_mul(1000)).unwrap_or(i64::MAX));
    document.api_tokens.insert(id.to_owned(), token);
    Ok(())
}

/// Rejects permissions that the caller lacks, or has only under document-level or field-level
/// security, which does not apply to tokens.
fn refuse_excess(services: &Services, caller: &Caller, permissions: &Role) -> Result<(), Refusal> {
    if caller.user.kind == UserKind::Admin {
        return Ok(());
    }
    let state = services.cluster.state();
    let document = document(services)?;
    let grants = services
        .access
        .authorizer
        .grants(&state, &services.settings, &caller.user);
    let excess = |what: String| {
        Refusal::Status(
            403,
            format!("A token cannot have a permission that its creator lacks: {what}"),
        )
    };
    // Wildcards do not grant permissions that must be named explicitly.
    let is_special = |action: &str| {
        (action.starts_with("restapi:") || action.starts_with("system:")) && !grants.spells(action)
    };
    for action in expand(&document, &permissions.cluster_permissions) {
        if is_special(&action) || !grants.allows_cluster(&action) {
            return Err(excess(format!("[{action}]")));
        }
    }
    for entry in &permissions.index_permissions {
        for pattern in &entry.index_patterns {
            // Other kinds of pattern cannot be compared with the caller's, so they are treated as
            // `*`.
            let wildcard = if pattern.contains(['/', '?', '<', '$']) {
                "*"
            } else {
                pattern.as_str()
            };
            for action in expand(&document, &entry.allowed_actions) {
                if is_special(&action) || !grants.may_pass_on(&state, &action, wildcard) {
                    return Err(excess(format!("[{action}] on all of [{pattern}]")));
                }
            }
        }
    }
    Ok(())
}
