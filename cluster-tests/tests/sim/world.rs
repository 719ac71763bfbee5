//! The environment of simulated nodes: turmoil's network, one random number generator, and a
//! simulated wall clock.

use crate::bandwidth::LimitedStream;
use crate::calendar::BEGINNING;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tandem_cluster_tests::random::Random;
use tandem_common::env::fs::DiskSpace;
use tandem_common::env::simulation::{self, Later, Listener, Stream};
use tokio::runtime::{Handle, Id};

/// The percentages of blocking tasks with a delay of 1 ms, and with a longer delay.
const MOMENT_PERCENT: usize = 30;
const SLOW_PERCENT: usize = 2;
/// The maximum delay of a slow task, in milliseconds.
const SLOW_MAX: usize = 25;
/// Disks are large and almost empty.
const DISK: DiskSpace = DiskSpace {
    total: 1 << 40,
    available: 1 << 39,
};

/// The faults that apply to all machines of one cluster.
#[derive(Clone, Copy, Default)]
pub(crate) struct Conditions {
    /// How far their wall clocks are ahead.
    pub(crate) wall_offset_millis: i64,
    /// The extra delay of each blocking task.
    pub(crate) work_delay: Duration,
    /// How long it takes to read a whole shard.
    pub(crate) scan_time: Duration,
}

thread_local! {
    /// The cluster of each runtime. A node gets a new runtime at each start.
    static CLUSTERS: RefCell<Vec<(Id, &'static str)>> = const { RefCell::new(Vec::new()) };
    static CONDITIONS: RefCell<BTreeMap<&'static str, Conditions>> = const { RefCell::new(BTreeMap::new()) };
}

/// Registers the cluster of the calling node.
pub(crate) fn belong_to(cluster: &'static str) {
    CLUSTERS.with_borrow_mut(|clusters| clusters.push((Handle::current().id(), cluster)));
}

/// Sets the conditions of a cluster from now on.
pub(crate) fn set_conditions(cluster: &'static str, conditions: Conditions) {
    CONDITIONS.with_borrow_mut(|all| all.insert(cluster, conditions));
}

/// Returns the conditions of the currently running node.
fn conditions() -> Conditions {
    let Ok(runtime) = Handle::try_current().map(|handle| handle.id()) else {
        return Conditions::default();
    };
    let cluster = CLUSTERS.with_borrow(|clusters| {
        clusters
            .iter()
            .rev()
            .find(|(id, _)| *id == runtime)
            .map(|(_, cluster)| *cluster)
    });
    cluster
        .and_then(|cluster| CONDITIONS.with_borrow(|all| all.get(cluster).copied()))
        .unwrap_or_default()
}

/// The implementation of [`simulation::World`] on turmoil.
pub(crate) struct TurmoilWorld {
    random: Mutex<Random>,
}

struct TurmoilListener(turmoil::net::TcpListener);

impl TurmoilWorld {
    /// Creates a world whose random numbers all derive from the seed.
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            random: Mutex::new(Random::new(seed)),
        }
    }

    fn with_random<T>(&self, draw: impl FnOnce(&mut Random) -> T) -> T {
        draw(&mut self.random.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl simulation::World for TurmoilWorld {
    fn listen(&self, address: SocketAddr) -> Later<'_, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            let listener = turmoil::net::TcpListener::bind(address).await?;
            Ok(Box::new(TurmoilListener(listener)) as Box<dyn Listener>)
        })
    }

    fn connect(&self, address: SocketAddr) -> Later<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let stream = turmoil::net::TcpStream::connect(address).await?;
            Ok(Box::new(LimitedStream::opened(stream)?) as Box<dyn Stream>)
        })
    }

    fn resolve(&self, address: &str) -> io::Result<SocketAddr> {
        let unknown =
            || io::Error::new(io::ErrorKind::NotFound, format!("no address for {address}"));
        let (host, port) = address.rsplit_once(':').ok_or_else(unknown)?;
        let port = port.parse().map_err(|_| unknown())?;
        let ip: IpAddr = match host.parse() {
            Ok(ip) => ip,
            Err(_) => turmoil::lookup(host),
        };
        Ok(SocketAddr::new(ip, port))
    }

    fn wall_millis(&self) -> i64 {
        let now = BEGINNING + turmoil::sim_elapsed().unwrap_or_default();
        i64::try_from(now.as_millis())
            .unwrap_or(i64::MAX)
            .saturating_add(conditions().wall_offset_millis)
    }

    fn fill(&self, bytes: &mut [u8]) {
        self.with_random(|random| {
            for part in bytes.chunks_mut(8) {
                let drawn = random.draw().to_le_bytes();
                part.copy_from_slice(&drawn[..part.len()]);
            }
        });
    }

    fn work_wait(&self) -> Duration {
        let millis = self.with_random(|random| match random.below(100) {
            drawn if drawn < SLOW_PERCENT => 1 + random.below(SLOW_MAX),
            drawn if drawn < SLOW_PERCENT + MOMENT_PERCENT => 1,
            _ => 0,
        });
        Duration::from_millis(millis as u64) + conditions().work_delay
    }

    fn scan_wait(&self) -> Duration {
        conditions().scan_time
    }

    fn disk_space(&self) -> DiskSpace {
        DISK
    }
}

impl Listener for TurmoilListener {
    fn accept(&self) -> Later<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async move {
            let (stream, from) = self.0.accept().await?;
            Ok((
                Box::new(LimitedStream::accepted(stream)?) as Box<dyn Stream>,
                from,
            ))
        })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}
