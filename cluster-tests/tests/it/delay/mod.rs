//! Delayed followers.
