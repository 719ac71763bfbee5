//! The responses below `/_plugins/_replication`.

mod bulk;
mod deleted;
mod drills;
mod followers;
mod groups;
mod leadership;
mod lost_writes;
mod operations;
mod promotion;
mod promotions;
mod readiness;
mod rule_stats;
mod rules;
mod sections;
mod status;

pub use bulk::*;
pub use deleted::*;
pub use drills::*;
pub use followers::*;
pub use groups::*;
pub use leadership::*;
pub use lost_writes::*;
pub use operations::*;
pub use promotion::*;
pub use promotions::*;
pub use readiness::*;
pub use rule_stats::*;
pub use rules::*;
pub use sections::*;
pub use status::*;
