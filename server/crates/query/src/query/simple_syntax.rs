//! The lenient syntax of `simple_query_string`:
//! `quick + (brown | fox) -dog "lazy cat"~2 wor* fuzy~1`.
//!
//! Invalid syntax is ignored or read as terms. Operators are left-associative: a change of operator
//! groups everything before it.

use tandem_common::{Error, Result, budget};

/// How deep parentheses may nest, which bounds recursion.
const DEPTH_MAX: usize = 50;

/// How deep the resulting query may nest. Each change of operator adds a level.
const LEVELS_MAX: usize = 250;

/// The maximum edit distance of a fuzzy term.
const EDITS_MAX: u32 = 2;

/// `flags`: the enabled operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Flags(pub(super) i64);

impl Flags {
    pub(super) const ALL: Flags = Flags(-1);
    const NAMES: [(&'static str, i64); 13] = [
        ("ALL", -1),
        ("NONE", 0),
        ("AND", 1),
        ("NOT", 2),
        ("OR", 4),
        ("PREFIX", 8),
        ("PHRASE", 16),
        ("PRECEDENCE", 32),
        ("ESCAPE", 64),
        ("WHITESPACE", 128),
        ("FUZZY", 256),
        ("NEAR", 512),
        ("SLOP", 512),
    ];
    const AND: i64 = 1;
    const NOT: i64 = 2;
    const OR: i64 = 4;
    const PREFIX: i64 = 8;
    const PHRASE: i64 = 16;
    const PRECEDENCE: i64 = 32;
    const ESCAPE: i64 = 64;
    const WHITESPACE: i64 = 128;
    const FUZZY: i64 = 256;
    const NEAR: i64 = 512;

    /// Parses `AND|OR|PREFIX`. The error is the unknown name.
    pub(super) fn parse(text: &str) -> Result<Flags, String> {
        if text.is_empty() {
            return Ok(Self::ALL);
        }
        let mut flags = 0;
        for name in text.split('|') {
            let name = name.to_uppercase();
            match Self::NAMES.iter().find(|(known, _)| *known == name) {
                Some((_, whole @ (-1 | 0))) => return Ok(Flags(*whole)),
                Some((_, bit)) => flags |= bit,
                None => return Err(name),
            }
        }
        Ok(Flags(flags))
    }

    fn has(self, bit: i64) -> bool {
        self.0 & bit != 0
    }
}

/// How parts are joined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Join {
    All,
    Any,
}

/// A leaf of the query.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Token {
    /// Terms that are analyzed together.
    Words(String),
    /// `wor*`
    Prefix(String),
    /// `word~1`
    Fuzzy(String, u8),
    /// `"…"~slop`
    Phrase(String, u32),
}

/// The tree of leaf queries and operators.
#[derive(Debug)]
pub(super) enum Part<L> {
    Leaf(L),
    /// A negation.
    Not(Box<Part<L>>),
    /// The parts, each with its operator, and the nesting depth of the group.
    Group(Vec<(Join, Part<L>)>, usize),
}

impl<L> Part<L> {
    fn levels(&self) -> usize {
        match self {
            Part::Leaf(_) => 0,
            Part::Not(inner) => inner.levels() + 1,
            Part::Group(_, levels) => *levels,
        }
    }
}

/// Builds the query for a token. Returns `None` for a token without terms, which is then ignored.
type MakeLeaf<'m, L> = &'m dyn Fn(Token) -> Result<Option<L>>;

/// Parses a text. Returns `None` if it has no terms.
///
/// # Errors
/// Parentheses or operators nest too deep, a group has more than `clauses_max` parts, or `leaf`
/// fails.
pub(super) fn parse_simple<L>(
    text: &str,
    flags: Flags,
    usual: Join,
    clauses_max: usize,
    leaf: MakeLeaf<'_, L>,
) -> Result<Option<Part<L>>> {
    budget::reserve(text.len() * (size_of::<char>() + size_of::<Option<usize>>()));
    let letters: Vec<char> = text.chars().collect();
    let closing = closing(&letters, flags);
    let reader = Reader {
        letters: &letters,
        closing: &closing,
        flags,
        usual,
        clauses_max,
        leaf,
    };
    reader.read(0, letters.len(), 0)
}

/// Returns the index of the matching closing parenthesis for each opening one.
fn closing(letters: &[char], flags: Flags) -> Vec<Option<usize>> {
    let mut found = vec![None; letters.len()];
    let mut open = Vec::new();
    let mut escaped = false;
    for (at, letter) in letters.iter().enumerate() {
        budget::tick();
        match letter {
            '\\' if !escaped && flags.has(Flags::ESCAPE) => {
                escaped = true;
                continue;
            }
            '(' if !escaped => open.push(at),
            ')' if !escaped => {
                if let Some(slot) = open.pop().and_then(|start: usize| found.get_mut(start)) {
                    *slot = Some(at);
                }
            }
            _ => {}
        }
        escaped = false;
    }
    found
}

struct Reader<'r, L> {
    letters: &'r [char],
    closing: &'r [Option<usize>],
    flags: Flags,
    usual: Join,
    clauses_max: usize,
    leaf: MakeLeaf<'r, L>,
}

/// The parser's state for one level of parentheses.
struct Level<L> {
    at: usize,
    end: usize,
    top: Option<Part<L>>,
    join: Option<Join>,
    last_join: Option<Join>,
    negations: usize,
}

impl<L> Level<L> {
    fn add(&mut self, part: Option<Part<L>>, usual: Join) {
        // An operator before a stop word applies to the next part.
        let Some(part) = part else { return };
        let part = if self.negations % 2 == 1 {
            Part::Not(Box::new(part))
        } else {
            part
        };
        self.top = Some(match self.top.take() {
            None => part,
            Some(before) => {
                let join = self.join.unwrap_or(usual);
                let (levels, mut parts) = match before {
                    Part::Group(parts, levels) if self.last_join == Some(join) => (levels, parts),
                    before => (before.levels() + 1, vec![(join, before)]),
                };
                let levels = levels.max(part.levels() + 1);
                parts.push((join, part));
                self.last_join = Some(join);
                Part::Group(parts, levels)
            }
        });
        self.negations = 0;
        self.join = None;
    }
}

impl<L> Reader<'_, L> {
    fn read(&self, start: usize, end: usize, depth: usize) -> Result<Option<Part<L>>> {
        if depth > DEPTH_MAX {
            return Err(Error::illegal_argument(
                "[simple_query_string] parentheses nest too deep",
            ));
        }
        let mut level = Level {
            at: start,
            end,
            top: None,
            join: None,
            last_join: None,
            negations: 0,
        };
        while let Some(letter) = self.peek(&level) {
            budget::tick();
            match letter {
                '(' if self.flags.has(Flags::PRECEDENCE) => self.group(&mut level, depth)?,
                ')' if self.flags.has(Flags::PRECEDENCE) => level.at += 1,
                '"' if self.flags.has(Flags::PHRASE) => self.add(Self::phrase, &mut level)?,
                '+' if self.flags.has(Flags::AND) => Self::operator(&mut level, Join::All),
                '|' if self.flags.has(Flags::OR) => Self::operator(&mut level, Join::Any),
                '-' if self.flags.has(Flags::NOT) => {
                    level.negations += 1;
                    level.at += 1;
                    continue;
                }
                ' ' | '\t' | '\n' | '\r' if self.flags.has(Flags::WHITESPACE) => level.at += 1,
                _ => self.add(Self::token, &mut level)?,
            }
            level.negations = 0;
            if matches!(&level.top, Some(Part::Group(parts, _)) if parts.len() > self.clauses_max) {
                return Err(Error::TooManyClauses {
                    limit: self.clauses_max,
                });
            }
            if level
                .top
                .as_ref()
                .is_some_and(|top| top.levels() > LEVELS_MAX)
            {
                return Err(Error::illegal_argument(format!(
                    "[simple_query_string] operators nest more than [{LEVELS_MAX}] levels deep"
                )));
            }
        }
        Ok(level.top)
    }

    fn add(
        &self,
        read: fn(&Self, &mut Level<L>) -> Option<Token>,
        level: &mut Level<L>,
    ) -> Result<()> {
        if let Some(token) = read(self, level) {
            level.add((self.leaf)(token)?.map(Part::Leaf), self.usual);
        }
        Ok(())
    }

    fn peek(&self, level: &Level<L>) -> Option<char> {
        if level.at < level.end {
            self.letters.get(level.at).copied()
        } else {
            None
        }
    }

    /// An operator is ignored before the first part or after another operator.
    fn operator(level: &mut Level<L>, join: Join) {
        if level.top.is_some() {
            level.join.get_or_insert(join);
        }
        level.at += 1;
    }

    fn group(&self, level: &mut Level<L>, depth: usize) -> Result<()> {
        let start = level.at + 1;
        match self
            .closing
            .get(level.at)
            .copied()
            .flatten()
            .filter(|close| *close < level.end)
        {
            None => level.at = start,
            Some(close) => {
                level.at = close + 1;
                if close == start {
                    // An operator before empty parentheses is ignored.
                    level.join = None;
                }
                level.add(self.read(start, close, depth + 1)?, self.usual);
            }
        }
        Ok(())
    }

    fn phrase(&self, level: &mut Level<L>) -> Option<Token> {
        let start = level.at + 1;
        let mut text = String::new();
        level.at = start;
        let mut escaped = false;
        while let Some(letter) = self.peek(level) {
            budget::tick();
            if !escaped {
                if letter == '\\' && self.flags.has(Flags::ESCAPE) {
                    escaped = true;
                    level.at += 1;
                    continue;
                }
                if letter == '"' {
                    break;
                }
            }
            escaped = false;
            text.push(letter);
            level.at += 1;
        }
        if level.at >= level.end {
            // The quote is not closed, so its content is read as ordinary terms.
            level.at = start;
            return None;
        }
        let is_empty = level.at == start;
        level.at += 1;
        if is_empty {
            level.join = None;
            return None;
        }
        let slop = match self.peek(level) {
            Some('~') if self.flags.has(Flags::NEAR) && level.at + 1 < level.end => {
                self.number(level)
            }
            // A `~` at the end of the text means a slop of 0.
            Some('~') if self.flags.has(Flags::NEAR) => {
                level.at += 1;
                0
            }
            _ => 0,
        };
        Some(Token::Phrase(text, slop))
    }

    /// Reads the number after `~`: 2 if it is absent, and 0 if it is invalid.
    fn number(&self, level: &mut Level<L>) -> u32 {
        level.at += 1;
        let mut text = String::new();
        while let Some(letter) = self.peek(level).filter(|letter| !self.ends_token(*letter)) {
            budget::tick();
            text.push(letter);
            level.at += 1;
        }
        if text.is_empty() {
            EDITS_MAX
        } else {
            text.parse().unwrap_or(0)
        }
    }

    fn ends_token(&self, letter: char) -> bool {
        match letter {
            '"' => self.flags.has(Flags::PHRASE),
            '|' => self.flags.has(Flags::OR),
            '+' => self.flags.has(Flags::AND),
            '(' | ')' => self.flags.has(Flags::PRECEDENCE),
            ' ' | '\t' | '\n' | '\r' => self.flags.has(Flags::WHITESPACE),
            _ => false,
        }
    }

    fn token(&self, level: &mut Level<L>) -> Option<Token> {
        let mut text = String::new();
        let mut escaped = false;
        let mut is_prefix = false;
        let mut is_fuzzy = false;
        while let Some(letter) = self.peek(level) {
            budget::tick();
            if !escaped {
                if letter == '\\' && self.flags.has(Flags::ESCAPE) {
                    (escaped, is_prefix) = (true, false);
                    level.at += 1;
                    continue;
                }
                if self.ends_token(letter) {
                    break;
                }
                if !text.is_empty() && letter == '~' && self.flags.has(Flags::FUZZY) {
                    is_fuzzy = true;
                    break;
                }
                is_prefix = !text.is_empty() && letter == '*' && self.flags.has(Flags::PREFIX);
            }
            escaped = false;
            text.push(letter);
            level.at += 1;
        }
        if text.is_empty() {
            return None;
        }
        Some(if is_fuzzy {
            match self.number(level).min(EDITS_MAX) {
                0 => Token::Words(text),
                edits => Token::Fuzzy(text, edits as u8),
            }
        } else if is_prefix {
            text.pop();
            Token::Prefix(text)
        } else {
            Token::Words(text)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(part: &Part<Token>) -> String {
        match part {
            Part::Leaf(Token::Words(text)) => text.clone(),
            Part::Leaf(Token::Prefix(text)) => format!("{text}*"),
            Part::Leaf(Token::Fuzzy(text, edits)) => format!("{text}~{edits}"),
            Part::Leaf(Token::Phrase(text, slop)) => format!("\"{text}\"~{slop}"),
            Part::Not(part) => format!("-{}", shown(part)),
            Part::Group(parts, _) => {
                let sign = |join: &Join| if *join == Join::All { "+" } else { "" };
                let parts: Vec<String> = parts
                    .iter()
                    .map(|(join, part)| format!("{}{}", sign(join), shown(part)))
                    .collect();
                format!("({})", parts.join(" "))
            }
        }
    }

    fn read(text: &str, flags: Flags, usual: Join) -> String {
        let leaf = |token| Ok(Some(token).filter(|token| *token != Token::Words("the".to_owned())));
        parse_simple(text, flags, usual, usize::MAX, &leaf)
            .unwrap()
            .map_or("nothing".to_owned(), |part| shown(&part))
    }

    #[test]
    fn operators_group_from_the_left() {
        for (text, expected) in [
            ("a b c", "(a b c)"),
            ("a +b c", "((+a +b) c)"),
            ("a | b + c", "(+(a b) +c)"),
            ("a -b", "(a -b)"),
            ("-b", "-b"),
            ("a - b", "(a b)"),
            ("a --b", "(a b)"),
            ("a -(b c)", "(a -(b c))"),
            ("+a", "a"),
            ("(a b) + (c | d)", "(+(a b) +(c d))"),
            ("\"\" | (a | () b)", "(a b)"),
            ("(a b", "(a b)"),
            ("a) b", "(a b)"),
            ("((a) b", "(a b)"),
            ("a+b-c|d", "((+a +b-c) d)"),
            ("a + the b", "(+a +b)"),
            ("the + a -(the) b", "(a b)"),
            ("-the", "nothing"),
            ("", "nothing"),
            ("()", "nothing"),
        ] {
            assert_eq!(read(text, Flags::ALL, Join::Any), expected, "{text}");
        }
        assert_eq!(read("a | b c", Flags::ALL, Join::All), "(+(a b) +c)");
    }

    #[test]
    fn phrases_prefixes_and_fuzzy_terms_are_parsed() {
        for (text, expected) in [
            ("\"a b\"~3 c", "(\"a b\"~3 c)"),
            ("\"a b\"~ c", "(\"a b\"~2 c)"),
            ("\"a b\"~x", "\"a b\"~0"),
            ("\"a b\"~", "\"a b\"~0"),
            ("\"a b", "(a b)"),
            ("foo* ba*r", "(foo* ba*r)"),
            ("*", "*"),
            ("fuzz~ fuzz~1 fuzz~5 x~0 y~1z", "(fuzz~2 fuzz~1 fuzz~2 x y)"),
            (r"a\+b c\ d \*", "(a+b c d *)"),
        ] {
            assert_eq!(read(text, Flags::ALL, Join::Any), expected, "{text}");
        }
    }

    #[test]
    fn flags_disable_operators() {
        assert_eq!(Flags::parse("and|Prefix"), Ok(Flags(9)));
        assert_eq!(Flags::parse("AND|NONE|OR"), Ok(Flags(0)));
        assert_eq!(Flags::parse("FOO"), Err("FOO".to_owned()));
        assert_eq!(
            read(
                "a +b -c d* (e)",
                Flags::parse("OR|PREFIX").unwrap(),
                Join::Any
            ),
            "a +b -c d* (e)"
        );
        assert_eq!(read("\"a b\" +c", Flags(144), Join::Any), "(\"a b\"~0 +c)");
    }

    #[test]
    fn deep_nesting_is_rejected_and_unclosed_parentheses_are_scanned_once() {
        assert!(
            parse_simple(
                &format!("{}a{}", "(".repeat(60), ")".repeat(60)),
                Flags::ALL,
                Join::Any,
                9,
                &|token| Ok(Some(token))
            )
            .is_err()
        );
        assert_eq!(
            read(&format!("{}a", "(".repeat(100_000)), Flags::ALL, Join::Any),
            "a"
        );
    }
}
