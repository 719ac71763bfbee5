//! Shows the progress of long operations on standard error: a bar on a terminal, otherwise a
//! periodic line.

use super::complain;
use super::words::{grouped, seconds};
use indicatif::{ProgressBar, ProgressStyle};
use std::pin::pin;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::escape::escaped;
use tandem_common::units::format_bytes;
use tandem_common::wording::plain;

/// The interval for polling the progress.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Work that is done within this time shows no bar.
const BAR_DELAY: Duration = Duration::from_millis(300);
/// The interval between lines when there is no terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
const BAR: &str = "[{bar:16}] {wide_msg}";

/// What is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Bytes,
    /// Items, with the plural noun for them.
    Things(&'static str),
}

/// The progress of one operation. Dropping it removes the bar.
pub(crate) struct Progress {
    label: String,
    bar: ProgressBar,
    began: Instant,
    /// The first sample in the current unit, from which the rate is computed.
    first: Option<(Instant, Unit, u64)>,
    next_line: Instant,
}

impl Progress {
    /// Shows nothing yet.
    pub(crate) fn new(label: &str) -> Self {
        let began = clock::now();
        Self {
            label: escaped(label, &[]),
            bar: ProgressBar::new_spinner(),
            began,
            first: None,
            next_line: began + LINE_INTERVAL,
        }
    }

    /// Updates the progress. A `total` of 0 means unknown, and shows the elapsed time instead.
    pub(crate) fn update(&mut self, unit: Unit, done: u64, total: u64) {
        let now = clock::now();
        let (template, summary) = if total == 0 {
            (
                "{spinner} {wide_msg}",
                seconds((now - self.began).as_secs() as f64),
            )
        } else {
            let (since, _, first) = self
                .first
                .filter(|first| first.1 == unit && first.2 <= done)
                .unwrap_or((now, unit, done));
            self.first = Some((since, unit, first));
            let rate = (done > first && now > since)
                .then(|| (done - first) as f64 / (now - since).as_secs_f64());
            (BAR, summary(unit, done, total, rate))
        };
        self.draw(template, &summary, done, total);
    }

    /// Updates the progress of work whose items differ in size, so that the caller knows the time
    /// left better.
    pub(crate) fn update_with_time_left(
        &mut self,
        unit: Unit,
        done: u64,
        total: u64,
        left: Duration,
    ) {
        let summary = format!(
            "{}, about {} left",
            summary(unit, done, total, None),
            seconds(left.as_secs_f64().ceil())
        );
        self.draw(BAR, &summary, done, total);
    }

    /// Prints a line that stays above the bar.
    pub(crate) fn note(&self, text: &str) {
        self.bar.suspend(|| complain(text));
    }

    fn draw(&mut self, template: &str, summary: &str, done: u64, total: u64) {
        let now = clock::now();
        if self.bar.is_hidden() {
            if now >= self.next_line {
                self.next_line = now + LINE_INTERVAL;
                complain(&format!("{}: {summary}", self.label));
            }
        } else if now - self.began >= BAR_DELAY {
            if let Ok(style) = ProgressStyle::with_template(template) {
                self.bar.set_style(style.progress_chars("=> "));
            }
            self.bar.set_message(format!("{}: {summary}", self.label));
            self.bar.update(|state| {
                state.set_len(total);
                state.set_pos(done.min(total));
            });
        }
    }

    /// Changes what the progress is said to be of.
    pub(crate) fn rename(&mut self, label: &str) {
        self.label = escaped(&plain(label), &[]);
    }

    /// Shows only the time.
    pub(crate) fn tick(&mut self) {
        self.update(Unit::Bytes, 0, 0);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// Shows the elapsed time while it waits for work that reports no progress.
pub(crate) async fn during<T>(label: &str, work: impl Future<Output = T>) -> T {
    let mut progress = Progress::new(label);
    let mut work = pin!(work);
    loop {
        match clock::timeout(POLL_INTERVAL, work.as_mut()).await {
            Some(outcome) => return outcome,
            None => progress.tick(),
        }
    }
}

/// `12mb of 48mb (25%), 4mb/s, 9s left`; the rate is per second.
pub(crate) fn summary(unit: Unit, done: u64, total: u64, rate: Option<f64>) -> String {
    let percent = (u128::from(done.min(total)) * 100)
        .checked_div(u128::from(total))
        .unwrap_or(100);
    let mut text = match unit {
        Unit::Bytes => format!(
            "{} of {} ({percent}%)",
            format_bytes(done),
            format_bytes(total)
        ),
        Unit::Things(name) => format!(
            "{} of {} {name} ({percent}%)",
            grouped(done),
            grouped(total)
        ),
    };
    if let Some(rate) = rate.filter(|rate| *rate > 0.0) {
        let speed = match unit {
            Unit::Bytes => format_bytes(rate as u64),
            Unit::Things(_) if rate < 10.0 => format!("{rate:.1}"),
            Unit::Things(_) => grouped(rate as u64),
        };
        text.push_str(&format!(
            ", {speed}/s, {} left",
            seconds((total.saturating_sub(done) as f64 / rate).ceil())
        ));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_follows_from_the_rate() {
        assert_eq!(
            summary(Unit::Bytes, 12 << 20, 48 << 20, Some(f64::from(4 << 20))),
            "12mb of 48mb (25%), 4mb/s, 9s left"
        );
        assert_eq!(
            summary(Unit::Things("indices"), 1, 4, Some(0.5)),
            "1 of 4 indices (25%), 0.5/s, 6s left"
        );
        assert_eq!(summary(Unit::Bytes, 0, 0, Some(0.0)), "0b of 0b (100%)");
    }
}
