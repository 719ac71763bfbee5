//! Finds the roots of a word by removing its affixes from the outside in. The stems and their order
//! are those of Lucene.

use super::affixes::{Affix, Side};
use super::dictionary::{Case, Dictionary, Root};
use crate::charset::uppercase;

/// How many `ss` of an uppercase word are also tried as `ß`.
const SHARP_S_MAX: usize = 6;

/// The affixes that have been removed.
#[derive(Clone, Copy, Default)]
struct Removed<'d> {
    outer_prefix: Option<&'d Affix>,
    inner_prefix: Option<&'d Affix>,
    outer_suffix: Option<&'d Affix>,
}

impl<'d> Removed<'d> {
    fn last_prefix(self) -> Option<&'d Affix> {
        self.inner_prefix.or(self.outer_prefix)
    }

    /// Whether `affix` can stand inside of these.
    fn admits(self, affix: &Affix) -> bool {
        match (self.outer_suffix, self.outer_prefix) {
            (Some(outer), _) => {
                affix.cross_product
                    && affix.continues_with(Some(outer.flag))
                    && !std::ptr::eq(outer, affix)
            }
            (None, Some(outer)) => affix.cross_product && !std::ptr::eq(outer, affix),
            (None, None) => true,
        }
    }
}

impl Dictionary {
    /// Returns the stems of a word, with repeats; none if it is unknown.
    pub(super) fn stems(&self, word: &str) -> Vec<String> {
        let mut stems = Vec::new();
        for spelling in self.spellings(self.affixes.cleaned(word)) {
            self.look_up(
                &spelling,
                |root| !root.has(self.affixes.need_affix),
                &mut stems,
            );
            self.remove_prefixes(&spelling, Removed::default(), &mut stems);
            self.remove_suffixes(&spelling, Removed::default(), &mut stems);
        }
        stems
    }

    /// Returns the word, and how it may be spelled if its capitals are not its own.
    fn spellings(&self, word: String) -> Vec<String> {
        let case = Case::of(&word);
        let title = self.affixes.titled(&word);
        let keeps_capital = word.starts_with('İ') && !self.affixes.is_turkic;
        let mut spellings = vec![word];
        let with_sharp_s = |word: String| {
            if case == Case::Upper && self.affixes.sharp_s {
                sharp_s_spellings(&word)
            } else {
                vec![word]
            }
        };
        let lower: String = title
            .chars()
            .map(|letter| self.affixes.folded(letter))
            .collect();
        if case == Case::Upper {
            // `SANT'ELIA` is `Sant'Elia`.
            if let Some((article, name)) = title
                .split_once('\'')
                .filter(|(article, name)| !article.is_empty() && !name.is_empty())
            {
                let name: String = name
                    .chars()
                    .take(1)
                    .map(uppercase)
                    .chain(name.chars().skip(1))
                    .collect();
                spellings.push(format!("{article}'{name}"));
            }
            spellings.extend(with_sharp_s(title));
        }
        if matches!(case, Case::Upper | Case::Title) && !keeps_capital {
            spellings.extend(with_sharp_s(lower));
        }
        spellings
    }

    fn look_up(&self, word: &str, accepts: impl Fn(&Root) -> bool, stems: &mut Vec<String>) {
        let roots = self
            .roots
            .get(word)
            .into_iter()
            .flatten()
            .filter(|root| !root.has(self.affixes.only_in_compound) && accepts(root));
        stems.extend(roots.map(|root| {
            self.affixes
                .output
                .apply(root.stem.as_deref().unwrap_or(word))
        }));
    }

    /// Returns the rules of `side` that add `text` and may be removed next, leaving `rest`.
    fn rules<'d>(
        &'d self,
        side: &'d Side,
        text: &str,
        rest: &str,
        removed: Removed<'d>,
    ) -> impl Iterator<Item = &'d Affix> + use<'d> {
        let is_whole = rest.is_empty();
        side.rules
            .get(text)
            .into_iter()
            .flatten()
            .filter(move |affix| {
                let leaves_root = !is_whole || (self.affixes.full_strip && !affix.strip.is_empty());
                leaves_root
                    && !affix.continues_with(self.affixes.only_in_compound)
                    && removed.admits(affix)
            })
    }

    fn remove_prefixes<'d>(&'d self, word: &str, removed: Removed<'d>, stems: &mut Vec<String>) {
        let affixes = &self.affixes;
        let side = &self.affixes.prefixes;
        for (text, rest) in (0..=side.longest).filter_map(|length| word.split_at_checked(length)) {
            for affix in self
                .rules(side, text, rest, removed)
                .filter(|affix| affix.fits(affix.strip.chars().chain(rest.chars())))
            {
                let root = format!("{}{rest}", affix.strip);
                let now = match removed.outer_prefix {
                    None => Removed {
                        outer_prefix: Some(affix),
                        ..removed
                    },
                    Some(_) => Removed {
                        inner_prefix: Some(affix),
                        ..removed
                    },
                };
                if !affix.continues_with(affixes.need_affix) {
                    self.look_up(&root, |root| takes(root, affix, now), stems);
                }
                if !affix.cross_product || removed.inner_prefix.is_some() {
                    continue;
                }
                if affixes.complex_prefixes
                    && removed.outer_prefix.is_none()
                    && side.second_stage.contains(&affix.flag)
                {
                    self.remove_prefixes(&root, now, stems);
                }
                self.remove_suffixes(&root, now, stems);
            }
        }
    }

    fn remove_suffixes<'d>(&'d self, word: &str, removed: Removed<'d>, stems: &mut Vec<String>) {
        let affixes = &self.affixes;
        let side = &self.affixes.suffixes;
        for (rest, text) in (0..=side.longest)
            .filter_map(|length| word.split_at_checked(word.len().checked_sub(length)?))
        {
            for affix in self
                .rules(side, text, rest, removed)
                .filter(|affix| affix.fits(rest.chars().chain(affix.strip.chars()).rev()))
            {
                let root = format!("{rest}{}", affix.strip);
                let prefix = removed.last_prefix();
                let is_half = prefix.is_some_and(|prefix| prefix.continues_with(affixes.circumfix))
                    != affix.continues_with(affixes.circumfix);
                let is_bare = affix.continues_with(affixes.need_affix)
                    && removed
                        .outer_suffix
                        .or(prefix)
                        .is_none_or(|outer| outer.continues_with(affixes.need_affix));
                if !is_half && !is_bare {
                    self.look_up(&root, |root| takes(root, affix, removed), stems);
                }
                let is_first = removed.outer_suffix.is_none() && !affixes.complex_prefixes;
                if is_first && affix.cross_product && side.second_stage.contains(&affix.flag) {
                    self.remove_suffixes(
                        &root,
                        Removed {
                            outer_suffix: Some(affix),
                            ..removed
                        },
                        stems,
                    );
                }
            }
        }
    }
}

/// Whether a root takes its innermost affix and the prefix among `removed`. Either of the two may
/// bring the flag of the other.
fn takes(root: &Root, innermost: &Affix, removed: Removed<'_>) -> bool {
    let flag = Some(innermost.flag);
    let takes_prefix =
        |prefix: &Affix| root.has(Some(prefix.flag)) || innermost.continues_with(Some(prefix.flag));
    (root.has(flag)
        || removed
            .last_prefix()
            .is_some_and(|prefix| prefix.continues_with(flag)))
        && (removed.inner_prefix.is_some() || removed.outer_prefix.is_none_or(takes_prefix))
}

/// Returns the word with each `ss` kept or replaced by `ß`.
fn sharp_s_spellings(word: &str) -> Vec<String> {
    let mut parts = word.splitn(SHARP_S_MAX + 1, "ss");
    let first = vec![parts.next().unwrap_or_default().to_owned()];
    parts.fold(first, |heads, part| {
        heads
            .iter()
            .flat_map(|head| [format!("{head}ss{part}"), format!("{head}ß{part}")])
            .collect()
    })
}
