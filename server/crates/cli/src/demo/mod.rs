//! `tandem demo`: two clusters of three nodes on loopback, with sample data and replication; with
//! `--protected` also a witness.
//!
//! The process that this command starts is the supervisor. Each node is its child, and a
//! parent-death signal kills the nodes however the supervisor exits. That signal is tied to the
//! thread that spawned the child, so the supervisor runs as one task on the main thread.

mod control;
mod folder;
mod nodes;
mod orders;
mod ports;
mod supervisor;
mod writer;

use super::NodeArguments;
use super::answer::{items, text};
use super::api::Api;
use super::client::Access;
use super::output::{Output, Page, Tone};
use super::progress::{self, POLL_INTERVAL};
use super::words::quoted;
use folder::Folder;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, blocking, poll_until};
use tokio::signal::unix::{SignalKind, signal};

const DEFAULT_FOLDER: &str = "tandem-demo";
const QUICK_BUILD: &str = "This is the quick build, without optimisation, and not for measuring. The fast one: cargo install --locked --path server";
/// The longest wait for the clusters to be ready, with the largest sample on a slow machine.
const START_MAX: Duration = Duration::from_secs(600);
/// The longest wait for a supervisor to end. It kills its nodes well before that.
const STOP_MAX: Duration = Duration::from_secs(60);
/// The polling interval for processes that are starting or stopping.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// The folder for the data and logs of the nodes; a second start reuses the data
    #[arg(long, default_value = DEFAULT_FOLDER, value_name = "FOLDER")]
    data: PathBuf,
    /// The first port: PORT to PORT+6 and PORT+100 to PORT+105 are used; default: 9200, or the next
    /// that are free
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=ports::FIRST_MAX))]
    port: Option<u16>,
    /// How many sample orders the first start loads
    #[arg(long, default_value_t = 5_000, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..=orders::SAMPLE_MAX))]
    orders: u64,
    /// Make west the standby of all of east, with a witness at PORT+7 and PORT+8, so that it takes
    /// over by itself; with an archive
    #[arg(long)]
    protected: bool,
    /// Return when all is ready, and leave the demo running
    #[arg(long, short)]
    background: bool,
    /// Do not open the console in a browser
    #[arg(long)]
    no_browser: bool,
    /// Stop the demo that runs in the folder
    #[arg(long, conflicts_with_all = ["port", "orders", "background"])]
    stop: bool,
    /// Stop the demo and remove its data
    #[arg(long, conflicts_with_all = ["port", "orders", "background"])]
    clean: bool,
    /// Be the supervisor that `--background` leaves running.
    #[arg(long, hide = true)]
    detached: bool,
    /// Become a node that ends with this supervisor.
    #[arg(long, hide = true, value_name = "PID")]
    node_of: Option<i32>,
}

/// Runs the command. The settings of `-E` go to every node.
pub(crate) async fn run(
    arguments: &Arguments,
    node: &NodeArguments,
    output: Output,
) -> Result<ExitCode> {
    if let Some(supervisor) = arguments.node_of {
        return Err(nodes::become_node(Pid::from_raw(supervisor), &node.set));
    }
    if node.config.is_some() || node.insecure || node.join_token.is_some() {
        return Err(Error::illegal_argument(
            "the demo configures its nodes itself, on loopback; -E adds a setting to all of them",
        ));
    }
    nodes::check_settings(&node.set)?;
    let folder = Folder::at(&arguments.data)?;
    if cfg!(debug_assertions) && !(arguments.stop || arguments.clean) {
        let mut page = Page::default();
        page.line(QUICK_BUILD);
        output.tell(&page);
    }
    if arguments.stop || arguments.clean {
        end(&folder, arguments.clean, output).await?;
    } else if arguments.protected && folder.is_protected() == Some(false) {
        let clean = arguments.command("--clean");
        return Err(Error::illegal_argument(format!(
            "the folder has the plain demo; name another with --data, or first: {clean}"
        )));
    } else if let Some(state) = state_of_running(&folder).await? {
        if !node.set.is_empty() || arguments.port.is_some_and(|port| state["port"] != port) {
            return Err(Error::illegal_argument(format!(
                "the demo is running; to change it, first: {}",
                arguments.command("--stop")
            )));
        }
        arguments.announce(&state, "The demo is running already", output);
    } else if arguments.background {
        let state = start_in_background(arguments, &folder, &node.set).await?;
        arguments.announce(
            &state,
            "Two clusters of three nodes are running in the background",
            output,
        );
    } else {
        if arguments.detached {
            nix::unistd::setsid().map_err(std::io::Error::from)?;
        }
        let announce = |state: &Value| {
            arguments.announce(state, "Two clusters of three nodes are running", output)
        };
        Box::pin(supervisor::run(folder, arguments, &node.set, &announce)).await?;
    }
    Ok(ExitCode::SUCCESS)
}

impl Arguments {
    /// Formats the command `tandem demo OPTION` for the same folder.
    fn command(&self, option: &str) -> String {
        let folder = if self.data == Path::new(DEFAULT_FOLDER) {
            String::new()
        } else {
            format!(" --data {}", quoted(&self.data.to_string_lossy()))
        };
        format!("{} demo {option}{folder}", program())
    }

    /// Prints the URLs, and opens the first.
    fn announce(&self, state: &Value, headline: &str, output: Output) {
        let mut page = Page::default();
        let witness = state["witness"]["url"].as_str();
        let replication = if witness.is_some() {
            "a standby that takes over by itself"
        } else {
            "replication"
        };
        page.line(&format!(
            "{headline}, with sample orders and {replication}."
        ));
        page.toned(
            Tone::Heading,
            &format!("  console  {}", text(&state["console"])),
        );
        for cluster in items(&state["clusters"]) {
            page.line(&format!(
                "  {:<7}  {}",
                text(&cluster["name"]),
                text(&cluster["url"])
            ));
        }
        if let Some(url) = witness {
            page.line(&format!("  witness  {url}"));
        }
        page.line(&format!("  data     {}", text(&state["data"])));
        let status = if witness.is_some() {
            "dr status"
        } else {
            "replication status --watch"
        };
        page.line(&format!(
            "Try: {} {status} --url {}",
            program(),
            text(&state["clusters"][1]["url"])
        ));
        let stop = if state["pid"] == std::process::id() {
            "Ctrl-C".to_owned()
        } else {
            format!("`{}`", self.command("--stop"))
        };
        page.line(&format!(
            "{stop} stops it; `{}` also removes the data.",
            self.command("--clean")
        ));
        output.print(state, &page);
        if !self.no_browser && output == Output::Text {
            open_browser(text(&state["console"]));
        }
    }
}

/// Returns the name that this program was started by. After `cargo run`, no `tandem` is on the
/// `PATH`.
fn program() -> String {
    std::env::args_os().next().map_or_else(
        || "tandem".to_owned(),
        |name| quoted(&name.to_string_lossy()),
    )
}

/// Opens `url` if there is a desktop, or `$BROWSER` is set. The URL has been printed, so a failure
/// is not reported.
fn open_browser(url: &str) {
    let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
    let desktop = || {
        variable("DISPLAY")
            .or_else(|| variable("WAYLAND_DISPLAY"))
            .map(|_| "xdg-open".into())
    };
    if let Some(program) = variable("BROWSER").or_else(desktop) {
        // In a process group of its own, so that Ctrl-C does not close the browser.
        let _ = Command::new(program)
            .arg(url)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn();
    }
}

/// The state of the demo that runs in `folder`, as soon as it is ready.
async fn state_of_running(folder: &Folder) -> Result<Option<Value>> {
    let deadline = clock::now() + START_MAX;
    while let Some(pid) = folder.supervisor()? {
        if let Some(ports) = folder.ports_of(pid)
            && let Ok(state) = Api::new(ports.control_url(), Access::default())
                .within(STOP_MAX)
                .get("/state")
                .await
            && state["ready"] == true
        {
            return Ok(Some(state));
        }
        if clock::now() >= deadline {
            return Err(Error::Timeout {
                reason: format!("a demo runs in this folder as process {pid}, and is not ready"),
            });
        }
        clock::sleep(POLL_INTERVAL).await;
    }
    Ok(None)
}

/// Starts a supervisor in a session of its own, and returns the state that it prints when it is
/// ready.
async fn start_in_background(
    arguments: &Arguments,
    folder: &Folder,
    settings: &[String],
) -> Result<Value> {
    let stopped = stop_signal()?;
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args([
            "demo",
            "--detached",
            "--json",
            "--orders",
            &arguments.orders.to_string(),
            "--data",
        ])
        .arg(folder.path());
    command
        .args(arguments.port.map(|port| format!("--port={port}")))
        .args(settings.iter().flat_map(|setting| ["-E", setting.as_str()]));
    command.args(arguments.protected.then_some("--protected"));
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let printed = child.stdout.take();
    let line = blocking::run(move || {
        Ok(printed
            .and_then(|printed| BufReader::new(printed).lines().next())
            .transpose()?)
    });
    let line = tokio::select! {
        line = progress::during("starting the nodes", line) => line?.unwrap_or_default(),
        () = stopped => {
            // Its nodes end with it.
            child.kill()?;
            child.wait()?;
            return Err(Error::illegal_argument("interrupted"));
        }
    };
    let state: Value = serde_json::from_str(&line).unwrap_or_default();
    if state["ready"] == true {
        return Ok(state);
    }
    child.wait()?;
    Err(Error::illegal_argument(
        state["error"]["reason"]
            .as_str()
            .unwrap_or("the demo has ended before it was ready"),
    ))
}

/// Installs handlers for Ctrl-C, SIGTERM and SIGHUP at once. The returned future resolves at the
/// first of these signals.
fn stop_signal() -> Result<impl Future<Output = ()>> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    Ok(async move {
        tokio::select! { _ = interrupt.recv() => {}, _ = terminate.recv() => {}, _ = hangup.recv() => {} }
    })
}

/// `--stop` and `--clean`.
async fn end(folder: &Folder, removes_data: bool, output: Output) -> Result<()> {
    let running = folder.supervisor()?;
    if let Some(pid) = running {
        kill(pid, Signal::SIGTERM).map_err(|error| {
            Error::illegal_argument(format!("cannot stop the demo, process {pid}: {error}"))
        })?;
        let supervisor = || std::future::ready(folder.supervisor());
        if poll_until(LOOK_INTERVAL, STOP_MAX, supervisor, |seen| {
            *seen != Ok(running)
        })
        .await?
            == running
        {
            return Err(Error::Timeout {
                reason: format!(
                    "the demo, process {pid}, has not ended; its nodes end when it is killed"
                ),
            });
        }
    }
    let is_removed = removes_data && folder.clean()?;
    let path = folder.path().display();
    let line = match (running.is_some(), is_removed) {
        (true, true) => format!("The demo is stopped, and its data in {path} is removed."),
        (true, false) => format!("The demo is stopped. Its data stays in {path}."),
        (false, true) => format!("The data of the demo in {path} is removed."),
        (false, false) if removes_data => format!("There is no demo in {path}."),
        (false, false) => format!("No demo is running in {path}."),
    };
    output.print_line(
        &json!({"stopped": running.is_some(), "removed": is_removed}),
        &line,
    );
    Ok(())
}
