//! The trial of the leader's archive. The crate of the archive builds on this one, so it hands the trial in.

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
pub type ArchiveTrial = fn(CcrServices, Leader) -> Pin<Box<dyn Future<Output = Option<String>> + Send>>;

#[derive(Default)]
struct Registered(OnceLock<ArchiveTrial>);

/// Makes `trial` a part of every round of a standby.
pub fn set_archive_trial(services: &CcrServices, trial: ArchiveTrial) {
    services.memory::<Registered>().0.get_or_init(|| trial);
}

pub(super) async fn run(services: &CcrServices, leader: Leader) -> Option<String> {
    let trial = *services.memory::<Registered>().0.get()?;
    trial(services.clone(), leader).await
}
