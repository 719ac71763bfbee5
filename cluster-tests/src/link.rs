//! A proxy in front of a node's transport port that adds latency and limits bandwidth. It needs no
//! privileges.
//!
//! The node listens on one loopback address and publishes another, at which the proxy listens on
//! the same port.

use crate::process::TestNode;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

const PUBLISHED_HOST: &str = "127.0.0.2";

/// The shape of a link, in each direction.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// The one-way latency.
    pub delay: Duration,
    /// The bandwidth that all connections to the node share.
    pub megabits_per_second: u64,
}

/// Sees the bytes sent to the node and decides whether they pass. If not, their connection is
/// closed.
type Filter = Box<dyn FnMut(&str) -> bool + Send>;

/// A proxy that accepts connections until it is dropped.
pub struct Link {
    port: u16,
    inbound: Arc<Direction>,
    closed: Arc<AtomicBool>,
}

struct Direction {
    shape: Shape,
    /// When the bytes sent so far will have been transmitted.
    free_at: Mutex<Instant>,
    filter: Mutex<Option<Filter>>,
}

impl Link {
    /// Routes the other nodes' traffic to `node` through a link, starting with its next start.
    ///
    /// # Panics
    /// When the port is taken.
    pub fn to(node: &mut TestNode, shape: Shape) -> Self {
        node.configure([format!("transport.publish_host={PUBLISHED_HOST}")]);
        let port = node.transport_port();
        let target = node.seed();
        let listener = TcpListener::bind((PUBLISHED_HOST, port))
            .expect("the node's port at another loopback address");
        let direction = || {
            Arc::new(Direction {
                shape,
                free_at: Mutex::new(Instant::now()),
                filter: Mutex::default(),
            })
        };
        let link = Self {
            port,
            inbound: direction(),
            closed: Arc::default(),
        };
        let inbound = Arc::clone(&link.inbound);
        let outbound = direction();
        let closed = Arc::clone(&link.closed);
        thread::spawn(move || {
            for caller in listener
                .incoming()
                .flatten()
                .take_while(|_| !closed.load(Ordering::Relaxed))
            {
                // If the node is down, the caller's connection is closed.
                let _ = TcpStream::connect(&target).and_then(|node| {
                    inbound
                        .carry(&caller, &node)
                        .and(outbound.carry(&node, &caller))
                });
            }
        });
        link
    }

    /// Where other nodes connect.
    pub fn address(&self) -> String {
        format!("{PUBLISHED_HOST}:{}", self.port)
    }

    /// Filters what is sent to the node, as text. A connection is closed when `passes` returns
    /// `false`.
    ///
    /// # Panics
    /// When the previous filter has panicked.
    pub fn filter(&self, passes: impl FnMut(&str) -> bool + Send + 'static) {
        *self.inbound.filter.lock().unwrap() = Some(Box::new(passes));
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.closed.store(true, Ordering::Relaxed);
        // Wakes the thread that accepts.
        let _ = TcpStream::connect(self.address());
    }
}

impl Direction {
    fn carry(self: &Arc<Self>, from: &TcpStream, to: &TcpStream) -> io::Result<()> {
        let mut from = from.try_clone()?;
        let mut to = to.try_clone()?;
        let direction = Arc::clone(self);
        to.set_nodelay(true)?;
        let (send, travelling) = mpsc::channel();
        thread::spawn(move || {
            let mut buffer = vec![0; 64 << 10];
            while let Ok(length @ 1..) = from.read(&mut buffer)
                && let Some(arrival) = direction.transmit(&buffer[..length])
                && send.send((arrival, buffer[..length].to_vec())).is_ok()
            {}
        });
        thread::spawn(move || {
            for (arrival, bytes) in travelling {
                sleep_until(arrival);
                if to.write_all(&bytes).is_err() {
                    break;
                }
            }
            let _ = to.shutdown(Shutdown::Both);
        });
        Ok(())
    }

    /// Waits for bandwidth. Returns the arrival time of the bytes, if the filter lets them pass.
    fn transmit(&self, bytes: &[u8]) -> Option<Instant> {
        if self
            .filter
            .lock()
            .ok()?
            .as_mut()
            .is_some_and(|passes| !passes(&String::from_utf8_lossy(bytes)))
        {
            return None;
        }
        let takes = Duration::from_micros(bytes.len() as u64 * 8 / self.shape.megabits_per_second);
        let mut free_at = self.free_at.lock().ok()?;
        let turn = Instant::now().max(*free_at);
        *free_at = turn + takes;
        drop(free_at);
        sleep_until(turn);
        Some(turn + takes + self.shape.delay)
    }
}

fn sleep_until(moment: Instant) {
    thread::sleep(moment.saturating_duration_since(Instant::now()));
}
