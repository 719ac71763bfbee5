//! The settings that decide which requests a node takes, and that can differ although the
//! persistent settings of two clusters are equal: those of a node's own configuration, transient
//! ones, and those that a standby does not take over.
//!
//! Every other setting is listed in `not_compared`, with the reason.

use super::node::missing;
use super::{Kind, Preflight};
use crate::Services;
use tandem_common::settings::origins::AllowedOrigins;
use tandem_common::settings::{Definition, catalogue, split_list};
use tandem_common::{Error, Result, Settings, pattern, units};

/// A setting, and whether its value in the first settings allows all that its value in the second
/// does.
type Rule = (&'static Definition, fn(&Settings, &Settings) -> bool);

/// Makes a [`Rule`] of each setting, with the comparison of its row.
macro_rules! rules {
    ($($($setting:ident),+ => |$here:ident, $there:ident| $allows:expr;)*) => {
        &[$($((catalogue::$setting.definition(), |own, leaders| {
            let ($here, $there) = (catalogue::$setting.get(own), catalogue::$setting.get(leaders));
            $allows
        }),)+)*]
    };
}

const RULES: &[Rule] = rules! {
    MAX_CONTENT_LENGTH, MAX_HEADER_SIZE, MAX_BUCKETS, MAX_CLAUSE_COUNT, SHARD_COUNT_LIMIT, DEFAULT_KEEP_ALIVE, MAX_KEEP_ALIVE,
    PIT_MAX_KEEP_ALIVE, MAX_OPEN_SCROLLS, MAX_OPEN_PITS, SCRIPT_MAX_BYTES, MAX_INGEST_PROCESSORS, MAX_SNAPSHOT_OPERATIONS,
    MAX_SNAPSHOT_STATUS_SHARDS, REINDEX_RETRY_COUNT
        => |here, there| here >= there;
    RESTAPI_PASSWORD_MIN_LENGTH
        => |here, there| here <= there;
    // With -1 there is no limit.
    CANCEL_SEARCH_AFTER, DEFAULT_SEARCH_TIMEOUT, MAX_STEP_CPU_TIME, MAX_VALIDATION_TIME
        => |here, there| here.is_none() || (there.is_some() && here >= there);
    CAT_INDICES_LIMIT, CAT_SEGMENTS_LIMIT, CAT_SHARDS_LIMIT
        => |here, there| here < 0 || (0..=here).contains(&there);
    CORS_ENABLED, CORS_ALLOW_CREDENTIALS, DERIVED_FIELDS, ALLOW_EXPENSIVE_QUERIES, DEFAULT_ALLOW_PARTIAL_RESULTS, ISM_ENABLED,
    SYSTEM_INDICES_PERMISSION, RESTAPI_ADMIN_ENABLED, USERS_MAY_RESTORE
        => |here, there| here || !there;
    DESTRUCTIVE_REQUIRES_NAME, BLOCK_START, RESTORE_CHECKS_TARGETS
        => |here, there| !here || there;
    AUTO_CREATE_INDEX, ROLES_MAPPING_RESOLUTION, DFM_EMPTY_OVERRIDES_ALL, SYSTEM_INDICES_ENABLED, MASK_ALGORITHM, DLS_WRITE_BLOCKED
        => |here, there| here == there;
    RESTAPI_PASSWORD_REGEX
        => |here, there| here.is_empty() || here == there;
    HTTP_CLIENT_AUTH
        => |here, there| here.eq_ignore_ascii_case("optional") || here.eq_ignore_ascii_case(&there);
    AUTHCZ_IMPERSONATION, RESTAPI_ROLES_ENABLED, HTTP_PROTOCOLS
        => |here, there| covers(&here, &there);
    SYSTEM_INDICES, RESTAPI_ENDPOINTS_DISABLED
        => |here, there| covers(&there, &here);
    ISM_ALLOW_LIST
        => |here, there| here.is_empty() || (!there.is_empty() && covers(&here, &there));
    REINDEX_ALLOWLIST
        => |here, there| covers_in_any_case(&here.join(","), &there.join(","));
    CORS_ALLOW_METHODS, CORS_ALLOW_HEADERS
        => |here, there| covers_in_any_case(&here, &there);
    CORS_ALLOW_ORIGIN
        => |here, there| here == there || allows_the_same_origins(&here, &there);
};

/// The limits of memory. A standby may have smaller machines, so the default share of its memory is
/// always enough.
const MEMORY_LIMITS: [&Definition; 5] = [
    catalogue::IN_FLIGHT_LIMIT.definition(),
    catalogue::REQUEST_BREAKER_LIMIT.definition(),
    catalogue::SINGLE_REQUEST_LIMIT.definition(),
    catalogue::TOTAL_BREAKER_LIMIT.definition(),
    catalogue::INDEXING_PRESSURE_LIMIT.definition(),
];

/// Returns the settings that are compared.
pub(super) fn compared() -> impl Iterator<Item = &'static Definition> {
    RULES
        .iter()
        .map(|(setting, _)| *setting)
        .chain(MEMORY_LIMITS)
}

/// Whether each of `items` matches one of `patterns`.
fn covers(patterns: &[String], items: &[String]) -> bool {
    items
        .iter()
        .all(|item| patterns.iter().any(|text| pattern::matches(text, item)))
}

fn covers_in_any_case(patterns: &str, items: &str) -> bool {
    covers(
        &split_list(&patterns.to_lowercase()),
        &split_list(&items.to_lowercase()),
    )
}

fn allows_the_same_origins(here: &str, there: &str) -> bool {
    match (AllowedOrigins::parse(here), AllowedOrigins::parse(there)) {
        (Ok(AllowedOrigins::Any), _) => true,
        (Ok(allowed), Ok(AllowedOrigins::Listed(origins))) => {
            origins.iter().all(|origin| allowed.contains(origin))
        }
        _ => false,
    }
}

/// Returns the settings that this node obeys, in the form in which they are compared.
pub(super) fn of_node(services: &Services) -> Settings {
    let mut settings = Settings::clone(&services.settings);
    settings.apply(&services.cluster.state().effective_settings());
    folded(settings)
}

/// Moves the values of old names to the new ones. The settings of a family become one list of
/// `NAME:ITEM` under the family's key.
fn folded(mut settings: Settings) -> Settings {
    let servers = [
        catalogue::REINDEX_ALLOWLIST.get(&settings),
        catalogue::REINDEX_WHITELIST.get(&settings),
    ]
    .concat();
    settings.set(catalogue::REINDEX_ALLOWLIST.key, servers.join(","));
    for (new, old) in [
        (catalogue::ISM_ENABLED.key, catalogue::OLD_ISM_ENABLED.key),
        (
            catalogue::ISM_ALLOW_LIST.key,
            catalogue::OLD_ISM_ALLOW_LIST.key,
        ),
    ] {
        if let Some(value) = settings.get(new).or(settings.get(old)).cloned() {
            settings.insert(new, value);
        }
    }
    for family in [
        catalogue::AUTHCZ_IMPERSONATION.definition(),
        catalogue::RESTAPI_ENDPOINTS_DISABLED.definition(),
    ] {
        let mut entries: Vec<String> = Vec::new();
        for name in settings.keys_under(family.prefix()) {
            entries.extend(
                settings
                    .list(&family.key_for(name))
                    .into_iter()
                    .flatten()
                    .map(|item| format!("{name}:{item}")),
            );
        }
        settings.set(family.key, entries.join(","));
    }
    settings
}

/// Returns a preflight check for each setting that is in effect, with this node's value.
pub(super) fn preflights(services: &Services) -> Vec<Preflight> {
    let settings = of_node(services);
    let switches = [
        ("http.cors.", catalogue::CORS_ENABLED.get(&settings)),
        (
            catalogue::SYSTEM_INDICES.key,
            catalogue::SYSTEM_INDICES_ENABLED.get(&settings),
        ),
    ];
    let in_effect = compared().filter(|setting| {
        switches
            .iter()
            .all(|(prefix, is_on)| *is_on || !setting.key.starts_with(prefix))
    });
    in_effect
        .map(|setting| Preflight {
            wanted: text_of(&settings, setting),
            ..Preflight::of(Kind::Setting, setting.key)
        })
        .collect()
}

/// Checks that `settings` allow what the value `wanted` of a setting allows, on a node with this
/// much memory. Pure.
pub(super) fn check(settings: &Settings, memory_bytes: u64, key: &str, wanted: &str) -> Result<()> {
    let setting = compared()
        .find(|setting| setting.key == key)
        .ok_or_else(|| missing(key))?;
    let own = text_of(settings, setting);
    let bytes = |text: &str| units::parse_memory(text, key, memory_bytes);
    let is_allowed = match RULES.iter().find(|(setting, _)| setting.key == key) {
        Some((_, allows)) => allows(settings, Settings::new().set(key, wanted)),
        None => bytes(&own)? >= bytes(wanted)?.min(bytes(setting.default)?),
    };
    if is_allowed {
        Ok(())
    } else {
        Err(Error::illegal_argument(format!(
            "it is [{own}] here and [{wanted}] on the leader"
        )))
    }
}

fn text_of(settings: &Settings, setting: &Definition) -> String {
    settings
        .list(setting.key)
        .map_or_else(|| setting.default.to_owned(), |items| items.join(","))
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
            (
                "reindex.remote.allowlist",
                "*.example:*",
                "a.example:9200,b.example:*",
                true,
            ),
            (
                "reindex.remote.allowlist",
                "a.example:9200",
                "a.example:*",
                false,
            ),
            ("reindex.remote.allowlist", "", "", true),
            ("search.cancel_after_time_interval", "1ms", "-1", false),
            ("search.cancel_after_time_interval", "-1", "1m", true),
            (
                "cat.shards.response.limit.number_of_shards",
                "5",
                "-1",
                false,
            ),
            ("cluster.ingest.max_number_processors", "1", "2", false),
            (
                "plugins.replication.follower.block.start",
                "true",
                "false",
                false,
            ),
            ("http.cors.allow-origin", "", "https://a.example", false),
            (
                "http.cors.allow-origin",
                "/https://.*/",
                "https://a.example",
                true,
            ),
            ("http.cors.allow-origin", "https://a.example", "*", false),
            ("indices.breaker.request.limit", "1b", "30%", false),
            ("indices.breaker.request.limit", "30%", "20gb", true),
            ("indices.breaker.request.limit", "10%", "10%", true),
            ("path.data", "a", "a", false),
        ] {
            assert_eq!(
                check(Settings::new().set(key, here), 1 << 30, key, there).is_ok(),
                passes,
                "{key}: {here}, {there}"
            );
        }
    }

    #[test]
    fn each_user_may_impersonate_those_that_it_may_on_the_leader() {
        let family = catalogue::AUTHCZ_IMPERSONATION.definition();
        let with = |user: &str, others: &str| {
            folded(Settings::new().set(family.key_for(user), others).clone())
        };
        let wanted = text_of(&with("shop", "ann,bob"), family);
        let passes = [with("shop", "*"), with("shop", "ann"), with("other", "*")]
            .map(|here| check(&here, 0, family.key, &wanted).is_ok());
        assert_eq!(passes, [true, false, false]);
    }
}
