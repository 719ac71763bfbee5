//! The definitions of a restore: all of a cluster, or those that the request names.

use super::selection::Selection;
use super::{At, deletions};
use crate::format::{Catalogue, Event, EventKind, Key, MarkId, Secrets, is_plain};
use crate::read::refusal;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, IndexUuid, Result, Settings, pattern};
use tandem_script::renaming::Renaming;
use tandem_state::archive_place;
use tandem_state::definitions::{Change, Definitions, Difference, Kind, Mismatch};
use tandem_state::lifecycle::ManagedIndex;
use tandem_state::snapshots::RepositoryMetadata;
use tandem_state::standby::OWN_ADMINISTRATOR;

/// The kinds whose names mean something, or are part of their contents.
const FIXED_NAMES: [Kind; 4] = [
    Kind::Setting,
    Kind::SignIn,
    Kind::ApiToken,
    Kind::WorkloadGroup,
];

/// A definition in a plan.
#[derive(Clone, Debug)]
pub struct PlannedDefinition {
    /// The name of its kind.
    pub kind: String,
    /// The name that it has here.
    pub name: String,
    /// What happens to it.
    pub action: DefinitionAction,
}

/// What a restore does with a definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefinitionAction {
    /// This cluster lacks it.
    Create,
    /// This cluster has another of its name.
    Replace,
    /// The archive lacks it, and the whole cluster is restored.
    Delete,
}

/// The definitions of a restore.
#[derive(Default)]
pub(super) struct Changes {
    pub(super) changes: Vec<Change>,
    pub(super) planned: Vec<PlannedDefinition>,
    /// The newest mark that one of them comes from.
    pub(super) mark: Option<MarkId>,
    /// The settings that were about the nodes and the connections of the original.
    pub(super) own_settings: Settings,
    /// The places of indices in their policies that are among the secrets.
    pub(super) managed: BTreeMap<IndexUuid, Arc<ManagedIndex>>,
}

impl DefinitionAction {
    /// Returns its name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Replace => "replace",
            Self::Delete => "delete",
        }
    }
}

impl Changes {
    pub(super) fn push(&mut self, change: Change, action: DefinitionAction) {
        self.planned.push(PlannedDefinition {
            kind: change.kind.clone(),
            name: change.name.clone(),
            action,
        });
        self.changes.push(change);
    }
}

impl Selection<'_> {
    /// Plans the changes that make all definitions as they were.
    #[tandem_common::boxed]
    pub(super) async fn all_definitions(&mut self) -> Result<Changes> {
        let catalogue = self.catalogue(self.mark).await?;
        let mut secrets = if self.request.without_key {
            Secrets::default()
        } else {
            self.secrets(&catalogue)?
        };
        self.disable_revoked_access(&mut secrets.definitions).await;
        let here = Definitions::of_cluster(self.state);
        let mut found = Changes::default();
        let archived =
            Definitions::clone(&catalogue.definitions).with_kinds_of(secrets.definitions);
        for Difference {
            kind,
            name,
            mismatch,
        } in archived.differences(&here)
        {
            let action = match (Kind::named(&kind), mismatch) {
                (None | Some(Kind::Archive), _) => continue,
                (_, Mismatch::Missing) => DefinitionAction::Create,
                // The operator has made these for the new nodes.
                (Some(Kind::Repository), _)
                | (Some(Kind::Setting | Kind::AnalysisFile), Mismatch::Extra) => continue,
                (_, Mismatch::Changed) => DefinitionAction::Replace,
                (_, Mismatch::Extra) => DefinitionAction::Delete,
            };
            found.push(archived.change(&kind, &name), action);
        }
        let had_security = archived.get(Kind::SignIn, "config").is_some();
        let warning = match (self.request.without_key, had_security, self.state.security.is_some()) {
            (true, ..) => Some(
                "without the key, users, roles, tokens, lifecycle policies, repositories, channels and connections are not restored"
                    .to_owned(),
            ),
            (false, true, false) => Some("security is off in this cluster: no user is restored, and anybody can read the data".to_owned()),
            (false, true, true) => Some(format!("the user [{OWN_ADMINISTRATOR}] keeps the password that it has in this cluster")),
            (false, false, _) => None,
        };
        self.warnings.extend(warning);
        if !secrets.own_settings.is_empty() {
            let keys: Vec<&str> = secrets.own_settings.iter().map(|(key, _)| key).collect();
            self.warnings.push(format!(
                "these settings of the original's nodes and connections take no effect: [{}]",
                keys.join(", ")
            ));
        }
        Ok(Changes {
            own_settings: secrets.own_settings,
            managed: secrets.managed,
            ..found
        })
    }

    /// Plans the definitions that the request names.
    #[tandem_common::boxed]
    pub(super) async fn named_definitions(&mut self, renaming: &Renaming) -> Result<Changes> {
        let request = self.request;
        let mut found = Changes::default();
        // In the order of their kinds, none needs a later one.
        let mut texts: BTreeMap<(Kind, String), Arc<str>> = BTreeMap::new();
        for wanted in &request.definitions {
            let (kind, names) = parse(wanted)?;
            let mut is_found = false;
            for (name_pattern, mark) in self.places(kind, names) {
                let catalogue = self.catalogue(mark).await?;
                for (name, text) in self.matching(&catalogue, kind, &name_pattern)? {
                    self.warnings
                        .extend(deletions::others(&self.events, kind, &name, mark));
                    let new_name = renaming.apply(&name)?;
                    let text = if new_name == name {
                        text
                    } else {
                        renamed(kind, &new_name, text)?
                    };
                    if texts
                        .insert((kind, new_name.clone()), Arc::clone(&text))
                        .is_some_and(|other| other != text)
                    {
                        return Err(refusal(format!(
                            "more than one {} is renamed to [{new_name}]",
                            kind.name()
                        )));
                    }
                    (is_found, found.mark) = (true, found.mark.max(Some(mark)));
                }
            }
            if !is_found {
                return Err(self.not_found(&format!("{} [{names}]", kind.name())));
            }
        }
        let here = Definitions::of_cluster(self.state);
        for ((kind, name), text) in texts {
            // Every cluster with security has its own administrator, who is not among its
            // definitions.
            let is_administrator = kind == Kind::User && name == OWN_ADMINISTRATOR;
            let action = match here.get(kind, &name) {
                None if !is_administrator => DefinitionAction::Create,
                Some(present) if *present == text => {
                    self.warnings
                        .push(format!("{} [{name}] is already as it was", kind.name()));
                    continue;
                }
                _ if request.overwrite => DefinitionAction::Replace,
                _ => {
                    return Err(refusal(format!(
                        "{} [{name}] exists. Restore it under another name, or set [overwrite]",
                        kind.name()
                    )));
                }
            };
            let change = Change {
                kind: kind.name().to_owned(),
                name,
                text: Some(text),
            };
            if kind == Kind::Repository
                && let Some(metadata) = change.read::<RepositoryMetadata>()?
            {
                archive_place::check_change(self.state, &change.name, &metadata)?;
            }
            found.push(change, action);
        }
        Ok(found)
    }

    /// Returns where to look for definitions: patterns of their names, each with a mark.
    fn places(&self, kind: Kind, names: &str) -> BTreeMap<String, MarkId> {
        if self.request.at != At::BeforeDeletion {
            return BTreeMap::from([(names.to_owned(), self.mark)]);
        }
        deleted(&self.events, kind, names)
    }

    /// Returns the definitions of a kind whose names match. The administrator has to be named.
    fn matching(
        &self,
        catalogue: &Catalogue,
        kind: Kind,
        names: &str,
    ) -> Result<Vec<(String, Arc<str>)>> {
        let secrets = if is_plain(kind.name()) {
            None
        } else {
            Some(self.secrets(catalogue)?)
        };
        if kind == Kind::User && names == OWN_ADMINISTRATOR {
            return Ok(Vec::from_iter(
                secrets
                    .and_then(|secrets| secrets.administrator)
                    .map(|text| (names.to_owned(), text)),
            ));
        }
        let all = secrets
            .as_ref()
            .map_or(&*catalogue.definitions, |secrets| &secrets.definitions);
        let matches = all
            .names()
            .filter(|(other, name)| *other == kind && pattern::matches(names, name));
        Ok(matches
            .filter_map(|(_, name)| Some((name.clone(), Arc::clone(all.get(kind, name)?))))
            .collect())
    }

    pub(super) fn secrets(&self, catalogue: &Catalogue) -> Result<Secrets> {
        self.secrets_in(&self.store.timeline, catalogue)
    }

    pub(super) fn secrets_in(&self, timeline: &str, catalogue: &Catalogue) -> Result<Secrets> {
        let Some(sealed) = &catalogue.secrets else {
            return Ok(Secrets::default());
        };
        let own = self
            .state
            .archive
            .config
            .as_ref()
            .and_then(|config| Key::parse(&config.key.0).ok());
        let hint = if self.request.is_whole() {
            "; set [without_key] to restore all else"
        } else {
            ""
        };
        let key = self.request.key.clone().or(own).ok_or_else(|| {
            refusal(format!(
                "users and other secrets need the archive's [key]{hint}"
            ))
        })?;
        key.open(timeline, sealed)
    }
}

/// Whether the events have a deletion of any definition that is `named`.
pub(super) fn any_deleted(events: &[Event], named: &[String]) -> bool {
    named
        .iter()
        .filter_map(|wanted| parse(wanted).ok())
        .any(|(kind, names)| !deleted(events, kind, names).is_empty())
}

/// Returns the deleted definitions of a kind whose names match, each with the mark before its
/// latest deletion.
fn deleted(events: &[Event], kind: Kind, names: &str) -> BTreeMap<String, MarkId> {
    let mut places = BTreeMap::new();
    for event in events {
        if let EventKind::DefinitionDeleted { kind: of, name } = &event.kind
            && of == kind.name()
            && pattern::matches(names, name)
        {
            places.insert(name.clone(), event.before);
        }
    }
    places
}

/// Parses `kind/name`.
fn parse(wanted: &str) -> Result<(Kind, &str)> {
    let parsed = wanted.split_once('/').and_then(|(kind, names)| {
        Some((
            Kind::named(kind).filter(|kind| kind.is_restorable())?,
            names,
        ))
    });
    parsed.ok_or_else(|| {
        let kinds: Vec<&str> = Kind::ALL
            .iter()
            .filter(|kind| kind.is_restorable())
            .map(|kind| kind.name())
            .collect();
        Error::illegal_argument(format!(
            "[{wanted}] must be a kind, a slash and a name; the kinds are [{}]",
            kinds.join(", ")
        ))
    })
}

/// Returns a definition as it is under another name.
fn renamed(kind: Kind, name: &str, text: Arc<str>) -> Result<Arc<str>> {
    if FIXED_NAMES.contains(&kind) || name.is_empty() || name.contains(['*', ',']) {
        return Err(refusal(format!(
            "a definition of the kind [{}] cannot be renamed to [{name}]",
            kind.name()
        )));
    }
    if kind != Kind::Policy {
        return Ok(text);
    }
    let mut policy: Value = tandem_common::json::parse(text.as_bytes())?;
    for place in ["/id", "/definition/policy_id"] {
        if let Some(id) = policy.pointer_mut(place) {
            *id = name.into();
        }
    }
    Ok(policy.to_string().into())
}
