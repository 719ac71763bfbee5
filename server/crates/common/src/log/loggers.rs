//! The settings `logger.*`: which log targets each names, and at which level.

use crate::Settings;
use crate::settings::catalogue::LOGGER;

/// The common prefix of Tandem's log targets.
const ROOT: &str = "tandem";

/// OpenSearch's loggers, without `org.opensearch.`, and their targets. A logger name selects the
/// first entry that is the name itself or an ancestor of it, and every entry that is a descendant
/// of it.
const LOGGERS: &[(&str, &[&str])] = &[
    ("index.search.slowlog.query", &["slowlog::search::query"]),
    ("index.search.slowlog.fetch", &["slowlog::search::fetch"]),
    ("index.indexing.slowlog", &["slowlog::index"]),
    ("cluster.search.request.slowlog", &["slowlog::request"]),
    ("cluster.routing", &["tandem_cluster::allocation"]),
    (
        "cluster.coordination",
        &["tandem_cluster::coordination", "tandem_cluster::raft"],
    ),
    ("cluster", &["tandem_cluster"]),
    ("discovery", &["tandem_cluster::coordination"]),
    ("gateway", &["tandem_cluster::raft"]),
    (
        "transport",
        &["tandem_cluster::transport", "tandem_search::grpc"],
    ),
    ("http", &["tandem_search::rest"]),
    ("rest", &["tandem_search::rest"]),
    ("action", &["tandem_node::action"]),
    ("index.reindex", &["tandem_node::action::reindex"]),
    ("index", &["tandem_engine::shard"]),
    ("indices.recovery", &["tandem_node::indices::recovery"]),
    ("indices", &["tandem_node::indices"]),
    (
        "search",
        &["tandem_engine::search", "tandem_node::action::read"],
    ),
    ("script", &["tandem_engine::script"]),
    (
        "ingest",
        &["tandem_node::ingest", "tandem_node::action::ingest"],
    ),
    (
        "snapshots",
        &["tandem_node::snapshots", "tandem_node::action::snapshots"],
    ),
    ("repositories", &["tandem_node::snapshots"]),
    ("replication", &["tandem_node::ccr"]),
    ("indexmanagement", &["tandem_node::lifecycle"]),
    (
        "security",
        &[
            "tandem_node::authentication",
            "tandem_node::authorization",
            "tandem_node::action::security",
        ],
    ),
];

/// Returns a warning for each kind of `logger.*` setting that changes nothing. It contains no user
/// input.
pub fn warnings(settings: &Settings) -> impl Iterator<Item = String> + use<> {
    let unknown_level = loggers(settings).any(|(_, level)| level_named(level).is_none());
    let unknown_name = loggers(settings).any(|(name, _)| targets(name).is_empty());
    let problems = [
        (
            unknown_level,
            "The levels are off, error, warn, info, debug and trace.",
        ),
        (unknown_name, "There is no such logger."),
    ];
    problems
        .into_iter()
        .filter(|(found, _)| *found)
        .map(|(_, why)| format!("setting [{LOGGER}] has no effect. {why}"))
}

/// Returns the name and the level of each logger that is set.
fn loggers(settings: &Settings) -> impl Iterator<Item = (&str, &str)> {
    settings
        .iter()
        .filter_map(|(key, _)| Some((key.strip_prefix(LOGGER.prefix())?, settings.text(key)?)))
}

/// Returns the filter directives, such as `tandem_node::ccr=debug`, that the settings ask for.
pub fn directives(settings: &Settings) -> Vec<String> {
    let known = loggers(settings).filter_map(|(name, level)| Some((name, level_named(level)?)));
    known
        .flat_map(|(name, level)| {
            targets(name)
                .into_iter()
                .map(move |target| format!("{target}={level}"))
        })
        .collect()
}

fn level_named(name: &str) -> Option<&'static str> {
    match name.to_ascii_lowercase().as_str() {
        "all" => Some("trace"),
        "fatal" => Some("error"),
        name => ["off", "error", "warn", "info", "debug", "trace"]
            .into_iter()
            .find(|level| *level == name),
    }
}

/// Returns the targets of a logger: the root, a module of Tandem with `.` or `::`, or one of
/// OpenSearch's packages or classes.
fn targets(name: &str) -> Vec<String> {
    if ["_root", "level", "org", "org.opensearch"].contains(&name) {
        return vec![ROOT.to_owned()];
    }
    if name.starts_with(ROOT) || name.starts_with("slowlog") {
        let is_path = name
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || "_.:".contains(char));
        return Vec::from_iter(is_path.then(|| name.replace('.', "::")));
    }
    let name = name.strip_prefix("org.opensearch.").unwrap_or(name);
    let is_below = |inner: &str, outer: &str| {
        inner
            .strip_prefix(outer)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    // As in OpenSearch, the level of a package does not apply to the slow logs in it.
    let reaches = |logger: &str| {
        is_below(logger, name) && logger.contains("slowlog") == name.contains("slowlog")
    };
    let within = LOGGERS
        .iter()
        .filter(|(logger, _)| *logger != name && reaches(logger));
    let around = LOGGERS.iter().find(|(logger, _)| {
        is_below(name, logger) && logger.contains("slowlog") == name.contains("slowlog")
    });
    around
        .into_iter()
        .chain(within)
        .flat_map(|(_, targets)| targets.iter().map(|target| (*target).to_owned()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn loggers_of_opensearch_and_modules_of_tandem_have_targets_and_libraries_have_none() {
        for (name, expected) in [
            ("_root", "tandem"),
            (
                "org.opensearch.indices.recovery.RecoveryTarget",
                "tandem_node::indices::recovery",
            ),
            (
                "org.opensearch.index",
                "tandem_engine::shard tandem_node::action::reindex",
            ),
            (
                "index.search.slowlog",
                "slowlog::search::query slowlog::search::fetch",
            ),
            ("tandem_node.ccr", "tandem_node::ccr"),
            ("tandem,h2", ""),
            ("h2", ""),
        ] {
            assert_eq!(targets(name).join(" "), expected, "{name}");
        }
    }

    #[test]
    fn invalid_logger_settings_are_ignored_with_a_warning() {
        let settings = Settings::from_json(
            &json!({"logger._root": "DEBUG", "logger.http": "loud", "logger.h2": "trace"}),
        )
        .unwrap();
        assert_eq!(directives(&settings), ["tandem=debug"]);
        assert_eq!(warnings(&settings).count(), 2);
    }
}
