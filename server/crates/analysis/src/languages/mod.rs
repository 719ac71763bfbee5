//! Language analyzers, stemmers and stop words.
//!
//! *What it is*: a catalogue of languages and one of stemmers. · *Types to know*: `Stemmer`,
//! [`analyzer`]. · **Invariants**: everything here is data or a pure function of a word; a stemmer
//! skips tokens that are marked as keywords, and never returns an empty word. · *How it fails*: an
//! unknown stemmer is an error when the index is created. · *How it is tested*: tables of words
//! beside the code, with OpenSearch's stems.

mod analyzers;
mod arabic;
mod brazilian;
mod endings;
mod german;
mod greek;
mod indic;
mod krovetz;
mod kstem;
mod light;
mod light_romance;
mod minimal;
mod miscellaneous;
mod nordic;
mod porter;
mod rslp;
mod snowball;
mod stemmers;
mod steps;
mod stop;

pub(crate) use analyzers::{analyzer, snowball_filters};
pub(crate) use stemmers::filter;
pub(crate) use stop::{has_stop_words, is_plugin_list, stop_words};

use super::filters::letters::Elision;
use std::sync::Arc;

/// The elided articles of French.
const FRENCH_ARTICLES: &[&str] = &[
    "l", "m", "t", "qu", "n", "s", "j", "d", "c", "jusqu", "quoiqu", "lorsqu", "puisqu",
];
/// The elided articles of Catalan.
const CATALAN_ARTICLES: &[&str] = &["d", "l", "m", "n", "s", "t"];
/// The elided articles of Irish.
const IRISH_ARTICLES: &[&str] = &["d", "m", "b"];
/// The elided articles of Italian.
const ITALIAN_ARTICLES: &[&str] = &[
    "c", "l", "all", "dall", "dell", "nell", "sull", "coll", "pell", "gl", "agl", "dagl", "degl",
    "negl", "sugl", "un", "m", "t", "s", "v", "d",
];

fn elision(articles: &[&str]) -> Elision {
    Elision {
        articles: Arc::new(
            articles
                .iter()
                .map(|article| (*article).to_owned())
                .collect(),
        ),
        ignore_case: true,
    }
}

/// The default `elision` filter.
pub(crate) fn french_elision() -> Elision {
    elision(FRENCH_ARTICLES)
}
