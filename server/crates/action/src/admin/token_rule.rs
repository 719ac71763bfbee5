//! Keeps a new index readable for the clusters that follow this one. Rules and groups follow new
//! indices by themselves.

use crate::Services;
use crate::monitor::follower_levels::followers_below;
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Context, feature_level};
use tandem_state::command::CreateIndex;

/// Gives the index the rule for tokens of the release before while a follower runs that release,
/// whose replication would stop at it.
#[tandem_common::boxed]
pub async fn fit_followers(services: &Services, context: &Context, index: &mut CreateIndex) {
    if index.mapping.token_rule() != TokenRule::FilteredSynonyms {
        return;
    }

    let older = followers_below(services, context, feature_level::FILTERED_SYNONYMS).await;
    if !older.is_empty() {
        index.mapping = std::mem::take(&mut index.mapping).with_token_rule(TokenRule::Revised);
        context.warnings.extend([format!(
            "the char filters of [{}] do not apply to its synonym rules, because a follower \
             cluster runs an earlier release; after its upgrade, run `tandem alter` on the index",
            index.name
        )]);
    }
}
