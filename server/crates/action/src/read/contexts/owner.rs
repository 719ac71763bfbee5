//! Binds a reader context to the user who opened it.
//!
//! A client can forge an id, so the node that holds a context authorizes each use. It checks the
//! index that the context really belongs to against the user's current roles.

use super::registry::ReaderContext;
use crate::Services;
use crate::read::permission;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tandem_common::{Context, Error, Result, Subject};
use tandem_security::access;

/// The permission to delete a point in time.
const DELETE_PIT: &str = "indices:data/read/point_in_time/delete";
/// The permission to list points in time.
const LIST_PITS: &str = "indices:data/read/point_in_time/readall";

/// The user on whose behalf a request about reader contexts is made.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Requester {
    subject: Subject,
    /// An opaque identifier of a remote cluster's user. It grants no permissions.
    remote_user: String,
}

impl Requester {
    /// Returns `None` if no checks apply: without security, and for the node itself.
    pub(super) fn of(services: &Services, context: &Context, remote_user: &str) -> Option<Self> {
        let is_checked = match &context.subject {
            Subject::Everyone | Subject::Node => false,
            Subject::User(_) => true,
            Subject::RemoteCluster { .. } => services.cluster.state().security.is_some(),
        };
        is_checked.then(|| Requester {
            subject: context.subject.clone(),
            remote_user: remote_user.to_owned(),
        })
    }

    /// Returns the text that identifies the owner of a context. It does not change with the user's
    /// roles or address.
    pub(super) fn owner(&self) -> String {
        match &self.subject {
            Subject::User(user) => json!([user.name, user.kind]).to_string(),
            Subject::RemoteCluster { uuid, .. } => {
                json!(["remote", uuid, self.remote_user]).to_string()
            }
            Subject::Everyone | Subject::Node => String::new(),
        }
    }

    /// Prepares the checks on the node that has the contexts.
    pub(super) fn judge<'a>(
        &self,
        services: &'a Services,
        context: &Context,
    ) -> Result<ContextAuthorizer<'a>> {
        if services.cluster.state().security.is_none() {
            return Err(Error::ShardNotReady {
                reason: "this node does not know the roles yet".to_owned(),
            });
        }
        Ok(ContextAuthorizer {
            services,
            context: Context {
                subject: self.subject.clone(),
                ..context.clone()
            },
            owner: self.owner(),
        })
    }
}

/// Authorizes the operations of one requester on reader contexts.
pub(super) struct ContextAuthorizer<'a> {
    services: &'a Services,
    /// The context with the requester as its subject.
    pub(super) context: Context,
    owner: String,
}

impl ContextAuthorizer<'_> {
    /// A context that was opened before security was turned on has no owner.
    fn owns(&self, reader: &ReaderContext) -> bool {
        reader
            .owner
            .as_ref()
            .is_none_or(|owner| *owner == self.owner)
    }

    /// An operator can list and free the contexts of others, but not read them.
    fn manages(&self, reader: &ReaderContext) -> bool {
        self.owns(reader) || access::is_unlimited(&self.services.access, &self.context)
    }

    fn wrong_user(&self, reader: &ReaderContext) -> Error {
        // Called only to write the audit log entry.
        access::refusal(
            &self.services.access,
            &self.context,
            &[permission::SEARCH],
            std::slice::from_ref(&reader.shard.shard_id().index),
        );
        Error::named("security_exception", 403, "Wrong user in reader context")
    }

    pub(super) fn require_owner(&self, reader: &ReaderContext) -> Result<()> {
        if self.owns(reader) {
            Ok(())
        } else {
            Err(self.wrong_user(reader))
        }
    }

    /// `is_pit` says whether the context belongs to a point in time that was handed to a client of
    /// this cluster.
    pub(super) fn require_free(&self, reader: &ReaderContext, is_pit: bool) -> Result<()> {
        if !self.manages(reader) {
            return Err(self.wrong_user(reader));
        }
        if is_pit {
            access::require_index(
                &self.services.access,
                &self.context,
                &[DELETE_PIT],
                &reader.shard.shard_id().index,
            )
        } else {
            Ok(())
        }
    }

    /// As [`Self::require_free`], without an entry in the audit log.
    pub(super) fn may_free(&self, reader: &ReaderContext, is_pit: bool) -> bool {
        self.manages(reader) && (!is_pit || self.allows(DELETE_PIT, reader))
    }

    pub(super) fn may_list(&self, reader: &ReaderContext) -> bool {
        self.manages(reader) && self.allows(LIST_PITS, reader)
    }

    pub(super) fn require_manager(&self, reader: &ReaderContext) -> Result<()> {
        self.require_free(reader, false)
    }

    fn allows(&self, action: &str, reader: &ReaderContext) -> bool {
        access::allows_index(
            &self.services.access,
            &self.context,
            &[action],
            &reader.shard.shard_id().index,
        )
    }
}
