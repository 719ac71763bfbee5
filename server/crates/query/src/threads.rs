//! Lets a search use more threads while processors are idle.

use crate::term_lookups::TermLookups;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_common::budget::{self, Budget};
use tandem_common::{Error, Result};

/// The stack size of a search thread. tantivy uses about 25 KB per level of boolean queries, and a
/// query string within nested queries may have 350 levels. Only the touched pages use memory.
pub const STACK_BYTES: usize = 16 << 20;

/// The number of threads in this process that are running a search.
static SEARCHING: AtomicUsize = AtomicUsize::new(0);

/// A guard that counts one thread in `SEARCHING`.
pub(crate) struct Searching;

impl Searching {
    pub(crate) fn begin() -> Self {
        SEARCHING.fetch_add(1, Ordering::Relaxed);
        Searching
    }

    /// Reserves a helper thread if a CPU is idle.
    pub(crate) fn join() -> Option<Self> {
        let one_more = Searching::begin();
        (SEARCHING.load(Ordering::Relaxed) <= processors()).then_some(one_more)
    }

    /// Runs `theirs` on the reserved thread while this one runs `mine`.
    pub(crate) fn beside<T: Send>(
        self,
        mine: impl FnOnce() -> Result<T>,
        theirs: impl FnOnce() -> Result<T> + Send,
    ) -> Result<(T, T)> {
        let budget = Budget::current();
        let begin_lookups = TermLookups::for_helper();
        let (first, second) = std::thread::scope(|scope| {
            let other = std::thread::Builder::new()
                .stack_size(STACK_BYTES)
                .spawn_scoped(scope, move || {
                    let _helper = self;
                    let _lookups = begin_lookups();
                    budget.enter(theirs)
                });
            other.map(|other| (mine(), other.join()))
        })?;
        Ok((
            first?,
            second
                .map_err(budget::pass_on)
                .map_err(|_| Error::internal("a search ended in the middle"))??,
        ))
    }
}

impl Drop for Searching {
    fn drop(&mut self) {
        SEARCHING.fetch_sub(1, Ordering::Relaxed);
    }
}

pub(crate) fn processors() -> usize {
    tandem_common::blocking::allocated_processors()
}

/// Returns how many processors no search uses at the moment.
pub(crate) fn idle_processors() -> usize {
    processors().saturating_sub(SEARCHING.load(Ordering::Relaxed))
}

/// Runs `task` for each of some numbers, on as many threads as there are idle processors. Returns
/// the results in order.
///
/// # Errors
/// A task fails.
pub(crate) fn side_by_side<T: Send>(
    numbers: Range<usize>,
    task: &(dyn Fn(usize) -> Result<T> + Sync),
) -> Result<Vec<T>> {
    let helper = if numbers.len() > 1 {
        Searching::join()
    } else {
        None
    };
    let Some(helper) = helper else {
        return numbers.map(task).collect();
    };
    let Range { start, end } = numbers;
    let middle = start.midpoint(end);
    let (mut first, second) = helper.beside(
        || side_by_side(start..middle, task),
        || side_by_side(middle..end, task),
    )?;
    first.extend(second);
    Ok(first)
}
