//! Signing in.

/// Signing in.
#[derive(Default)]
pub struct Authenticator {}
