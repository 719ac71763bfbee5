//! Checks changes to containers: prevents cycles, bounds the nesting depth, and keeps a document
//! read-only while a condition runs on it.
//!
//! Every container has a depth, which is greater than that of each container that holds it. An
//! insertion increases the depths of the inserted value and its descendants where necessary, which
//! is rare. If this reaches the holder itself, there is a cycle.

use super::Value;
use crate::budget;
use crate::fault::{Flow, throw};
use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

/// The maximum depth of a document, plus a few levels for wrappers.
const DEPTH_MAX: usize = tandem_common::json::DEPTH_MAX + 24;

thread_local! {
    static IS_READ_ONLY: Cell<bool> = const { Cell::new(false) };
}

/// While this guard lives, the thread can modify only containers created after it.
pub(crate) struct ReadOnly(bool);

impl ReadOnly {
    pub(crate) fn begin() -> ReadOnly {
        ReadOnly(IS_READ_ONLY.replace(true))
    }
}

impl Drop for ReadOnly {
    fn drop(&mut self) {
        IS_READ_ONLY.set(self.0);
    }
}

/// The depth of a container, whether it was made under [`ReadOnly`], and whether it is
/// unmodifiable.
#[derive(Debug)]
pub(super) struct Depth(AtomicUsize, bool, AtomicBool);

impl Value {
    /// Makes a container unmodifiable.
    pub(crate) fn frozen(self) -> Value {
        match &self {
            Value::List(list) => list.depth.2.store(true, Relaxed),
            Value::Map(map) | Value::Set(map) => map.depth.2.store(true, Relaxed),
            _ => {}
        }
        self
    }
}

impl Depth {
    pub(super) fn new(depth: usize) -> Depth {
        Depth(
            AtomicUsize::new(depth),
            IS_READ_ONLY.get(),
            AtomicBool::new(false),
        )
    }

    /// Fails if the container may not be changed now.
    #[inline]
    pub(super) fn check_writable(&self) -> Flow<()> {
        if !self.1 && IS_READ_ONLY.get() {
            throw!(
                UnsupportedOperation,
                "Mutating ingest documents in conditionals is not supported"
            );
        }
        if self.2.load(Relaxed) {
            throw!(UnsupportedOperation, "");
        }
        Ok(())
    }

    /// Prepares `child` for being put into the container with this depth.
    pub(super) fn adopt(&self, child: &Value) -> Flow<()> {
        self.push_down(child, self.0.load(Relaxed) + 1)
    }

    fn push_down(&self, value: &Value, depth: usize) -> Flow<()> {
        let own = match value {
            Value::List(list) => &list.depth,
            Value::Map(map) | Value::Set(map) => &map.depth,
            _ => return Ok(()),
        };
        if own.0.load(Relaxed) >= depth {
            return Ok(());
        }
        if std::ptr::eq(own, self) {
            throw!(
                IllegalArgument,
                "Iterable object is self-referencing itself"
            );
        }
        if depth > DEPTH_MAX {
            throw!(
                Limit,
                "The script has nested values more than [{DEPTH_MAX}] levels deep."
            );
        }
        budget::steps(value.length() + 1)?;
        match value {
            Value::Map(map) | Value::Set(map) => {
                map.visit(&mut |child| self.push_down(child, depth + 1))?
            }
            _ => value
                .row()?
                .read()
                .iter()
                .try_for_each(|child| self.push_down(child, depth + 1))?,
        }
        // Update the depth last, so that the invariant also holds after a failure.
        own.0.store(depth, Relaxed);
        Ok(())
    }
}
