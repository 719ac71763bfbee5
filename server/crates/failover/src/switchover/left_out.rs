//! What an operation on indices outside groups leaves out: whether that forbids it, and the
//! warnings otherwise. All is pure.

use std::collections::BTreeSet;
use tandem_common::{Error, Result};
use tandem_following::names;
use tandem_proto::history::WatchedIndex;
use tandem_state::operations::{Pair, Start};
use tandem_state::pause_cause::PauseCause;
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, IndexMetadata};

/// The indices of both clusters, and those of them that an operation has.
pub(super) struct LeftOut<'a> {
    state: &'a ClusterState,
    /// The name of the leader cluster.
    leader: &'a str,
    listed: &'a [WatchedIndex],
    pairs: &'a [Pair],
    paired_here: BTreeSet<&'a str>,
    paired_there: BTreeSet<&'a str>,
}

impl<'a> LeftOut<'a> {
    pub(super) fn new(
        state: &'a ClusterState,
        leader: &'a str,
        listed: &'a [WatchedIndex],
        pairs: &'a [Pair],
    ) -> Self {
        let (paired_here, paired_there) = pairs
            .iter()
            .map(|pair| (pair.here.as_str(), pair.there.as_str()))
            .unzip();
        Self {
            state,
            leader,
            listed,
            pairs,
            paired_here,
            paired_there,
        }
    }

    /// Refuses to lead while a paused follower has writes that its leader has lost. `connection`
    /// leads to the leader.
    pub(super) fn refuse_lost_history(
        &self,
        connection: &str,
        is_meant: &dyn Fn(&str) -> bool,
    ) -> Result<()> {
        let lost = self.state.replications.iter().find(|(name, entry)| {
            let is_lost = matches!(
                entry.pause_cause(),
                Some(PauseCause::HistoryLost | PauseCause::LeaderPutBack)
            );
            is_lost && entry.leader_alias == connection && is_meant(name)
        });
        let Some((name, _)) = lost else { return Ok(()) };
        Err(Error::illegal_argument(format!(
            "[{name}] is paused, because cluster [{}] has lost what it has; promote it to keep that, or resume it with [force_resume]",
            self.leader
        )))
    }

    /// Refuses to lead while the old leader would go on taking the writes to an alias of the
    /// indices, in an index that the request also selects.
    pub(super) fn refuse_split_alias(&self, is_meant: &dyn Fn(&str) -> bool) -> Result<()> {
        let is_paired = |index: &&WatchedIndex| self.paired_there.contains(index.name.as_str());
        let aliases: BTreeSet<&String> = self
            .listed
            .iter()
            .filter(is_paired)
            .flat_map(|index| &index.aliases)
            .collect();
        let mut others = self.listed.iter().filter(|index| {
            index.leader_cluster.is_empty() && !is_paired(index) && is_meant(&index.name)
        });
        let split = others.find_map(|index| {
            Some((
                &index.name,
                index
                    .write_aliases
                    .iter()
                    .find(|alias| aliases.contains(alias))?,
            ))
        });
        let Some((index, alias)) = split else {
            return Ok(());
        };
        Err(Error::illegal_argument(format!(
            "[{index}], the write index of the alias [{alias}], would stay with cluster [{}] and go on taking writes; follow it first",
            self.leader
        )))
    }

    /// Warns, for each cluster, of the indices that are selected and not paired. Those that are led
    /// here and followed there are in place.
    pub(super) fn unpaired(&self, is_meant: &dyn Fn(&str) -> bool) -> Vec<(&'static str, String)> {
        let state = self.state;
        let (in_place, others): (Vec<&WatchedIndex>, Vec<&WatchedIndex>) = self
            .listed
            .iter()
            .partition(|index| index.leader_cluster == state.cluster_uuid);
        let in_place: BTreeSet<&str> = in_place
            .into_iter()
            .map(|index| index.name.as_str())
            .collect();

        let counts = |index: &IndexMetadata| {
            let is_ordinary = (!index.name.starts_with('.') && !index.is_hidden_from_replication())
                || split_backing_name(&index.name).is_some();
            state.replications.contains_key(&index.name)
                || (is_ordinary && !state.is_retired(index) && !in_place.contains(&*index.name))
        };
        let here = state
            .indices
            .values()
            .filter(|index| counts(index) && !index.is_branch() && !index.is_staged())
            .map(|index| index.name.as_str());
        let here: Vec<&str> = here
            .filter(|name| is_meant(name) && !self.paired_here.contains(name))
            .collect();

        // A closed index counts too.
        let there = others.into_iter().filter(|index| {
            names::is_visible(&WatchedIndex {
                is_open: true,
                ..WatchedIndex::clone(index)
            })
        });
        let there = there.map(|index| index.name.as_str());
        let there: Vec<&str> = there
            .filter(|name| is_meant(name) && !self.paired_there.contains(name))
            .collect();

        let sides = [(state.cluster_name.as_str(), here), (self.leader, there)]
            .into_iter()
            .filter(|(_, names)| !names.is_empty());
        let text = |cluster, names: String| {
            format!(
                "These indices of {cluster} match, but are left out and stay as they are: [{names}]."
            )
        };
        sides
            .map(|(cluster, names)| ("left_out", text(cluster, names.join(", "))))
            .collect()
    }

    /// Warns of each alias that a resynced index takes from the leader, and that other indices have
    /// here.
    pub(super) fn shared_aliases(
        &self,
        is_shown: &dyn Fn(&str) -> bool,
    ) -> Vec<(&'static str, String)> {
        let resynced: BTreeSet<&String> = self
            .pairs
            .iter()
            .filter(|pair| pair.start == Start::DeltaResync)
            .map(|pair| &pair.there)
            .collect();
        let aliases: BTreeSet<&String> = self
            .listed
            .iter()
            .filter(|index| resynced.contains(&index.name))
            .flat_map(|index| &index.aliases)
            .collect();
        let warning = |alias: &String| {
            let holders = self
                .state
                .alias(alias)
                .into_iter()
                .map(|index| index.name.as_str());
            let others: Vec<&str> = holders
                .filter(|name| !self.paired_here.contains(name) && is_shown(name))
                .collect();
            let here = &self.state.cluster_name;
            let names = others.join(", ");
            let text = format!(
                "In {here} the alias [{alias}] will cover both resynced indices and [{names}], which this leaves out."
            );
            (!others.is_empty()).then_some(("shared_alias", text))
        };
        aliases.into_iter().filter_map(warning).collect()
    }
}
