//! The definitions of a cluster: its templates, pipelines, scripts, policies, users, settings and
//! so on, as one value that can be sent, compared and applied. [`Kind`] is their catalogue. Those
//! who copy them differ:
//!
//! | who | takes | deletes |
//! |---|---|---|
//! | a standby | all kinds, exactly, but for what [each cluster keeps](crate::standby::OwnEntries) | what the leader lacks |
//! | a rule (`rule`) | the templates, pipelines, scripts and policies that it names, with what they need | nothing |
//! | a snapshot | its [global state](crate::command::snapshots::GlobalState) | most kinds that it replaces |

mod digests;
mod kind;
mod needs;
mod node_filters;
mod rule;
mod stores;

pub use digests::{Digests, plural};
pub use kind::{Guard, Kind};
pub use needs::{Lacks, Needed, all_processors, listed_processors, with_needs};
pub use rule::KeptDefinitions;

use crate::groups::Group;
use crate::standby::Member;
use crate::templates::NewTemplate;
use crate::{ClusterState, Templates};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use tandem_common::{Error, Result, Settings};
use tandem_tls::sha256;

/// Definitions by name. Each is JSON text, except that a file is its contents.
type Texts = BTreeMap<String, Arc<str>>;

/// The definitions of a cluster, by the name of their [`Kind`]. A kind that is absent is unknown,
/// not empty. It holds password hashes.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definitions(BTreeMap<String, Texts>);

/// Sets one definition or, without a text, deletes it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The name of its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// The leader's definition.
    pub text: Option<Arc<str>>,
}

/// A definition that is not the same in a leader and its follower.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The name of its kind.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// How it differs.
    pub mismatch: Mismatch,
}

/// How the follower's definition differs from the leader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mismatch {
    /// Only the leader has it.
    Missing,
    /// Both have it, with other contents.
    Changed,
    /// Only the follower has it.
    Extra,
}

impl Definitions {
    /// Collects the definitions of a cluster on either side of `group`. The analysis files are the
    /// copies in the state; a leader puts the files of its nodes in their place with
    /// [`Self::set_files`].
    pub fn of(state: &ClusterState, group: &Group) -> Self {
        let mut all = Self::of_cluster(state);
        all.add(
            Kind::Member,
            state
                .indices
                .values()
                .filter_map(|index| Member::of(state, group, index)),
        );
        all
    }

    /// As [`Self::of`], without the members of a group.
    pub fn of_cluster(state: &ClusterState) -> Self {
        Self::of_kinds(state, Kind::ALL)
    }

    fn of_kinds(state: &ClusterState, kinds: &[Kind]) -> Self {
        Self(
            kinds
                .iter()
                .filter_map(|kind| Some((kind.name().to_owned(), (kind.store().read)(state)?)))
                .collect(),
        )
    }

    pub(crate) fn of_templates(templates: &Templates) -> Self {
        let mut all = Self::default();
        all.add(Kind::ComponentTemplate, &templates.components);
        all.add(Kind::IndexTemplate, &templates.composable);
        all.add(Kind::LegacyTemplate, &templates.legacy);
        all
    }

    /// Whether [`Self::of`] may give other values for two states, apart from what their index
    /// metadata changes. It compares pointers. If both states are at hand while commands lead from
    /// one to the other, the result is the same on every node.
    pub fn may_differ(one: &ClusterState, other: &ClusterState) -> bool {
        Kind::ALL
            .iter()
            .any(|kind| (kind.store().may_differ)(one, other))
    }

    pub(crate) fn add(
        &mut self,
        kind: Kind,
        entries: impl IntoIterator<Item = (impl Into<String>, impl Serialize)>,
    ) {
        self.0
            .insert(kind.name().to_owned(), stores::texts(entries));
    }

    /// Replaces the analysis files.
    pub fn set_files(&mut self, files: BTreeMap<String, Arc<str>>) {
        self.0.insert(Kind::AnalysisFile.name().to_owned(), files);
    }

    /// Replaces a definition that is here.
    pub fn replace(&mut self, kind: Kind, name: &str, entry: &impl Serialize) {
        if let Some(text) = self
            .0
            .get_mut(kind.name())
            .and_then(|texts| texts.get_mut(name))
        {
            *text = stores::text(entry);
        }
    }

    /// Drops a definition.
    pub(crate) fn remove(&mut self, kind: Kind, name: &str) {
        if let Some(texts) = self.0.get_mut(kind.name()) {
            texts.remove(name);
        }
    }

    /// Looks up a definition.
    pub fn get(&self, kind: Kind, name: &str) -> Option<&Arc<str>> {
        self.0.get(kind.name())?.get(name)
    }

    /// Looks up a definition as JSON, which is equal whatever the order of its keys.
    pub fn value(&self, kind: Kind, name: &str) -> Option<Value> {
        serde_json::from_slice(self.get(kind, name)?.as_bytes()).ok()
    }

    /// Iterates over the definitions of the known kinds.
    pub fn names(&self) -> impl Iterator<Item = (Kind, &String)> {
        let known = self
            .0
            .iter()
            .filter_map(|(kind, texts)| Some((Kind::named(kind)?, texts)));
        known.flat_map(|(kind, texts)| texts.keys().map(move |name| (kind, name)))
    }

    /// Returns a digest of each kind, which is the same in every cluster that has the same
    /// definitions.
    pub fn digests(&self) -> BTreeMap<String, String> {
        let digest = |texts: &Texts| {
            let lines: Vec<String> = texts
                .iter()
                .map(|(name, text)| format!("{}:{name}{}", name.len(), sha256(text.as_bytes())))
                .collect();
            sha256(lines.concat().as_bytes())
        };
        self.0
            .iter()
            .map(|(kind, texts)| (kind.clone(), digest(texts)))
            .collect()
    }

    /// Drops the kinds that are not wanted.
    pub fn retain_kinds(&mut self, is_wanted: &dyn Fn(&str) -> bool) {
        self.0.retain(|kind, _| is_wanted(kind));
    }

    /// Replaces the kinds that `other` has.
    #[must_use]
    pub fn with_kinds_of(mut self, other: Definitions) -> Self {
        self.0.extend(other.0);
        self
    }

    /// Replaces each definition with its digest. Two such values have the same
    /// [`Self::differences`], and hold no secret.
    #[must_use]
    pub fn without_contents(mut self) -> Self {
        self.0
            .values_mut()
            .flat_map(Texts::values_mut)
            .for_each(|text| *text = sha256(text.as_bytes()).into());
        self
    }

    /// Lists by kind and name where a follower's definitions differ from these, its leader's. Only
    /// kinds that both have are compared.
    pub fn differences(&self, follower: &Definitions) -> Vec<Difference> {
        let mut found = Vec::new();
        for (kind, there, here) in self
            .0
            .iter()
            .filter_map(|(kind, there)| Some((kind, there, follower.0.get(kind)?)))
        {
            let mut note = |name: &String, mismatch| {
                found.push(Difference {
                    kind: kind.clone(),
                    name: name.clone(),
                    mismatch,
                })
            };
            for (name, text) in there {
                match here.get(name) {
                    None => note(name, Mismatch::Missing),
                    Some(own) if own != text => note(name, Mismatch::Changed),
                    Some(_) => {}
                }
            }
            here.keys()
                .filter(|name| !there.contains_key(*name))
                .for_each(|name| note(name, Mismatch::Extra));
        }
        found
    }

    /// Returns the change that makes one definition as it is here.
    pub fn change(&self, kind: &str, name: &str) -> Change {
        Change {
            kind: kind.to_owned(),
            name: name.to_owned(),
            text: self.0.get(kind).and_then(|texts| texts.get(name)).cloned(),
        }
    }
}

impl Change {
    /// Parses the definition; `None` for a deletion.
    ///
    /// # Errors
    /// It is no `T`.
    pub fn read<T: DeserializeOwned>(&self) -> Result<Option<T>> {
        // The parser's message may quote a secret.
        let unreadable = |_| Error::Corrupt {
            reason: format!("the leader's {} [{}] cannot be read", self.kind, self.name),
        };
        self.text
            .as_ref()
            .map(|text| serde_json::from_slice(text.as_bytes()).map_err(unreadable))
            .transpose()
    }

    /// Returns a digest that is the same for definitions that are [alike](Self::is_like); `None`
    /// for a deletion.
    pub fn digest(&self) -> Option<String> {
        self.rewritten(&Settings::new())
            .text
            .map(|text| sha256(text.as_bytes()))
    }

    /// Parses the definition, if it is a template.
    pub fn template(&self) -> Option<NewTemplate> {
        match Kind::named(&self.kind)? {
            Kind::ComponentTemplate => self.read().ok()?.map(NewTemplate::Component),
            Kind::IndexTemplate => self.read().ok()?.map(NewTemplate::Composable),
            Kind::LegacyTemplate => self.read().ok()?.map(NewTemplate::Legacy),
            _ => None,
        }
    }

    /// Stores or deletes the definition without validating it. Does nothing for an unknown kind.
    pub(crate) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        Kind::named(&self.kind).map_or(Ok(()), |kind| (kind.store().write)(state, self))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} [{}]", self.kind, self.name)
    }
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for Definitions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map()
            .entries(self.0.iter().map(|(kind, texts)| (kind, texts.len())))
            .finish()
    }
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} {} [{}]",
            if self.text.is_some() { "set" } else { "delete" },
            self.kind,
            self.name
        )
    }
}
