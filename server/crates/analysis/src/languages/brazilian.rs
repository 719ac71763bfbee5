//! The stemmer for Brazilian Portuguese.

use super::endings::{cut, cut_one, ends};

/// The lengths of the words that are stemmed.
const LENGTHS: std::ops::Range<usize> = 3..30;

/// Derivational suffixes and their replacements. They are removed only after the second syllable.
const DERIVATIONS: &[(&str, &str)] = &[
    ("amentos", ""),
    ("imentos", ""),
    ("amento", ""),
    ("imento", ""),
    ("adoras", ""),
    ("adores", ""),
    ("encias", "ente"),
    ("idades", ""),
    ("logias", "logias"),
    ("adora", ""),
    ("acoes", ""),
    ("encia", "ente"),
    ("idade", ""),
    ("ismos", ""),
    ("istas", ""),
    ("logia", "log"),
    ("mente", ""),
    ("acao", ""),
    ("ador", ""),
    ("avel", ""),
    ("ezas", ""),
    ("icas", ""),
    ("icos", ""),
    ("ismo", ""),
    ("ista", ""),
    ("ivas", ""),
    ("ivel", ""),
    ("ivos", ""),
    ("osas", ""),
    ("osos", ""),
    ("eza", ""),
    ("ica", ""),
    ("ico", ""),
    ("iva", ""),
    ("ivo", ""),
    ("osa", ""),
    ("oso", ""),
];

/// Verb suffixes, longest first.
const VERBS: &[&str] = &[
    "ariamos", "assemos", "eriamos", "essemos", "iriamos", "issemos", "aramos", "aremos", "arieis",
    "asseis", "avamos", "eramos", "eremos", "erieis", "esseis", "iramos", "iremos", "irieis",
    "isseis", "ardes", "areis", "ariam", "arias", "armos", "assem", "asses", "astes", "aveis",
    "erdes", "ereis", "eriam", "erias", "ermos", "essem", "esses", "estes", "iamos", "irdes",
    "ireis", "iriam", "irias", "irmos", "issem", "isses", "istes", "adas", "ados", "amos", "ando",
    "aram", "arao", "aras", "arei", "arem", "ares", "aria", "asse", "aste", "avam", "avas", "emos",
    "endo", "eram", "erao", "eras", "erei", "erem", "eres", "eria", "esse", "este", "idas", "idos",
    "ieis", "imos", "indo", "iram", "irao", "iras", "irei", "irem", "ires", "iria", "isse", "iste",
    "ada", "ado", "ais", "ara", "ear", "eis", "era", "iam", "ias", "ida", "ido", "am", "ar", "as",
    "ei", "em", "er", "es", "eu", "ia", "ir", "is", "iu", "ou",
];

/// Stems Brazilian Portuguese with an early form of the Snowball algorithm, for words without
/// accents.
pub(super) fn brazilian(word: &mut Vec<char>) {
    let is_mark = |letter: &char| matches!(letter, '!' | '"' | '\'' | ',' | '-' | '.' | ';' | '?');
    let from = usize::from(word.first().is_some_and(is_mark));
    let to = word.len() - usize::from(word.last().is_some_and(is_mark));
    let Some(inner) = word
        .get(from..to)
        .filter(|inner| LENGTHS.contains(&inner.len()))
    else {
        return;
    };
    *word = inner
        .iter()
        .collect::<String>()
        .to_lowercase()
        .chars()
        .map(without_mark)
        .collect();
    if word.iter().all(|letter| letter.is_alphabetic()) {
        cut_endings(word);
    }
}

/// Removes only the diacritics that are common in Brazilian Portuguese.
fn without_mark(letter: char) -> char {
    match letter {
        'á' | 'â' | 'ã' => 'a',
        'é' | 'ê' => 'e',
        'í' => 'i',
        'ó' | 'ô' | 'õ' => 'o',
        'ú' | 'ü' => 'u',
        'ç' => 'c',
        'ñ' => 'n',
        other => other,
    }
}

fn cut_endings(word: &mut Vec<char>) {
    let first = behind_syllable(word, 0);
    let second = behind_syllable(word, first);
    let verbs = verb_region(word);
    let region: Vec<char> = word.get(verbs..).unwrap_or_default().to_vec();

    let derivation = DERIVATIONS
        .iter()
        .find(|(ending, _)| word.len() >= second + ending.len() && ends(word, ending));
    let changed = if cut_one(word, &["amente"], first) {
        true
    } else if let Some((ending, instead)) = derivation {
        cut(word, ending.len());
        word.extend(instead.chars());
        true
    } else if ends(word, "eiras") && ends(&region, "iras") {
        cut(word, 2);
        true
    } else if ends(&region, "ira") {
        // Only `eira` is shortened.
        cut(word, usize::from(ends(word, "eira")));
        true
    } else {
        cut_one(word, VERBS, verbs)
    };
    if !changed {
        cut_one(word, &["os", "a", "i", "o"], verbs);
    }
    if ends(&region, "e") && ends(word, "e") {
        let silent =
            ends(&region, "gue") && ends(word, "gue") || ends(&region, "cie") && ends(word, "cie");
        cut(word, 1 + usize::from(silent));
    }
}

/// Returns the index just past the next vowel-consonant pair.
fn behind_syllable(word: &[char], from: usize) -> usize {
    let pairs = word.iter().zip(word.iter().skip(1)).enumerate().skip(from);
    pairs
        .filter(|(_, (one, next))| is_vowel(**one) && !is_vowel(**next))
        .map(|(at, _)| at + 2)
        .next()
        .unwrap_or(word.len())
}

/// Returns the start of the region in which a verb suffix may lie.
fn verb_region(word: &[char]) -> usize {
    let vowel_at = |at: usize| word.get(at).copied().is_some_and(is_vowel);
    let next = |vowel: bool| {
        (2..word.len())
            .find(|at| vowel_at(*at) == vowel)
            .map(|at| at + 1)
    };
    let region = match (vowel_at(0), vowel_at(1)) {
        (_, false) => next(true),
        (true, true) => next(false),
        (false, true) => None,
    };
    region.filter(|at| *at < word.len()).unwrap_or(3)
}

fn is_vowel(letter: char) -> bool {
    matches!(letter, 'a' | 'e' | 'i' | 'o' | 'u')
}

#[cfg(test)]
mod tests {
    use super::super::steps::assert_stems;
    use super::*;

    #[test]
    fn brazilian_words_lose_accents_and_suffixes() {
        assert_stems(
            brazilian,
            "importante important, está est, população popul, experiência experiente, experiências experiente, \
             responsabilidade responsabil, aproximadamente aproximad, iniciativa iniciat, revolução revoluca, \
             primeira primeir, mentira mentira, mentiras ment, vídeo vide, consegue conseg, segue segu, \
             superfície superfic, recentemente recent, isso iss, disponíveis disponiv, geologia geolog, \
             imunologias imunologias, Casa cas",
        );
    }

    #[test]
    fn other_tokens_only_lose_accents() {
        assert_stems(
            brazilian,
            "é é, já já, ação1 acao1, guarda-chuva guarda-chuva, -casa? cas, casa. cas, ?é? ?é?",
        );
    }
}
