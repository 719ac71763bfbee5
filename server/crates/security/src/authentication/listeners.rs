//! OpenSearch's `auth_failure_listeners`: they block an address or a user name after too many
//! failures. Each node counts for itself.

use super::config::Section;
use lru::LruCache;
use parking_lot::Mutex;
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::pattern;

/// The most clients that a listener tracks or blocks, whatever its configuration says.
const CLIENTS_MAX: u64 = 1_000_000;
/// User names are truncated to this many characters.
const NAME_CHARS_MAX: usize = 128;

#[derive(Default)]
pub(super) struct Listeners {
    by_address: Vec<Listener>,
    by_name: Vec<Listener>,
}

struct Listener {
    tries: u64,
    window: Duration,
    block: Duration,
    ignored_hosts: Vec<String>,
    /// The start of each client's window, and its failures since.
    tracked: Mutex<LruCache<String, (Instant, u64)>>,
    /// Since when each client is blocked.
    blocked: Mutex<LruCache<String, Instant>>,
}

impl Listeners {
    pub(super) fn add(&mut self, config: Section<'_>) -> Result<(), &'static str> {
        let clients = |key: &str| {
            let count = usize::try_from(config.count(key, 100_000).min(CLIENTS_MAX)).ok();
            count
                .and_then(NonZeroUsize::new)
                .unwrap_or(NonZeroUsize::MIN)
        };
        let listener = Listener {
            tries: config.count("allowed_tries", 10),
            window: Duration::from_secs(config.count("time_window_seconds", 3_600)),
            block: Duration::from_secs(config.count("block_expiry_seconds", 600)),
            ignored_hosts: config.list("ignore_hosts"),
            tracked: Mutex::new(LruCache::sparse(clients("max_tracked_clients"))),
            blocked: Mutex::new(LruCache::sparse(clients("max_blocked_clients"))),
        };
        match config.text("type") {
            Some("ip") => self.by_address.push(listener),
            Some("username") => self.by_name.push(listener),
            _ => return Err("[type] must be [ip] or [username]"),
        }
        Ok(())
    }

    pub(super) fn blocks_address(&self, address: Option<IpAddr>) -> bool {
        address.is_some_and(|address| {
            self.by_address
                .iter()
                .any(|listener| listener.blocks(&address.to_string(), clock::now()))
        })
    }

    pub(super) fn blocks_name(&self, name: &str) -> bool {
        self.by_name
            .iter()
            .any(|listener| listener.blocks(&shortened(name), clock::now()))
    }

    /// Counts a request with wrong credentials.
    pub(super) fn count(&self, address: Option<IpAddr>, name: Option<&str>) {
        for (listeners, client) in [
            (&self.by_address, address.map(|address| address.to_string())),
            (&self.by_name, name.map(shortened)),
        ] {
            let Some(client) = client else { continue };
            for listener in listeners {
                if !address.is_some_and(|address| {
                    listener
                        .ignored_hosts
                        .iter()
                        .any(|host| covers(host, address))
                }) {
                    listener.count(&client, clock::now());
                }
            }
        }
    }
}

impl Listener {
    fn blocks(&self, client: &str, now: Instant) -> bool {
        self.blocked
            .lock()
            .peek(client)
            .is_some_and(|since| now.saturating_duration_since(*since) < self.block)
    }

    fn count(&self, client: &str, now: Instant) {
        let mut tracked = self.tracked.lock();
        let current = tracked
            .pop(client)
            .filter(|(start, _)| now.saturating_duration_since(*start) < self.window);
        let (start, failures) = current.unwrap_or((now, 0));
        if failures + 1 >= self.tries {
            self.blocked.lock().put(client.to_owned(), now);
        } else {
            tracked.put(client.to_owned(), (start, failures + 1));
        }
    }
}

fn shortened(name: &str) -> String {
    name.chars().take(NAME_CHARS_MAX).collect()
}

/// Whether `host`, an address with wildcards or a network such as `10.0.0.0/8`, includes `address`.
fn covers(host: &str, address: IpAddr) -> bool {
    let Some((network, bits)) = host.split_once('/') else {
        return pattern::matches(host, &address.to_string());
    };
    let Ok(bits) = bits.parse::<u32>() else {
        return false;
    };
    match (network.parse::<IpAddr>(), address) {
        (Ok(IpAddr::V4(network)), IpAddr::V4(address)) => {
            (network.to_bits() ^ address.to_bits()).leading_zeros() >= bits
        }
        (Ok(IpAddr::V6(network)), IpAddr::V6(address)) => {
            (network.to_bits() ^ address.to_bits()).leading_zeros() >= bits
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_within_the_window_block_until_the_block_expires() {
        let mut listeners = Listeners::default();
        let config = serde_json::json!({"type": "ip", "allowed_tries": 2, "time_window_seconds": 10, "block_expiry_seconds": 5});
        listeners.add(Section(&config)).unwrap();
        let listener = &listeners.by_address[0];
        let start = clock::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        listener.count("a", at(0));
        listener.count("a", at(11));
        assert!(!listener.blocks("a", at(11)));
        listener.count("a", at(12));
        assert!(
            listener.blocks("a", at(16))
                && !listener.blocks("b", at(16))
                && !listener.blocks("a", at(17))
        );
    }

    #[test]
    fn hosts_are_patterns_or_networks() {
        for (host, covered) in [
            ("10.1.*", true),
            ("10.0.0.0/8", true),
            ("10.0.0.0/16", false),
            ("::/0", false),
            ("10.1.2.3/x", false),
        ] {
            assert_eq!(covers(host, "10.1.2.3".parse().unwrap()), covered, "{host}");
        }
    }
}
