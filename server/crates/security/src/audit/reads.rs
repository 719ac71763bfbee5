//! Records the reads of the indices that `compliance.read_watched_fields` names. A watch covers all
//! fields of its indices.

use super::event::{Category, Event, texts};
use serde_json::Map;
use tandem_common::{Context, Subject, pattern};
use tandem_state::ClusterState;
use tandem_state::drills::unprefixed;
use tandem_state::streams::split_backing_name;

/// Whether the reads of any index are audited.
pub fn watches_reads(state: &ClusterState) -> bool {
    watched_patterns(state).next().is_some()
}

/// Records that the caller is admitted to the documents of an index, if that is watched. A request
/// counts once for each index.
pub fn index_read(state: &ClusterState, context: &Context, action: &str, index: &str) {
    if context.subject == Subject::Node || !watches_reads(state) || !is_watched(state, index) {
        return;
    }
    if context
        .audit
        .with(|details| details.read_indices.insert(index.to_owned()))
        == Some(false)
    {
        return;
    }
    let event = Event::new(Category::DocumentRead);
    let event = context
        .audit
        .with(|details| event.clone().origin(details))
        .unwrap_or(event);
    event
        .subject(&context.subject)
        .text("audit_request_privilege", action)
        .list("audit_trace_resolved_indices", &[index.to_owned()])
        .record(state);
}

/// OpenSearch has two forms: `{"pattern": ["field"]}` and `["pattern,field"]`.
fn watched_patterns(state: &ClusterState) -> impl Iterator<Item = &str> {
    state.security.iter().flat_map(|document| {
        let watches = &document.audit["compliance"]["read_watched_fields"];
        let keys = watches
            .as_object()
            .into_iter()
            .flat_map(Map::keys)
            .map(String::as_str);
        keys.chain(texts(watches).filter_map(|watch| watch.split(',').next()))
    })
}

/// A pattern reaches an index by its name, its data stream or an alias, and a copy or the branch of
/// a drill by those of its source.
fn is_watched(state: &ClusterState, name: &str) -> bool {
    let index = state.indices.get(name);
    let prefix = index.and_then(|index| index.branch_prefix());
    let aliases = index
        .into_iter()
        .flat_map(|index| index.aliases.keys())
        .map(String::as_str);
    let stream = split_backing_name(name).map(|(stream, _)| stream);
    let is_named =
        |name: &str| watched_patterns(state).any(|watched| pattern::matches(watched, name));
    let sources = index.map(|index| index.copy_sources()).unwrap_or_default();
    if sources
        .iter()
        .any(|source| source.names(state).any(is_named))
    {
        return true;
    }
    aliases.chain(stream).chain([name]).any(|name| {
        is_named(name) || prefix.is_some_and(|prefix| is_named(&unprefixed(prefix, name)))
    })
}
