//! The preflight check of the leader's archive. The crate of the archive builds on this one, so it
//! hands the preflight check in.

use std::pin::Pin;
use std::sync::OnceLock;
use tandem_following::CcrServices;

/// Whether the leader has answered in this round. The archive of one that is away is rightly old.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leader {
    /// It has.
    Answers,
    /// It has not.
    IsAway,
}

/// Returns why a standby could not go on with its leader's archive.
pub type ArchivePreflight =
    fn(CcrServices, Leader) -> Pin<Box<dyn Future<Output = Option<String>> + Send>>;

#[derive(Default)]
struct Registered(OnceLock<ArchivePreflight>);

/// Makes `trial` a part of every round of a standby.
pub fn set_archive_preflight(services: &CcrServices, preflight: ArchivePreflight) {
    services.memory::<Registered>().0.get_or_init(|| preflight);
}

pub(super) async fn run(services: &CcrServices, leader: Leader) -> Option<String> {
    let preflight = *services.memory::<Registered>().0.get()?;
    preflight(services.clone(), leader).await
}
