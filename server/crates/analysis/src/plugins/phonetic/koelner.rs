//! `koelnerphonetik` and `haasephonetik`: the Cologne code of each spelling of a German name, with
//! `_` between them.

use crate::charset::{is_letter, is_punctuation};

/// The most codes of one token. They double with each variation, and grow with the square of the
/// words.
const CODES_MAX: usize = 256;

/// A variant of the encoding.
pub(super) struct Koelner {
    /// Upper-case letters, and another way to spell them.
    variations: &'static [(&'static str, &'static str)],
    /// The code of a vowel at the start.
    vowel: &'static str,
}

pub(super) const POSTEL: Koelner = Koelner {
    variations: &[
        ("AUN", "OWN"),
        ("OWN", "AUN"),
        ("RB", "RW"),
        ("RW", "RB"),
        ("WSK", "RSK"),
        ("RSK", "WSK"),
    ],
    vowel: "0",
};

/// `^` and `$` tie letters to the start and the end.
pub(super) const HAASE: Koelner = Koelner {
    variations: &[
        ("OWN", "AUN"),
        ("RB", "RW"),
        ("WSK", "RSK"),
        ("A$", "AR"),
        ("O$", "OW"),
        ("SCH", "CH"),
        ("GLI", "LI"),
        ("EAU$", "O"),
        ("^CH", "SCH"),
        ("AUX", "O"),
        ("EUX", "O"),
        ("ILLE", "I"),
    ],
    vowel: "9",
};

impl Koelner {
    pub(super) fn encode(&self, text: &str) -> String {
        let whole: String = text
            .chars()
            .filter(|letter| is_letter(*letter) || letter.is_numeric())
            .collect();
        let separates =
            |letter: char| letter.is_whitespace() || letter.is_control() || is_punctuation(letter);
        let words: Vec<&str> = text.trim_end_matches(separates).split(separates).collect();
        let count = words.len();
        let rows = (0..count)
            .flat_map(|first| (first + 1..=count).map(move |end| first..end))
            .filter(|row| row.len() < count);
        let names = std::iter::once(whole).chain(rows.map(|row| words[row].concat()));
        let spellings = names.flat_map(|name| self.spellings(&name)).take(CODES_MAX);
        spellings
            .map(|spelling| self.code(&spelling))
            .collect::<Vec<_>>()
            .join("_")
    }

    fn spellings(&self, name: &str) -> Vec<String> {
        let mut spellings = vec![String::new()];
        let mut at = 0;
        while let Some(rest) = name.get(at..).filter(|rest| !rest.is_empty()) {
            let find = |letters: &str| match (letters.strip_prefix('^'), letters.strip_suffix('$'))
            {
                (Some(first), _) => (at == 0 && rest.starts_with(first)).then_some(0),
                (_, Some(last)) => rest.strip_suffix(last).map(str::len),
                _ => rest.find(letters),
            };
            let found = self
                .variations
                .iter()
                .find_map(|(letters, other)| Some((find(letters)?, *letters, *other)));
            let found = if spellings.len() < CODES_MAX {
                found
            } else {
                None
            };
            let Some((position, letters, other)) = found else {
                return spellings
                    .into_iter()
                    .map(|spelling| spelling + rest)
                    .collect();
            };
            let before = &rest[..position];
            spellings = [letters, other]
                .iter()
                .flat_map(|way| {
                    spellings
                        .iter()
                        .map(move |start| format!("{start}{before}{way}"))
                })
                .collect();
            // OpenSearch counts `^` as a letter, and so loses the one after the match.
            at = name.ceil_char_boundary(at + position + letters.len());
        }
        spellings
    }

    fn code(&self, spelling: &str) -> String {
        let mut letters: Vec<char> = spelling
            .to_uppercase()
            .replace('Ä', "AE")
            .replace('Ö', "OE")
            .replace('Ü', "UE")
            .chars()
            .collect();
        letters.dedup();
        let mut code = String::new();
        for (at, letter) in letters.iter().enumerate() {
            let is_before = |set: &str| letters.get(at + 1).is_some_and(|next| set.contains(*next));
            let is_after = |set: &str| {
                letters[..at]
                    .last()
                    .is_some_and(|before| set.contains(*before))
            };
            let digits = match letter {
                'A' | 'E' | 'I' | 'J' | 'Y' | 'O' | 'U'
                    if at == 0 || (at == 1 && is_after("H")) =>
                {
                    self.vowel
                }
                'P' if is_before("H") => "3",
                'B' | 'P' => "1",
                'D' | 'T' if is_before("CSZ") => "8",
                'D' | 'T' => "2",
                'F' | 'V' | 'W' => "3",
                'C' if !code.ends_with('8')
                    && is_before(if at == 0 { "AHKLOQRUX" } else { "AHKOQUX" }) =>
                {
                    "4"
                }
                'G' | 'K' | 'Q' => "4",
                'X' if !is_after("CKQ") => "48",
                'L' => "5",
                'M' | 'N' => "6",
                'R' => "7",
                'C' | 'S' | 'X' | 'Z' => "8",
                _ => "",
            };
            for digit in digits.chars() {
                if !code.ends_with(digit) {
                    code.push(digit);
                }
            }
        }
        code
    }
}
