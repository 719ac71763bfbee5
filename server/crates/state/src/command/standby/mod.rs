//! The definitions of a standby: it takes its leader's, and refuses to change them itself.

mod carried;
mod take;

pub(super) use take::take;

#[cfg(test)]
mod tests;
