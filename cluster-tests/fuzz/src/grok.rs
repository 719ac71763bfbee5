//! The target for grok's patterns.

#[path = "../../../server/crates/ingest/src/processors/grok/expand.rs"]
#[allow(dead_code, reason = "captured values are not converted")]
mod expand;

use crate::lines;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use tandem_script::backtracking;
use tandem_script::watchdog::watched_search;

/// Compiling a longer expression would spend the run in the regex library.
const COMPILED_BYTES_MAX: usize = 120;

static LIBRARY: LazyLock<BTreeMap<&str, &str>> =
    LazyLock::new(|| ::grok::patterns().iter().copied().collect());

/// Lines: a pattern, a text, the definition of `OWN`, a second pattern.
pub(crate) fn parse(input: &[u8]) {
    let [pattern, text, own, second] = lines(input);
    let patterns = if second.is_empty() {
        vec![pattern]
    } else {
        vec![pattern, second]
    };
    let Ok(expanded) = expand::expand(
        &patterns,
        &BTreeMap::from([("OWN".to_owned(), own)]),
        &LIBRARY,
    ) else {
        return;
    };
    if expanded.expression.len() <= COMPILED_BYTES_MAX
        && let Ok(mut builder) = backtracking::builder(&expanded.expression)
        && let Ok(regex) = builder.oniguruma_mode(true).multi_line(true).build()
    {
        let _ = watched_search(&regex, &text, 0);
    }
}
