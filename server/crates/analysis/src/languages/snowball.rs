//! The Snowball stemmers, by their Java class names.
//!
//! OpenSearch has the algorithms from before Snowball 3. Where that release changed them, the older
//! ones in `rust_stemmers` are closer, and the remaining differences are patched here.

use super::miscellaneous;
use super::stemmers::Stemmer;
use rust_stemmers::Algorithm as Older;
use waken_snowball::Algorithm;

/// Returns the stemmer with a class name, whose first letter may be lowercase.
pub(super) fn class(name: &str) -> Option<Stemmer> {
    let mut name = name.to_owned();
    name.get_mut(..1)?.make_ascii_lowercase();
    Some(Stemmer::Snowball(match name.as_str() {
        "english" => return Some(Stemmer::Suffix(english)),
        "french" => return Some(Stemmer::Text(french)),
        "german" | "german2" => return Some(Stemmer::Text(german)),
        "norwegian" => return Some(Stemmer::Text(|word| older(Older::Norwegian, word))),
        "spanish" => return Some(Stemmer::Text(|word| older(Older::Spanish, word))),
        "swedish" => return Some(Stemmer::Letters(miscellaneous::swedish)),
        "turkish" => return Some(Stemmer::Text(|word| older(Older::Turkish, word))),
        "arabic" => Algorithm::Arabic,
        "armenian" => Algorithm::Armenian,
        "basque" => Algorithm::Basque,
        "catalan" => Algorithm::Catalan,
        "danish" => Algorithm::Danish,
        "dutch" => Algorithm::DutchPorter,
        "estonian" => Algorithm::Estonian,
        "finnish" => Algorithm::Finnish,
        "greek" => Algorithm::Greek,
        "hindi" => Algorithm::Hindi,
        "hungarian" => Algorithm::Hungarian,
        "indonesian" => Algorithm::Indonesian,
        "irish" => Algorithm::Irish,
        "italian" => Algorithm::Italian,
        "lithuanian" => Algorithm::Lithuanian,
        "nepali" => Algorithm::Nepali,
        "porter" => Algorithm::Porter,
        "portuguese" => Algorithm::Portuguese,
        "romanian" => Algorithm::Romanian,
        "russian" => Algorithm::Russian,
        "serbian" => Algorithm::Serbian,
        "tamil" => Algorithm::Tamil,
        "yiddish" => Algorithm::Yiddish,
        _ => return None,
    }))
}

fn older(algorithm: Older, word: &mut String) {
    *word = rust_stemmers::Stemmer::create(algorithm)
        .stem(word)
        .into_owned();
}

/// English. A short word like `adding` keeps its doubled letter.
fn english(word: &mut String) {
    let doubled = ["add", "egg", "off"]
        .into_iter()
        .find(|start| word.len() > start.len() && word.starts_with(start));
    older(Older::English, word);
    if let Some(whole) = doubled.filter(|whole| {
        whole
            .strip_prefix(word.as_str())
            .is_some_and(|last| last.len() == 1)
    }) {
        whole.clone_into(word);
    }
}

/// French. Only the newer algorithm handles vowels with a diaeresis.
pub(super) fn french(word: &mut String) {
    if word.contains(['ë', 'ï']) {
        *word = waken_snowball::stem(Algorithm::French, word).into_owned();
    } else {
        older(Older::French, word);
    }
}

/// German. A two-letter spelling of an umlaut counts as the umlaut, and "system" keeps its ending.
fn german(word: &mut String) {
    let is_vowel =
        |letter: char| matches!(letter, 'a' | 'e' | 'i' | 'o' | 'u' | 'y' | 'ä' | 'ö' | 'ü');
    let mut umlauts = String::with_capacity(word.len());
    let mut letters = word.chars().peekable();
    let mut before = ' ';
    while let Some(letter) = letters.next() {
        let umlaut = match letter {
            'a' => Some('ä'),
            'o' => Some('ö'),
            'u' if before != 'q' && !is_vowel(before) => Some('ü'),
            _ => None,
        };
        let is_umlaut = umlaut.is_some() && letters.next_if_eq(&'e').is_some();
        let umlaut = if is_umlaut { umlaut } else { None };
        before = if umlaut.is_some() { 'e' } else { letter };
        umlauts.push(umlaut.unwrap_or(letter));
    }
    *word = umlauts;
    if word.ends_with("system") {
        *word = word
            .replace('ä', "a")
            .replace('ö', "o")
            .replace('ü', "u")
            .replace('ß', "ss");
    } else {
        older(Older::German, word);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::WordFilter as _;
    use crate::token::Word;

    #[test]
    fn words_have_the_stems_that_opensearch_gives_them() {
        let table = [
            (
                "English",
                "adding add, added add, offings off, ad ad, organization organ, technologists technologist, evening even, universal univers",
            ),
            (
                "French",
                "française français, genoux genoux, mauvais mauv, laïcité laïqu, prosaïque prosa, canoë cano",
            ),
            (
                "German",
                "zuerst zurst, individuen individun, bauer bau, quelle quell, aerosols arosol, zeitsystem zeitsystem, größen gross, findet findet",
            ),
            ("German2", "liebeshändeln liebeshandeln"),
            ("Norwegian", "masters mast, uttrykkene uttrykk"),
            ("Porter", "technology technologi, us u"),
            ("Spanish", "educacion educacion"),
            ("Swedish", "företagets företaget, misströsta misströs"),
            ("Turkish", "paris'in paris', kitaplarımızdan kitap"),
        ];
        for (name, words) in table {
            let stemmer = class(name).unwrap();
            for (text, stem) in words.split(", ").filter_map(|pair| pair.split_once(' ')) {
                let mut word = Word {
                    text: text.to_owned(),
                    ..Word::default()
                };
                stemmer.apply(&mut word);
                assert_eq!(word.text, stem, "{name}: {text}");
            }
        }
        assert!(
            ["Kp", "Lovins", "GERMAN", ""]
                .iter()
                .all(|name| class(name).is_none())
        );
    }
}
