//! Collects the observations from which [`tandem_protection`] decides. Nothing here changes who
//! leads or what is replicated.

pub mod followers;
pub mod pair_status;
pub mod promotions;
pub mod readiness;
pub(crate) mod silence;
pub(crate) mod stream;
