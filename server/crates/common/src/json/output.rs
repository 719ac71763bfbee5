//! A buffer for serializers, which stops a request whose output outgrows its budget.

use crate::budget;
use std::io::{self, Write};

/// The least that the buffer grows by, and the most unless one write is larger. The budget is
/// checked at each step.
const STEP_BYTES: (usize, usize) = (128, 16 << 20);
/// A smaller buffer grows unchecked, so that writing a short message cannot be stopped.
const CHECKED_FROM_BYTES: usize = 64 << 10;

/// The bytes written so far.
#[derive(Debug, Default)]
pub struct Output(pub Vec<u8>);

impl Output {
    #[cold]
    fn grow(&mut self, more: usize) {
        // Small blocks are copied when they grow, so they double.
        self.0.reserve_exact(
            self.0
                .len()
                .clamp(STEP_BYTES.0, STEP_BYTES.1)
                .saturating_add(more),
        );
        if self.0.capacity() >= CHECKED_FROM_BYTES {
            budget::checkpoint();
        }
    }
}

impl Write for Output {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    #[inline]
    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        if bytes.len() > self.0.capacity().wrapping_sub(self.0.len()) {
            self.grow(bytes.len());
        }
        self.0.extend_from_slice(bytes);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
