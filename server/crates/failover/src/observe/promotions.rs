//! What clients ask about promotions: which there were, and which have left two leaders. Also their
//! word that a split is meant.

use crate::observe::readiness;
use crate::peers::split_brain;
use tandem_common::{Context, Error, Result, log};
use tandem_following::promote::PROMOTE;
use tandem_following::{CcrServices, names, roles};
use tandem_security::access;
use tandem_state::command::Command;
use tandem_state::command::promotions::PromotionCommand;
use tandem_state::promotions::{Promotion, Split, Standing};

/// What is to be separated.
#[derive(Clone, Copy, Debug)]
pub enum Separated<'a> {
    /// A group.
    Group(&'a str),
    /// The indices that match one of these names or patterns, which commas divide.
    Indices(&'a str),
}

/// Returns the promotions of this cluster, newest first, as far as the caller may see their
/// indices.
pub fn history(services: &CcrServices, context: &Context) -> Vec<Promotion> {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let mut all: Vec<Promotion> = state
        .promotions
        .history
        .iter()
        .rev()
        .map(|promotion| Promotion::clone(promotion))
        .collect();
    if !access::is_unlimited(&services.access, context) {
        for promotion in &mut all {
            promotion.indices.retain(|index| is_shown(index));
            promotion.missing.retain(|index, _| is_shown(index));
            promotion
                .readiness
                .iter_mut()
                .for_each(|kept| readiness::withhold(kept, &is_shown));
        }
        all.retain(|promotion| !promotion.indices.is_empty());
    }
    all
}

/// Returns the splits that have not ended and that the caller may see. It calls no other cluster.
pub fn splits(services: &CcrServices, context: &Context) -> Vec<Split> {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let without_lead = split_brain::without_lead(services, &state);
    let open = state
        .promotions
        .splits
        .values()
        .filter(|split| !split.has_ended(&state) && is_shown(&split.local_name(&state)));
    // What has changed here need not wait for the next comparison.
    let standing = |split: &Split| {
        if split.is_writable(&state, &without_lead) {
            split.standing
        } else {
            Standing::Open
        }
    };
    open.map(|split| Split {
        standing: standing(split),
        ..Split::clone(split)
    })
    .collect()
}

/// Returns those of [`splits`] in which both clusters take writes.
pub fn with_two_leaders(services: &CcrServices, context: &Context) -> Vec<Split> {
    splits(services, context)
        .into_iter()
        .filter(|split| split.two_leaders_since().is_some())
        .collect()
}

/// Ends splits on the word that both clusters are meant to take writes. Works in either cluster,
/// and without the other.
///
/// # Errors
/// Nothing matches; the caller may not promote what does.
#[tandem_common::boxed]
pub async fn separate(
    services: &CcrServices,
    context: &Context,
    separated: Separated<'_>,
) -> Result<()> {
    let state = services.cluster.read_index(context).await?;
    let is_meant = |split: &Split| match separated {
        Separated::Group(name) => split.group() == Some(name),
        Separated::Indices(patterns) => split.indices().is_some_and(|(here, _)| {
            patterns
                .split(',')
                .any(|pattern| names::matches(pattern, &here.name))
        }),
    };
    let meant = state
        .promotions
        .splits
        .iter()
        .filter(|(_, split)| is_meant(split) && !split.has_ended(&state));
    let (ids, local): (Vec<String>, Vec<String>) = meant
        .map(|(id, split)| (id.clone(), split.local_name(&state)))
        .unzip();
    let (Separated::Group(asked) | Separated::Indices(asked)) = separated;
    if ids.is_empty() {
        let reason = format!(
            "[{asked}] matches nothing that a promotion has left in this cluster and another"
        );
        return Err(Error::ResourceNotFound { reason });
    }
    roles::require_each(services, context, PROMOTE, &local)?;
    services
        .cluster
        .submit(
            context,
            Command::Promotion(Box::new(PromotionCommand::Separate(ids))),
        )
        .await?;
    log::info!(
        asked,
        "a promoted cluster and its former leader are separated, on request"
    );
    Ok(())
}
