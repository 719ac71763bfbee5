use super::*;
use std::time::Duration;

/// The room of all entries but blocks, which get a third of it on top.
const LIMIT: usize = 1 << 20;

/// Returns caches that share a store with nobody else.
fn caches<const N: usize>() -> [Cache; N] {
    let store: &'static Store = Box::leak(Box::new(Store::new(LIMIT as u64 / 3 * 4)));
    std::array::from_fn(|_| Cache::within(store))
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
    let found = [
        get(&one, 7_u32, 1),
        get(&one, 7_u32, 2),
        get(&one, 8_u32, 3),
        get(&one, 7_i32, 4),
        get(&other, 7_u32, 5),
    ];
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
fn a_large_entry_gives_way_to_small_ones_unless_it_is_used() {
    let [small, large] = caches();
    for (key, bytes) in [(0, LIMIT / 3), (1, LIMIT / 3), (2, 2 * LIMIT)] {
        keep(&large, key, bytes);
    }
    for key in 0..2_048 {
        keep(&small, key, 1_024);
        assert!(has(&large, 0));
    }
    assert!(!has(&large, 1) && !has(&large, 2) && small.bytes() > LIMIT as u64 / 2);
}

#[test]
fn blocks_keep_to_their_share_and_an_oversized_one_stays_until_the_next_miss() {
    let [others] = caches();
    let file = Blocks(Arc::new(Cache::for_blocks(others.store)));
    let is_cached = |offset| file.get(offset, || Err(())).is_ok();
    let read = |offset, bytes| file.get(offset, || Ok::<_, ()>(vec![0; bytes])).unwrap();
    keep(&others, 0, LIMIT / 2);
    read(0, 2 * LIMIT);
    assert!(is_cached(0));
    (1..2_048).for_each(|offset| drop(read(offset, 1_024)));
    assert!(
        !is_cached(0) && is_cached(2_047) && has(&others, 0) && file.0.bytes() <= LIMIT as u64 / 3
    );

    let held = [read(2_048, 10), read(0, 2 * LIMIT)];
    drop(file);
    assert_eq!(held.each_ref().map(Arc::strong_count), [1, 1]);
}

#[test]
fn the_limit_follows_that_of_the_heap_also_below_what_is_reserved() {
    assert_eq!(
        [u64::MAX, 5 << 20, 1 << 30, 1].map(|heap| bytes_max(8 << 30, heap)),
        [1 << 30, 1 << 20, (1 << 30) / 5, BYTES_MIN]
    );
    let [cache] = caches();
    let reserved = Reserved::within(cache.store, LIMIT as u64 / 2);
    flood(&cache);
    cache.store.resize(LIMIT as u64 / 4);
    assert!(reserved.is_some() && cache.bytes() <= LIMIT as u64 / 4);
    drop(reserved);
    cache.store.resize(4 * LIMIT as u64);
    flood(&cache);
    assert!(cache.bytes() > LIMIT as u64);
}

#[test]
fn a_version_replaces_the_one_before() {
    let [cache] = caches();
    let get = |version: u64, value: u8| {
        cache
            .get_version("key", version, size_of_val, || Ok::<_, ()>(value))
            .unwrap()
    };
    let first = get(1, 10);
    assert_eq!([*get(1, 11), *get(2, 20), *get(2, 21)], [10, 20, 20]);
    assert_eq!((cache.entries(), Arc::strong_count(&first)), (1, 1));
}

#[test]
fn a_result_replaces_one_of_any_size_and_its_key_counts() {
    let [cache] = caches();
    for bytes in [10, LIMIT / 2, 20, 30] {
        cache.keep("k".repeat(1_000), &Arc::new(bytes), bytes);
        assert_eq!(
            cache.find::<String, usize>(&"k".repeat(1_000)),
            Some(Arc::new(bytes))
        );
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
    assert_eq!(
        budget::within(Duration::ZERO, || cache.get(0_u32, size_of_val, endless)),
        None
    );
    assert_eq!(cache.bytes(), 0);
    assert_eq!(
        cache.get(0_u32, size_of_val, || Ok::<u32, ()>(1)),
        Ok(Arc::new(1))
    );
}

#[test]
fn a_group_measures_and_clears_its_members_and_keeps_none_alive() {
    let group = CacheGroup::default();
    let [kept, dropped] = [group.cache(), group.cache()];
    let blocks = group.blocks();
    keep(&kept, 0, 10_000);
    keep(&dropped, 0, 20_000);
    blocks.get(0, || Ok::<_, ()>(vec![0; 40_000])).unwrap();
    let reserved = group.reserve(80_000).unwrap();
    assert_eq!(group.bytes() / 10_000, 15);

    drop(dropped);
    assert_eq!(group.bytes() / 10_000, 13);
    group.clear();
    assert_eq!((group.bytes(), has(&kept, 0)), (80_000, false));
    drop(reserved);
    assert_eq!(group.bytes(), 0);
}
