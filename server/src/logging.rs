//! The log on standard error: its format, and its levels, which `TANDEM_LOG` and the settings `logger.*` choose.
//!
//! Settings affect only Tandem's own targets. At verbose levels libraries log whole requests, including passwords and documents, so only
//! the process environment can raise their levels.

use crate::escape::escaped;
use std::fmt;
use std::io::IsTerminal as _;
use std::sync::OnceLock;
use tandem_common::Settings;
use tandem_common::settings::catalogue::{LOG_FORMAT, LOGGER};
use tandem_node::action::Services;
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::format::{DefaultFields, FormatFields, Writer};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _, Registry, reload};

/// The default for `TANDEM_LOG`. openraft is off because it logs an error ten times a second for every unreachable voter. The relevant
/// events are logged elsewhere.
const DEFAULT_FILTER: &str = "info,openraft=off,h2=warn,hyper=warn,object_store=warn,tantivy=warn";

/// The slow logs are not filtered here, because their own settings control what they write.
const UNFILTERED: &str = "slowlog=trace";

/// The common prefix of Tandem's log targets.
const ROOT: &str = "tandem";

/// OpenSearch's loggers, without `org.opensearch.`, and their targets. A logger name selects the first entry that is the name itself or an
/// ancestor of it, and every entry that is a descendant of it.
const LOGGERS: &[(&str, &[&str])] = &[
    ("index.search.slowlog.query", &["slowlog::search::query"]),
    ("index.search.slowlog.fetch", &["slowlog::search::fetch"]),
    ("index.indexing.slowlog", &["slowlog::index"]),
    ("cluster.search.request.slowlog", &["slowlog::request"]),
    ("cluster.routing", &["tandem_cluster::allocation"]),
    ("cluster.coordination", &["tandem_cluster::coordination", "tandem_cluster::raft"]),
    ("cluster", &["tandem_cluster"]),
    ("discovery", &["tandem_cluster::coordination"]),
    ("gateway", &["tandem_cluster::raft"]),
    ("transport", &["tandem_cluster::transport", "tandem_search::grpc"]),
    ("http", &["tandem_search::rest"]),
    ("rest", &["tandem_search::rest"]),
    ("action", &["tandem_node::action"]),
    ("index.reindex", &["tandem_node::action::reindex"]),
    ("index", &["tandem_engine::shard"]),
    ("indices.recovery", &["tandem_node::indices::recovery"]),
    ("indices", &["tandem_node::indices"]),
    ("search", &["tandem_engine::search", "tandem_node::action::read"]),
    ("script", &["tandem_engine::script"]),
    ("ingest", &["tandem_node::ingest", "tandem_node::action::ingest"]),
    ("snapshots", &["tandem_node::snapshots", "tandem_node::action::snapshots"]),
    ("repositories", &["tandem_node::snapshots"]),
    ("replication", &["tandem_node::ccr"]),
    ("indexmanagement", &["tandem_node::lifecycle"]),
    ("security", &["tandem_node::authentication", "tandem_node::authorization", "tandem_node::action::security"]),
];

static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

/// Writes the message and the fields of a text entry with control characters escaped, because they quote names and values of users.
struct OneLine;

impl<'writer> FormatFields<'writer> for OneLine {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut raw = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut raw), fields)?;
        writer.write_str(&escaped(&raw, &[]))
    }
}

/// Starts logging with the default settings.
pub fn start() {
    start_configured(&Settings::new());
}

/// Starts logging. `TANDEM_LOG` is read as `RUST_LOG` is elsewhere: `debug`, `info,tandem_node::ccr=trace`.
pub fn start_configured(settings: &Settings) {
    let is_terminal = std::io::stderr().is_terminal();
    let format = LOG_FORMAT.get(settings).to_lowercase();
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    let is_text = format == "text" || (format == "auto" && is_terminal);
    let lines = if is_text { lines.with_ansi(is_terminal).fmt_fields(OneLine).boxed() } else { lines.with_ansi(false).json().boxed() };
    let (filter, handle) = reload::Layer::new(filter(&directives(settings)));
    // A second call, as in tests, changes nothing.
    if Registry::default().with(filter).with(lines).try_init().is_ok() {
        FILTER.get_or_init(|| handle);
    }
    warnings(settings).for_each(|warning| tracing::warn!("{warning}"));
}

/// Keeps the log levels of this process in sync with the cluster settings.
pub fn follow(services: &Services) {
    let (mut states, own) = (services.cluster.watch(), services.settings.under(LOGGER.prefix()));
    services.tasks.spawn("log-levels", async move {
        let mut applied = directives(&own);
        loop {
            let state = states.borrow_and_update().clone();
            let mut settings = own.clone();
            settings.apply(&state.persistent.under(LOGGER.prefix()));
            settings.apply(&state.transient.under(LOGGER.prefix()));
            drop(state);
            let wanted = directives(&settings);
            if wanted != applied && FILTER.get().is_some_and(|handle| handle.reload(filter(&wanted)).is_ok()) {
                tracing::info!(levels = wanted.join(","), "log levels changed");
                applied = wanted;
            }
            if states.changed().await.is_err() {
                return;
            }
        }
    });
}

/// Returns a warning for each kind of `logger.*` setting that changes nothing. It contains no user input.
pub(crate) fn warnings(settings: &Settings) -> impl Iterator<Item = String> + use<> {
    let unknown_level = loggers(settings).any(|(_, level)| level_named(level).is_none());
    let unknown_name = loggers(settings).any(|(name, _)| targets(name).is_empty());
    let problems = [(unknown_level, "The levels are off, error, warn, info, debug and trace."), (unknown_name, "There is no such logger.")];
    problems.into_iter().filter(|(found, _)| *found).map(|(_, why)| format!("setting [{LOGGER}] has no effect. {why}"))
}

/// Builds the filter. If two directives have the same target, the later one wins.
fn filter(directives: &[String]) -> EnvFilter {
    let base = std::env::var("TANDEM_LOG").ok().filter(|text| EnvFilter::try_new(text).is_ok());
    let parts = [UNFILTERED, base.as_deref().unwrap_or(DEFAULT_FILTER)].into_iter().chain(directives.iter().map(String::as_str));
    EnvFilter::new(parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(","))
}

/// Returns the name and the level of each logger that is set.
fn loggers(settings: &Settings) -> impl Iterator<Item = (&str, &str)> {
    settings.iter().filter_map(|(key, _)| Some((key.strip_prefix(LOGGER.prefix())?, settings.text(key)?)))
}

fn directives(settings: &Settings) -> Vec<String> {
    let known = loggers(settings).filter_map(|(name, level)| Some((name, level_named(level)?)));
    known.flat_map(|(name, level)| targets(name).into_iter().map(move |target| format!("{target}={level}"))).collect()
}

fn level_named(name: &str) -> Option<&'static str> {
    match name.to_ascii_lowercase().as_str() {
        "all" => Some("trace"),
        "fatal" => Some("error"),
        name => ["off", "error", "warn", "info", "debug", "trace"].into_iter().find(|level| *level == name),
    }
}

/// Returns the targets of a logger: the root, a module of Tandem with `.` or `::`, or one of OpenSearch's packages or classes.
fn targets(name: &str) -> Vec<String> {
    if ["_root", "level", "org", "org.opensearch"].contains(&name) {
        return vec![ROOT.to_owned()];
    }
    if name.starts_with(ROOT) || name.starts_with("slowlog") {
        let is_path = name.chars().all(|char| char.is_ascii_alphanumeric() || "_.:".contains(char));
        return Vec::from_iter(is_path.then(|| name.replace('.', "::")));
    }
    let name = name.strip_prefix("org.opensearch.").unwrap_or(name);
    let is_below = |inner: &str, outer: &str| inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    // As in OpenSearch, the level of a package does not apply to the slow logs in it.
    let reaches = |logger: &str| is_below(logger, name) && logger.contains("slowlog") == name.contains("slowlog");
    let within = LOGGERS.iter().filter(|(logger, _)| *logger != name && reaches(logger));
    let around = LOGGERS.iter().find(|(logger, _)| is_below(name, logger) && logger.contains("slowlog") == name.contains("slowlog"));
    around.into_iter().chain(within).flat_map(|(_, targets)| targets.iter().map(|target| (*target).to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn loggers_of_opensearch_and_modules_of_tandem_have_targets_and_libraries_have_none() {
        for (name, expected) in [
            ("_root", "tandem"),
            ("org.opensearch.indices.recovery.RecoveryTarget", "tandem_node::indices::recovery"),
            ("org.opensearch.index", "tandem_engine::shard tandem_node::action::reindex"),
            ("index.search.slowlog", "slowlog::search::query slowlog::search::fetch"),
            ("tandem_node.ccr", "tandem_node::ccr"),
            ("tandem,h2", ""),
            ("h2", ""),
        ] {
            assert_eq!(targets(name).join(" "), expected, "{name}");
        }
    }

    #[test]
    fn invalid_logger_settings_are_ignored_with_a_warning() {
        let settings = Settings::from_json(&json!({"logger._root": "DEBUG", "logger.http": "loud", "logger.h2": "trace"})).unwrap();
        assert_eq!(directives(&settings), ["tandem=debug"]);
        assert_eq!(warnings(&settings).count(), 2);
    }
}
