//! Refuses roles and role mappings that could not be evaluated, before they are stored.

use super::attributes::{Piece, fill_query, pieces};
use super::pattern::Pattern;
use serde_json::Value;
use tandem_common::security::Restrictions;
use tandem_common::{Error, Result};
use tandem_redaction::FieldRules;
use tandem_state::security::{Role, RoleMapping};

/// The value substituted for every attribute while a rule is validated. It is valid inside and
/// outside of a JSON string.
const SAMPLE: &str = "1";

/// Checks the patterns and rules of a role. Unknown actions are fine: they may belong to a plugin
/// that does not exist here.
///
/// # Errors
/// `illegal_argument_exception`.
pub fn validate_role(role: &Role) -> Result<()> {
    parse_all(&role.cluster_permissions)?;
    for permission in &role.index_permissions {
        parse_all(&permission.allowed_actions)?;
        for template in &permission.index_patterns {
            let filled = pieces(template).into_iter().map(|piece| {
                if let Piece::Text(text) = piece {
                    text
                } else {
                    SAMPLE
                }
            });
            Pattern::parse_index(&filled.collect::<String>())
                .map_err(|error| Error::illegal_argument(error.to_string()))?;
        }
        if let Some(template) = permission
            .dls
            .as_deref()
            .filter(|text| !text.trim().is_empty())
        {
            let query = fill_query(template, &|_| Some(SAMPLE.into()))
                .map_err(|why| Error::illegal_argument(format!("invalid dls: {why}")))?;
            if uses_now(&query, false) {
                return Err(Error::illegal_argument(
                    "invalid dls: 'now' is not allowed in DLS queries",
                ));
            }
        }
        if let Some(empty) = permission
            .fls
            .iter()
            .find(|field| field.trim_start_matches(['~', '!']).is_empty())
        {
            return Err(Error::illegal_argument(format!(
                "invalid fls: [{empty}] names no field"
            )));
        }
        FieldRules::of(&Restrictions {
            fls: permission.fls.clone(),
            masked_fields: permission.masked_fields.clone(),
            ..Restrictions::default()
        })?;
    }
    Ok(())
}

/// Checks the patterns of a role mapping.
///
/// # Errors
/// `illegal_argument_exception`.
pub fn validate_role_mapping(mapping: &RoleMapping) -> Result<()> {
    [
        &mapping.users,
        &mapping.backend_roles,
        &mapping.and_backend_roles,
        &mapping.hosts,
    ]
    .into_iter()
    .try_for_each(|texts| parse_all(texts))
}

fn parse_all(texts: &[String]) -> Result<()> {
    for text in texts {
        Pattern::parse(text)?;
    }
    Ok(())
}

/// Whether a `range` query has a bound that is relative to the present.
fn uses_now(value: &Value, in_range: bool) -> bool {
    match value {
        Value::String(text) => {
            in_range
                && text
                    .strip_prefix("now")
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with(['+', '-', '/']))
        }
        Value::Array(items) => items.iter().any(|item| uses_now(item, in_range)),
        Value::Object(fields) => fields
            .iter()
            .any(|(key, field)| uses_now(field, in_range || key == "range")),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}
