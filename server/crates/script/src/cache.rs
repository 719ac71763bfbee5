//! The process-wide cache of compiled programs.

use super::fault::Flow;
use super::program::Program;
use super::{Language, ScriptContext, compiler};
use lru::LruCache;
use parking_lot::Mutex;
use std::sync::{Arc, LazyLock};

/// The estimated memory of all cached programs.
const CACHE_BYTES_MAX: usize = 32 << 20;

struct Cache {
    /// By language, context name and source.
    programs: LruCache<(Language, &'static str, String), Arc<Program>>,
    bytes: usize,
    compilations: u64,
    evictions: u64,
}

static CACHE: LazyLock<Mutex<Cache>> =
    LazyLock::new(|| Mutex::new(Cache { programs: LruCache::unbounded(), bytes: 0, compilations: 0, evictions: 0 }));

/// Returns the numbers of compilations and of cache evictions in this process.
pub fn cache_stats() -> (u64, u64) {
    let cache = CACHE.lock();
    (cache.compilations, cache.evictions)
}

/// Compiles a source, unless it is cached.
pub(crate) fn program(source: &str, language: Language, context: &'static ScriptContext) -> Flow<Arc<Program>> {
    let key = (language, context.name, source.to_owned());
    if let Some(program) = CACHE.lock().programs.get(&key) {
        return Ok(Arc::clone(program));
    }
    let program = Arc::new(compiler::compile(source, language, context)?);
    let mut cache = CACHE.lock();
    cache.compilations += 1;
    if cache.programs.put(key, Arc::clone(&program)).is_none() {
        cache.bytes += program.estimated_bytes();
    }
    while cache.bytes > CACHE_BYTES_MAX
        && let Some((_, oldest)) = cache.programs.pop_lru()
    {
        cache.bytes -= oldest.estimated_bytes();
        cache.evictions += 1;
    }
    Ok(program)
}
