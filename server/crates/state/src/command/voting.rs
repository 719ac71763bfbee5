//! Voting configuration exclusions, stored as the operator specified them.

use crate::{ClusterState, VotingExclusion};
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result};

/// The maximum number of exclusions, as in OpenSearch.
const EXCLUSIONS_MAX: usize = 10;

/// Adds or clears exclusions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeVotingExclusions {
    /// Adds these exclusions, without duplicating existing ones.
    Add(Vec<VotingExclusion>),
    /// Removes all exclusions.
    Clear,
}

impl ChangeVotingExclusions {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        match self {
            ChangeVotingExclusions::Clear => state.voting_exclusions.clear(),
            ChangeVotingExclusions::Add(exclusions) => {
                let mut fresh: Vec<VotingExclusion> = Vec::new();
                for exclusion in exclusions {
                    if !state.voting_exclusions.contains(exclusion) && !fresh.contains(exclusion) {
                        fresh.push(exclusion.clone());
                    }
                }
                let known = state.voting_exclusions.len();
                let all = state.voting_exclusions.len() + fresh.len();
                if all > EXCLUSIONS_MAX {
                    return Err(Error::illegal_argument(format!(
                        "add voting config exclusions request for {} nodes would add [{}] exclusions to the existing [{known}] which would exceed the maximum of [{EXCLUSIONS_MAX}] set by [cluster.max_voting_config_exclusions]",
                        exclusions.len(),
                        fresh.len()
                    )));
                }
                state.voting_exclusions.extend(fresh);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exclusion(name: &str) -> VotingExclusion {
        VotingExclusion {
            node_id: "_absent_".into(),
            node_name: name.into(),
        }
    }

    #[test]
    fn the_list_grows_up_to_its_bound_and_is_emptied() {
        let mut state = ClusterState::default();
        let add = |names: std::ops::Range<u32>| {
            ChangeVotingExclusions::Add(names.map(|n| exclusion(&n.to_string())).collect())
        };
        add(0..6).apply(&mut state).unwrap();
        add(4..8).apply(&mut state).unwrap();
        assert_eq!(state.voting_exclusions.len(), 8);
        assert!(add(8..11).apply(&mut state).is_err());
        assert_eq!(state.voting_exclusions.len(), 8);
        ChangeVotingExclusions::Clear.apply(&mut state).unwrap();
        assert!(state.voting_exclusions.is_empty());
    }
}
