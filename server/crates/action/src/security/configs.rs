//! The sign-in configuration, its failure listeners, and the audit configuration.

use super::caller::{CONFIG_UPDATE, Caller};
use super::edit::{Edited, Mode, edit};
use super::resources::{Patch, patched};
use super::shape::Shape::{Flag, Integer, Map, Object, Text, Texts};
use super::shape::{self, Fields};
use super::{Refusal, Reply, document, tenancy};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use tandem_common::settings::catalogue::RESTAPI_CONFIG_MODIFICATION;
use tandem_common::{Context, feature_level, join_all};
use tandem_security::authentication::ForeignIssuers;
use tandem_security::authentication::config::SignInConfig;
use tandem_state::security::SecurityDocument;
use tandem_state::security::tenancy::switch_off;

/// Replaces a secret in responses. In a request, it means that the stored secret is kept.
const REDACTED: &str = "******";
const LISTENERS: &str = "auth_failure_listeners";

const DYNAMIC: Fields = &[
    ("http", Map),
    ("authc", Map),
    ("authz", Map),
    (LISTENERS, Map),
    (
        "api_tokens",
        Object(&[
            ("enabled", Flag),
            ("max_tokens", Integer),
            ("max_duration_seconds", Integer),
        ]),
    ),
    ("on_behalf_of", Map),
    ("kibana", Map),
    // The rest is stored without effect.
    ("do_not_fail_on_forbidden", Flag),
    ("do_not_fail_on_forbidden_empty", Flag),
    ("privileges_evaluation_type", Text),
    ("filtered_alias_mode", Text),
    ("disable_rest_auth", Flag),
    ("disable_intertransport_auth", Flag),
    ("respect_request_indices_options", Flag),
    ("multi_rolespan_enabled", Flag),
    ("hosts_resolver_mode", Text),
    ("transport_userrname_attribute", Text),
    ("license", Text),
];
const LISTENER: Fields = &[
    ("type", Text),
    ("authentication_backend", Text),
    ("ignore_hosts", Texts),
    ("allowed_tries", Integer),
    ("time_window_seconds", Integer),
    ("block_expiry_seconds", Integer),
    ("max_blocked_clients", Integer),
    ("max_tracked_clients", Integer),
];
const AUDIT_EVENTS: Fields = &[
    ("enable_rest", Flag),
    ("disabled_rest_categories", Texts),
    ("enable_transport", Flag),
    ("disabled_transport_categories", Texts),
    ("ignore_users", Texts),
    ("ignore_requests", Texts),
    // A line never holds headers, parameters or a body, so the rest is stored without effect.
    ("ignore_headers", Texts),
    ("ignore_url_params", Texts),
    ("resolve_bulk_requests", Flag),
    ("log_request_body", Flag),
    ("resolve_indices", Flag),
    ("exclude_sensitive_headers", Flag),
];
const AUDIT: Fields = &[
    ("enabled", Flag),
    ("audit", Object(AUDIT_EVENTS)),
    ("compliance", Map),
];

/// One of the two configurations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Config {
    /// `config.yml`, whose `config` holds `dynamic`.
    SignIn,
    /// `audit.yml`.
    Audit,
}

impl Config {
    /// Returns the value of the key `config`, with its secrets.
    pub(super) fn get(self, document: &SecurityDocument) -> Value {
        match self {
            Config::SignIn => {
                let mut written = document.config.clone();
                switch_off(&mut written);
                json!({"dynamic": written})
            }
            Config::Audit => document.audit.clone(),
        }
    }

    /// Validates and stores the value of the key `config`. Returns (unsupported parts, notes for
    /// the user).
    pub(super) fn put(
        self,
        document: &mut SecurityDocument,
        mut body: Value,
    ) -> Result<(Vec<String>, Vec<String>), Refusal> {
        if self == Config::Audit {
            shape::check(&body, AUDIT, &[])?;
            let watches_writes = body["compliance"]["write_watched_indices"]
                .as_array()
                .is_some_and(|list| !list.is_empty());
            let unusable = watches_writes
                .then(|| "[compliance]: writes of single documents are not audited".to_owned());
            document.audit = body;
            return Ok((unusable.into_iter().collect(), Vec::new()));
        }
        shape::check(&body, &[("dynamic", Object(DYNAMIC))], &["dynamic"])?;
        let mut dynamic = body["dynamic"].take();
        restore_secrets(&mut dynamic, &document.config)?;
        let parsed = SignInConfig::parse(&dynamic, Path::new(""));
        if !parsed.lets_somebody_in() {
            let reasons: String = parsed
                .unusable
                .iter()
                .flat_map(|reason| [" ", reason.as_str()])
                .collect();
            return Err(Refusal::bad(format!(
                "Nobody could sign in: no domain of [authc] can be used.{reasons}"
            )));
        }
        let note = tenancy::carry_over(&document.config, &mut dynamic);
        document.config = dynamic;
        Ok((
            parsed.unusable,
            parsed.remarks.into_iter().chain(note).collect(),
        ))
    }

    fn shown(self, document: &SecurityDocument) -> Value {
        let mut config = self.get(document);
        redact(&mut config);
        json!({"config": config})
    }

    /// Like [`Self::put`], but refuses an unsupported part, unless the stored configuration already
    /// has it from an import.
    fn put_usable(self, document: &mut SecurityDocument, body: Value) -> Result<Edited, Refusal> {
        let current = self.get(document);
        let (known, _) = self.put(document, current).unwrap_or_default();
        let former_config = document.config.clone();
        let (unusable, notes) = self.put(document, body)?;
        refuse_new_loose_domains(&former_config, &document.config)?;
        match unusable.into_iter().find(|part| !known.contains(part)) {
            Some(part) => Err(Refusal::bad(part)),
            None => Ok(Edited {
                notes,
                ..Edited::default()
            }),
        }
    }

    fn require_level(self, services: &Services, context: &Context) -> Result<(), Refusal> {
        let is_open = self == Config::Audit || RESTAPI_CONFIG_MODIFICATION.get(&services.settings);
        if is_open || Caller::of(services, context)?.is_admin(services, context, CONFIG_UPDATE) {
            Ok(())
        } else {
            Err(Refusal::denied())
        }
    }
}

/// Refuses a domain that begins to accept tokens which are meant for others. One that has done so
/// before keeps working.
pub(super) fn refuse_new_loose_domains(before: &Value, after: &Value) -> Result<(), Refusal> {
    let known = SignInConfig::parse(before, Path::new("")).loose_domains();
    let loose = SignInConfig::parse(after, Path::new("")).loose_domains();
    match loose.iter().find(|(name, _)| !known.contains_key(*name)) {
        Some((name, remedy)) => Err(Refusal::bad(format!("[authc.{name}]: {remedy}."))),
        None => Ok(()),
    }
}

/// Returns the issuers whose tokens any node has seen, and that their domains do not accept from
/// feature level 14 on. A node that is silent, or of an earlier release, adds none.
#[tandem_common::boxed]
pub async fn foreign_issuers(services: &Services, context: &Context) -> ForeignIssuers {
    let state = services.cluster.state();
    let mut all = services.authenticator.foreign_issuers(&state);
    if all.is_empty() {
        return all;
    }

    let upgraded = state
        .nodes
        .values()
        .filter(|node| node.feature_level >= feature_level::DISCOVERED_ISSUERS);
    let asked: Vec<_> = upgraded
        .map(|node| {
            ask(
                services,
                context,
                &node.id,
                GetForeignIssuers,
                STATS_TIMEOUT,
            )
        })
        .collect();
    for (domain, seen) in join_all(asked).await.into_iter().flatten().flatten() {
        all.entry(domain).or_default().extend(seen);
    }
    all.retain(|_, seen| !seen.is_empty());
    all
}

/// Returns a configuration under the key `config`, without its secrets.
///
/// # Errors
/// There is no security document yet.
pub fn get(services: &Services, config: Config) -> Result<Value, Refusal> {
    Ok(config.shown(&*document(services)?))
}

/// Replaces a configuration.
///
/// # Errors
/// It is invalid, or the caller lacks the admin level.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    config: Config,
    body: Value,
) -> Result<Reply, Refusal> {
    config.require_level(services, context)?;
    let editor = move |document: &mut SecurityDocument| config.put_usable(document, body.clone());
    context.warnings.extend(
        edit(services, context, Mode::Guarded, Arc::new(editor))
            .await?
            .notes,
    );
    Ok(Reply::ok("'config' updated."))
}

/// Applies a JSON patch to what [`get`] returns.
///
/// # Errors
/// As [`put`], or the patch does not apply.
#[tandem_common::boxed]
pub async fn patch(
    services: &Services,
    context: &Context,
    config: Config,
    body: Value,
) -> Result<Reply, Refusal> {
    config.require_level(services, context)?;
    let patch = Patch::parse(body)?;
    let editor = move |document: &mut SecurityDocument| {
        let mut after = patch.apply(config.shown(document))?;
        shape::check(&after, &[("config", Map)], &["config"])?;
        config.put_usable(document, after["config"].take())
    };
    let edited = edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    context.warnings.extend(edited.notes.iter().cloned());
    Ok(patched(&edited, "Resource updated.".into()))
}

/// Returns the failure listeners, by name.
///
/// # Errors
/// There is no security document yet.
pub fn listeners(services: &Services) -> Result<Value, Refusal> {
    Ok(Value::Object(
        document(services)?.config[LISTENERS]
            .as_object()
            .cloned()
            .unwrap_or_default(),
    ))
}

/// Creates or replaces a failure listener or, without a body, deletes it.
///
/// # Errors
/// The body is invalid, or there is nothing to delete.
#[tandem_common::boxed]
pub async fn set_listener(
    services: &Services,
    context: &Context,
    name: &str,
    body: Option<Value>,
) -> Result<Reply, Refusal> {
    if let Some(body) = &body {
        shape::check(body, LISTENER, &["type"])?;
    }
    let own = name.to_owned();
    let verb = if body.is_some() { "updated" } else { "deleted" };
    let editor = move |document: &mut SecurityDocument| {
        let mut listeners = document.config[LISTENERS]
            .as_object()
            .cloned()
            .unwrap_or_default();
        match &body {
            Some(body) => {
                listeners.insert(own.clone(), body.clone());
            }
            None => drop(
                listeners
                    .remove(&own)
                    .ok_or_else(|| Refusal::Status(404, "listener not found".into()))?,
            ),
        }
        let mut config = Config::SignIn.get(document);
        config["dynamic"][LISTENERS] = Value::Object(listeners);
        Config::SignIn.put_usable(document, config)
    };
    edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok(Reply::ok(format!("'{name}' {verb}.")))
}

fn is_secret(key: &str) -> bool {
    let key = key.to_ascii_lowercase();
    [
        "password",
        "secret",
        "signing_key",
        "encryption_key",
        "exchange_key",
        "private_key",
        "pemkey_content",
    ]
    .iter()
    .any(|end| key.ends_with(end))
}

fn redact(value: &mut Value) {
    for (key, inner) in value.as_object_mut().into_iter().flatten() {
        if is_secret(key) && !inner.is_null() && !inner.is_object() {
            *inner = Value::from(REDACTED);
        } else {
            redact(inner);
        }
    }
}

fn restore_secrets(value: &mut Value, stored: &Value) -> Result<(), Refusal> {
    for (key, inner) in value.as_object_mut().into_iter().flatten() {
        if is_secret(key) && *inner == REDACTED {
            let missing = || {
                Refusal::bad(format!(
                    "[{key}] is {REDACTED}, but no secret is stored in its place."
                ))
            };
            *inner = stored.get(key).ok_or_else(missing)?.clone();
        } else {
            restore_secrets(inner, &stored[key.as_str()])?;
        }
    }
    Ok(())
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The issuers of tokens that the node has seen and their domains do not expect. From feature
    /// level 14 on.
    GetForeignIssuers -> ForeignIssuers, "Security/ForeignIssuers" => "Security/ForeignIssuers" {
        Ok(services.authenticator.foreign_issuers(&services.cluster.state()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_not_shown_and_survives_being_sent_back() {
        let stored = json!({"ldap": {"password": "one", "bind_dn": "cn=a"}, "jwt": {"signing_key": ["two"]}, "password": {"order": 1}});
        let mut shown = stored.clone();
        redact(&mut shown);
        assert!(
            !shown.to_string().contains("one")
                && !shown.to_string().contains("two")
                && shown["password"]["order"] == 1
        );
        assert!(restore_secrets(&mut json!({"moved": shown["ldap"]}), &stored).is_err());
        restore_secrets(&mut shown, &stored).unwrap();
        assert_eq!(shown, stored);
    }
}
