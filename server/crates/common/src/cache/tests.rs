use super::*;
use std::time::Duration;

const LIMIT: usize = 1 << 20;

/// Returns caches that share a store with nobody else.
fn caches<const N: usize>() -> [Cache; N] {
    let store: &'static Store = Box::leak(Box::new(Store::new(LIMIT as u64)));
    std::array::from_fn(|_| Cache { store, owner: OnceLock::new() })
}

fn keep(cache: &Cache, key: u32, bytes: usize) {
    cache.keep(key, &Arc::new(key), bytes);
}

fn has(cache: &Cache, key: u32) -> bool {
    cache.find::<u32, u32>(&key).is_some()
}

/// Offers the cache twice its limit in small entries.
fn flood(cache: &Cache) {
    (0..2_048).for_each(|key| keep(cache, key, 1_024));
}

#[test]
fn a_result_is_made_once_for_each_owner_key_and_type_of_key() {
    fn get(cache: &Cache, key: impl Key, value: u8) -> u8 {
        *cache.get(key, size_of_val, || Ok::<_, ()>(value)).unwrap()
    }
    let [one, other] = caches();
    let found = [get(&one, 7_u32, 1), get(&one, 7_u32, 2), get(&one, 8_u32, 3), get(&one, 7_i32, 4), get(&other, 7_u32, 5)];
    assert_eq!(found, [1, 1, 3, 4, 5]);
}

#[test]
fn small_entries_large_entries_and_reservations_share_the_limit() {
    let [small, large] = caches();
    flood(&small);
    assert!(small.bytes() > LIMIT as u64 * 3 / 4 && small.evictions() > 0);
    keep(&large, 0, LIMIT * 3 / 4);
    assert!(has(&large, 0) && small.bytes() > 0 && small.bytes() + large.bytes() <= LIMIT as u64);

    let reserve = || Reserved::within(small.store, LIMIT as u64 / 2);
    let reserved = reserve().unwrap();
    flood(&small);
    assert!(reserve().is_none() && !has(&large, 0) && small.bytes() <= LIMIT as u64 / 2);
    drop(reserved);
    flood(&small);
    assert!(small.bytes() > LIMIT as u64 * 3 / 4);
}

#[test]
fn an_entry_above_the_limit_is_kept_only_on_demand_and_until_the_next_large_one() {
    let [cache] = caches();
    keep(&cache, 0, 2 * LIMIT);
    cache.keep_regardless(1_u32, &Arc::new(1_u32), 2 * LIMIT);
    assert_eq!([has(&cache, 0), has(&cache, 1)], [false, true]);
    keep(&cache, 2, LIMIT / 2);
    assert_eq!([has(&cache, 1), has(&cache, 2)], [false, true]);
}

#[test]
fn a_result_replaces_one_of_any_size_and_its_key_counts() {
    let [cache] = caches();
    for bytes in [10, LIMIT / 2, 20, 30] {
        cache.keep("k".repeat(1_000), &Arc::new(bytes), bytes);
        assert_eq!(cache.find::<String, usize>(&"k".repeat(1_000)), Some(Arc::new(bytes)));
        assert!((1_000..2_000).contains(&(cache.bytes() as usize - bytes)));
    }
    assert_eq!(cache.evictions(), 0);
}

#[test]
fn the_entries_of_a_cache_go_with_it_also_when_it_is_evicted_itself() {
    let [outer, inner, other] = caches();
    let value = Arc::new(());
    inner.keep(0_u32, &value, 10);
    inner.keep(1_u32, &value, LIMIT / 8);
    outer.keep(0_u32, &Arc::new(inner), LIMIT * 3 / 5);
    assert_eq!(Arc::strong_count(&value), 3);
    keep(&other, 0, LIMIT * 3 / 4);
    assert_eq!((Arc::strong_count(&value), outer.bytes()), (1, 0));

    outer.keep(1_u32, &value, 10);
    drop(outer);
    assert_eq!((Arc::strong_count(&value), has(&other, 0)), (1, true));
}

#[test]
fn a_computation_that_a_budget_stops_leaves_nothing_behind() {
    let [cache] = caches();
    let endless = || -> Result<u32, ()> {
        loop {
            budget::tick();
        }
    };
    assert_eq!(budget::within(Duration::ZERO, || cache.get(0_u32, size_of_val, endless)), None);
    assert_eq!(cache.bytes(), 0);
    assert_eq!(cache.get(0_u32, size_of_val, || Ok::<u32, ()>(1)), Ok(Arc::new(1)));
}
