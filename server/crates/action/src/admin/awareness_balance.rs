//! `cluster.routing.allocation.awareness.balance`: the copies of a shard must divide evenly among
//! the zones.

use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, AWARENESS, AWARENESS_BALANCE, FORCED_AWARENESS, NUMBER_OF_REPLICAS,
};
use tandem_common::settings::replicas;
use tandem_common::{Error, Result, Settings};

/// Checks the number of replicas in `index` against the forced awareness values of `cluster`.
pub(crate) fn check(cluster: &Settings, index: &Settings) -> Result<()> {
    if !AWARENESS_BALANCE.get(cluster) {
        return Ok(());
    }
    let values = |attribute: &String| {
        cluster
            .list(&FORCED_AWARENESS.key_for(&format!("{attribute}.values")))
            .map(|values| values.len())
    };
    let zones = AWARENESS
        .get(cluster)
        .iter()
        .filter_map(values)
        .max()
        .unwrap_or(1)
        .max(1);
    let (most, what) = match replicas(AUTO_EXPAND_REPLICAS.key, AUTO_EXPAND_REPLICAS.text(index))? {
        Some((_, u32::MAX)) => return Ok(()),
        Some((_, max)) => (max as usize, "max cap on auto expand"),
        None => (NUMBER_OF_REPLICAS.get(index) as usize, "total copies needs"),
    };
    if (most + 1).is_multiple_of(zones) {
        return Ok(());
    }
    Err(Error::Validation {
        reasons: vec![format!(
            "expected {what} to be a multiple of total awareness attributes [{zones}]"
        )],
    })
}
