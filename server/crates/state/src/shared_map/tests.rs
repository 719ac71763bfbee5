//! Compares the map with a `BTreeMap` under seeded changes.

use super::{LEAF_MAX, SharedMap};
use crate::facts::Facts;
use std::collections::BTreeMap;
use std::sync::Arc;

#[test]
fn it_has_the_entries_the_json_and_the_differences_of_a_btree_map() {
    for seed in 0..4 {
        let mut random = Facts::new(seed, 0);
        let mut map = SharedMap::<u64, Arc<u64>>::default();
        let mut model = BTreeMap::<u64, Arc<u64>>::new();
        for round in 0..200 {
            let map_before = map.clone();
            let model_before = model.clone();
            for _ in 0..random.number() % 30 {
                let key = random.number() % 600;
                let value = Arc::new(random.number());
                // The map grows in the first half. In the second, runs of keys go, and whole leaves
                // with them.
                match random.number() % 4 {
                    0 => assert_eq!(
                        map.get_mut(&key)
                            .map(|old| std::mem::replace(old, Arc::clone(&value))),
                        model.get_mut(&key).map(|old| std::mem::replace(old, value))
                    ),
                    1 if round >= 100 => (key..key + 70)
                        .for_each(|key| assert_eq!(map.remove(&key), model.remove(&key))),
                    _ => assert_eq!(
                        map.insert(key, Arc::clone(&value)),
                        model.insert(key, value)
                    ),
                }
                assert_eq!(
                    (map.get(&key), map.contains_key(&key)),
                    (model.get(&key), model.contains_key(&key))
                );
            }
            let from = random.number() % 700;
            assert!(
                map.iter().eq(&model)
                    && map.keys().eq(model.keys())
                    && map.values().eq(model.values()),
                "seed {seed}"
            );
            assert!(map.iter_from(&from).eq(model.range(from..)), "seed {seed}");
            assert_eq!((map.len(), map.is_empty()), (model.len(), model.is_empty()));
            assert!(
                map_before.iter().eq(&model_before),
                "a copy has changed, seed {seed}"
            );
            assert_eq!(
                map.differing_keys(&map_before),
                crate::differing_keys(&model, &model_before).collect::<Vec<_>>(),
                "seed {seed}"
            );
            let json = serde_json::to_string(&map).unwrap();
            assert_eq!(json, serde_json::to_string(&model).unwrap());
            assert_eq!(
                serde_json::from_str::<SharedMap<u64, Arc<u64>>>(&json).unwrap(),
                map
            );
        }
    }
}

#[test]
fn a_change_copies_only_its_leaf() {
    let before: SharedMap<usize, usize> =
        (0..10 * LEAF_MAX).map(|number| (number, number)).collect();
    let mut after = before.clone();
    after
        .matching_mut(|value| *value == 100)
        .for_each(|value| *value = 0);
    assert_eq!((before[&100], after[&100], after[&101]), (100, 0, 101));
    assert_eq!(
        after
            .leaves
            .iter()
            .zip(&before.leaves)
            .filter(|(one, other)| !Arc::ptr_eq(one, other))
            .count(),
        1
    );
}
