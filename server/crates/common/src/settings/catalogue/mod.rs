//! Every setting, defined once. Code reads a setting through its constant, and
//! `docs/reference/settings.md` is generated from these lists.
//!
//! To implement a setting that is listed in `refused`, `warned` or `no_effect`, move its line to
//! the file for its topic, and give it a constant name and a doc comment. Keys, types and defaults
//! in those three files are those of OpenSearch 3.1.

/// Defines a [`super::Setting`] for each line, and a list of them all. The doc comment is also the
/// text that users read.
macro_rules! settings {
    (@effect) => { $crate::settings::Effect::Obeyed };
    (@effect $effect:ident) => { $crate::settings::Effect::$effect };
    (
        $list:ident in $scope:ident;
        $(
            $(#[doc = $doc:literal])+
            $name:ident: $value:ty = $key:literal, $default:literal, $kind:expr $(, $effect:ident)?;
        )*
    ) => {
        $(
            $(#[doc = $doc])+
            pub const $name: $crate::settings::Setting<$value> = $crate::settings::Setting::new(&$crate::settings::Definition {
                key: $key,
                default: $default,
                scope: $crate::settings::SettingScope::$scope,
                kind: $kind,
                effect: settings!(@effect $($effect)?),
                doc: concat!($($doc),+).trim_ascii(),
            });
        )*
        pub(super) const $list: &[$crate::settings::Definition] = &[$(*$name.definition()),*];
    };
}

/// Lists settings that no code reads, in groups that share a reason.
macro_rules! not_obeyed {
    ($effect:ident; $($reason:literal { $($scope:ident: $key:literal, $default:literal, $kind:expr;)* })*) => {
        pub(super) const ALL: &[$crate::settings::Definition] = &[$($($crate::settings::Definition {
            key: $key,
            default: $default,
            scope: $crate::settings::SettingScope::$scope,
            kind: $kind,
            effect: $crate::settings::Effect::$effect,
            doc: $reason,
        },)*)*];
    };
}

mod access;
mod allocation;
mod cluster;
mod foreign;
mod forwarding;
mod index;
mod ingest;
mod lead;
mod lifecycle;
mod logging;
mod no_effect;
mod node;
mod notifications;
mod refused;
mod reindex;
mod replication;
mod rest_leaders;
mod security;
mod snapshots;
mod standby;
mod streams;
mod synchronous;
mod tls;
mod warned;

pub use access::*;
pub use allocation::*;
pub use cluster::*;
pub use forwarding::*;
pub use index::*;
pub use ingest::*;
pub use lead::*;
pub use lifecycle::*;
pub use logging::*;
pub use node::*;
pub use notifications::*;
pub use reindex::*;
pub use replication::*;
pub use rest_leaders::*;
pub use security::*;
pub use snapshots::*;
pub use standby::*;
pub use streams::*;
pub use synchronous::*;
pub use tls::*;

use super::{Definition, SettingKind, SettingScope, Settings};

const fn int(min: i64) -> SettingKind {
    SettingKind::Int {
        min,
        max: i32::MAX as i64,
    }
}

const fn long(min: i64) -> SettingKind {
    SettingKind::Int { min, max: i64::MAX }
}

/// Every definition. The first match for a key wins, so a pattern must come after the keys that it
/// also matches.
#[allow(
    unused_qualifications,
    reason = "the lists are told apart by their modules"
)]
pub fn all() -> impl Iterator<Item = &'static Definition> {
    const SUBJECTS: &[&[&[Definition]]] = &[
        &[
            node::ALL,
            cluster::ALL,
            allocation::ALL,
            replication::ALL,
            rest_leaders::ALL,
        ],
        &[index::FINAL, index::STATIC, index::DYNAMIC, index::PRIVATE],
        synchronous::LISTS,
        lead::LISTS,
        forwarding::LISTS,
        standby::LISTS,
        tls::LISTS,
        security::LISTS,
        access::LISTS,
        ingest::LISTS,
        snapshots::LISTS,
        reindex::LISTS,
        streams::LISTS,
        lifecycle::LISTS,
        notifications::LISTS,
        logging::LISTS,
        &[refused::ALL, warned::ALL, no_effect::ALL],
        foreign::LISTS,
    ];
    SUBJECTS.iter().copied().flatten().copied().flatten()
}

/// The settings of an index.
pub fn of_index() -> impl Iterator<Item = &'static Definition> {
    all().filter(|setting| setting.scope.is_index())
}

/// The settings that a node's configuration may contain. A cluster setting there applies until the
/// cluster state overrides it.
pub fn of_configuration() -> impl Iterator<Item = &'static Definition> {
    let only_in_state = [
        CLUSTER_READ_ONLY.key,
        CLUSTER_READ_ONLY_ALLOW_DELETE.key,
        USER_METADATA.key,
    ];
    all().filter(move |setting| !setting.scope.is_index() && !only_in_state.contains(&setting.key))
}

/// Whether a setting is one of those that only let a node start with the configuration of an
/// OpenSearch node.
pub fn is_foreign(setting: &Definition) -> bool {
    foreign::LISTS
        .iter()
        .copied()
        .flatten()
        .any(|foreign| foreign.key == setting.key)
}

/// The definition of a key.
pub fn find(key: &str) -> Option<&'static Definition> {
    crate::budget::spend(16);
    all().find(|setting| setting.matches(key))
}

/// The scope of a known key.
pub fn scope_of(key: &str) -> Option<SettingScope> {
    find(key).map(|setting| setting.scope)
}

/// Returns the warnings for a request that sets these settings.
pub fn warnings(settings: &Settings) -> impl Iterator<Item = String> {
    settings
        .iter()
        .filter_map(|(key, value)| find(key)?.warning(value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::SettingValue;

    #[test]
    fn no_definition_is_hidden_by_an_earlier_one() {
        for (position, setting) in all().enumerate() {
            let key = setting.key_for("any");
            assert_eq!(
                all().position(|other| other.matches(&key)),
                Some(position),
                "{key}"
            );
        }
    }

    #[test]
    fn every_default_is_accepted_without_a_warning() {
        for setting in all().filter(|setting| !setting.default.is_empty()) {
            let default = SettingValue::One(setting.default.into());
            assert_eq!(
                (
                    setting.check(setting.key, &default),
                    setting.warning(&default)
                ),
                (Ok(()), None)
            );
        }
    }
}
