//! Forwarded requests: the two clusters of a group with `forward_requests` answer an application
//! alike, so that its client can use both.
//!
//! The cluster that the client calls signs the user in, checks the request, and decides where it
//! runs (`route`, `purpose`). The other cluster admits the caller and runs it as that user, through
//! its own REST handlers (`serve`). It never forwards it again, so there is no loop. After a change
//! or a refresh the standby catches up before the client is answered (`catch_up`), whichever
//! cluster was called.

mod calls;
mod catch_up;
pub(crate) mod consents;
mod purpose;
mod reads;
mod route;
mod serve;

pub use catch_up::show_on_standby;
pub use purpose::{Kind, Purpose};
pub use reads::{LocalRead, forward_read, may_be_outdated};
pub use route::forward;
pub(crate) use serve::admit_user;
pub use serve::{ACTION, Handler, answer};

use crate::election;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::Context;
use tandem_common::security::User;
use tandem_following::CcrServices;
use tandem_state::groups::Group;

/// A REST request, without its credentials.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The HTTP method.
    pub method: String,
    /// The path, percent-encoded.
    pub path: String,
    /// The parameters, decoded.
    pub params: Vec<(String, String)>,
    /// Who has signed in; `None` without security.
    pub user: Option<Arc<User>>,
    /// The header `X-Opaque-Id`.
    pub opaque_id: Option<String>,
    /// The body, as JSON. It has a field of its own in the message.
    #[serde(skip)]
    pub body: Bytes,
}

/// The response of a REST handler, before it is formatted for the client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Response {
    /// The HTTP status.
    pub status: u16,
    /// The headers that the handler has set.
    pub headers: Vec<(String, String)>,
    /// The body, as JSON. It has a field of its own in the message.
    #[serde(skip)]
    pub body: Bytes,
}

/// The role of this cluster in the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Leads,
    Follows,
    /// It is acquiring leadership or handing it over, or has lost it and does not follow yet.
    Between,
}

impl Role {
    fn of(services: &CcrServices, context: &Context, group: &Group) -> Self {
        if group.is_followed() {
            return Self::Follows;
        }
        if election::leader(services, context, &group.name, None)
            .refusal
            .is_some()
        {
            Self::Between
        } else {
            Self::Leads
        }
    }
}
