//! The entry point of the binary: runs a client command, or a node until a signal stops it.

use crate::{Server, allocator, logging};
use sd_notify::NotifyState;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};
use std::time::Duration;
use tandem_analysis::PrivateFiles;
use tandem_cli::{Arguments, complain, say};
use tandem_common::env::{machine, memory, resident, user};
use tandem_common::inline_work::INLINE_WORK;
use tandem_common::settings::catalogue::{NODE_PROCESSORS, PROCESSORS};
use tandem_common::{Error, Result, Settings, blocking, build, log};
use tokio::signal::unix::{SignalKind, signal};

/// How long abandoned blocking work may delay the exit of the process.
const LEFTOVER_WAIT_MAX: Duration = Duration::from_millis(100);
/// How long an idle thread of the blocking pool lives. Tokio wakes idle threads in turn, so with
/// its default of 10 s a few requests a second keep all the threads of the largest burst so far.
const IDLE_THREAD_LIFETIME: Duration = Duration::from_secs(1);

/// The most that `node.processors` may be.
const PROCESSORS_MAX: f64 = 1_024.0;

/// Runs the command that the arguments give, and returns its exit code.
pub fn main() -> ExitCode {
    build::set_commit(env!("TANDEM_COMMIT"));
    resident::release_with(allocator::release_free_pages);
    let arguments = Arguments::from_command_line();
    // These must run before any other thread starts.
    memory::use_ordinary_pages();
    allocator::fit_to(memory::total());
    // The pools are sized before the node starts. It reads its configuration again, and reports
    // what is wrong with it.
    if arguments.command_verb().is_none()
        && let Ok(Ok(Some(count))) = arguments
            .config()
            .map(|config| configured_processors(&config.settings()))
    {
        blocking::allocate_processors(count);
    }
    // Inline searches may use every processor, and must leave one thread free.
    let network_threads = blocking::allocated_processors() + 1;
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder
        .worker_threads(network_threads)
        .thread_stack_size(tandem_query::STACK_BYTES)
        .max_blocking_threads(blocking::divide_pool())
        .thread_keep_alive(IDLE_THREAD_LIFETIME);
    let runtime = match builder.enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            complain(&format!("the threads cannot be started: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let code = runtime.block_on(async {
        if let Some(verb) = arguments.command_verb() {
            return arguments.run(verb).await;
        }
        match run(&arguments).await {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                complain(&error.to_string());
                ExitCode::FAILURE
            }
        }
    });
    // Everything durable is on disk by now, so abandoned work must not keep the process alive.
    runtime.shutdown_timeout(LEFTOVER_WAIT_MAX);
    code
}

/// Returns `node.processors`, if it is set.
fn configured_processors(settings: &Settings) -> Result<Option<usize>> {
    let Some((key, text)) = [NODE_PROCESSORS, PROCESSORS]
        .iter()
        .find_map(|setting| Some((setting.key, setting.explicit_text(settings)?)))
    else {
        return Ok(None);
    };
    match text.trim().parse::<f64>() {
        Ok(count) if count > 0.0 && count <= PROCESSORS_MAX => Ok(Some(count.ceil() as usize)),
        _ => Err(Error::illegal_argument(format!(
            "[{key}] must be a number above 0 and at most {PROCESSORS_MAX}, not [{text}]"
        ))),
    }
}

/// Runs a node until SIGTERM or SIGINT.
async fn run(arguments: &Arguments) -> Result<()> {
    let config = arguments.config()?;
    user::close_new_files_to_others();
    logging::start_configured(&config.settings());
    machine::raise_open_files_max();
    INLINE_WORK.watch(tokio::runtime::Handle::current())?;
    tandem_analysis::set_config_folder(&config.folder())?;
    tandem_analysis::set_private_files(PrivateFiles::new(
        &config.settings(),
        &config.folder(),
        config.file(),
    ));
    for warning in &config.warnings {
        log::warn!("{warning}");
    }
    // Earlier releases took any value, so a wrong one must not stop an upgrade.
    if let Err(error) = configured_processors(&config.settings()) {
        log::warn!(%error, "using all available processors");
    }
    // Install the handlers before anything is opened, so that a signal during startup is not lost.
    let watched = |kind| signal(kind).map_err(Error::from);
    let mut terminate = watched(SignalKind::terminate())?;
    let mut interrupt = watched(SignalKind::interrupt())?;
    let mut hangup = watched(SignalKind::hangup())?;
    let server = tokio::select! {
        started = Server::start(config) => started?,
        _ = terminate.recv() => return Ok(()),
        _ = interrupt.recv() => return Ok(()),
    };
    logging::follow(server.node().services());
    say(server.banner().as_bytes());
    notify(NotifyState::Ready);
    let ignore_hangups = async {
        while hangup.recv().await.is_some() {
            log::info!(
                "SIGHUP changes nothing: certificates are reloaded by themselves, and other settings at a restart"
            );
        }
        std::future::pending::<&str>().await
    };
    let name = tokio::select! {
        _ = terminate.recv() => "SIGTERM",
        _ = interrupt.recv() => "SIGINT",
        never = ignore_hangups => never,
        error = server.failed() => return Err(error),
        address = server.moved() => {
            log::warn!(%address, "this machine has another address now, so the node starts again");
            server.stop().await;
            return Err(start_again());
        }
    };
    log::info!(signal = name, "stopping");
    notify(NotifyState::Stopping);
    // A second signal ends the wait for clients.
    tokio::select! {
        () = server.drain() => {}
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    server.stop().await;
    log::info!("stopped");
    Ok(())
}

/// Replaces this process with a new run of the same command. To the cluster, a process has one
/// address for as long as it lives.
fn start_again() -> Error {
    match std::env::current_exe() {
        Ok(program) => Command::new(program)
            .args(std::env::args_os().skip(1))
            .exec()
            .into(),
        Err(error) => error.into(),
    }
}

/// Notifies systemd, if it started this process.
fn notify(state: NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(&[state]) {
        log::warn!(%error, "systemd was not notified");
    }
}
