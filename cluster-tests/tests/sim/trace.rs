//! The trace of a simulation. Two runs of a seed must produce identical traces.

use std::cell::RefCell;
use std::fmt::Write as _;
use std::io;
use std::rc::Rc;
use tandem_cluster_tests::client::{Request, Response};

/// The lines. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Trace(Rc<RefCell<String>>);

impl Trace {
    /// Records an event at the current time.
    pub(crate) fn note(&self, micros: u128, what: &str) {
        let _ = writeln!(self.0.borrow_mut(), "{micros:>10} {what}");
    }

    /// Records the digest of a response.
    pub(crate) fn note_answer(
        &self,
        client: &str,
        address: &str,
        request: &Request,
        answer: &io::Result<Response>,
    ) {
        let now = turmoil::sim_elapsed().unwrap_or_default().as_micros();
        let told = match answer {
            Ok(response) => format!("{} {:016x}", response.status, digest(&response.body)),
            Err(error) => format!("{:?}: {error}", error.kind()),
        };
        self.note(
            now,
            &format!(
                "{client} {address} {} {} -> {told}",
                request.method, request.target
            ),
        );
    }

    /// All lines.
    pub(crate) fn text(&self) -> String {
        self.0.borrow().clone()
    }
}

/// FNV-1a
fn digest(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |digest, byte| {
        (digest ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
