//! The changes of definitions as commands, so that they can be applied in one step with those of
//! the aliases.

use super::plan::Item;
use super::priorities;
use tandem_action::admin::templates;
use tandem_common::Context;
use tandem_following::definitions::script_of;
use tandem_state::Templates;
use tandem_state::command::ingest::IngestCommand;
use tandem_state::command::{
    Command, DeleteScript, DeleteSearchPipelines, DeleteTemplates, PutScript, PutSearchPipeline,
    TemplateKind,
};
use tandem_state::definitions::Kind;

/// Returns the commands that delete what is `gone`, and store these `items`, which have been
/// judged. One that is not valid gets none.
pub(super) fn of(
    context: &Context,
    present: &Templates,
    gone: &[(Kind, String)],
    items: &[&Item],
) -> Vec<Command> {
    let mut planned = present.clone();
    planned
        .composable
        .retain(|name, _| !gone.contains(&(Kind::IndexTemplate, name.clone())));
    let deletions: Vec<Command> = gone
        .iter()
        .filter_map(|(kind, name)| deletion(*kind, name.clone()))
        .collect();
    // A template that is gone may be in the way of its successor, or be needed until that is
    // stored.
    let mut commands = deletions.clone();
    let aside = priorities::make_way_here(&planned, items.iter().copied());
    commands.extend(
        aside
            .iter()
            .chain(items.iter().copied())
            .filter_map(|item| storing(context, &mut planned, item)),
    );
    commands.extend(deletions);
    commands
}

fn template_kind(kind: Kind) -> Option<TemplateKind> {
    match kind {
        Kind::ComponentTemplate => Some(TemplateKind::Component),
        Kind::IndexTemplate => Some(TemplateKind::Composable),
        Kind::LegacyTemplate => Some(TemplateKind::Legacy),
        _ => None,
    }
}

fn deletion(kind: Kind, pattern: String) -> Option<Command> {
    Some(match kind {
        Kind::Script => Command::DeleteScript(DeleteScript { id: pattern }),
        Kind::IngestPipeline => Command::Ingest(Box::new(IngestCommand::Delete { pattern })),
        Kind::SearchPipeline => Command::DeleteSearchPipelines(DeleteSearchPipelines { pattern }),
        _ => Command::DeleteTemplates(DeleteTemplates {
            kind: template_kind(kind)?,
            pattern,
        }),
    })
}

fn storing(context: &Context, planned: &mut Templates, item: &Item) -> Option<Command> {
    let id = item.name.clone();
    Some(match Kind::named(item.kind)? {
        Kind::Script => Command::PutScript(PutScript {
            id,
            script: script_of(&item.body).ok()?,
        }),
        Kind::IngestPipeline => Command::Ingest(Box::new(IngestCommand::Put {
            id,
            definition: item.body.clone(),
        })),
        Kind::SearchPipeline => Command::PutSearchPipeline(PutSearchPipeline {
            id,
            definition: item.body.clone(),
        }),
        kind => Command::PutTemplate(
            templates::prepare(context, planned, template_kind(kind)?, &id, &item.body).ok()?,
        ),
    })
}
