//! The responses below `/_plugins/_archive`.

mod check;
mod restore;
mod status;

pub use check::*;
pub use restore::*;
pub use status::*;
