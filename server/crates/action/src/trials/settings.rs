//! The settings that decide which requests a node takes, and that can differ although the persistent settings of two clusters are
//! equal: those of a node's own configuration, and transient ones.

use super::node::missing;
use super::{Kind, Trial};
use crate::Services;
use tandem_common::settings::{Definition, catalogue};
use tandem_common::{Error, Result, Settings, pattern};

/// A setting, and whether its value in the first settings allows all that its value in the second does.
type Rule = (&'static Definition, fn(&Settings, &Settings) -> bool);

/// Makes a [`Rule`] of a setting and of the method that compares its values. A switch that is on counts as the greater.
macro_rules! rule {
    ($setting:ident, $compare:ident) => {
        (catalogue::$setting.definition(), |here, there| catalogue::$setting.get(here).$compare(&catalogue::$setting.get(there)))
    };
}

const RULES: &[Rule] = &[
    rule!(MAX_CONTENT_LENGTH, ge),
    rule!(MAX_HEADER_SIZE, ge),
    rule!(CORS_ENABLED, ge),
    rule!(AUTO_CREATE_INDEX, eq),
    rule!(MAX_BUCKETS, ge),
    rule!(MAX_CLAUSE_COUNT, ge),
    rule!(SHARD_COUNT_LIMIT, ge),
    rule!(DERIVED_FIELDS, ge),
    rule!(ALLOW_EXPENSIVE_QUERIES, ge),
    rule!(MAX_KEEP_ALIVE, ge),
    rule!(PIT_MAX_KEEP_ALIVE, ge),
    rule!(MAX_OPEN_SCROLLS, ge),
    rule!(MAX_OPEN_PITS, ge),
    rule!(SCRIPT_MAX_BYTES, ge),
    rule!(ISM_ENABLED, ge),
    rule!(ROLES_MAPPING_RESOLUTION, eq),
    rule!(DFM_EMPTY_OVERRIDES_ALL, eq),
    rule!(SYSTEM_INDICES_ENABLED, eq),
    rule!(MASK_ALGORITHM, eq),
    rule!(DLS_WRITE_BLOCKED, eq),
    (catalogue::REINDEX_ALLOWLIST.definition(), allows_the_same_servers),
];

fn allows_the_same_servers(here: &Settings, there: &Settings) -> bool {
    let allowed = catalogue::REINDEX_ALLOWLIST.get(here);
    let is_allowed = |server: &String| allowed.iter().any(|own| pattern::matches(&own.to_lowercase(), &server.to_lowercase()));
    catalogue::REINDEX_ALLOWLIST.get(there).iter().all(is_allowed)
}

/// Returns the settings that this node obeys. The allowlist of reindex includes the one under its old name.
pub(super) fn of_node(services: &Services) -> Settings {
    let mut settings = Settings::clone(&services.settings);
    settings.apply(&services.cluster.state().effective_settings());
    let servers = [catalogue::REINDEX_ALLOWLIST.get(&settings), catalogue::REINDEX_WHITELIST.get(&settings)].concat();
    settings.set(catalogue::REINDEX_ALLOWLIST.key, servers.join(","));
    settings
}

/// Returns a trial for each setting, with this node's value.
pub(super) fn trials(services: &Services) -> Vec<Trial> {
    let settings = of_node(services);
    RULES.iter().map(|(setting, _)| Trial { wanted: text_of(&settings, setting), ..Trial::of(Kind::Setting, setting.key) }).collect()
}

/// Checks that `settings` allow what the value `wanted` of a setting allows. Pure.
pub(super) fn check(settings: &Settings, key: &str, wanted: &str) -> Result<()> {
    let (setting, allows) = RULES.iter().find(|(setting, _)| setting.key == key).ok_or_else(|| missing(key))?;
    if allows(settings, Settings::new().set(key, wanted)) {
        return Ok(());
    }
    Err(Error::illegal_argument(format!("it is [{}] here and [{wanted}] on the leader", text_of(settings, setting))))
}

fn text_of(settings: &Settings, setting: &Definition) -> String {
    settings.list(setting.key).map_or_else(|| setting.default.to_owned(), |items| items.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_passes_if_it_allows_at_least_what_the_leader_allows() {
        for (key, here, there, passes) in [
            ("http.max_content_length", "1gb", "200mb", true),
            ("http.max_content_length", "900kb", "1mb", false),
            ("search.max_keep_alive", "90m", "2h", false),
            ("search.allow_expensive_queries", "true", "false", true),
            ("search.allow_expensive_queries", "false", "true", false),
            ("action.auto_create_index", "false", "true", false),
            ("reindex.remote.allowlist", "*.example:*", "a.example:9200,b.example:*", true),
            ("reindex.remote.allowlist", "a.example:9200", "a.example:*", false),
            ("reindex.remote.allowlist", "", "", true),
            ("path.data", "a", "a", false),
        ] {
            assert_eq!(check(Settings::new().set(key, here), key, there).is_ok(), passes, "{key}: {here}, {there}");
        }
    }
}
