//! The limit on what a user's program may allocate: one run of a script, or the processors of one
//! document.
//!
//! It adds up estimates, and does not repeat a [`super::Budget`]. It fails one run or document, the
//! same one on every node, and also in a background task. And it counts each copy of a shared text,
//! which takes its memory only when it is written out.

/// The estimated bytes that a program has allocated.
#[derive(Clone, Copy, Debug)]
pub struct Allowance(usize);

impl Allowance {
    /// The bytes that one program may allocate.
    pub const BYTES_MAX: usize = 256 << 20;

    /// The allowance of a program that has not begun.
    pub const UNUSED: Self = Self(0);

    /// Adds a charge. It counts even beyond the limit, so that the program cannot go on after a
    /// refusal.
    #[inline]
    #[must_use]
    pub fn plus(self, bytes: usize) -> Self {
        Self(self.0.saturating_add(bytes))
    }

    /// Takes back a charge.
    #[inline]
    #[must_use]
    pub fn minus(self, bytes: usize) -> Self {
        Self(self.0.saturating_sub(bytes))
    }

    /// Returns the bytes that are charged.
    #[inline]
    pub fn used(self) -> usize {
        self.0
    }

    /// Whether the program has to fail.
    #[inline]
    pub fn is_exceeded(self) -> bool {
        self.0 > Self::BYTES_MAX
    }
}
