//! The requests about a group that need both its members ([`crate::group`]) and its leader election
//! ([`crate::election`]).

mod define;
pub(crate) mod prerequisites;
pub mod promote;
pub mod status;

pub use define::{GroupRequest, Joined, delete, put};
pub use prerequisites::missing;
pub use promote::promote;
pub use status::{GroupStatus, status};
