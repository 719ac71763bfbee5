//! TLS on both ports, and the identity of nodes and clusters.

pub(crate) mod calls;
mod files;
mod first_start;
mod openssl;
mod pairing;
mod switch_on;

use crate::NODE;
use serde_json::json;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(30);

/// Runs the command line on the data of `node`, and returns standard output, or standard error if
/// it fails.
fn tandem(node: &TestNode, arguments: &[&str]) -> Result<String, String> {
    let output = Command::new(NODE)
        .args(arguments)
        .env("path.data", node.data())
        .env("TANDEM_URL", node.url())
        .output()
        .unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.status.success() {
        Ok(text(&output.stdout))
    } else {
        Err(text(&output.stderr))
    }
}

/// Starts a node that must refuse to start, and waits until its log holds `reason`.
fn refuses(node: &mut TestNode, reason: &str) {
    node.spawn();
    eventually(LIMIT, reason, || node.log().contains(reason));
    node.kill();
}

/// A client that writes to the index `load` until it is finished. Every write must succeed.
struct Load {
    client: Arc<Mutex<Client>>,
    written: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Load {
    fn start(client: Client) -> Self {
        let client = Arc::new(Mutex::new(client));
        let written = Arc::new(AtomicUsize::new(0));
        let stop = Arc::new(AtomicBool::new(false));
        let shared = (Arc::clone(&client), Arc::clone(&written), Arc::clone(&stop));
        let thread = std::thread::spawn(move || {
            let (client, written, stop) = shared;
            while !stop.load(Ordering::Relaxed) {
                let target = format!("/load/_doc/{}", written.load(Ordering::Relaxed));
                let (status, answer) = client
                    .lock()
                    .unwrap()
                    .json("PUT", &target, Some(&json!({})))
                    .unwrap();
                // A write that is repeated on a new primary finds its own document.
                assert!(matches!(status, 200 | 201), "{answer}");
                written.fetch_add(1, Ordering::Relaxed);
                std::thread::sleep(Duration::from_millis(25));
            }
        });
        Self {
            client,
            written,
            stop,
            thread: Some(thread),
        }
    }

    /// Sends the next writes elsewhere, as a load balancer would before a node stops.
    fn move_to(&self, client: Client) {
        *self.client.lock().unwrap() = client;
    }

    fn goes_on(&self) {
        let before = self.written.load(Ordering::Relaxed);
        eventually(LIMIT, "writes succeed", || {
            self.written.load(Ordering::Relaxed) > before + 2
        });
    }

    /// Returns how many documents were written.
    fn finish(mut self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        self.thread
            .take()
            .unwrap()
            .join()
            .expect("no write has failed");
        self.written.load(Ordering::Relaxed)
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
    }
}
