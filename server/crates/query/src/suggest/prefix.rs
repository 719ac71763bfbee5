//! Matches the start of a completion key against an exact prefix, a fuzzy prefix or a regular
//! expression.

use super::fuzzy_automaton::FuzzyAutomaton;
use super::weights::prefix_end;
use crate::query::Fuzziness;
use crate::query::automaton::TermAutomaton;
use std::ops::Range;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Result, budget};
use tantivy::termdict::TermDictionary;
use tantivy_fst::Automaton;
use tantivy_fst::automaton::AlwaysMatch;

#[derive(Clone, Copy, Debug)]
pub(super) struct FuzzyOptions {
    edits: usize,
    transpositions: bool,
    min_length: usize,
    prefix_length: usize,
    /// Whether edits and lengths count characters instead of bytes.
    unicode_aware: bool,
}

impl Default for FuzzyOptions {
    fn default() -> Self {
        FuzzyOptions {
            edits: 1,
            transpositions: true,
            min_length: 3,
            prefix_length: 1,
            unicode_aware: false,
        }
    }
}

impl FuzzyOptions {
    pub(super) fn read(node: &Node<'_>) -> Result<Self> {
        let mut options = Self::default();
        for field in ObjectField::all("fuzzy", node)? {
            let size = || {
                field
                    .size()?
                    .ok_or_else(|| field.invalid(format!("{} must not be negative", field.key)))
            };
            match field.key {
                // OpenSearch resolves `AUTO` for five characters, whatever the prefix is.
                "fuzziness" => {
                    options.edits = Fuzziness::parse(field.node)
                        .map_err(|cause| field.failed(cause))?
                        .edits("12345")
                        .into()
                }
                "transpositions" => options.transpositions = field.flag()?,
                "min_length" => options.min_length = size()?,
                "prefix_length" => options.prefix_length = size()?,
                "unicode_aware" => options.unicode_aware = field.flag()?,
                // No automaton is built, so none can exceed the limit.
                "max_determinized_states" => _ = size()?,
                _ => return Err(field.unknown()),
            }
        }
        Ok(options)
    }

    /// Splits UTF-8 into the units that edits operate on: bytes or characters.
    fn units(self, text: &[u8]) -> impl Iterator<Item = &[u8]> {
        text.chunk_by(move |_, next| self.unicode_aware && next & 0xc0 == 0x80)
    }
}

pub(super) enum Prefix<'p> {
    Exact(&'p [u8]),
    Fuzzy {
        exact: &'p [u8],
        rest: Vec<&'p [u8]>,
        options: FuzzyOptions,
    },
    Regex(Box<TermAutomaton>),
}

/// The match result for all keys that share the first `length` bytes of a key.
struct PrefixMatch {
    length: usize,
    /// `None` if they do not match.
    boost: Option<usize>,
}

impl<'p> Prefix<'p> {
    pub(super) fn fuzzy(key: &'p [u8], mut options: FuzzyOptions) -> Self {
        let units = options.units(key).count();
        if units < options.min_length {
            options.edits = 0;
        }
        let (exact, rest) = key.split_at(
            options
                .units(key)
                .take(options.prefix_length)
                .map(<[u8]>::len)
                .sum(),
        );
        Prefix::Fuzzy {
            exact,
            rest: options.units(rest).collect(),
            options,
        }
    }

    /// Returns the ordinals of the matching entries that start with `context`, as ranges with a
    /// boost.
    pub(super) fn ranges(
        &self,
        dictionary: &TermDictionary,
        context: &[u8],
    ) -> Result<Vec<(Range<usize>, usize)>> {
        let exact: &[u8] = if let Prefix::Exact(exact) | Prefix::Fuzzy { exact, .. } = self {
            exact
        } else {
            &[]
        };
        let start = [context, exact].concat();
        match self {
            Prefix::Fuzzy { rest, options, .. } => self.ranges_among(
                dictionary,
                &start,
                &FuzzyAutomaton::new(&start, rest, options.edits, options.unicode_aware),
            ),
            _ => self.ranges_among(dictionary, &start, &AlwaysMatch),
        }
    }

    /// As [`Self::ranges`], for the entries that begin with `start`. It looks only at `candidates`,
    /// which must include all that match.
    fn ranges_among<A>(
        &self,
        dictionary: &TermDictionary,
        start: &[u8],
        candidates: &A,
    ) -> Result<Vec<(Range<usize>, usize)>>
    where
        A: Automaton<State: Clone>,
    {
        let mut ranges = Vec::new();
        let mut terms = dictionary.search(candidates).ge(start).into_stream()?;
        while terms.advance()
            && let Some(entry) = terms.key().strip_prefix(start)
        {
            budget::tick();
            let Some(verdict) =
                self.match_key(entry.split(|byte| *byte == 0).next().unwrap_or_default())
            else {
                continue;
            };
            let next = prefix_end(&terms.key()[..start.len() + verdict.length]);
            if let Some(boost) = verdict.boost {
                let mut behind = dictionary.range().ge(&next).into_stream()?;
                let end = if behind.advance() {
                    behind.term_ord() as usize
                } else {
                    dictionary.num_terms()
                };
                ranges.push((terms.term_ord() as usize..end, boost));
            }
            if verdict.length == 0 {
                break;
            }
            terms = dictionary.search(candidates).ge(next).into_stream()?;
        }
        Ok(ranges)
    }

    /// Matches a key whose exact prefix has been stripped. Returns `None` if the key does not match
    /// but a longer key could.
    fn match_key(&self, key: &[u8]) -> Option<PrefixMatch> {
        match self {
            Prefix::Exact(_) => Some(PrefixMatch {
                length: 0,
                boost: Some(0),
            }),
            Prefix::Fuzzy {
                exact,
                rest,
                options,
            } => match_fuzzy(rest, key, *options).map(|it| PrefixMatch {
                boost: it.boost.map(|boost| exact.len() + boost),
                ..it
            }),
            Prefix::Regex(automaton) => {
                let mut state = automaton.start();
                let mut length = 0;
                while !automaton.is_match(&state) && automaton.can_match(&state) {
                    state = automaton.accept(&state, *key.get(length)?);
                    length += 1;
                }
                Some(PrefixMatch {
                    length,
                    boost: automaton.is_match(&state).then_some(0),
                })
            }
        }
    }
}

/// Reads `key` until it is within the allowed edit distance of `typed`, or can no longer match. The
/// boost is the length of their common prefix.
fn match_fuzzy(typed: &[&[u8]], key: &[u8], options: FuzzyOptions) -> Option<PrefixMatch> {
    // Each state holds the number of typed units consumed, the number of edits used, and the unit
    // that would complete a transposition.
    let mut states: Vec<(usize, usize, Option<&[u8]>)> = vec![(0, 0, None)];
    let mut units = options.units(key);
    let mut length = 0;
    while !states.iter().any(|(consumed, edits, owed)| {
        owed.is_none() && typed.len() + edits <= consumed + options.edits
    }) {
        if states.is_empty() {
            return Some(PrefixMatch {
                length,
                boost: None,
            });
        }
        let unit = units.next()?;
        length += unit.len();
        for (consumed, edits, owed) in std::mem::take(&mut states) {
            if let Some(owed) = owed {
                if owed == unit {
                    states.push((consumed, edits, None));
                }
                continue;
            }
            for skipped in (0..=options.edits - edits)
                .filter(|skipped| typed.get(consumed + skipped) == Some(&unit))
            {
                states.push((consumed + skipped + 1, edits + skipped, None));
                if skipped > 0 && options.transpositions {
                    states.push((
                        consumed + skipped + 1,
                        edits + skipped,
                        typed.get(consumed + skipped - 1).copied(),
                    ));
                }
            }
            if edits < options.edits {
                states.extend([(consumed, edits + 1, None), (consumed + 1, edits + 1, None)]);
            }
        }
        states.sort_unstable();
        states.dedup();
    }
    let common = typed
        .iter()
        .copied()
        .flatten()
        .zip(key)
        .take(length)
        .take_while(|(a, b)| a == b)
        .count();
    Some(PrefixMatch {
        length,
        boost: Some(common),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fast_paths::Random;
    use std::collections::BTreeSet;
    use tantivy::postings::TermInfo;
    use tantivy::termdict::TermDictionaryBuilder;

    fn word(random: &mut Random, length_max: u64) -> String {
        (0..=random.below(length_max))
            .map(|_| *random.of(&['a', 'b', 'c', 'é', 'ê', '語']))
            .collect()
    }

    #[test]
    fn a_fuzzy_prefix_finds_the_entries_that_a_check_of_each_finds() {
        let mut random = Random(1);
        let long = "ab".repeat(40);
        let mut entry = |number: usize| {
            format!(
                "{}{}\0weight",
                if number.is_multiple_of(50) { &long } else { "" },
                word(&mut random, 7)
            )
        };
        let entries: BTreeSet<String> = (0..1_500).map(&mut entry).collect();
        let mut builder = TermDictionaryBuilder::create(Vec::new()).unwrap();
        entries
            .iter()
            .for_each(|entry| builder.insert(entry, &TermInfo::default()).unwrap());
        let dictionary = TermDictionary::open(builder.finish().unwrap().into()).unwrap();

        let mut found_in_all = 0;
        for round in 0..200 {
            let typed = format!(
                "{}{}",
                if round % 20 == 0 { &long[1..] } else { "" },
                word(&mut random, 6)
            );
            let options = FuzzyOptions {
                edits: random.below(3) as usize,
                transpositions: random.below(3) > 0,
                min_length: 3,
                prefix_length: random.below(3) as usize,
                unicode_aware: random.below(2) == 0,
            };
            let prefix = Prefix::fuzzy(typed.as_bytes(), options);
            let Prefix::Fuzzy { exact, .. } = prefix else {
                unreachable!()
            };
            let boost = |entry: &String| {
                prefix
                    .match_key(entry.split('\0').next()?.as_bytes().strip_prefix(exact)?)?
                    .boost
            };
            let expected: Vec<_> = entries
                .iter()
                .enumerate()
                .filter_map(|(ordinal, entry)| Some((ordinal, boost(entry)?)))
                .collect();

            let ranges = prefix.ranges(&dictionary, b"").unwrap();
            let found: Vec<_> = ranges
                .into_iter()
                .flat_map(|(range, boost)| range.map(move |ordinal| (ordinal, boost)))
                .collect();
            assert_eq!(found, expected, "{typed} {options:?}");
            found_in_all += found.len();
        }
        assert!(found_in_all > 1_000);
    }
}
