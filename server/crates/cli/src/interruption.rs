//! Ctrl-C and SIGTERM, for a command that must not end between two of its steps.

use std::process::ExitCode;
use tandem_common::{Error, Result};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// From its creation on, the two signals no longer end the process.
pub(crate) struct Interruption {
    interrupt: Signal,
    terminate: Signal,
    /// The number of the last signal that has arrived.
    arrived: Option<u8>,
}

impl Interruption {
    pub(crate) fn listen() -> Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            arrived: None,
        })
    }

    /// Waits for one of the signals, and returns the error that the command ends with.
    pub(crate) async fn arrives(&mut self) -> Error {
        self.arrived = Some(
            tokio::select! { _ = self.interrupt.recv() => 2, _ = self.terminate.recv() => 15 },
        );
        Error::illegal_argument("interrupted")
    }

    /// Returns what a shell would report if the signal had ended the process; `None` if none has
    /// arrived.
    pub(crate) fn exit_code(&self) -> Option<ExitCode> {
        self.arrived.map(|number| ExitCode::from(128 + number))
    }
}
