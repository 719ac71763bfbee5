//! Compares the settings, the mapping and the aliases of an index in a mark with those in the
//! cluster, which may change meanwhile. Pure.

use tandem_state::IndexMetadata;

/// Names a part of `stored` that the index has not had from `earlier` to `now`.
pub(super) fn difference(
    stored: &IndexMetadata,
    earlier: &IndexMetadata,
    now: &IndexMetadata,
) -> Option<&'static str> {
    let all = [earlier, stored, now];
    let parts = [
        (
            "settings",
            fits(all.map(|index| (index.settings_version, &index.settings))),
        ),
        (
            "mappings",
            fits(all.map(|index| (index.mapping.version, &index.mapping))),
        ),
        (
            "aliases",
            fits(all.map(|index| (index.aliases_version, &index.aliases))),
        ),
    ];
    parts
        .into_iter()
        .find(|(_, is_same)| !is_same)
        .map(|(part, _)| part)
}

/// A version in between cannot be compared, and counts. Otherwise an index whose mapping keeps
/// growing would never pass.
fn fits<T: PartialEq>([earlier, stored, now]: [(u64, T); 3]) -> bool {
    stored.1 == earlier.1 || stored.1 == now.1 || (earlier.0 < stored.0 && stored.0 < now.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_fits_if_the_index_has_had_it_during_the_check() {
        for (stored, expected) in [
            ((2, 'b'), true),
            ((3, 'c'), true),
            ((4, 'd'), true),
            ((1, 'a'), false),
            ((2, 'x'), false),
            ((4, 'x'), false),
        ] {
            assert_eq!(fits([(2, 'b'), stored, (4, 'd')]), expected, "{stored:?}");
        }
    }
}
