//! What the routes of replication share in reading a request.

use crate::Call;
use crate::framework::fields::{self, Field};
use crate::framework::respond::Response;
use crate::framework::typed::Json;
use serde::Serialize;
use tandem_common::{Error, Result, json as text};
use tandem_state::UseRoles;

/// The parameters of a change.
pub(super) const CHANGE: &[&[&str]] = &[&["cluster_manager_timeout"]];

/// Maps a truncated JSON body to the error type that the replication plugin uses. Passes other
/// errors through.
pub(super) fn unread<T: Serialize>(error: Error) -> Result<Json<T>> {
    match error {
        Error::JsonEof { reason } => Ok(Json::refusal(Response::failure(
            400,
            "unexpected_end_of_input_exception",
            &reason,
        ))),
        other => Err(other),
    }
}

/// Parses the fields of the body. `missing` is the error message for a missing body.
pub(super) fn required_fields_for<'c>(
    call: &'c Call,
    parser: &'static str,
    missing: &str,
) -> Result<Vec<Field<'c>>> {
    if call.body.is_empty() {
        return Err(Error::parse(missing));
    }
    fields::of_object(&call.body, parser)
}

/// Returns the roles of `use_roles`, and whether it lacks one of the two. An empty object is the
/// same as none.
pub(super) fn use_roles(field: &Field<'_>) -> Result<(Option<UseRoles>, bool)> {
    const PARSER: &str = "UseRolesParser";
    const ROLES: [&str; 2] = ["leader_cluster_role", "follower_cluster_role"];

    let given = text::ObjectField::all(PARSER, &field.node)?;
    for role in &given {
        let cause = match role.text() {
            _ if !ROLES.contains(&role.key) => role.unknown(),
            Err(cause) if !role.node.is_null() => cause,
            _ => continue,
        };
        return Err(field.failed(role.node.location, cause));
    }

    let [leader, follower] = ROLES.map(|name| {
        given
            .iter()
            .filter(|role| role.key == name)
            .find_map(|role| role.node.as_str())
    });
    let roles = leader.zip(follower).map(|(leader, follower)| UseRoles {
        leader: leader.to_owned(),
        follower: follower.to_owned(),
    });
    let is_half = !given.is_empty() && roles.is_none();
    Ok((roles, is_half))
}

/// Parses the body of one of our own routes. A missing body is an empty object.
pub(crate) fn typed_body<T: serde::de::DeserializeOwned>(call: &Call) -> Result<T> {
    let body = call
        .json()?
        .unwrap_or_else(|| serde_json::Map::new().into());
    if !body.is_object() {
        return Err(Error::illegal_argument(
            "the body is not valid: it must be an object",
        ));
    }

    serde_json::from_value(body)
        .map_err(|error| Error::illegal_argument(format!("the body is not valid: {error}")))
}
