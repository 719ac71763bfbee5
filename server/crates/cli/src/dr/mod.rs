//! `tandem dr`: operates a protected pair. The clusters plan and do the work; this shows the plan,
//! asks, and prints the outcome.

mod alone;
mod operation;
mod status;

pub(crate) use status::add_headline;

use crate::api::Api;
use crate::output::Output;
use crate::plan::Consent;
use crate::replication::{Drill, Lost, PairRejoin, Undelete};
use crate::target::Target;
use crate::words::parse_time;
use operation::Operator;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::pair_operations::RemovalRequest;
use tandem_common::{Error, Result};

const API: &str = "/_plugins/_replication/_protection";

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Says whether the pair is protected, and what to do if it is not; exits with 0 only if it is
    Status,
    /// Lets the standby take over from a leader that is lost; states the possible data loss, and
    /// asks
    Failover {
        /// The name of the cluster that is to lead; default: the standby. With it, a repeated
        /// command changes nothing
        #[arg(long, value_name = "CLUSTER")]
        to: Option<String>,
        /// Take over without a quorum, when the witness is lost too. If the leader runs, both
        /// clusters take writes
        #[arg(long)]
        accept_two_leaders: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Lets leader and standby change places, without losing a write
    Switchover {
        /// The name of the cluster that is to lead; default: the standby. With it, a repeated
        /// command changes nothing
        #[arg(long, value_name = "CLUSTER")]
        to: Option<String>,
        #[command(flatten)]
        consent: Consent,
    },
    /// Makes a former leader the standby; run it at that cluster
    Rejoin(PairRejoin),
    /// Lists, shows and replays the writes that only a former leader had; run it at that cluster
    LostWrites(Lost),
    /// Lists, restores and purges the indices and cluster metadata that a cluster keeps after their
    /// deletion
    Undelete(Undelete),
    /// Opens a writable branch of the standby's data for a test application; run it at the standby
    #[command(subcommand)]
    Drill(Drill),
    /// Lets a leader that has lost its standby, or also its witness, take writes again
    LeadAlone(alone::LeadAlone),
    /// Suspends automatic failover for a time; replication and fencing go on
    Maintenance {
        #[command(subcommand)]
        window: Window,
        /// Show the plan and change nothing
        #[arg(long, global = true)]
        dry_run: bool,
    },
    /// Undoes `protect`, and leaves the former standby read-only. Point the clients at the leader
    /// first
    Remove {
        /// Go on without the other cluster, which may have writes that this one lacks
        #[arg(long)]
        accept_data_loss: bool,
        /// Go on without a quorum of voters; both clusters may then take writes
        #[arg(long)]
        accept_two_leaders: bool,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(Debug, clap::Subcommand)]
enum Window {
    /// Begins a maintenance window, or gives the present one a new end
    On {
        /// How long it lasts from now; at most 7d
        #[arg(long = "for", value_name = "TIME", value_parser = parse_time)]
        duration: Duration,
    },
    /// Ends the window early
    Off,
}

/// Runs the command.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    Box::pin(run_verb(arguments, output))
        .await
        .map_err(|error| {
            let original = error.to_string();
            let reason = reworded(&original);
            if reason == original {
                error
            } else {
                Error::named(error.type_name(), error.status(), reason)
            }
        })
}

/// Rewords a refusal of the API for the owner of a pair, who types flags.
fn reworded(reason: &str) -> String {
    reason
        .replace("[accept_two_leaders]", "--accept-two-leaders")
        .replace("[accept_data_loss]", "--accept-data-loss")
}

/// Returns the error for a server that has no status of a pair, such as OpenSearch.
fn not_tandem(api: &Api) -> Error {
    Error::named(
        "unsupported_operation_exception",
        400,
        format!("{} is not Tandem", api.url()),
    )
}

async fn run_verb(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?;
    let operator = Operator::new(&api, output);
    match &arguments.verb {
        Verb::Status => status::run(&api, output).await,
        Verb::Failover {
            to,
            accept_two_leaders,
            consent,
        } => {
            operator
                .failover(to.clone(), *accept_two_leaders, consent)
                .await
        }
        Verb::Switchover { to, consent } => operator.switchover(to.clone(), consent).await,
        Verb::Rejoin(rejoin) => Box::pin(rejoin.run(&api, &arguments.target, output)).await,
        Verb::LostWrites(lost) => Box::pin(lost.run(&api, output)).await,
        Verb::Undelete(undelete) => Box::pin(undelete.run(&api, output)).await,
        Verb::Drill(drill) => Box::pin(drill.run(&api, output)).await,
        Verb::LeadAlone(alone) => Box::pin(alone.run(&api, output)).await,
        Verb::Maintenance { window, dry_run } => {
            let duration = if let Window::On { duration } = window {
                Some(*duration)
            } else {
                None
            };
            operator
                .maintenance(
                    duration,
                    &Consent {
                        dry_run: *dry_run,
                        yes: true,
                    },
                )
                .await
        }
        Verb::Remove {
            accept_data_loss,
            accept_two_leaders,
            consent,
        } => {
            operator
                .remove(
                    RemovalRequest {
                        accept_data_loss: *accept_data_loss,
                        accept_two_leaders: *accept_two_leaders,
                    },
                    consent,
                )
                .await
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_refusal_names_the_flag() {
        let reason = "the pair was not promoted: use [accept_two_leaders]";
        assert_eq!(
            super::reworded(reason),
            "the pair was not promoted: use --accept-two-leaders"
        );
    }
}
