//! Reads what the number format of a workbook's cell says about its value: that it is a code, has a unit, or is a day or a duration.

use std::cmp::Ordering;

/// Spreadsheets allow 255 characters.
const BYTES_MAX: usize = 1 << 10;
/// What may stand between the digits of an amount.
const GROUP_MARKS: [char; 7] = [' ', '\u{a0}', '\u{202f}', '\'', '’', '.', ','];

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
        if let Token::Literal(letter) = self { Some(*letter) } else { None }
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

/// One section of a format.
pub(crate) struct CellFormat(Vec<Token>);

/// Whether a number meets a condition such as `<=9999`. What else stands in brackets, such as a colour, is met by all.
fn meets(number: f64, condition: &str) -> bool {
    let limit = condition.trim_start_matches(['<', '>', '=']);
    let signs = &condition[..condition.len() - limit.len()];
    let order = limit.parse().ok().and_then(|limit: f64| number.partial_cmp(&limit));
    signs.is_empty()
        || order.is_some_and(|order| match order {
            Ordering::Less => signs.contains('<'),
            Ordering::Equal => signs.contains('='),
            Ordering::Greater => signs.contains('>'),
        })
}

impl CellFormat {
    /// Returns the first section whose condition the number meets. Those for negative numbers and zero only repeat the first.
    pub(crate) fn of(format: &str, number: f64) -> Self {
        let (mut tokens, mut applies) = (Vec::new(), true);
        let mut letters = if format.len() > BYTES_MAX || format == "General" { "" } else { format }.chars();
        while let Some(letter) = letters.next() {
            match letter {
                ';' if applies => break,
                ';' => (tokens, applies) = (Vec::new(), true),
                '"' => tokens.extend(letters.by_ref().take_while(|letter| *letter != '"').map(Token::Literal)),
                '\\' => tokens.extend(letters.next().map(Token::Literal)),
                // The next character only gives the width of a gap, or fills the cell.
                '_' | '*' => _ = letters.next(),
                '[' => {
                    let inside: String = letters.by_ref().take_while(|letter| *letter != ']').collect();
                    let currency = inside.strip_prefix('$').unwrap_or_default();
                    tokens.extend(currency.chars().take_while(|letter| *letter != '-').map(Token::Literal));
                    applies &= meets(number, &inside);
                }
                '0' | '#' | '?' => tokens.push(Token::Digit(letter)),
                _ if letter.is_ascii_alphabetic() || ".,%/@".contains(letter) => tokens.push(Token::Code(letter.to_ascii_lowercase())),
                _ => tokens.push(Token::Literal(letter)),
            }
        }
        Self(tokens)
    }

    /// Returns a whole number as it is shown, if the format adds digits to it or puts signs between them, as `00000` and `###-####` do.
    pub(crate) fn code(&self, number: f64) -> Option<String> {
        let tokens = &self.0;
        let (first, last) = (tokens.iter().position(Token::is_digit)?, tokens.iter().rposition(Token::is_digit)?);
        let width = tokens.iter().skip_while(|token| **token != Token::Digit('0')).filter(|token| token.is_digit()).count();
        let is_code = width > 1
            || tokens[..first].iter().filter_map(Token::literal).any(|letter| letter.is_ascii_digit())
            || tokens[first..last].iter().filter_map(Token::literal).any(|letter| !GROUP_MARKS.contains(&letter));
        let is_whole = number.fract() == 0.0 && (0.0..1e18).contains(&number);
        if !is_code || !is_whole || tokens.iter().any(|token| matches!(token, Token::Code(_))) {
            return None;
        }
        let digits = format!("{:0width$}", number as u64);
        let (mut digits, mut reversed) = (digits.chars().rev(), Vec::new());
        for (at, token) in tokens.iter().enumerate().rev() {
            match token.literal() {
                Some(letter) => reversed.push(letter),
                None if at == first => reversed.extend(digits.by_ref()),
                None => reversed.extend(digits.next()),
            }
        }
        Some(reversed.into_iter().rev().collect::<String>().trim().to_owned())
    }

    /// Returns a number as it is shown, if the format is like `00.00` and hides none of its digits.
    pub(crate) fn dotted_code(&self, number: f64) -> Option<String> {
        let point = self.0.iter().position(|token| *token == Token::Code('.'))?;
        let (width, decimals) = (self.0.len(), self.0.len() - point - 1);
        let zeros = self.0.iter().filter(|token| **token == Token::Digit('0')).count();
        let is_code = point > 1 && decimals > 0 && zeros + 1 == width && (0.0..1e15).contains(&number);
        is_code.then(|| format!("{number:0width$.decimals$}")).filter(|code| code.parse::<f64>() == Ok(number))
    }

    /// Returns the currency or the unit beside the number. The `k` of `0,"k"` is none: it stands for the digits that the comma hides.
    pub(crate) fn unit(&self) -> Option<String> {
        let is_scaled = self.0.iter().rev().take_while(|token| !token.is_digit()).any(|token| *token == Token::Code(','));
        let letters = self.0.iter().filter_map(Token::literal).filter(|letter| !GROUP_MARKS.contains(letter) && !"()+-".contains(*letter));
        Some(letters.collect::<String>()).filter(|unit| !unit.is_empty() && !is_scaled)
    }

    pub(crate) fn shows(&self) -> Shows {
        let codes: String = self.0.iter().filter_map(|token| if let Token::Code(code) = token { Some(*code) } else { None }).collect();
        // Beside hours or seconds, `m` stands for minutes.
        let has_month = codes.contains("mmm") || (codes.contains('m') && !codes.contains(['h', 's']));
        if has_month || codes.contains('y') || codes.contains("ddd") {
            Shows::Calendar
        } else if codes.contains(['d', 'h', 's']) {
            Shows::Clock
        } else {
            Shows::Unknown
        }
    }
}
