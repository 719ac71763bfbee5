//! The compiled programs in the node's cache.

use super::fault::Flow;
use super::program::Program;
use super::{Language, ScriptContext, compiler};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use tandem_common::cache::Cache;

static PROGRAMS: LazyLock<Cache> = LazyLock::new(Cache::default);
static COMPILATIONS: AtomicU64 = AtomicU64::new(0);

#[derive(PartialEq, Eq, Hash)]
struct ProgramKey {
    language: Language,
    context: &'static str,
    source: String,
}

/// Returns the numbers of compilations and of cache evictions in this process.
pub fn cache_stats() -> (u64, u64) {
    (COMPILATIONS.load(Ordering::Relaxed), PROGRAMS.evictions())
}

/// Compiles a source, unless it is cached.
pub(crate) fn program(
    source: &str,
    language: Language,
    context: &'static ScriptContext,
) -> Flow<Arc<Program>> {
    let key = ProgramKey {
        language,
        context: context.name,
        source: source.to_owned(),
    };
    PROGRAMS.get(key, Program::estimated_bytes, || {
        let program = compiler::compile(source, language, context)?;
        COMPILATIONS.fetch_add(1, Ordering::Relaxed);
        Ok(program)
    })
}
