//! Reads what the format of a workbook's cell says about its number: that it is a code, has a unit
//! or a label, or is a day or a duration.

use super::numbers::{self, CURRENCIES, DecimalMark};
use super::words;
use std::cmp::Ordering;

/// Spreadsheets allow 255 characters.
const BYTES_MAX: usize = 1 << 10;
/// What may stand between the digits of an amount.
const GROUP_MARKS: [char; 7] = [' ', '\u{a0}', '\u{202f}', '\'', '’', '.', ','];
/// The currencies that stand before a number, and have neither a sign nor a code of three letters.
const CURRENCY_WORDS: [&str; 7] = ["kr", "Fr", "SFr", "Rs", "Rp", "RM", "R"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Token {
    /// `0`, `#` or `?`.
    Digit(char),
    Literal(char),
    /// Any other sign with a meaning, such as the decimal point or the `h` of hours, in lower case.
    Code(char),
}

impl Token {
    fn is_digit(&self) -> bool {
        matches!(self, Token::Digit(_))
    }

    fn literal(&self) -> Option<char> {
        if let Token::Literal(letter) = self {
            Some(*letter)
        } else {
            None
        }
    }
}

/// What a format shows of a point in time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shows {
    /// A year, a month or a weekday.
    Calendar,
    /// Nothing but days, hours, minutes and seconds.
    Clock,
    Unknown,
}

/// What a format shows of a number beyond its digits and its sign.
#[derive(Default)]
pub(crate) struct Look {
    /// The number with the text around it, and with all its digits. `None` where the format only
    /// respells it, as `# ?/?` and `0,"k"` do.
    pub(crate) text: Option<String>,
    /// The currency, the unit or the percent sign.
    pub(crate) unit: Option<String>,
    /// Whether the text around it is anything else, so that the number alone may mean something
    /// else, as in `"v"0.00` and `0\%`.
    pub(crate) is_label: bool,
}

/// One section of a format.
pub(crate) struct CellFormat(Vec<Token>);

/// Whether a number meets a condition such as `<=9999`. What else stands in brackets, such as a
/// colour, is met by all.
fn meets(number: f64, condition: &str) -> bool {
    let limit = condition.trim_start_matches(['<', '>', '=']);
    let signs = &condition[..condition.len() - limit.len()];
    let order = limit
        .parse()
        .ok()
        .and_then(|limit: f64| number.partial_cmp(&limit));
    signs.is_empty()
        || order.is_some_and(|order| match order {
            Ordering::Less => signs.contains('<'),
            Ordering::Equal => signs.contains('='),
            Ordering::Greater => signs.contains('>'),
        })
}

impl CellFormat {
    /// Returns the first section whose condition the number meets.
    pub(crate) fn of(format: &str, number: f64) -> Self {
        Self::sections(format, number).swap_remove(0)
    }

    /// Returns the sections whose conditions the number meets, and the last in any case.
    fn sections(format: &str, number: f64) -> Vec<Self> {
        let mut sections = Vec::new();
        let mut tokens = Vec::new();
        let mut applies = true;
        let mut letters = if format.len() > BYTES_MAX || format == "General" {
            ""
        } else {
            format
        }
        .chars();
        while let Some(letter) = letters.next() {
            match letter {
                ';' if applies => sections.push(Self(std::mem::take(&mut tokens))),
                ';' => (tokens, applies) = (Vec::new(), true),
                '"' => tokens.extend(
                    letters
                        .by_ref()
                        .take_while(|letter| *letter != '"')
                        .map(Token::Literal),
                ),
                '\\' => tokens.extend(letters.next().map(Token::Literal)),
                // The next character only gives the width of a gap, or fills the cell.
                '_' | '*' => _ = letters.next(),
                '[' => {
                    let inside: String = letters
                        .by_ref()
                        .take_while(|letter| *letter != ']')
                        .collect();
                    let currency = inside.strip_prefix('$').unwrap_or_default();
                    tokens.extend(
                        currency
                            .chars()
                            .take_while(|letter| *letter != '-')
                            .map(Token::Literal),
                    );
                    applies &= meets(number, &inside);
                }
                'G' | 'g'
                    if letters
                        .as_str()
                        .get(..6)
                        .is_some_and(|rest| rest.eq_ignore_ascii_case("eneral")) =>
                {
                    _ = letters.nth(5);
                    tokens.push(Token::Digit('#'));
                }
                '0' | '#' | '?' => tokens.push(Token::Digit(letter)),
                _ if letter.is_ascii_alphabetic() || ".,%/@".contains(letter) => {
                    tokens.push(Token::Code(letter.to_ascii_lowercase()))
                }
                _ => tokens.push(Token::Literal(letter)),
            }
        }
        sections.push(Self(tokens));
        sections
    }

    /// Returns a whole number as it is shown, if the format adds digits to it or puts signs between
    /// them, as `00000` and `###-####` do.
    pub(crate) fn code(&self, number: f64) -> Option<String> {
        let tokens = &self.0;
        let first = tokens.iter().position(Token::is_digit)?;
        let last = tokens.iter().rposition(Token::is_digit)?;
        let width = tokens
            .iter()
            .skip_while(|token| **token != Token::Digit('0'))
            .filter(|token| token.is_digit())
            .count();
        let is_code = width > 1
            || tokens[..first]
                .iter()
                .filter_map(Token::literal)
                .any(|letter| letter.is_ascii_digit())
            || tokens[first..last]
                .iter()
                .filter_map(Token::literal)
                .any(|letter| !GROUP_MARKS.contains(&letter));
        let is_whole = number.fract() == 0.0 && (0.0..1e18).contains(&number);
        if !is_code || !is_whole || tokens.iter().any(|token| matches!(token, Token::Code(_))) {
            return None;
        }
        let digits = format!("{:0width$}", number as u64);
        let mut digits = digits.chars().rev();
        let mut reversed = Vec::new();
        for (at, token) in tokens.iter().enumerate().rev() {
            match token.literal() {
                Some(letter) => reversed.push(letter),
                None if at == first => reversed.extend(digits.by_ref()),
                None => reversed.extend(digits.next()),
            }
        }
        Some(
            reversed
                .into_iter()
                .rev()
                .collect::<String>()
                .trim()
                .to_owned(),
        )
    }

    /// Returns a number as it is shown, if the format is like `00.00` and hides none of its digits.
    pub(crate) fn dotted_code(&self, number: f64) -> Option<String> {
        let point = self.0.iter().position(|token| *token == Token::Code('.'))?;
        let width = self.0.len();
        let decimals = self.0.len() - point - 1;
        let zeros = self
            .0
            .iter()
            .filter(|token| **token == Token::Digit('0'))
            .count();
        let is_code =
            point > 1 && decimals > 0 && zeros + 1 == width && (0.0..1e15).contains(&number);
        is_code
            .then(|| format!("{number:0width$.decimals$}"))
            .filter(|code| code.parse::<f64>() == Ok(number))
    }

    /// Returns `None` for a format that has nothing but digits, their marks and the sign of the
    /// number.
    pub(crate) fn look(format: &str, number: f64) -> Option<Look> {
        let mut sections = Self::sections(format, number);
        let has_conditions = ["[<", "[>", "[="]
            .iter()
            .any(|start| format.contains(start));
        let position = match sections.len() {
            _ if has_conditions => 0,
            2.. if number < 0.0 => 1,
            // The dash that accountants show for zero says nothing new.
            3.. if number == 0.0 && !sections[0].0.iter().any(Token::is_digit) => 2,
            _ => 0,
        };
        // Words that only negative numbers have stand for their sign, as in `0" Dr";0" Cr"`.
        let words_of = |section: &Self| -> String {
            section
                .0
                .iter()
                .filter_map(Token::literal)
                .filter(|letter| letter.is_alphabetic())
                .collect()
        };
        let is_sign_in_words = position == 1
            && !words_of(&sections[1]).is_empty()
            && words_of(&sections[1]) != words_of(&sections[0]);
        let section = sections.swap_remove(position);
        let tokens = &section.0;
        let start = tokens
            .iter()
            .position(Token::is_digit)
            .unwrap_or(tokens.len());
        let end = tokens
            .iter()
            .rposition(Token::is_digit)
            .map_or(start, |last| last + 1);
        let is_usual = |token: &Token| match token {
            Token::Digit(_) => true,
            Token::Code(code) => ".,e".contains(*code),
            Token::Literal(letter) => {
                GROUP_MARKS.contains(letter)
                    || ("+-".contains(*letter) && tokens.contains(&Token::Code('e')))
            }
        };
        let is_other_code =
            |token: &Token| matches!(token, Token::Code(code) if !".,%e".contains(*code));
        if tokens.iter().any(is_other_code)
            || tokens[end..].contains(&Token::Code(','))
            || !tokens[start..end].iter().all(is_usual)
        {
            return (!tokens.contains(&Token::Code('@'))).then(Look::default);
        }
        let text_of = |tokens: &[Token]| -> String {
            tokens
                .iter()
                .filter_map(|token| {
                    if *token == Token::Code('%') {
                        Some('%')
                    } else {
                        token.literal()
                    }
                })
                .collect()
        };
        let before = text_of(&tokens[..start]);
        let after = text_of(&tokens[end..]);
        let has_own_sign = number < 0.0
            && (position == 1 || has_conditions)
            && [&before, &after]
                .iter()
                .any(|text| text.contains(['-', '−', '(']));
        let is_filler = |letter: char| {
            GROUP_MARKS.contains(&letter)
                || letter == '+'
                || (has_own_sign && "()-−".contains(letter))
        };
        let [prefix, suffix] = [&before, &after].map(|text| text.replace(is_filler, ""));
        if prefix.is_empty() && suffix.is_empty() {
            return None;
        }
        let unit = [prefix.as_str(), suffix.as_str()].concat();
        let is_percent = tokens.contains(&Token::Code('%'));
        let is_currency = prefix.contains(CURRENCIES)
            || format.contains("[$")
            || CURRENCY_WORDS.contains(&prefix.as_str());
        let is_label = start == end
            || (unit.contains('%') && !is_percent)
            || unit.contains(|letter: char| letter.is_ascii_digit() || "()-−<>~*".contains(letter))
            || !(prefix.is_empty() || is_currency || words::are_units(&[prefix.as_str()]));
        let digits = if start == end {
            Some(String::new())
        } else {
            section.digits(number.abs(), is_percent)
        };
        let shows_sign = has_own_sign || is_sign_in_words || (is_label && position == 1);
        let sign = if number < 0.0 && !shows_sign { "-" } else { "" };
        let text = digits.map(|digits| format!("{sign}{before}{digits}{after}").trim().to_owned());
        Some(Look {
            text,
            unit: Some(unit),
            is_label,
        })
    }

    /// Writes a number with at least the decimals that the format asks for.
    fn digits(&self, number: f64, is_percent: bool) -> Option<String> {
        let written = format!("{number}e{}", if is_percent { 2 } else { 0 });
        let digits = numbers::read(&written, DecimalMark::Point)?
            .json
            .into_owned();
        let fraction = self
            .0
            .iter()
            .skip_while(|token| **token != Token::Code('.'))
            .skip(1);
        let places = fraction
            .take_while(|token| **token == Token::Digit('0'))
            .count();
        let (whole, decimals) = digits.split_once('.').unwrap_or((digits.as_str(), ""));
        Some(
            format!("{whole}.{decimals:0<places$}")
                .trim_end_matches('.')
                .to_owned(),
        )
    }

    pub(crate) fn shows(&self) -> Shows {
        let codes: String = self
            .0
            .iter()
            .filter_map(|token| {
                if let Token::Code(code) = token {
                    Some(*code)
                } else {
                    None
                }
            })
            .collect();
        // Beside hours or seconds, `m` stands for minutes.
        let has_month =
            codes.contains("mmm") || (codes.contains('m') && !codes.contains(['h', 's']));
        if has_month || codes.contains('y') || codes.contains("ddd") {
            Shows::Calendar
        } else if codes.contains(['d', 'h', 's']) {
            Shows::Clock
        } else {
            Shows::Unknown
        }
    }
}
