//! Lucene's query syntax: `title:(quick OR "brown fox"~2) -tag:x* n:[1 TO 5}^2`.

use super::query_tokens::{Token, tokens};
use tandem_common::budget;

/// How deep parentheses may nest, which bounds recursion.
const DEPTH_MAX: usize = 50;
/// The field whose terms are the names of fields that must exist.
const EXISTS: &str = "_exists_";

/// A clause of a query and its occurrence type.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Clause {
    pub(super) occurs: Occurs,
    /// Whether `+`, `-` or `NOT` precedes it.
    pub(super) has_modifier: bool,
    /// How the `AND` or `OR` before it changes the occurrence of the previous clause.
    previous_occurs: Option<Occurs>,
    pub(super) node: Node,
}

impl Clause {
    /// Appends the queries built from this clause. Its operator applies even if there are none, as
    /// for a stop word.
    pub(super) fn add_to<Q>(
        &self,
        clauses: &mut Vec<(Occurs, Q)>,
        queries: impl IntoIterator<Item = Q>,
    ) {
        if let (Some(occurs), Some((previous @ (Occurs::May | Occurs::Must), _))) =
            (self.previous_occurs, clauses.last_mut())
        {
            *previous = occurs;
        }
        clauses.extend(queries.into_iter().map(|query| (self.occurs, query)));
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occurs {
    May,
    Must,
    Not,
}

/// A node of the syntax tree.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Node {
    /// `*:*`
    All,
    /// Adjacent terms, which are analyzed together.
    Words(String),
    /// `"…"~slop`
    Phrase(String, Option<u32>),
    /// `wor?d*`, backslashes still in it.
    Pattern(String),
    /// `/wor.d+/`, without the slashes.
    Regexp(String),
    /// `word~`, with the fuzziness that follows.
    Fuzzy(String, Option<String>),
    /// `[a TO b}`: each bound and whether it is inclusive; `None` for `*`.
    Range {
        lower: Option<(String, bool)>,
        upper: Option<(String, bool)>,
    },
    /// `_exists_:field`, `field:*`
    Exists(String),
    /// `(…)`
    Group(Vec<Clause>),
    /// `field:…`
    In(String, Box<Node>),
    /// `…^2`
    Boosted(Box<Node>, f32),
}

/// A syntax error.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Syntax(pub(super) String);

/// Parses a query. With `all_words`, the default operator is `AND`. `default_field` is the field of
/// clauses that name none, if there is one.
pub(super) fn parse_syntax(
    text: &str,
    all_words: bool,
    default_field: Option<&str>,
) -> Result<Vec<Clause>, Syntax> {
    let tokens = tokens(text).map_err(|at| {
        Syntax(format!(
            "Lexical error at line 1, column {}.",
            text[..at].chars().count() + 1
        ))
    })?;
    let mut parser = Parser {
        text,
        tokens,
        at: 0,
        all_words,
    };
    let clauses = parser.clauses(default_field, 0)?;
    if parser.peek(0).is_some() {
        Err(parser.error())
    } else {
        Ok(clauses)
    }
}

/// Escapes each special character with a backslash. As in Lucene, `AND`, `OR`, `NOT`, `<` and `>`
/// keep their meaning.
pub(super) fn escaped(text: &str) -> String {
    text.chars()
        .flat_map(|letter| {
            r#"\+-!():^[]"{}~*?|&/"#.contains(letter).then_some('\\').into_iter().chain([letter])
        })
        .collect()
}

/// Returns the unescaped prefix of a pattern such as `wor*`, or `None` for other patterns.
pub(super) fn prefix_of(pattern: &str) -> Option<String> {
    let prefix = pattern.strip_suffix('*').filter(
        |prefix| matches!(tokens(prefix).as_deref(), Ok([(token, _)]) if !has_wildcard(*token)),
    )?;
    unescaped(prefix).ok()
}

fn has_wildcard(token: Token<'_>) -> bool {
    matches!(token, Token::Star | Token::Pattern(_))
}

/// Removes the backslashes of a token, and reads `\uXXXX`.
fn unescaped(text: &str) -> Result<String, Syntax> {
    let mut letters = text.chars();
    let mut units = Vec::with_capacity(text.len());
    while let Some(mut letter) = letters.next() {
        budget::tick();
        if letter == '\\' {
            letter = letters
                .next()
                .ok_or_else(|| Syntax("Term can not end with escape character.".to_owned()))?;
            if letter == 'u' {
                let digit = |unit: u16, _| {
                    let letter = letters
                        .next()
                        .ok_or_else(|| Syntax("Truncated Unicode escape sequence.".to_owned()))?;
                    let digit = letter.to_digit(16).ok_or_else(|| {
                        Syntax(format!(
                            "Non-hex character in Unicode escape sequence: {letter}"
                        ))
                    })?;
                    Ok(unit << 4 | digit as u16)
                };
                units.push((0..4).try_fold(0, digit)?);
                continue;
            }
        }
        units.extend_from_slice(letter.encode_utf16(&mut [0; 2]));
    }
    Ok(String::from_utf16_lossy(&units))
}

struct Parser<'t> {
    text: &'t str,
    tokens: Vec<(Token<'t>, usize)>,
    at: usize,
    all_words: bool,
}

impl<'t> Parser<'t> {
    fn error(&self) -> Syntax {
        let start = |at: usize| {
            self.tokens
                .get(at)
                .map_or(self.text.len(), |(_, start)| *start)
        };
        let found = Some(self.text[start(self.at)..start(self.at + 1)].trim_end())
            .filter(|found| !found.is_empty());
        Syntax(format!(
            "Encountered \"{}\" at line 1, column {}.",
            found.unwrap_or("<EOF>"),
            self.text[..start(self.at)].chars().count()
        ))
    }

    fn peek(&self, ahead: usize) -> Option<Token<'t>> {
        self.tokens.get(self.at + ahead).map(|(token, _)| *token)
    }

    /// Consumes the next token if `read` accepts it.
    fn take<T>(&mut self, read: impl FnOnce(Token<'t>) -> Option<T>) -> Option<T> {
        let found = self.peek(0).and_then(read);
        self.at += usize::from(found.is_some());
        found
    }

    fn require<T>(&mut self, read: impl FnOnce(Token<'t>) -> Option<T>) -> Result<T, Syntax> {
        self.take(read).ok_or_else(|| self.error())
    }

    fn clauses(&mut self, field: Option<&str>, depth: usize) -> Result<Vec<Clause>, Syntax> {
        if depth > DEPTH_MAX {
            return Err(self.error());
        }
        let mut clauses = Vec::new();
        while clauses.is_empty() || self.peek(0).is_some_and(|token| token != Token::Close) {
            budget::tick();
            let conjunction = self.take(|token| {
                Some(token)
                    .filter(|token| matches!(token, Token::And | Token::Or) && !clauses.is_empty())
            });
            let modifier = self.take(|token| match token {
                Token::Plus => Some(Occurs::Must),
                Token::Not => Some(Occurs::Not),
                _ => None,
            });
            let is_plain = conjunction.is_none() && modifier.is_none();
            let adjacent = if is_plain {
                self.adjacent_terms()
            } else {
                None
            };
            let node = match adjacent {
                Some(terms) => {
                    self.at += terms.len();
                    words(field, unescaped(&terms.join(" "))?)
                }
                None => self.clause(field, depth)?,
            };
            let previous_occurs = match conjunction {
                Some(Token::And) => Some(Occurs::Must),
                Some(_) if self.all_words => Some(Occurs::May),
                _ => None,
            };
            let is_required =
                conjunction.map_or(self.all_words, |conjunction| conjunction == Token::And);
            let occurs = modifier.unwrap_or(if is_required {
                Occurs::Must
            } else {
                Occurs::May
            });
            clauses.push(Clause {
                occurs,
                has_modifier: modifier.is_some(),
                previous_occurs,
                node,
            });
        }
        Ok(clauses)
    }

    /// Returns the next terms, if there are several that no operator binds to what follows them.
    fn adjacent_terms(&self) -> Option<Vec<&'t str>> {
        let binds = |token| {
            matches!(
                token,
                Token::Colon
                    | Token::Star
                    | Token::Slop(_)
                    | Token::Boost(_)
                    | Token::And
                    | Token::Or
            )
        };
        let free = |ahead| match self.peek(ahead)? {
            Token::Term(term) if !self.peek(ahead + 1).is_some_and(binds) => Some(term),
            _ => None,
        };
        free(1)
            .map(|_| (0..).map_while(free).collect::<Vec<_>>())
            .filter(|terms| terms.len() > 1)
    }

    fn clause(&mut self, outer: Option<&str>, depth: usize) -> Result<Node, Syntax> {
        let named = match (self.peek(0), self.peek(1)) {
            (Some(Token::Term(name)), Some(Token::Colon)) => Some(unescaped(name)?),
            (Some(Token::Star), Some(Token::Colon)) => Some("*".to_owned()),
            _ => None,
        };
        self.at += if named.is_some() { 2 } else { 0 };
        let field = named.as_deref().or(outer);
        let first = self.require(|token| match token {
            Token::And
            | Token::Or
            | Token::Not
            | Token::Plus
            | Token::Close
            | Token::Colon
            | Token::Boost(_)
            | Token::Slop(_) => None,
            token => Some(token),
        })?;
        let compound = match first {
            Token::Open => {
                let inner = self.clauses(field, depth + 1)?;
                self.require(|token| (token == Token::Close).then_some(Node::Group(inner)))
                    .map(Some)?
            }
            Token::RangeStart(include_lower) => Some(self.range(include_lower)?),
            _ => None,
        };
        let boost = self.boost();
        let slop = self.take(|token| {
            if let (Token::Slop(slop), None) = (token, &compound) {
                Some(slop)
            } else {
                None
            }
        });
        let boost = boost.or_else(|| self.boost());
        let node = match compound {
            Some(node) => node,
            None => term(field, first, slop)?,
        };
        let node = match named {
            Some(field) if !matches!(node, Node::All | Node::Exists(_)) => {
                Node::In(field, Box::new(node))
            }
            _ => node,
        };
        Ok(if let Some(boost) = boost {
            Node::Boosted(Box::new(node), boost)
        } else {
            node
        })
    }

    fn boost(&mut self) -> Option<f32> {
        self.take(|token| {
            if let Token::Boost(number) = token {
                number.parse().ok()
            } else {
                None
            }
        })
    }

    fn range(&mut self, include_lower: bool) -> Result<Node, Syntax> {
        let bound = |token| match token {
            Token::RangeText("*") => Some(None),
            Token::RangeText(text) | Token::Quoted(text) => Some(Some(text)),
            _ => None,
        };
        let lower = self.require(bound)?.map(unescaped).transpose()?;
        self.require(|token| {
            if token == Token::RangeText("TO") {
                Some(())
            } else {
                None
            }
        })?;
        let upper = self.require(bound)?.map(unescaped).transpose()?;
        let include_upper = self.require(|token| {
            if let Token::RangeEnd(included) = token {
                Some(included)
            } else {
                None
            }
        })?;
        Ok(Node::Range {
            lower: lower.map(|text| (text, include_lower)),
            upper: upper.map(|text| (text, include_upper)),
        })
    }
}

/// Returns the node of a single token. `slop` is what follows its `~`, which a pattern ignores.
fn term(field: Option<&str>, token: Token<'_>, slop: Option<&str>) -> Result<Node, Syntax> {
    Ok(match (token, field, slop) {
        (Token::Star, Some("*"), _) => Node::All,
        (Token::Star, Some(field), _) => Node::Exists(field.to_owned()),
        (Token::Pattern(name) | Token::Quoted(name), Some(EXISTS), _) => {
            Node::Exists(unescaped(name)?)
        }
        (Token::Pattern(pattern), ..) => {
            unescaped(pattern).map(|_| Node::Pattern(pattern.to_owned()))?
        }
        (Token::Comparison(operator, bound), ..) => {
            words(field, format!("{operator}{}", unescaped(bound)?))
        }
        (Token::Regexp(pattern), ..) => Node::Regexp(pattern.to_owned()),
        (Token::Quoted(text), ..) => Node::Phrase(
            unescaped(text)?,
            slop.and_then(|slop| slop.parse::<f32>().ok())
                .map(|slop| slop as u32),
        ),
        (Token::Term(text) | Token::BareOperator(text), _, None) => words(field, unescaped(text)?),
        (Token::Term(text) | Token::BareOperator(text), _, Some(slop)) => Node::Fuzzy(
            unescaped(text)?,
            Some(slop.to_owned()).filter(|slop| !slop.is_empty()),
        ),
        _ => Node::Pattern("*".to_owned()),
    })
}

/// Returns the node of unquoted text. In a field, `>1`, `>=1`, `<1` and `<=1` are ranges.
fn words(field: Option<&str>, text: String) -> Node {
    if field == Some(EXISTS) {
        return Node::Exists(text);
    }
    let Some(rest) = text
        .strip_prefix(['<', '>'])
        .filter(|rest| field.is_some() && !rest.is_empty())
    else {
        return Node::Words(text);
    };
    let inclusive = rest.strip_prefix('=').filter(|bound| !bound.is_empty());
    let bound = Some((inclusive.unwrap_or(rest).to_owned(), inclusive.is_some()));
    if text.starts_with('>') {
        Node::Range {
            lower: bound,
            upper: None,
        }
    } else {
        Node::Range {
            lower: None,
            upper: bound,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, all_words: bool) -> String {
        fn node(node: &Node) -> String {
            match node {
                Node::Group(inner) => format!("({})", clauses(inner)),
                Node::In(field, inner) => format!("{field}={}", strip(inner)),
                Node::Boosted(inner, boost) => format!("{}^{boost}", strip(inner)),
                other => format!("{other:?}"),
            }
        }
        fn clauses(all: &[Clause]) -> String {
            let sign = |occurs| match occurs {
                Occurs::May => "",
                Occurs::Must => "+",
                Occurs::Not => "-",
            };
            let mut joined = Vec::new();
            all.iter()
                .for_each(|clause| clause.add_to(&mut joined, [node(&clause.node)]));
            joined
                .iter()
                .map(|(occurs, node)| format!("{}{node}", sign(*occurs)))
                .collect::<Vec<_>>()
                .join(" ")
        }
        match parse_syntax(text, all_words, None) {
            Ok(parsed) => clauses(&parsed),
            Err(_) => "refused".to_owned(),
        }
    }

    fn strip(node: &Node) -> String {
        if let Node::Group(_) = node {
            "Group".to_owned()
        } else {
            format!("{node:?}")
        }
    }

    #[test]
    fn the_syntax_is_lucenes() {
        for (text, expected) in [
            ("a b c", r#"Words("a b c")"#),
            ("a AND b OR c", r#"+Words("a") +Words("b") Words("c")"#),
            ("a OR b", r#"Words("a") Words("b")"#),
            ("+a -b c d", r#"+Words("a") -Words("b") Words("c d")"#),
            ("a NOT b", r#"Words("a") -Words("b")"#),
            ("a && !b", r#"+Words("a") -Words("b")"#),
            (r#""a b"~2"#, r#"Phrase("a b", Some(2))"#),
            ("f:x y", r#"f=Words("x") Words("y")"#),
            ("(a b) c", r#"(Words("a b")) Words("c")"#),
            ("*:*", "All"),
            ("_exists_:f", r#"Exists("f")"#),
            ("f:*", r#"Exists("f")"#),
            ("wo?d*", r#"Pattern("wo?d*")"#),
            (r"a\:b\*", r#"Words("a:b*")"#),
            ("word~", r#"Fuzzy("word", None)"#),
            ("word~1", r#"Fuzzy("word", Some("1"))"#),
            ("a^2.5", r#"Words("a")^2.5"#),
            (
                "[1 TO 5}",
                r#"Range { lower: Some(("1", true)), upper: Some(("5", false)) }"#,
            ),
            (
                "n:>=5",
                r#"n=Range { lower: Some(("5", true)), upper: None }"#,
            ),
            (
                "[* TO b]",
                r#"Range { lower: None, upper: Some(("b", true)) }"#,
            ),
            ("(a", "refused"),
            ("a)", "refused"),
            ("AND a", "refused"),
            ("\"a", "refused"),
            ("[1 5]", "refused"),
            ("a-b", r#"Words("a-b")"#),
            ("f: x", r#"f=Words("x")"#),
            ("f : (a OR b)", "f=Group"),
            (
                "n: >5",
                r#"n=Range { lower: Some(("5", false)), upper: None }"#,
            ),
            (
                "t:>2020-01-01T10:00:00",
                r#"t=Range { lower: Some(("2020-01-01T10:00:00", false)), upper: None }"#,
            ),
            (
                "t:<=now-1d/d^2",
                r#"In("t", Range { lower: None, upper: Some(("now-1d/d", true)) })^2"#,
            ),
            (
                r#"t:>"a b" c"#,
                r#"t=Range { lower: Some(("a b", false)), upper: None } Words("c")"#,
            ),
            (
                "n:>= -5",
                r#"n=Range { lower: Some(("-5", true)), upper: None }"#,
            ),
            ("k:> a", r#"k=Words(">") Words("a")"#),
            ("<b>a</b>", "refused"),
            (">5", r#"Words(">5")"#),
            ("pyth*~2", r#"Pattern("pyth*")"#),
            ("a - b", r#"Words("a") Words("-") Words("b")"#),
            ("a!b", r#"Words("a") -Words("b")"#),
            ("a&&b", r#"Words("a&&b")"#),
            ("a b^2", r#"Words("a") Words("b")^2"#),
            (r#""a b"^2~3"#, r#"Phrase("a b", Some(3))^2"#),
            (r"\u0066oo", r#"Words("foo")"#),
            ("_exists_:(a OR b)", "_exists_=Group"),
            (
                r#"["*" TO 10:00]"#,
                r#"Range { lower: Some(("*", true)), upper: Some(("10:00", true)) }"#,
            ),
            ("a^", "refused"),
            ("a OR", "refused"),
            ("+-a", "refused"),
            ("a\\", "refused"),
        ] {
            assert_eq!(shown(text, false), expected, "{text}");
        }
        assert_eq!(
            shown("a b OR c", true),
            r#"+Words("a") Words("b") Words("c")"#
        );
        assert_eq!(shown(&"(".repeat(10_000), false), "refused");
    }
}
