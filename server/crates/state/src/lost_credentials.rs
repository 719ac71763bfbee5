//! The changes of users and API tokens that this cluster has made as the leader of a standby.
//!
//! They are the evidence with which a rejoin repeats a revocation that a failover has lost. The
//! former leader knows which versions of an entry it has replaced, and the new leader knows that it
//! has not touched the entry since its promotion.

use crate::ClusterState;
use crate::security::SecurityDocument;
use crate::standby::OWN_ADMINISTRATOR;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use tandem_common::feature_level;
use tandem_tls::sha256;

/// How many users and tokens are remembered. Beyond that the oldest go.
const ENTRIES_MAX: usize = 2_000;
/// How many versions of each.
const VERSIONS_MAX: usize = 8;

/// The changes since this cluster began to lead.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CredentialChanges {
    /// In the order of their last change.
    changed: Vec<Arc<Changed>>,
    /// Whether some were dropped, so that no entry is known to be unchanged.
    is_incomplete: bool,
}

/// An entry with which somebody signs in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Credential {
    /// An internal user, by name.
    User(String),
    /// An API token, by id.
    Token(String),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Changed {
    credential: Credential,
    /// The versions that it had before its present one, oldest first.
    replaced: Vec<ReplacedVersion>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct ReplacedVersion {
    digest: String,
    /// Whether the entry was deleted afterwards. A later one of its name is somebody else's.
    is_deleted: bool,
}

/// What a former leader has done to one user or token. It travels between clusters.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Revocation {
    changed: Changed,
    /// The password hash that the user has now.
    hash: Option<String>,
}

/// Omits the hash.
impl fmt::Debug for Revocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.changed.credential.fmt(f)
    }
}

impl Credential {
    fn digest_in(&self, document: &SecurityDocument) -> Option<String> {
        let text = match self {
            Credential::User(name) => serde_json::to_vec(document.users.get(name)?),
            Credential::Token(id) => serde_json::to_vec(document.api_tokens.get(id)?),
        };
        Some(sha256(&text.ok()?))
    }
}

impl CredentialChanges {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty()
    }

    fn note(&mut self, credential: Credential, before: Option<String>, after: Option<String>) {
        let position = self
            .changed
            .iter()
            .position(|one| one.credential == credential);
        let mut replaced = match position {
            Some(position) => Arc::unwrap_or_clone(self.changed.remove(position)).replaced,
            None => Vec::new(),
        };

        if let Some(digest) = before {
            replaced.push(ReplacedVersion {
                digest,
                is_deleted: false,
            });
        }
        match after {
            // A version that is restored is in force again.
            Some(digest) => replaced.retain(|version| version.digest != digest),
            None => replaced
                .iter_mut()
                .for_each(|version| version.is_deleted = true),
        }
        if replaced.len() > VERSIONS_MAX {
            replaced.remove(0);
        }

        self.changed.push(Arc::new(Changed {
            credential,
            replaced,
        }));
        if self.changed.len() > ENTRIES_MAX {
            self.changed.remove(0);
            self.is_incomplete = true;
        }
    }

    fn may_include(&self, credential: &Credential) -> bool {
        self.is_incomplete || self.changed.iter().any(|one| one.credential == *credential)
    }
}

impl ClusterState {
    /// Returns the security document, if this cluster notes its changes.
    pub(crate) fn noted_security(&self) -> Option<Arc<SecurityDocument>> {
        if self.feature_level < feature_level::TRACKED_LOSSES || self.standby_group()?.is_followed()
        {
            return None;
        }
        self.security.clone()
    }

    /// Notes the users and tokens that a command has changed.
    pub(crate) fn note_credential_changes(&mut self, before: &Arc<SecurityDocument>) {
        let Some(after) = self.noted_security() else {
            return;
        };
        if Arc::ptr_eq(before, &after) {
            return;
        }

        let mut users = changed_names(&before.users, &after.users);
        users.retain(|name| name != OWN_ADMINISTRATOR);
        let tokens = changed_names(&before.api_tokens, &after.api_tokens);
        let users = users.into_iter().map(Credential::User);
        for credential in users.chain(tokens.into_iter().map(Credential::Token)) {
            let old = credential.digest_in(before);
            let new = credential.digest_in(&after);
            Arc::make_mut(&mut self.credential_changes).note(credential, old, new);
        }
    }

    /// On a former leader: returns the changes that its successor may have missed.
    pub fn revocations(&self) -> Vec<Revocation> {
        let Some(document) = &self.security else {
            return Vec::new();
        };
        let mut found = Vec::new();
        for changed in &self.credential_changes.changed {
            // An entry that was restored is as wanted again.
            let present = changed.credential.digest_in(document);
            let mut changed = Changed::clone(changed);
            changed
                .replaced
                .retain(|version| Some(&version.digest) != present.as_ref());
            if changed.replaced.is_empty() {
                continue;
            }
            let hash = match &changed.credential {
                Credential::User(name) => document.users.get(name).map(|user| user.hash.clone()),
                Credential::Token(_) => None,
            };
            found.push(Revocation { changed, hash });
        }
        found
    }

    /// On the new leader: repeats the deletions and the new passwords whose entries are still as the
    /// former leader had them before. No other change is taken, so that nobody gains a permission.
    pub fn revoke(&mut self, revocations: &[Revocation]) {
        let Some(mut document) = self.security.as_deref().cloned() else {
            return;
        };
        document.version += 1;

        let mut has_changed = false;
        for Revocation { changed, hash } in revocations {
            let credential = &changed.credential;
            let digest = credential.digest_in(&document);
            let version = changed
                .replaced
                .iter()
                .find(|version| Some(&version.digest) == digest.as_ref());
            let Some(version) = version else {
                continue;
            };
            if self.credential_changes.may_include(credential) {
                continue;
            }

            match credential {
                Credential::User(name) if name == OWN_ADMINISTRATOR => continue,
                Credential::User(name) if version.is_deleted => document.remove_user(name),
                Credential::User(name) => match (document.users.get_mut(name), hash) {
                    (Some(user), Some(hash)) if user.hash != *hash => user.hash.clone_from(hash),
                    _ => continue,
                },
                Credential::Token(id) if version.is_deleted => drop(document.api_tokens.remove(id)),
                Credential::Token(_) => continue,
            }
            has_changed = true;
        }
        if has_changed {
            self.security = Some(Arc::new(document));
        }
    }
}

fn changed_names<T: PartialEq>(
    before: &BTreeMap<String, T>,
    after: &BTreeMap<String, T>,
) -> BTreeSet<String> {
    let names = before.keys().chain(after.keys());
    names
        .filter(|name| before.get(*name) != after.get(*name))
        .cloned()
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::InternalUser;

    /// Returns a leader whose user `ann` has had these passwords in turn. An empty one deletes her.
    fn leader(hashes: &[&str]) -> ClusterState {
        let ann = Credential::User("ann".into());
        let mut state = ClusterState::default();
        for hash in hashes {
            let mut document = SecurityDocument::default();
            if !hash.is_empty() {
                let user = InternalUser {
                    hash: (*hash).into(),
                    ..InternalUser::default()
                };
                document.users.insert("ann".into(), user);
            }
            if let Some(before) = &state.security {
                Arc::make_mut(&mut state.credential_changes).note(
                    ann.clone(),
                    ann.digest_in(before),
                    ann.digest_in(&document),
                );
            }
            state.security = Some(Arc::new(document));
        }
        state
    }

    #[test]
    fn only_a_change_of_the_former_leader_alone_is_repeated() {
        let table: [(&[&str], &[&str], &str); 8] = [
            (&["a", "b", "c"], &["a"], "c"),
            (&["a", "b", ""], &["a"], ""),
            // The new user must not get the roles of the deleted one.
            (&["a", "", "b"], &["a"], ""),
            (&["a", "", "a"], &["a"], "a"),
            (&["a", "b"], &["a", "c"], "c"),
            (&["a", "b"], &["c"], "c"),
            // The new leader has had the deletion, and has undone it.
            (&["a", ""], &["", "a"], "a"),
            (&["", "a"], &[""], ""),
        ];
        for (former, new, expected) in table {
            let mut state = leader(new);
            state.revoke(&leader(former).revocations());
            let document = state.security.unwrap();
            let hash = document.users.get("ann").map_or("", |user| &user.hash);
            assert_eq!(hash, expected, "{former:?} {new:?}");
        }
    }
}
