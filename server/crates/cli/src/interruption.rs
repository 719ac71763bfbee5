//! Ctrl-C and SIGTERM, for a command that must not end between two of its steps.

use tandem_common::{Error, Result};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// From its creation on, the two signals no longer end the process.
pub(crate) struct Interruption {
    interrupt: Signal,
    terminate: Signal,
}

impl Interruption {
    pub(crate) fn listen() -> Result<Self> {
        Ok(Self { interrupt: signal(SignalKind::interrupt())?, terminate: signal(SignalKind::terminate())? })
    }

    /// Waits for one of the signals, and returns the error that the command ends with.
    pub(crate) async fn arrives(&mut self) -> Error {
        tokio::select! { _ = self.interrupt.recv() => {}, _ = self.terminate.recv() => {} }
        Error::illegal_argument("interrupted")
    }
}
