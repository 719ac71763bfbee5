//! Changes users, roles or the security configuration.

use super::Facts;
use crate::ClusterState;
use crate::security::{Change, SecurityDocument};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// The type of the error for a change that was computed from an older document.
pub const CONCURRENT_CHANGE: &str = "version_conflict_engine_exception";

/// Changes users, roles or the security configuration.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub enum SecurityCommand {
    /// Creates the document, unless there is one.
    Initialize(Box<SecurityDocument>),
    /// Applies all changes, or none if the document is no longer at `version`.
    Change {
        /// The version from which the changes were computed.
        version: u64,
        /// The changes.
        changes: Vec<Change>,
    },
    /// Replaces a password hash with another hash of the same password, unless the password has
    /// changed meanwhile.
    Rehash {
        /// The user name.
        user: String,
        /// The hash that the password was checked against.
        old: String,
        /// Its replacement.
        new: String,
    },
}

impl SecurityCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match self {
            SecurityCommand::Initialize(_) => "initialize-security",
            SecurityCommand::Change { .. } => "update-security",
            SecurityCommand::Rehash { .. } => "rehash-password",
        }
        .to_owned()
    }

    pub(super) fn apply(&self, state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        self.apply_to(&mut state.security)?;
        // A configuration that is put after the standby group is gone is this cluster's own again.
        let is_put = matches!(self, Self::Change { changes, .. } if changes.iter().any(|change| matches!(change, Change::Config(_))));
        if is_put
            && state.standby_group().is_none()
            && let Some(document) = &mut state.security
        {
            Arc::make_mut(document).admits_own_administrator = false;
        }
        Ok(())
    }

    fn apply_to(&self, slot: &mut Option<Arc<SecurityDocument>>) -> Result<()> {
        let missing = || {
            Error::named(
                "security_exception",
                503,
                "OpenSearch Security not initialized.",
            )
        };
        match self {
            SecurityCommand::Initialize(first) => {
                slot.get_or_insert_with(|| {
                    Arc::new(SecurityDocument {
                        version: 1,
                        ..(**first).clone()
                    })
                });
            }
            SecurityCommand::Change { version, changes } => {
                let document = slot.as_mut().ok_or_else(missing)?;
                if document.version != *version {
                    return Err(Error::named(
                        CONCURRENT_CHANGE,
                        409,
                        "the security configuration was changed concurrently",
                    ));
                }
                let document = Arc::make_mut(document);
                changes.iter().for_each(|change| change.apply(document));
                document.version += 1;
            }
            SecurityCommand::Rehash { user, old, new } => {
                let document = slot.as_mut().ok_or_else(missing)?;
                if document
                    .users
                    .get(user)
                    .is_some_and(|user| user.hash == *old)
                {
                    let document = Arc::make_mut(document);
                    document
                        .users
                        .entry(user.clone())
                        .and_modify(|user| user.hash.clone_from(new));
                    document.version += 1;
                }
            }
        }
        Ok(())
    }
}

/// Omits the contents, to keep hashes and keys out of logs.
impl fmt::Debug for SecurityCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.source())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::InternalUser;

    fn with_users(users: &[(&str, &str)]) -> SecurityDocument {
        let user = |hash: &str| InternalUser {
            hash: hash.to_owned(),
            ..InternalUser::default()
        };
        SecurityDocument {
            users: users
                .iter()
                .map(|(name, hash)| ((*name).to_owned(), user(hash)))
                .collect(),
            ..Default::default()
        }
    }

    #[test]
    fn the_first_document_stays() {
        let mut slot = None;
        for name in ["first", "second"] {
            SecurityCommand::Initialize(Box::new(with_users(&[(name, "h")])))
                .apply_to(&mut slot)
                .unwrap();
        }
        assert_eq!(slot.unwrap().users, with_users(&[("first", "h")]).users);
    }

    #[test]
    fn changes_apply_only_to_the_version_that_they_were_computed_from() {
        let old = with_users(&[("a", "1"), ("b", "1"), ("c", "1")]);
        let new = with_users(&[("a", "1"), ("b", "2"), ("d", "1")]);
        let changes = old.changes_to(&new);
        assert_eq!(
            changes
                .iter()
                .map(|change| change.operation(&old))
                .collect::<Vec<_>>(),
            ["UPDATE", "CREATE", "DELETE"]
        );
        let command = SecurityCommand::Change {
            version: 0,
            changes,
        };
        let mut slot = Some(Arc::new(old));
        command.apply_to(&mut slot).unwrap();
        assert_eq!(command.apply_to(&mut slot).unwrap_err().status(), 409);
        assert_eq!(*slot.unwrap(), SecurityDocument { version: 1, ..new });
    }

    #[test]
    fn a_late_rehash_does_not_bring_an_old_password_back() {
        let mut slot = Some(Arc::new(with_users(&[("a", "changed")])));
        let rehash = |old: &str| SecurityCommand::Rehash {
            user: "a".into(),
            old: old.into(),
            new: "secret".into(),
        };
        for (old, expected) in [("before", "changed"), ("changed", "secret")] {
            rehash(old).apply_to(&mut slot).unwrap();
            assert_eq!(slot.as_ref().unwrap().users["a"].hash, expected);
        }
        assert!(!format!("{slot:?} {:?}", rehash("x")).contains("secret"));
    }
}
