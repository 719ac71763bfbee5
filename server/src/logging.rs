//! The log on standard error: its format, and its levels, which `TANDEM_LOG` and the settings
//! `logger.*` choose.
//!
//! Settings affect only Tandem's own targets. At verbose levels libraries log whole requests,
//! including passwords and documents, so only the process environment can raise their levels.

use std::fmt;
use std::io::IsTerminal as _;
use std::sync::OnceLock;
use tandem_action::Services;
use tandem_common::escape::escaped;
use tandem_common::log::loggers::{directives, warnings};
use tandem_common::settings::catalogue::{LOG_FORMAT, LOGGER};
use tandem_common::{Settings, log};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::format::{DefaultFields, FormatFields, Writer};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _, Registry, reload};

/// The default for `TANDEM_LOG`. openraft is off because it logs an error ten times a second for
/// every unreachable voter. The relevant events are logged elsewhere.
const DEFAULT_FILTER: &str = "info,openraft=off,h2=warn,hyper=warn,object_store=warn,tantivy=warn";

/// The slow logs are not filtered here, because their own settings control what they write.
const UNFILTERED: &str = "slowlog=trace";

static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

/// Writes the message and the fields of a text entry with control characters escaped, because they
/// quote names and values of users.
struct OneLine;

impl<'writer> FormatFields<'writer> for OneLine {
    fn format_fields<R: RecordFields>(
        &self,
        mut writer: Writer<'writer>,
        fields: R,
    ) -> fmt::Result {
        let mut raw = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut raw), fields)?;
        writer.write_str(&escaped(&raw, &[]))
    }
}

/// Starts logging with the default settings.
pub fn start() {
    start_configured(&Settings::new());
}

/// Starts logging. `TANDEM_LOG` is read as `RUST_LOG` is elsewhere: `debug`,
/// `info,tandem_node::ccr=trace`.
pub fn start_configured(settings: &Settings) {
    let is_terminal = std::io::stderr().is_terminal();
    let format = LOG_FORMAT.get(settings).to_lowercase();
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    let is_text = format == "text" || (format == "auto" && is_terminal);
    let lines = if is_text {
        lines.with_ansi(is_terminal).fmt_fields(OneLine).boxed()
    } else {
        lines.with_ansi(false).json().boxed()
    };
    let (filter, handle) = reload::Layer::new(filter(&directives(settings)));
    // A second call, as in tests, changes nothing.
    if Registry::default()
        .with(filter)
        .with(lines)
        .try_init()
        .is_ok()
    {
        FILTER.get_or_init(|| handle);
    }
    warnings(settings).for_each(|warning| log::warn!("{warning}"));
}

/// Keeps the log levels of this process in sync with the cluster settings.
pub fn follow(services: &Services) {
    let mut states = services.cluster.watch();
    let own = services.settings.under(LOGGER.prefix());
    services.tasks.spawn("log-levels", async move {
        let mut applied = directives(&own);
        loop {
            let state = states.borrow_and_update().clone();
            let mut settings = own.clone();
            settings.apply(&state.persistent.under(LOGGER.prefix()));
            settings.apply(&state.transient.under(LOGGER.prefix()));
            drop(state);
            let wanted = directives(&settings);
            if wanted != applied
                && FILTER
                    .get()
                    .is_some_and(|handle| handle.reload(filter(&wanted)).is_ok())
            {
                log::info!(levels = wanted.join(","), "log levels changed");
                applied = wanted;
            }
            if states.changed().await.is_err() {
                return;
            }
        }
    });
}

/// Builds the filter. If two directives have the same target, the later one wins.
fn filter(directives: &[String]) -> EnvFilter {
    let base = std::env::var("TANDEM_LOG")
        .ok()
        .filter(|text| EnvFilter::try_new(text).is_ok());
    let parts = [UNFILTERED, base.as_deref().unwrap_or(DEFAULT_FILTER)]
        .into_iter()
        .chain(directives.iter().map(String::as_str));
    EnvFilter::new(
        parts
            .filter(|part| !part.is_empty())
            .collect::<Vec<_>>()
            .join(","),
    )
}
