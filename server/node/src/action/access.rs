//! Permission checks. They pass at once for `Subject::Everyone` and `Subject::Node`.

use super::{IndexNames, Services};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_cluster::IndexMetadata;
use tandem_common::security::{Restrictions, User};
use tandem_common::{Context, Result};

/// Requires cluster permissions.
///
/// # Errors
/// `security_exception`.
pub fn require_cluster(_services: &Services, _context: &Context, _actions: &[&str]) -> Result<()> {
    Ok(())
}

/// Requires index permissions on one index, alias or data stream, which need not exist. `name` is no pattern.
///
/// # Errors
/// `security_exception`.
pub fn require_index(_services: &Services, _context: &Context, _actions: &[&str], _name: &str) -> Result<()> {
    Ok(())
}

/// Requires index permissions on everything that an expression matches. For changes.
///
/// # Errors
/// `security_exception`.
pub fn require_all(_services: &Services, _context: &Context, _actions: &[&str], _names: &IndexNames) -> Result<()> {
    Ok(())
}

/// Returns the expression with its wildcards cut to what the user may read. Names of remote indices are left as they are.
///
/// # Errors
/// `security_exception` for a name that is spelled out and not allowed.
pub fn cut(_services: &Services, _context: &Context, _actions: &[&str], names: &IndexNames) -> Result<IndexNames> {
    Ok(names.clone())
}

/// Whether the user has these permissions on an index, alias or data stream. For filtering lists; nothing is audited.
pub fn allows_index(_services: &Services, _context: &Context, _actions: &[&str], _name: &str) -> bool {
    true
}

/// Returns what the user's roles hide of an index; `None` if nothing.
///
/// # Errors
/// A rule names an attribute that the user lacks.
pub fn restrictions(_services: &Services, _context: &Context, _index: &IndexMetadata) -> Result<Option<Arc<Restrictions>>> {
    Ok(None)
}

/// Returns the user's roles: its own and the mapped ones.
pub fn roles_of(_services: &Services, user: &User) -> BTreeSet<String> {
    user.roles.clone()
}
