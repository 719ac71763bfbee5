//! Logs why the user of a token has no roles. That user only sees 403, and the token is in no log.
//!
//! Names and roles come from the token, so they are cut short and quoted, and the number of lines
//! is limited.

use super::ENTRIES_MAX;
use crate::access::{self, AccessControl};
use lru::LruCache;
use parking_lot::Mutex;
use serde_json::Value;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::log;
use tandem_common::security::User;

/// How often the roles of one user are looked at.
const USER_INTERVAL: Duration = Duration::from_secs(600);
/// The most lines in a [`WINDOW`], for all users together.
const LINES_MAX: u32 = 10;
const WINDOW: Duration = Duration::from_secs(60);
const TEXT_CHARS_MAX: usize = 128;
const ROLES_SHOWN_MAX: usize = 10;

/// Why a token gives no backend roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NoBackendRoles {
    NoRolesKey,
    /// `roles_key` is one name with dots, and the token has nested claims of those names.
    DottedKey,
    NoClaim,
    NotAList,
    EmptyClaim,
}

impl NoBackendRoles {
    /// Finds the cause in the claims of a token that has given no backend roles.
    pub(super) fn diagnose(claims: &Value, roles_key: &[String]) -> Self {
        if roles_key.is_empty() {
            return Self::NoRolesKey;
        }
        let claim = roles_key
            .iter()
            .fold(claims, |claim, key| &claim[key.as_str()]);
        let nested = split_at_dots(roles_key)
            .into_iter()
            .fold(claims, |claim, key| &claim[key]);
        match claim {
            Value::Null if nested.is_null() => Self::NoClaim,
            Value::Null => Self::DottedKey,
            Value::String(_) | Value::Array(_) => Self::EmptyClaim,
            _ => Self::NotAList,
        }
    }

    fn describe(self, roles_key: &[String]) -> String {
        match self {
            Self::NoRolesKey => {
                "the domain has no [roles_key], and no role is mapped to the user's name".to_owned()
            }
            Self::DottedKey => format!(
                "a nested claim needs a list: set [roles_key] to {:?}",
                split_at_dots(roles_key)
            ),
            Self::NoClaim => {
                format!("the token lacks the claim {roles_key:?} that [roles_key] names")
            }
            Self::NotAList => format!(
                "the claim {roles_key:?} that [roles_key] names is neither a list nor a string"
            ),
            Self::EmptyClaim => format!("the claim {roles_key:?} that [roles_key] names is empty"),
        }
    }
}

fn split_at_dots(roles_key: &[String]) -> Vec<&str> {
    roles_key.iter().flat_map(|key| key.split('.')).collect()
}

/// The log of one domain. It is replaced with the configuration, so the next request shows the
/// effect of a correction.
pub(super) struct MissingRolesLog {
    roles_key: Vec<String>,
    hasher: RandomState,
    limits: Mutex<Limits>,
}

struct Limits {
    /// When each user was last looked at, by the hash of the name.
    users: LruCache<u64, Instant>,
    /// The beginning of the present window, and its lines.
    window: Option<(Instant, u32)>,
}

impl MissingRolesLog {
    pub(super) fn new(roles_key: Vec<String>) -> Self {
        Self {
            roles_key,
            hasher: RandomState::new(),
            limits: Mutex::new(Limits {
                users: LruCache::sparse(ENTRIES_MAX),
                window: None,
            }),
        }
    }

    /// Logs a line if `user` has no role, or none from a claim that the domain asks for.
    pub(super) fn check(
        &self,
        access: &AccessControl,
        domain: &str,
        user: &User,
        cause: Option<NoBackendRoles>,
    ) {
        let key = self.hasher.hash_one(&user.name);
        if !self.limits.lock().admits_user(key, clock::now()) {
            return;
        }

        // A role that is mapped to everybody must not hide a claim that gives nothing.
        let has_roles = !access::roles_of(access, user).is_empty();
        if has_roles && matches!(cause, None | Some(NoBackendRoles::NoRolesKey)) {
            return;
        }
        let reason = if let Some(cause) = cause {
            cause.describe(&self.roles_key)
        } else {
            let shown: Vec<String> = user
                .backend_roles
                .iter()
                .take(ROLES_SHOWN_MAX)
                .map(|role| shortened(role))
                .collect();
            format!("no role is mapped to the user's name or to the backend roles {shown:?}")
        };
        if self.limits.lock().admits_line(clock::now()) {
            log::warn!(
                user = shortened(&user.name),
                domain,
                reason,
                "a token gives its user no roles"
            );
        }
    }
}

impl Limits {
    /// A user who comes while the window is full is looked at in a later one.
    fn admits_user(&mut self, key: u64, now: Instant) -> bool {
        let is_recent = self
            .users
            .get(&key)
            .is_some_and(|at| now.saturating_duration_since(*at) < USER_INTERVAL);
        if is_recent || self.lines(now) >= LINES_MAX {
            return false;
        }
        self.users.put(key, now);
        true
    }

    fn admits_line(&mut self, now: Instant) -> bool {
        let earlier = self.lines(now);
        self.window.get_or_insert((now, 0)).1 += 1;
        earlier < LINES_MAX
    }

    fn lines(&mut self, now: Instant) -> u32 {
        self.window
            .take_if(|(began, _)| now.saturating_duration_since(*began) >= WINDOW);
        self.window.map_or(0, |(_, lines)| lines)
    }
}

fn shortened(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_cause_is_told_apart() {
        let claims = json!({"realm": {"roles": ["a"]}, "groups": []});
        let cases: [(&[&str], _); 5] = [
            (&[], NoBackendRoles::NoRolesKey),
            (&["realm.roles"], NoBackendRoles::DottedKey),
            (&["realm.groups"], NoBackendRoles::NoClaim),
            (&["realm"], NoBackendRoles::NotAList),
            (&["groups"], NoBackendRoles::EmptyClaim),
        ];
        for (roles_key, cause) in cases {
            let roles_key: Vec<String> = roles_key.iter().map(ToString::to_string).collect();
            assert_eq!(NoBackendRoles::diagnose(&claims, &roles_key), cause);
        }
    }

    #[test]
    fn lines_are_limited_for_each_user_and_for_all() {
        let mut limits = MissingRolesLog::new(Vec::new()).limits.into_inner();
        let mut count_lines = |now| {
            (0..15)
                .filter(|user| limits.admits_user(*user, now) && limits.admits_line(now))
                .count()
        };
        let start = clock::now();
        assert_eq!(
            [
                start,
                start,
                start + WINDOW,
                start + WINDOW * 2,
                start + USER_INTERVAL
            ]
            .map(&mut count_lines),
            [10, 0, 5, 0, 10]
        );
    }
}
