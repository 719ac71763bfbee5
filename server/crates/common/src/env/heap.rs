//! Counts the memory that this process and each of its threads allocate.
//!
//! A thread counts in a variable of its own, and adds to the shared counter only after a change of
//! [`STEP`] bytes. So an allocation costs a subtraction and a comparison more. In a program that
//! does not install [`Counting`], all counts stay 0.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::io::Write as _;
use std::sync::atomic::{AtomicIsize, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

/// How far a thread's count may be ahead of the shared one, or behind it.
const STEP: usize = 256 << 10;
/// The [`ROOM`] of a thread that reports every change: before its first report, and while it ends.
const NO_ROOM: usize = usize::MAX / 2;
/// Blocks of this size come from the C library, which grows them without a copy and returns them to
/// the kernel at once. In a caching allocator, a vector that doubles leaves as much memory behind
/// as it holds.
const HUGE_BYTES: usize = 32 << 20;

static USED: AtomicIsize = AtomicIsize::new(0);
/// The growth that threads have reported, whatever was freed in between.
static GROWN: AtomicU64 = AtomicU64::new(0);
/// The heap at which the process exits, and what it then says. This kind of mutex never allocates.
static CEILING: AtomicIsize = AtomicIsize::new(isize::MAX);
static CEILING_MESSAGE: Mutex<String> = Mutex::new(String::new());

thread_local! {
    /// [`STEP`] less the growth that this thread has not reported.
    static ROOM: Cell<usize> = const { Cell::new(NO_ROOM) };
    static REPORTED: Cell<isize> = const { Cell::new(0) };
    static LAST_REPORT: LastReport = const { LastReport };
}

/// Returns the bytes that this process has allocated and not freed.
pub fn used() -> u64 {
    USED.load(Ordering::Relaxed).max(0) as u64
}

/// Makes the process print `message` and exit with 1 once its heap exceeds `bytes`. A huge block
/// counts before it is touched.
///
/// It is for commands, never for a node: unlike a budget, it also stops a library that allocates
/// whatever a file asks for.
pub fn exit_above(bytes: u64, mut message: String) {
    std::mem::swap(
        &mut *CEILING_MESSAGE
            .lock()
            .unwrap_or_else(PoisonError::into_inner),
        &mut message,
    );
    CEILING.store(
        isize::try_from(bytes).unwrap_or(isize::MAX),
        Ordering::Relaxed,
    );
}

/// Exits if the heap is above the ceiling with `wanted` more bytes. The ceiling is lifted first,
/// because exiting may allocate.
fn check_ceiling(wanted: isize) {
    let is_above =
        USED.load(Ordering::Relaxed).saturating_add(wanted) > CEILING.load(Ordering::Relaxed);
    if is_above && CEILING.swap(isize::MAX, Ordering::Relaxed) != isize::MAX {
        let _ = writeln!(
            std::io::stderr(),
            "{}",
            CEILING_MESSAGE
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
        );
        std::process::exit(1);
    }
}

/// Whether the heap has grown by `bytes` since this last returned true.
pub(super) fn has_grown_by(bytes: u64) -> bool {
    GROWN
        .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |grown| {
            (grown >= bytes).then_some(0)
        })
        .is_ok()
}

/// Returns the bytes that this thread has allocated, less those that it has freed. Only differences
/// have a meaning.
pub fn of_thread() -> isize {
    REPORTED.get().wrapping_add(unreported())
}

fn unreported() -> isize {
    match ROOM.get() {
        NO_ROOM => 0,
        room => STEP.wrapping_sub(room).cast_signed(),
    }
}

#[inline(always)]
fn count(bytes: isize) {
    let room = ROOM.get().wrapping_sub(bytes as usize);
    if room <= 2 * STEP {
        ROOM.set(room)
    } else {
        report(bytes)
    }
}

#[cold]
fn report(bytes: isize) {
    let grown = bytes.wrapping_add(unreported());
    USED.fetch_add(grown, Ordering::Relaxed);
    REPORTED.set(REPORTED.get().wrapping_add(grown));
    ROOM.set(STEP);
    if LAST_REPORT.try_with(|_| ()).is_err() {
        ROOM.set(NO_ROOM);
    }
    if grown > 0 {
        GROWN.fetch_add(grown as u64, Ordering::Relaxed);
        crate::budget::check_at_next_tick();
        check_ceiling(0);
    }
}

/// Reports the rest when a thread ends. Otherwise each short-lived thread would leave an error in
/// the shared counter.
struct LastReport;

impl Drop for LastReport {
    fn drop(&mut self) {
        report(0);
    }
}

/// Counts `bytes` unless the allocation has failed.
fn counted(block: *mut u8, bytes: isize) -> *mut u8 {
    if block.is_null() {
        check_ceiling(bytes);
    } else {
        count(bytes);
    }
    block
}

/// An allocator that counts what another one hands out.
#[derive(Debug)]
pub struct Counting<A>(pub A);

#[allow(unsafe_code, reason = "an allocator cannot be written without it")]
// SAFETY: every call is passed on unchanged. The size in a block's layout decides which of the two
// allocators it belongs to, and callers must name the layout with which they got the block.
// Counting neither allocates nor unwinds.
unsafe impl<A: GlobalAlloc> GlobalAlloc for Counting<A> {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let size = layout.size();
        if size >= HUGE_BYTES {
            return counted(unsafe { System.alloc(layout) }, size as isize);
        }
        count(size as isize);
        unsafe { self.0.alloc(layout) }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let size = layout.size();
        if size >= HUGE_BYTES {
            return counted(unsafe { System.alloc_zeroed(layout) }, size as isize);
        }
        count(size as isize);
        unsafe { self.0.alloc_zeroed(layout) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        let size = layout.size();
        count((size as isize).wrapping_neg());
        if size >= HUGE_BYTES {
            unsafe { System.dealloc(block, layout) }
        } else {
            unsafe { self.0.dealloc(block, layout) }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let grown = size.wrapping_sub(layout.size()) as isize;
        match (layout.size() >= HUGE_BYTES, size >= HUGE_BYTES) {
            (false, false) => {
                count(grown);
                unsafe { self.0.realloc(block, layout, size) }
            }
            (true, true) => counted(unsafe { System.realloc(block, layout, size) }, grown),
            // SAFETY: the caller promises that the new size is valid with this alignment. The two
            // blocks do not overlap.
            _ => unsafe {
                let moved = self.alloc(Layout::from_size_align_unchecked(size, layout.align()));
                if !moved.is_null() {
                    moved.copy_from_nonoverlapping(block, size.min(layout.size()));
                    self.dealloc(block, layout);
                }
                moved
            },
        }
    }
}
