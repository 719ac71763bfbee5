//! Copies the leader's templates that a rule names. Deletions on the leader are not replicated, because the template may have existed in
//! this cluster first.

use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::{Action, Context, Error, Result, Subject, log, pattern};
use tandem_state::Templates;
use tandem_state::command::{Command, NewTemplate, PutTemplate};
use tandem_state::standby::Kind;

const ACTION: Action = Action("indices:admin/index_template/put");
/// The timeout for storing one template.
const PUT_LIMIT: Duration = Duration::from_secs(30);

/// Stores the matching templates that differ. All are tried, and the first failure is returned.
///
/// # Errors
/// The templates cannot be read, or conflict with the local ones.
pub(super) async fn sync_from_leader(cluster: &ClusterService, patterns: &[String], there: &[u8]) -> Result<()> {
    let there: Templates = serde_json::from_slice(there)
        .map_err(|error| Error::Corrupt { reason: format!("the leader's templates cannot be read: {error}") })?;
    let mut first = Ok(());
    for template in differences(patterns, &there, &cluster.state().templates) {
        let name = template.name.clone();
        let context = Context::with_timeout(Subject::Node, ACTION, PUT_LIMIT);
        match cluster.submit(&context, Command::PutTemplate(template)).await {
            Ok(_) => log::info!(template = name, "replicated a template of the leader"),
            Err(error) => first = first.and(Err(error)),
        }
    }
    first
}

/// Names the templates that [`sync_from_leader`] would store, each with its kind.
pub(super) fn differing(patterns: &[String], there: &[u8], here: &Templates) -> Vec<(Kind, String)> {
    let kind = |template: &NewTemplate| match template {
        NewTemplate::Component(_) => Kind::ComponentTemplate,
        NewTemplate::Composable(_) => Kind::IndexTemplate,
        NewTemplate::Legacy(_) => Kind::LegacyTemplate,
    };
    let changes = differences(patterns, &serde_json::from_slice(there).unwrap_or_default(), here);
    changes.into_iter().map(|change| (kind(&change.template), change.name)).collect()
}

/// Returns the matching templates that differ from the leader's, components before the templates that use them. Pure.
fn differences(patterns: &[String], there: &Templates, here: &Templates) -> Vec<PutTemplate> {
    let fits = |name: &&String| patterns.iter().any(|wanted| pattern::matches(wanted, name));
    let composable: BTreeSet<&String> = there.composable.keys().filter(fits).collect();
    let parts = composable.iter().filter_map(|name| there.composable.get(*name)).flat_map(|template| template.components());
    let components: BTreeSet<&String> = there.components.keys().filter(fits).chain(parts).collect();
    let mut changes = Vec::new();
    let mut add = |name: &String, template| changes.push(PutTemplate { name: name.clone(), create: false, template });
    for name in components {
        if let Some(theirs) = there.components.get(name).filter(|theirs| here.components.get(name) != Some(theirs)) {
            add(name, NewTemplate::Component((**theirs).clone()));
        }
    }
    for name in composable {
        if let Some(theirs) = there.composable.get(name).filter(|theirs| here.composable.get(name) != Some(theirs)) {
            add(name, NewTemplate::Composable((**theirs).clone()));
        }
    }
    for (name, theirs) in there.legacy.iter().filter(|(name, _)| fits(name)) {
        if here.legacy.get(name) != Some(theirs) {
            add(name, NewTemplate::Legacy((**theirs).clone()));
        }
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use tandem_state::{ComponentTemplate, IndexTemplate, LegacyTemplate, TemplateParts};

    fn names(changes: &[PutTemplate]) -> Vec<&str> {
        changes.iter().map(|change| change.name.as_str()).collect()
    }

    #[test]
    fn a_template_is_copied_with_its_components_and_equal_templates_are_skipped() {
        let component = |version| Arc::new(ComponentTemplate { template: TemplateParts::default(), version, meta: None });
        let composable = Arc::new(IndexTemplate { composed_of: Some(vec!["part".into()]), ..IndexTemplate::default() });
        let there = Templates {
            components: [("other".to_owned(), component(None)), ("part".to_owned(), component(Some(2)))].into(),
            composable: [("logs".to_owned(), Arc::clone(&composable)), ("metrics".to_owned(), Arc::clone(&composable))].into(),
            legacy: [("logs-old".to_owned(), Arc::new(LegacyTemplate::default()))].into(),
        };
        let patterns = ["logs*".to_owned()];
        let mut here = Templates::default();
        assert_eq!(names(&differences(&patterns, &there, &here)), ["part", "logs", "logs-old"]);
        here.components.insert("part".into(), component(Some(1)));
        here.composable.insert("logs".into(), composable);
        here.legacy.insert("logs-old".into(), Arc::new(LegacyTemplate::default()));
        assert_eq!(names(&differences(&patterns, &there, &here)), ["part"]);
        assert!(differences(&patterns, &there, &there).is_empty());
    }
}
