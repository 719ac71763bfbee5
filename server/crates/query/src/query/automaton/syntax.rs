//! Parses Lucene's syntax of regular expressions.

use super::RegexpOptions;
use super::expression::{Expression, Ranges, cases_of, negated};
use tandem_common::{Error, Result};

/// How deep groups and operators may nest, which bounds recursion.
const DEPTH_MAX: usize = 100;

/// The optional operators that are enabled, with the bits of `flags_value`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RegexpFlags(pub(crate) i64);

const INTERSECTION: i64 = 0x1;
const EMPTY: i64 = 0x4;
const ANYSTRING: i64 = 0x8;
const AUTOMATON: i64 = 0x10;
const INTERVAL: i64 = 0x20;
const COMPLEMENT: i64 = 0x1_0000;

impl RegexpFlags {
    /// Since Lucene 10 this does not include the complement.
    pub(crate) const ALL: RegexpFlags = RegexpFlags(0xFF);

    /// Parses names such as `INTERVAL|EMPTY`.
    ///
    /// # Errors
    /// An unknown name.
    pub(crate) fn parse(names: &str) -> Result<Self> {
        let mut bits = if names.is_empty() { Self::ALL.0 } else { 0 };
        for name in names.split('|') {
            bits |= match name.to_uppercase().as_str() {
                "ALL" => Self::ALL.0,
                "NONE" | "" => 0,
                "INTERSECTION" => INTERSECTION,
                "COMPLEMENT" => COMPLEMENT,
                "EMPTY" => EMPTY,
                "ANYSTRING" => ANYSTRING,
                "INTERVAL" => INTERVAL,
                _ => {
                    return Err(Error::illegal_argument(format!(
                        "Unknown regexp flag [{name}]"
                    )));
                }
            };
        }
        Ok(RegexpFlags(bits))
    }
}

impl Expression {
    pub(in crate::query) fn regexp(pattern: &str, options: RegexpOptions) -> Result<Expression> {
        if pattern.is_empty() {
            return Ok(Expression::Sequence(Vec::new()));
        }
        let mut parser = Parser {
            pattern,
            rest: pattern,
            options,
        };
        let expression = parser.alternatives(0)?;
        if parser.rest.is_empty() {
            Ok(expression)
        } else {
            Err(parser.error("end-of-string expected"))
        }
    }
}

struct Parser<'p> {
    pattern: &'p str,
    rest: &'p str,
    options: RegexpOptions,
}

impl<'p> Parser<'p> {
    fn error(&self, what: &str) -> Error {
        let position = self.pattern.encode_utf16().count() - self.rest.encode_utf16().count();
        Error::illegal_argument(format!("{what} at position {position}"))
    }

    fn check_depth(&self, depth: usize) -> Result<()> {
        if depth > DEPTH_MAX {
            Err(self.error(&format!("more than {DEPTH_MAX} nested operators")))
        } else {
            Ok(())
        }
    }

    fn allows(&self, flag: i64) -> bool {
        self.options.flags.0 & flag != 0
    }

    fn take(&mut self, letter: char) -> bool {
        self.rest
            .strip_prefix(letter)
            .map(|rest| self.rest = rest)
            .is_some()
    }

    fn require(&mut self, letter: char) -> Result<()> {
        if self.take(letter) {
            Ok(())
        } else {
            Err(self.error(&format!("expected '{letter}'")))
        }
    }

    fn take_until(&mut self, ends: fn(char) -> bool) -> &'p str {
        let (taken, rest) = self
            .rest
            .split_at(self.rest.find(ends).unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }

    /// Reads a character, which may be escaped.
    fn letter(&mut self) -> Result<char> {
        self.take('\\');
        let letter = self
            .rest
            .chars()
            .next()
            .ok_or_else(|| Error::illegal_argument("unexpected end-of-string"))?;
        self.take(letter);
        Ok(letter)
    }

    /// Reads up to the end of a group. Juxtaposition binds tighter than `&`, and that tighter than
    /// `|`.
    fn alternatives(&mut self, depth: usize) -> Result<Expression> {
        let joined = |parts: &mut Vec<Expression>, join: fn(Vec<Expression>) -> Expression| {
            if parts.len() == 1 {
                parts.remove(0)
            } else {
                join(std::mem::take(parts))
            }
        };
        let mut union = Vec::new();
        let mut intersection = Vec::new();
        let mut sequence = Vec::new();
        loop {
            let operand = self.operand(depth)?;
            sequence.push(self.repeated(operand)?);
            let ends_alternative = self.rest.is_empty() || self.rest.starts_with([')', '|']);
            if ends_alternative || (self.allows(INTERSECTION) && self.take('&')) {
                intersection.push(joined(&mut sequence, Expression::Sequence));
            }
            if ends_alternative {
                union.push(joined(&mut intersection, |all| {
                    Expression::Union(all.into_iter().map(Expression::complement).collect())
                        .complement()
                }));
                if !self.take('|') {
                    return Ok(joined(&mut union, Expression::Union));
                }
            }
        }
    }

    fn repeated(&mut self, mut operand: Expression) -> Result<Expression> {
        loop {
            self.check_depth(operand.depth())?;
            let (least, most) = match "?*+{".chars().find(|operator| self.take(*operator)) {
                None => return Ok(operand),
                Some('?') => (0, Some(1)),
                Some('*') => (0, None),
                Some('+') => (1, None),
                Some(_) => self.counts()?,
            };
            operand = Expression::Repeat(Box::new(operand), least, most);
        }
    }

    fn counts(&mut self) -> Result<(u32, Option<u32>)> {
        let least = self
            .count()?
            .ok_or_else(|| self.error("integer expected"))?;
        let most = if self.take(',') {
            self.count()?
        } else {
            Some(least)
        };
        self.require('}')?;
        match most {
            Some(most) if most < least => Err(Error::illegal_argument(format!(
                "invalid repetition range(out of order): {least}..{most}"
            ))),
            _ => Ok((least, most)),
        }
    }

    fn count(&mut self) -> Result<Option<u32>> {
        match self.take_until(|letter| !letter.is_ascii_digit()) {
            "" => Ok(None),
            digits => integer(digits)
                .map(Some)
                .ok_or_else(|| Error::NumberFormat {
                    input: digits.to_owned(),
                }),
        }
    }

    fn operand(&mut self, depth: usize) -> Result<Expression> {
        self.check_depth(depth)?;
        if let Some(ranges) = self.named_class()? {
            return Ok(Expression::Class(ranges));
        }
        let is_escaped = self.rest.starts_with('\\');
        let case_insensitive = self.options.case_insensitive;
        Ok(match self.letter()? {
            letter if is_escaped => Expression::Class(cases_of(letter, case_insensitive)),
            '.' => Expression::any_letter(),
            '[' => Expression::Class(self.class()?),
            '(' if self.take(')') => Expression::Sequence(Vec::new()),
            '(' => self
                .alternatives(depth + 1)
                .and_then(|group| self.require(')').map(|()| group))?,
            '"' => {
                let text = self.take_until(|letter| letter == '"');
                self.require('"')?;
                Expression::Sequence(
                    text.chars()
                        .map(|letter| Expression::Class(cases_of(letter, case_insensitive)))
                        .collect(),
                )
            }
            '~' if self.allows(COMPLEMENT) => self.operand(depth + 1)?.complement(),
            '#' if self.allows(EMPTY) => Expression::Union(Vec::new()),
            '@' if self.allows(ANYSTRING) => Expression::any_text(),
            '<' if self.allows(INTERVAL | AUTOMATON) => self.interval()?,
            letter => Expression::Class(cases_of(letter, case_insensitive)),
        })
    }

    /// Reads `\d`, `\s`, `\w` or one of their negations.
    fn named_class(&mut self) -> Result<Option<Ranges>> {
        let name = self
            .rest
            .strip_prefix('\\')
            .and_then(|rest| rest.chars().next());
        let Some(name) = name.filter(char::is_ascii_alphabetic) else {
            return Ok(None);
        };
        let ranges: &[(char, char)] = match self.letter()?.to_ascii_lowercase() {
            'd' => &[('0', '9')],
            's' => &[('\t', '\n'), ('\r', '\r'), (' ', ' ')],
            'w' => &[('0', '9'), ('A', 'Z'), ('_', '_'), ('a', 'z')],
            _ => {
                return Err(Error::illegal_argument(format!(
                    "invalid character class \\{}",
                    u32::from(name)
                )));
            }
        };
        let ranges = ranges
            .iter()
            .map(|(low, high)| (u32::from(*low), u32::from(*high)))
            .collect();
        Ok(Some(if name.is_ascii_uppercase() {
            negated(ranges)
        } else {
            ranges
        }))
    }

    fn class(&mut self) -> Result<Ranges> {
        let is_negated = self.take('^');
        let mut ranges = Vec::new();
        while ranges.is_empty() || !(self.rest.is_empty() || self.rest.starts_with(']')) {
            if let Some(named) = self.named_class()? {
                ranges.extend(named);
                continue;
            }
            let first = self.letter()?;
            if !self.take('-') {
                ranges.extend(cases_of(first, self.options.case_insensitive));
                continue;
            }
            // As in Lucene, a range is always case-sensitive.
            let low = u32::from(first);
            let high = u32::from(self.letter()?);
            if low > high {
                return Err(Error::illegal_argument(format!(
                    "invalid range: from ({low}) cannot be > to ({high})"
                )));
            }
            ranges.push((low, high));
        }
        self.require(']')?;
        Ok(if is_negated { negated(ranges) } else { ranges })
    }

    /// Reads the rest of `<1-100>`.
    fn interval(&mut self) -> Result<Expression> {
        let text = self.take_until(|letter| letter == '>');
        let bounds = if self.allows(INTERVAL) {
            text.split_once('-')
        } else {
            None
        };
        let numbers = bounds.and_then(|(first, second)| {
            let one = u64::from(integer(first)?);
            let other = u64::from(integer(second)?);
            Some(Expression::numbers(
                one.min(other),
                one.max(other),
                (first.len() == second.len()).then_some(first.len()),
            ))
        });
        let numbers = numbers.ok_or_else(|| match bounds {
            None if self.allows(AUTOMATON) => {
                Error::illegal_argument(format!("'{text}' not found"))
            }
            _ => self.error("interval syntax error"),
        });
        self.require('>').and(numbers)
    }
}

fn integer(digits: &str) -> Option<u32> {
    u32::try_from(digits.parse::<i32>().ok()?).ok()
}
