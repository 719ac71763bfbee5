//! `kuromoji_number` and `nori_number`: joins neighbouring numerals into one decimal number, such
//! as `三千2百` into `3200`.

use crate::chain::{End, Expander, ExpanderFactory, Queue};
use crate::token::Word;
use bigdecimal::BigDecimal;
use std::iter::Peekable;
use std::str::Chars;

/// The powers of ten that have a numeral.
const EXPONENTS: [i64; 8] = [1, 2, 3, 4, 8, 12, 16, 20];
/// A longer row of numerals is left as it is, because arithmetic is not linear in the digits.
const NUMBER_BYTES_MAX: usize = 4_096;

/// The numerals of a language.
#[derive(Clone, Copy, Debug)]
pub(super) struct Numerals {
    digits: &'static str,
    /// In the order of [`EXPONENTS`].
    powers: &'static str,
}

pub(super) const JAPANESE: Numerals = Numerals {
    digits: "〇一二三四五六七八九",
    powers: "十百千万億兆京垓",
};
pub(super) const KOREAN: Numerals = Numerals {
    digits: "영일이삼사오육칠팔구",
    powers: "십백천만억조경해",
};

type Letters<'t> = Peekable<Chars<'t>>;

/// Digits with several decimal points.
struct Malformed;

impl Numerals {
    fn digit(self, letter: char) -> Option<char> {
        let rows = ["0123456789", "０１２３４５６７８９", self.digits];
        rows.iter()
            .find_map(|row| {
                row.chars()
                    .zip('0'..='9')
                    .find(|(known, _)| *known == letter)
            })
            .map(|(_, digit)| digit)
    }

    fn exponent(self, letter: char) -> Option<i64> {
        self.powers
            .chars()
            .zip(EXPONENTS)
            .find(|(known, _)| *known == letter)
            .map(|(_, exponent)| exponent)
    }

    fn is_numeral(self, text: &str) -> bool {
        text.chars()
            .all(|letter| self.digit(letter).is_some() || self.exponent(letter).is_some())
    }

    fn normalized(self, text: &str) -> Option<String> {
        if text.len() > NUMBER_BYTES_MAX {
            return None;
        }
        let below_ten_thousand =
            |letters: &mut Letters<'_>| self.sum(letters, 1..=3, |letters| self.decimal(letters));
        let number = self
            .sum(&mut text.chars().peekable(), 4..=20, below_ten_thousand)
            .ok()??;
        Some(number.normalized().to_plain_string())
    }

    /// Adds up pairs of a factor and a power of ten, either of which may be missing.
    fn sum(
        self,
        letters: &mut Letters<'_>,
        exponents: std::ops::RangeInclusive<i64>,
        factor: impl Fn(&mut Letters<'_>) -> Result<Option<BigDecimal>, Malformed>,
    ) -> Result<Option<BigDecimal>, Malformed> {
        let mut sum: Option<BigDecimal> = None;
        loop {
            let factor = factor(letters)?;
            let exponent = letters
                .peek()
                .and_then(|letter| self.exponent(*letter))
                .filter(|exponent| exponents.contains(exponent));
            let power = exponent.map(|exponent| {
                letters.next();
                BigDecimal::new(1.into(), -exponent)
            });
            let Some(pair) = factor
                .into_iter()
                .chain(power)
                .reduce(|factor, power| factor * power)
            else {
                return Ok(sum);
            };
            sum = Some(sum.unwrap_or_default() + pair);
        }
    }

    fn decimal(self, letters: &mut Letters<'_>) -> Result<Option<BigDecimal>, Malformed> {
        let mut digits = String::new();
        while let Some(letter) =
            letters.next_if(|letter| is_separator(*letter) || self.digit(*letter).is_some())
        {
            digits.extend(if matches!(letter, '.' | '．') {
                Some('.')
            } else {
                self.digit(letter)
            });
        }
        if digits.is_empty() {
            Ok(None)
        } else {
            digits.parse().map(Some).map_err(|_| Malformed)
        }
    }
}

fn is_separator(letter: char) -> bool {
    matches!(letter, '.' | '．' | ',' | '，')
}

struct Joining {
    numerals: Numerals,
    row: Vec<Word>,
    /// How many more tokens lie under a compound. They are not joined.
    under_compound: usize,
}

impl ExpanderFactory for Numerals {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(Joining {
            numerals: *self,
            row: Vec::new(),
            under_compound: 0,
        })
    }
}

impl Joining {
    fn join(&mut self, out: &mut Queue) {
        if let (Some(first), Some(last)) = (self.row.first(), self.row.last()) {
            let text: String = self.row.iter().map(|word| word.text.as_str()).collect();
            out.push_back(Word {
                end: last.end,
                ..first.with_text(self.numerals.normalized(&text).unwrap_or(text))
            });
            self.row.clear();
        }
    }
}

impl Expander for Joining {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if self.under_compound > 0 {
            self.under_compound -= 1;
        } else if word.increment == 0 {
            self.under_compound = word.length.saturating_sub(1);
            let first_part = self.row.pop();
            self.join(out);
            out.extend(first_part);
        } else if self.row.is_empty() {
            if !word.keyword && self.numerals.is_numeral(&word.text) {
                return self.row.push(word);
            }
        } else if self.numerals.is_numeral(&word.text) || word.text.chars().all(is_separator) {
            return self.row.push(word);
        }
        self.join(out);
        out.push_back(word);
    }

    fn finish(&mut self, out: &mut Queue, _end: &mut End) {
        self.join(out);
    }
}
