//! Evaluates roles.
//!
//! - *What it is*: the security document and the built-in roles, compiled into what each user may
//!   do.
//! - *Types to know*: [`Authorizer`], which caches the grants of each user, and [`Grants`], which
//!   checks permissions.
//! - **Invariants**: roles have only allowing rules, and what cannot be evaluated allows nothing.
//!   The value of an attribute is never read as a pattern or as a query. Nothing here waits or
//!   audits.
//! - *How it fails*: with `security_exception`.
//! - *How it is tested*: by tables, and through REST in `cluster-tests`.

mod attributes;
mod builtin;
mod compiled;
mod current;
mod grants;
pub(crate) mod pattern;
mod query_syntax;
mod tenants;
#[cfg(test)]
pub(crate) mod tests;
mod validate;

pub use builtin::{
    DRILL_ACTION, builtin_action_groups, builtin_role_mappings, builtin_roles, default_roles,
    effective_role,
};
pub(crate) use compiled::restricting_group_roles;
pub use grants::{ANY_ACTION, Grants};
pub use tenants::Tenants;
pub use validate::{validate_role, validate_role_mapping};

use compiled::Compiled;
use current::{current, has_expired};
use lru::LruCache;
use parking_lot::Mutex;
use std::num::NonZeroUsize;
use std::sync::Arc;
use tandem_common::Settings;
use tandem_common::security::User;
use tandem_state::ClusterState;

/// How many users' grants are cached. A user counts once per client address.
const USERS_MAX: NonZeroUsize = NonZeroUsize::new(4_096).expect("it is not zero");

/// Compiles the security document once per version, and caches what each user may do.
#[derive(Default)]
pub struct Authorizer {
    cache: Mutex<Option<Cache>>,
}

struct Cache {
    compiled: Arc<Compiled>,
    users: LruCache<User, Arc<Grants>>,
}

impl Authorizer {
    /// Returns what a user may do now. Without a security document only the built-in roles exist.
    pub fn grants(&self, state: &ClusterState, settings: &Settings, user: &User) -> Arc<Grants> {
        let document = state.security.as_ref();
        let is_expired = has_expired(state, user);
        let compiled = {
            let mut cache = self.cache.lock();
            cache.take_if(|cache| !cache.compiled.is_of(document));
            let cache = cache.get_or_insert_with(|| Cache {
                compiled: Arc::new(Compiled::new(document, settings)),
                users: LruCache::new(USERS_MAX),
            });
            if is_expired {
                return Arc::new(cache.compiled.no_grants(user, "has expired"));
            }
            if let Some(grants) = cache.users.get(user) {
                return Arc::clone(grants);
            }
            Arc::clone(&cache.compiled)
        };
        let grants = Arc::new(current(state, user).map_or_else(
            || compiled.no_grants(user, "was deleted"),
            |user| compiled.grants(&user),
        ));
        if let Some(cache) = self
            .cache
            .lock()
            .as_mut()
            .filter(|cache| Arc::ptr_eq(&cache.compiled, &compiled))
        {
            cache.users.put(user.clone(), Arc::clone(&grants));
        }
        grants
    }
}

/// Whether an action is granted by `cluster_permissions`. All others are granted by
/// `index_permissions`.
pub fn is_cluster_action(action: &str) -> bool {
    const PREFIXES: [&str; 4] = [
        "admin/template/",
        "admin/index_template/",
        "data/read/scroll",
        "data/read/msearch",
    ];
    const NAMES: [&str; 5] = [
        "data/write/bulk",
        "data/write/reindex",
        "data/read/mget",
        "data/read/mtv",
        "data/read/search/template/render",
    ];
    action.strip_prefix("indices:").is_none_or(|rest| {
        NAMES.contains(&rest) || PREFIXES.iter().any(|prefix| rest.starts_with(prefix))
    })
}
