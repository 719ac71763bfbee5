//! Import and export of the security document, in the format of OpenSearch's YAML files, keyed by
//! configuration type.

use super::bootstrap::ADMIN;
use super::caller::{CONFIG_UPDATE, Caller};
use super::configs::{self, Config};
use super::edit::{Edited, Mode, edit};
use super::entries::{FORMER_USERS, OWN_FIELDS};
use super::{Kind, LiveTokens, Refusal, document};
use crate::Services;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_common::{Context, Settings};
use tandem_security::audit;
use tandem_security::authentication::passwords;
use tandem_security::files::Contents;
use tandem_state::security::SecurityDocument;
use tandem_state::standby::OwnEntries;

/// The users that OpenSearch ships, with their names as their passwords.
const DEMO_USERS: [&str; 7] = [
    "admin",
    "anomalyadmin",
    "kibanaro",
    "kibanaserver",
    "logstash",
    "readall",
    "snapshotrestore",
];

/// What an import does.
#[derive(Debug)]
pub struct Imported {
    /// The operation (`CREATE`, `UPDATE` or `DELETE`), type and name of each entry that changes.
    pub changes: Vec<(&'static str, &'static str, String)>,
    /// Notes on what was skipped or behaves differently than in OpenSearch.
    pub notes: Vec<String>,
}

/// Whether an import is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Run {
    /// The changes are applied.
    Real,
    /// The changes are only reported.
    Dry,
}

/// What an import does with the entries that a file lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unlisted {
    /// They stay.
    Keep,
    /// They are deleted, as by `securityadmin.sh`, except `admin` and the roles that replication
    /// runs under.
    Delete(LiveTokens),
}

/// Atomically replaces the entries that `contents` names. The types that it lacks are unchanged.
///
/// # Errors
/// An entry is invalid or cannot be deleted, or the caller lacks the admin level.
#[tandem_common::boxed]
pub async fn import(
    services: &Services,
    context: &Context,
    contents: Contents,
    unlisted: Unlisted,
    run: Run,
) -> Result<Imported, Refusal> {
    require_admin(services, context)?;
    let settings = Arc::clone(&services.settings);
    let needed = OwnEntries::of(&services.cluster.state());
    let editor = move |document: &mut SecurityDocument| {
        let former_config = document.config.clone();
        let notes = match unlisted {
            Unlisted::Keep => merge(document, &settings, &contents)?,
            Unlisted::Delete(tokens) => replace(document, &settings, &contents, &needed, tokens)?,
        };
        configs::refuse_new_loose_domains(&former_config, &document.config)?;
        Ok(Edited {
            notes,
            ..Edited::default()
        })
    };
    let edited = edit(
        services,
        context,
        if run == Run::Dry {
            Mode::DryRun
        } else {
            Mode::Trusted
        },
        Arc::new(editor),
    )
    .await?;
    Ok(Imported {
        changes: edited.changes,
        notes: edited.notes,
    })
}

/// Returns everything that [`import`] takes, with hashes and keys.
///
/// # Errors
/// The caller lacks the admin level.
pub fn export(services: &Services, context: &Context) -> Result<Contents, Refusal> {
    require_admin(services, context)?;
    let contents = contents_of(&*document(services)?);
    audit::security_exported(&services.cluster.state(), context);
    Ok(contents)
}

fn require_admin(services: &Services, context: &Context) -> Result<(), Refusal> {
    if Caller::of(services, context)?.is_admin(services, context, CONFIG_UPDATE) {
        Ok(())
    } else {
        Err(Refusal::denied())
    }
}

fn contents_of(document: &SecurityDocument) -> Contents {
    let mut contents = Contents::new();
    for kind in Kind::ALL {
        let mut entries = Map::new();
        for name in kind.stored_names(document) {
            let Some(mut entry) = kind.get(document, &name) else {
                continue;
            };
            if kind == Kind::Users
                && let Some(user) = document.users.get(&name)
            {
                entry["hash"] = json!(user.hash);
            }
            // OpenSearch reads these files too.
            if let Some(fields) = entry.as_object_mut() {
                fields.shift_remove(OWN_FIELDS);
            }
            entries.insert(name, entry);
        }
        contents.insert(kind.name().into(), Value::Object(entries));
    }
    contents.insert(
        "config".into(),
        json!({"config": Config::SignIn.get(document)}),
    );
    contents.insert(
        "audit".into(),
        json!({"config": Config::Audit.get(document)}),
    );
    contents
}

/// As [`merge`], after deleting the entries that their file lacks.
fn replace(
    document: &mut SecurityDocument,
    settings: &Settings,
    contents: &Contents,
    needed: &OwnEntries,
    tokens: LiveTokens,
) -> Result<Vec<String>, Refusal> {
    let mut notes = Vec::new();
    let mut removed = Vec::new();
    for kind in Kind::ALL {
        let Some(entries) = contents.get(kind.name()) else {
            continue;
        };
        for name in kind.stored_names(document) {
            let is_admin = kind == Kind::Users && name == ADMIN;
            if entries.get(&name).is_some() || is_admin {
                continue;
            }
            let is_needed = match kind {
                Kind::Roles => needed.roles.contains(&name),
                Kind::ActionGroups => needed.action_groups.contains(&name),
                Kind::Users | Kind::RoleMappings | Kind::Tenants | Kind::NodesDn => false,
            };
            if is_needed {
                notes.push(format!(
                    "{} [{name}]: kept, because replication runs under it",
                    kind.name()
                ));
                continue;
            }
            kind.remove(document, &name, tokens)?;
            removed.push((kind, name));
        }
    }

    notes.extend(merge(document, settings, contents)?);
    for (kind, name) in removed {
        kind.check_removed(document, &name)?;
    }
    Ok(notes)
}

/// Merges `contents` into `document` and returns the notes. Blocks while it hashes passwords.
pub(super) fn merge(
    document: &mut SecurityDocument,
    settings: &Settings,
    contents: &Contents,
) -> Result<Vec<String>, Refusal> {
    let mut notes = Vec::new();
    for (kind, entries) in contents {
        let entries = entries
            .as_object()
            .ok_or_else(|| Refusal::bad(format!("[{kind}] must be an object")))?;
        for (name, entry) in entries {
            let entry = if entry.is_null() {
                json!({})
            } else {
                entry.clone()
            };
            let merged = merge_entry(document, settings, kind, name, entry);
            let found =
                merged.map_err(|refusal| Refusal::bad(format!("{kind} [{name}]: {refusal}")))?;
            notes.extend(
                found
                    .into_iter()
                    .map(|note| format!("{kind} [{name}]: {note}")),
            );
        }
    }
    Ok(notes)
}

fn merge_entry(
    document: &mut SecurityDocument,
    settings: &Settings,
    kind: &str,
    name: &str,
    entry: Value,
) -> Result<Vec<String>, Refusal> {
    let note = |text: &str| Ok(vec![text.to_owned()]);
    match (
        Kind::ALL.into_iter().find(|known| known.name() == kind),
        kind,
        name,
    ) {
        (Some(kind), _, _) if kind.is_builtin(name) => note("left out, because it is built in"),
        (Some(Kind::Users), _, _) if has_demo_hash(name, &entry) => {
            note("refused, because its password is the well-known one of the demo")
        }
        (Some(Kind::RoleMappings), _, _) => merge_mapping(document, settings, name, entry),
        (Some(kind), _, _) => kind
            .put(document, settings, name, &entry)
            .map(|()| Vec::new()),
        (None, "config" | "audit", "config") => {
            let (unusable, remarks) = (if kind == "config" {
                Config::SignIn
            } else {
                Config::Audit
            })
            .put(document, entry)?;
            Ok(unusable
                .into_iter()
                .map(|part| format!("not used: {part}"))
                .chain(remarks)
                .collect())
        }
        (None, "allowlist" | "whitelist", _) if entry["enabled"] == true => Err(Refusal::bad(
            "an allowlist is not supported, so every endpoint would be open. Restrict users by roles, and disable it",
        )),
        (None, "allowlist" | "whitelist", _) => Ok(Vec::new()),
        (None, _, _) => Err(Refusal::bad("unknown type or key")),
    }
}

/// A file that still lists a deleted user is no decision to give the role to a new user of that
/// name, unless it says so.
fn merge_mapping(
    document: &mut SecurityDocument,
    settings: &Settings,
    role: &str,
    mut entry: Value,
) -> Result<Vec<String>, Refusal> {
    if entry.is_object() && entry[OWN_FIELDS].is_null() {
        entry[OWN_FIELDS][FORMER_USERS] = document.former_users_in(role).into();
    }
    Kind::RoleMappings.put(document, settings, role, &entry)?;

    let note = |name: String| {
        format!(
            "[{name}] was listed for a deleted user, so a new one does not get the role. To give it, import once without the name"
        )
    };
    Ok(document
        .former_users_in(role)
        .into_iter()
        .map(note)
        .collect())
}

fn has_demo_hash(name: &str, entry: &Value) -> bool {
    let hash = entry["hash"].as_str().unwrap_or_default();
    DEMO_USERS.contains(&name)
        && passwords::check_hash(hash).is_ok()
        && passwords::verify(name, hash)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged(document: &mut SecurityDocument, contents: &Value) -> Result<Vec<String>, Refusal> {
        merge(document, &Settings::new(), contents.as_object().unwrap())
    }

    #[test]
    fn a_replacement_keeps_the_role_of_replication() {
        let mut document = SecurityDocument::default();
        merged(
            &mut document,
            &json!({"roles": {"follower": {}, "other": {}}}),
        )
        .unwrap();
        let needed = OwnEntries {
            roles: ["follower".to_owned()].into(),
            ..OwnEntries::default()
        };

        let files = json!({"roles": {}});
        let notes = replace(
            &mut document,
            &Settings::new(),
            files.as_object().unwrap(),
            &needed,
            LiveTokens::Refuse,
        )
        .unwrap();

        assert_eq!(document.roles.keys().collect::<Vec<_>>(), ["follower"]);
        assert_eq!(
            notes,
            ["roles [follower]: kept, because replication runs under it"]
        );
    }

    #[test]
    fn an_export_imports_to_the_same_document() {
        let hash = bcrypt::hash("readall", 4).unwrap();
        let mut document = SecurityDocument {
            audit: audit::default_config(),
            ..SecurityDocument::default()
        };
        let contents = json!({
            "internalusers": {"readall": {"hash": hash}, "ann": {"hash": hash, "hidden": true, "attributes": {"k8s-uid": 7}}},
            "roles": {"all_access": {}, "empty": null, "logs": {"index_permissions": [{"index_patterns": ["l*"], "fls": ["~a"], "dls": ""}]}},
            "rolesmapping": {"logs": {"backend_roles": [1000], "description": "d"}},
            "actiongroups": {"mine": {"allowed_actions": ["read"], "type": "index"}},
            "tenants": {"t": {"description": "d"}},
            "nodesdn": {"west": {"nodes_dn": ["CN=a"]}},
            "config": {"config": {"dynamic": tandem_security::authentication::config::default_config()}},
        });
        let notes = merged(&mut document, &contents).unwrap();
        assert!(
            notes.len() == 2 && notes[0].starts_with("internalusers [readall]: refused"),
            "{notes:?}"
        );
        assert_eq!(document.users.keys().collect::<Vec<_>>(), ["ann"]);
        let mut again = SecurityDocument::default();
        merged(&mut again, &Value::Object(contents_of(&document))).unwrap();
        assert_eq!(again, document);
        let refusal = merged(
            &mut again,
            &json!({"roles": {"r": {"cluster_permisions": []}}}),
        )
        .unwrap_err();
        assert_eq!(
            refusal.to_string(),
            r#"roles [r]: Invalid configuration, invalid_keys: "cluster_permisions""#
        );
    }
}
