//! Authenticated users, and the document- and field-level restrictions of their roles.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

/// The prefix of the attributes that the security document gives a user.
pub const INTERNAL_ATTRIBUTES: &str = "attr.internal.";

/// An authenticated user. It holds no secret, and may be stored with a background task that runs on
/// the user's behalf.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct User {
    /// The user name.
    pub name: String,
    /// The backend roles from authentication. Role mappings turn them into roles.
    pub backend_roles: BTreeSet<String>,
    /// The roles that are assigned to the user directly.
    pub roles: BTreeSet<String>,
    /// The attributes by their full names, such as `attr.internal.team` or `attr.jwt.sub`.
    pub attributes: BTreeMap<String, String>,
    /// The client's address, for the `hosts` of role mappings.
    pub address: Option<IpAddr>,
    /// Where the user's permissions come from.
    pub kind: UserKind,
    /// Set for an internal user, whose roles are then looked up anew at each check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<Box<Account>>,
    /// The tenant of Dashboards that the request names. Only requests about indices have it, so it
    /// is never stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_tenant: Option<String>,
    /// A digest of the credentials and roles by which a standby has admitted the user. It is set
    /// only on the way to the leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_digest: Option<String>,
}

/// The entry of a security document that a [`User`] has signed in with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Account {
    /// The UUID of the cluster that has the entry. To any other cluster the user is an external
    /// one.
    pub cluster: String,
    /// The backend roles that came from the entry rather than from a directory.
    pub backend_roles: BTreeSet<String>,
}

/// Where the permissions of a [`User`] come from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum UserKind {
    /// Its own roles and those that are mapped to it.
    #[default]
    Mapped,
    /// An admin certificate, which skips every check.
    Admin,
    /// The API token with this id, which has permissions of its own and no roles.
    Token(String),
    /// Exactly [`User::roles`], without mappings: a replication task under `use_roles`.
    Injected,
}

/// A query of document-level security. Each get and each shard of a search needs it, so what is
/// known of it is worked out once.
#[derive(Debug, Deserialize)]
#[serde(from = "Value")]
pub struct DlsQuery {
    /// The query.
    pub json: Value,
    /// The same, printed.
    pub text: String,
    /// Whether `now` occurs in it as a word.
    pub mentions_now: bool,
    /// Whether it is valid and refers to no document or stored script. The first reader who can
    /// parse queries sets it.
    pub is_self_contained: OnceLock<bool>,
}

impl From<Value> for DlsQuery {
    fn from(json: Value) -> Self {
        let text = json.to_string();
        let mentions_now = text
            .split(|letter: char| !letter.is_alphanumeric())
            .any(|word| word == "now");
        Self {
            json,
            text,
            mentions_now,
            is_self_contained: OnceLock::new(),
        }
    }
}

impl Serialize for DlsQuery {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

impl PartialEq for DlsQuery {
    fn eq(&self, other: &Self) -> bool {
        self.json == other.json
    }
}

/// The restrictions that a user's roles put on one index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Restrictions {
    /// Document-level security: queries with the user's attributes filled in. A visible document
    /// matches one of them. Empty: all documents.
    pub dls: Vec<Arc<DlsQuery>>,
    /// Field-level security: the merged `fls` lists of the roles. Empty: all fields.
    pub fls: Vec<String>,
    /// The merged `masked_fields` lists of the roles.
    pub masked_fields: Vec<String>,
    /// The salt of masked values, the same on every node.
    pub salt: String,
}
