//! Spare buffers for the texts of tokens, so that filters which add or rewrite tokens allocate
//! nothing. A thread keeps at most 16 KiB.

use std::cell::RefCell;

const BUFFERS_MAX: usize = 64;
const NEW_CAPACITY: usize = 32;
const CAPACITY_MAX: usize = 256;

thread_local! {
    static SPARE: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Returns an empty buffer.
#[inline]
pub(crate) fn take() -> String {
    SPARE
        .with_borrow_mut(Vec::pop)
        .unwrap_or_else(|| String::with_capacity(NEW_CAPACITY))
}

/// Returns a buffer that holds `text`.
#[inline]
pub(crate) fn copy(text: &str) -> String {
    let mut buffer = take();
    buffer.push_str(text);
    buffer
}

/// Keeps a buffer for [`take`], or frees it.
#[inline]
pub(crate) fn recycle(mut buffer: String) {
    if (NEW_CAPACITY..=CAPACITY_MAX).contains(&buffer.capacity()) {
        buffer.clear();
        SPARE.with_borrow_mut(|spare| {
            if spare.len() < BUFFERS_MAX {
                spare.push(buffer);
            }
        });
    }
}

/// Replaces `text` with what `write` makes of it.
pub(crate) fn rewrite(text: &mut String, write: impl FnOnce(&str, &mut String)) {
    let mut rewritten = take();
    write(text, &mut rewritten);
    recycle(std::mem::replace(text, rewritten));
}
