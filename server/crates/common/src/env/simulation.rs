//! The interface through which a simulation replaces sockets, the wall clock, randomness and
//! threads.
//!
//! Without debug assertions, and so in every release, the checks are compiled out. A [`World`]
//! applies to the whole process and is never removed, because a seeded run must not depend on what
//! ran before it in the same process. Monotonic time is tokio's, which a simulation pauses and
//! advances itself. Files are real, and are accessed through a [`super::disk::TestDisk`].

use super::fs::DiskSpace;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};

static WORLD: OnceLock<Box<dyn World>> = OnceLock::new();

/// A boxed future.
pub type Later<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// One end of a connection.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// A listening socket.
pub trait Listener: Send + Sync {
    /// Accepts the next connection, and returns it with the peer's address.
    fn accept(&self) -> Later<'_, io::Result<(Box<dyn Stream>, SocketAddr)>>;

    /// The local address.
    ///
    /// # Errors
    /// The socket is closed.
    fn local_addr(&self) -> io::Result<SocketAddr>;
}

/// A simulated environment.
pub trait World: Send + Sync {
    /// Listens on an address.
    fn listen(&self, address: SocketAddr) -> Later<'_, io::Result<Box<dyn Listener>>>;

    /// Connects to an address.
    fn connect(&self, address: SocketAddr) -> Later<'_, io::Result<Box<dyn Stream>>>;

    /// Resolves `host:port`.
    ///
    /// # Errors
    /// The host is unknown.
    fn resolve(&self, address: &str) -> io::Result<SocketAddr>;

    /// Epoch milliseconds.
    fn wall_millis(&self) -> i64;

    /// Fills `bytes` with pseudorandom data.
    fn fill(&self, bytes: &mut [u8]);

    /// The delay before the next blocking task. The task itself takes no simulated time.
    fn work_wait(&self) -> Duration;

    /// The further delay before a scan, which is stoppable work on a store: it reads a whole shard.
    fn scan_wait(&self) -> Duration;

    /// The simulated space of each disk.
    fn disk_space(&self) -> DiskSpace;
}

/// Installs `world`. Returns false and changes nothing if one is already installed, or in a
/// release.
pub fn install(world: Box<dyn World>) -> bool {
    cfg!(debug_assertions) && WORLD.set(world).is_ok()
}

/// Returns the installed world, if any.
#[inline]
pub fn world() -> Option<&'static dyn World> {
    if cfg!(debug_assertions) {
        WORLD.get().map(|world| &**world)
    } else {
        None
    }
}

/// Whether a simulation is running.
#[inline]
pub fn is_active() -> bool {
    world().is_some()
}
