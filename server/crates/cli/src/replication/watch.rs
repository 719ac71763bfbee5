//! `tandem replication status`, once or repeatedly.

use super::overview::{self, OverviewOutput};
use super::{Follower, Overview, health};
use crate::api::Api;
use crate::output::{Output, Page, Tone, to_json, trouble_if, write};
use crate::{dr, error_json, words};
use console::Term;
use serde_json::Value;
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::escape::escaped;
use tandem_common::{Error, Result, units};

/// The minimum polling interval.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
/// The timeout of one poll. Stale numbers must not stay on the screen as if they were current.
const LOOK_WAIT_MAX: Duration = Duration::from_secs(15);

#[derive(Debug, clap::Args)]
pub(super) struct Status {
    /// Only these indices, data streams or patterns
    #[arg(value_name = "INDEX", value_parser = words::parse_name)]
    indices: Vec<String>,
    /// Only this replication group and its indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with = "indices")]
    group: Option<String>,
    /// Repeat until Ctrl-C; with --json, one line for each poll
    #[arg(long, short)]
    watch: bool,
    /// The poll interval, at least 100ms
    #[arg(long, default_value = "1s", value_name = "TIME", value_parser = words::parse_time, requires = "watch")]
    interval: Duration,
}

impl Status {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        if self.watch {
            self.watch(&api.within(LOOK_WAIT_MAX), output).await?;
            return Ok(ExitCode::SUCCESS);
        }
        let overview = self.fetch_overview(api).await?;
        if overview.is_empty() && !self.indices.is_empty() {
            return Err(Error::ResourceNotFound {
                reason: format!(
                    "[{}] neither follows nor is followed",
                    self.indices.join(", ")
                ),
            });
        }
        output.print(&OverviewOutput::from(&overview), &page(&overview, &[]));
        Ok(trouble_if(!health::is_healthy(&overview)))
    }

    async fn fetch_overview(&self, api: &Api) -> Result<Overview> {
        match &self.group {
            Some(name) => overview::fetch_group(api, name).await,
            None => Box::pin(overview::fetch_matching(api, &self.indices)).await,
        }
    }

    /// Polls until standard output is closed. After the first successful poll, errors are shown and
    /// polling continues.
    async fn watch(&self, api: &Api, output: Output) -> Result<()> {
        let terminal = Term::stdout();
        let mut drawn = 0;
        let mut before: Option<(Instant, Vec<Follower>)> = None;
        loop {
            let found = self.fetch_overview(api).await;
            let now = clock::now();
            let time = units::iso_time(clock::wall_millis());
            let mut screen = Page::default();
            screen.line(&format!("{time}  {}", api.url()));
            screen.gap();
            let mut json: Value = match found {
                Ok(overview) => {
                    let rates: Vec<Option<f64>> = overview
                        .followers
                        .iter()
                        .map(|follower| rate(follower, now, before.as_ref()?))
                        .collect();
                    screen.append(&page(&overview, &rates));
                    let json = to_json(&OverviewOutput::from(&overview));
                    before = Some((now, overview.followers));
                    json
                }
                Err(error) if before.is_none() => return Err(error),
                Err(error) => {
                    screen.toned(Tone::Bad, &error.to_string());
                    error_json(&error)
                }
            };
            json["time"] = time.into();
            let text = match output {
                Output::Json => escaped(&json.to_string(), &[]) + "\n",
                Output::Text if terminal.is_term() && !console::is_dumb() => {
                    let (height, width) = terminal.size();
                    let lines = screen.fitted(height.into(), width.into());
                    terminal.clear_last_lines(std::mem::replace(&mut drawn, lines.len()))?;
                    lines.join("\n") + "\n"
                }
                Output::Text => screen.plain() + "\n",
            };
            if !write(text.as_bytes()) {
                return Ok(());
            }
            clock::sleep(self.interval.max(INTERVAL_MIN)).await;
        }
    }
}

fn page(overview: &Overview, rates: &[Option<f64>]) -> Page {
    let mut page = Page::default();
    if let Some(pair) = &overview.pair {
        dr::add_headline(&mut page, pair);
    }
    overview::add_tables(&mut page, overview, rates);
    if overview.is_empty() && overview.pair.is_none() {
        page.line("No index follows or is followed. To begin: tandem replication start INDEX --from ALIAS");
    }
    page
}

/// Returns the operations per second that a follower has applied since the previous poll.
fn rate(
    follower: &Follower,
    now: Instant,
    (then, before): &(Instant, Vec<Follower>),
) -> Option<f64> {
    let earlier = before
        .iter()
        .find(|earlier| earlier.index == follower.index)
        .filter(|earlier| earlier.is_syncing())?;
    let checkpoint = |follower: &Follower| {
        follower
            .details
            .syncing_details
            .as_ref()
            .map(|details| details.follower_checkpoint)
    };
    Some(
        checkpoint(follower)?
            .saturating_sub(checkpoint(earlier)?)
            .max(0) as f64
            / (now - *then).as_secs_f64(),
    )
}
