//! Regular expressions in Java's dialect.
//!
//! Most expressions run in linear time. Those with lookaround or backreferences use backtracking
//! with a step limit, beyond which a text counts as not matching.

use super::backtracking::{self, AUTOMATON_BYTES_MAX};
use regex::RegexBuilder;
use tandem_common::pattern::check_regex_size;
use tandem_common::{Error, Result, budget};

/// The limit on backtracking steps at one offset of a text.
const BACKTRACK_STEPS_MAX: usize = 100_000;

/// Java's `$` outside multiline mode: the end of the text, or the place before its last line
/// terminator.
const END_BEFORE_TERMINATOR: &str =
    r"(?:\z|(?=(?:\r\n|[\r\x{85}\x{2028}\x{2029}])\z)|(?<!\r)(?=\n\z))";
const LINE_TERMINATORS: [char; 5] = ['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}'];

/// A compiled expression.
#[derive(Clone, Debug)]
pub struct JavaRegex {
    usual: Program,
    /// For a text that ends in a line terminator, if the expression has a `$`. Only then does that
    /// need a lookahead.
    terminated: Option<Program>,
}

/// An expression as one of the two libraries has compiled it.
#[derive(Clone, Debug)]
pub(crate) enum Program {
    /// Runs in linear time.
    Linear(regex::Regex),
    /// Uses lookaround or backreferences.
    Backtracking(Box<fancy_regex::Regex>),
}

impl Program {
    /// `full` is the translation of `pattern`.
    fn new(pattern: &str, full: &str) -> Result<Program> {
        RegexBuilder::new(full)
            .size_limit(AUTOMATON_BYTES_MAX)
            .build()
            .map(Program::Linear)
            .or_else(|linear| {
                let built = backtracking::builder(full)?
                    .backtrack_limit(BACKTRACK_STEPS_MAX)
                    .build();
                built
                    .map(|regex| Program::Backtracking(Box::new(regex)))
                    .map_err(|_| syntax_error(pattern, &linear))
            })
    }
}

/// Where a match and its groups lie, in bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Groups(pub(super) Vec<Option<(usize, usize)>>);

impl Groups {
    /// The bytes of a group; 0 is the whole match.
    pub fn get(&self, group: usize) -> Option<(usize, usize)> {
        self.0.get(group).copied().flatten()
    }

    /// The number of groups, including the whole match.
    #[allow(
        clippy::len_without_is_empty,
        reason = "the whole match is always a group"
    )]
    pub fn len(&self) -> usize {
        self.0.len()
    }
}

impl JavaRegex {
    /// Compiles an expression; `flags` are Java's names with `|` between them.
    ///
    /// # Errors
    /// The expression is invalid or too large.
    pub fn new(pattern: &str, flags: &str) -> Result<JavaRegex> {
        check_regex_size(pattern)?;
        let flags = Flags::parse(flags)?;
        let mut switches = String::new();
        let all = [
            (flags.ignore_case, 'i'),
            (flags.multi_line, 'm'),
            (flags.dot_all, 's'),
            (flags.comments, 'x'),
            (!flags.unix_lines, 'R'),
        ];
        switches.extend(
            all.into_iter()
                .filter_map(|(on, letter)| on.then_some(letter)),
        );
        let full = |end: &str| {
            let body = if flags.literal {
                regex::escape(pattern)
            } else {
                translate(pattern, flags.unicode_classes, end)
            };
            if switches.is_empty() {
                body
            } else {
                format!("(?{switches}){body}")
            }
        };
        let is_multiline = flags.multi_line
            || pattern.split("(?").skip(1).any(|group| {
                group
                    .chars()
                    .take_while(char::is_ascii_alphabetic)
                    .any(|flag| flag == 'm')
            });
        let usual = full("$");
        let terminated = full(END_BEFORE_TERMINATOR);
        let terminated = (!is_multiline && terminated != usual)
            .then(|| Program::new(pattern, &terminated).ok())
            .flatten();
        Ok(JavaRegex {
            usual: Program::new(pattern, &usual)?,
            terminated,
        })
    }

    /// Returns the program that searches `text`.
    pub(crate) fn program(&self, text: &str) -> &Program {
        match &self.terminated {
            Some(terminated) if text.ends_with(LINE_TERMINATORS) => terminated,
            _ => &self.usual,
        }
    }

    /// Compiles an expression that must match the whole text.
    ///
    /// # Errors
    /// See [`JavaRegex::new`].
    pub fn whole(pattern: &str) -> Result<JavaRegex> {
        // It is compiled alone first, because an unbalanced parenthesis could pair with the
        // wrapping group.
        JavaRegex::new(pattern, "").and_then(|_| JavaRegex::new(&format!(r"\A(?:{pattern})\z"), ""))
    }

    /// Whether there is a match in a text.
    pub fn is_in(&self, text: &str) -> bool {
        self.find_at(text, 0).is_some()
    }

    /// The first match at or after a byte.
    pub fn find_at(&self, text: &str, at: usize) -> Option<(usize, usize)> {
        budget::spend(16);
        if at > text.len() {
            return None;
        }
        match self.program(text) {
            Program::Linear(regex) => regex
                .find_at(text, at)
                .map(|found| (found.start(), found.end())),
            Program::Backtracking(regex) => regex
                .find_from_pos(text, at)
                .ok()
                .flatten()
                .map(|found| (found.start(), found.end())),
        }
    }

    /// Like [`JavaRegex::find_at`], but also returns the groups.
    pub fn groups_at(&self, text: &str, at: usize) -> Option<Groups> {
        self.try_groups_at(text, at).flatten()
    }

    /// Like [`JavaRegex::groups_at`], but the outer `Option` is `None` if backtracking exceeds its
    /// limit.
    pub fn try_groups_at(&self, text: &str, at: usize) -> Option<Option<Groups>> {
        budget::spend(16);
        Some(match self.program(text) {
            _ if at > text.len() => None,
            Program::Linear(regex) => {
                let found = regex.captures_at(text, at);
                found.map(|found| {
                    Groups(
                        found
                            .iter()
                            .map(|group| group.map(|group| (group.start(), group.end())))
                            .collect(),
                    )
                })
            }
            Program::Backtracking(regex) => {
                let found = regex.captures_from_pos(text, at).ok()?;
                found.map(|found| {
                    Groups(
                        found
                            .iter()
                            .map(|group| group.map(|group| (group.start(), group.end())))
                            .collect(),
                    )
                })
            }
        })
    }

    /// The number of capturing groups.
    pub(crate) fn group_count(&self) -> usize {
        match &self.usual {
            Program::Linear(regex) => regex.captures_len() - 1,
            Program::Backtracking(regex) => regex.captures_len() - 1,
        }
    }

    /// The number of a group with a name.
    pub fn named(&self, name: &str) -> Option<usize> {
        match &self.usual {
            Program::Linear(regex) => regex.capture_names().position(|known| known == Some(name)),
            Program::Backtracking(regex) => {
                regex.capture_names().position(|known| known == Some(name))
            }
        }
    }

    /// Returns where the next search starts after a match: one character further if the match was
    /// empty.
    pub fn after(text: &str, (start, end): (usize, usize)) -> usize {
        if end > start {
            return end;
        }
        end + text
            .get(end..)
            .and_then(|rest| rest.chars().next())
            .map_or(1, char::len_utf8)
    }

    /// Expands `$1`, `${name}` and `\$` in a replacement.
    pub fn expand(&self, replacement: &str, text: &str, groups: &Groups, out: &mut String) {
        let group = |number: usize| {
            groups
                .get(number)
                .and_then(|(start, end)| text.get(start..end))
                .unwrap_or_default()
        };
        let mut letters = replacement.chars().peekable();
        while let Some(letter) = letters.next() {
            budget::tick();
            match letter {
                '\\' => out.extend(letters.next()),
                '$' => {
                    if letters.next_if_eq(&'{').is_some() {
                        let name: String = letters
                            .by_ref()
                            .take_while(|letter| *letter != '}')
                            .collect();
                        out.push_str(self.named(&name).map_or("", group));
                        continue;
                    }
                    let mut number = None;
                    // Consume digits as long as they form the number of an existing group.
                    while let Some(digit) = letters.peek().and_then(|letter| letter.to_digit(10)) {
                        let longer = number.unwrap_or(0) * 10 + digit as usize;
                        if number.is_some() && longer >= groups.len() {
                            break;
                        }
                        number = Some(longer);
                        letters.next();
                    }
                    if let Some(number) = number {
                        out.push_str(group(number));
                    }
                }
                other => out.push(other),
            }
        }
    }
}

fn syntax_error(pattern: &str, error: &regex::Error) -> Error {
    let text = error.to_string();
    let last = text
        .lines()
        .last()
        .unwrap_or_default()
        .trim_start_matches("error: ")
        .to_owned();
    Error::illegal_argument(format!(
        "{last} near index {}\n{pattern}",
        pattern.encode_utf16().count().saturating_sub(1)
    ))
}

#[derive(Default)]
struct Flags {
    ignore_case: bool,
    multi_line: bool,
    dot_all: bool,
    comments: bool,
    literal: bool,
    unicode_classes: bool,
    unix_lines: bool,
}

impl Flags {
    fn parse(text: &str) -> Result<Flags> {
        let mut flags = Flags::default();
        for name in text
            .split('|')
            .map(str::trim)
            .filter(|name| !name.is_empty())
        {
            match name.to_ascii_uppercase().as_str() {
                "CASE_INSENSITIVE" => flags.ignore_case = true,
                "MULTILINE" => flags.multi_line = true,
                "DOTALL" => flags.dot_all = true,
                "COMMENTS" => flags.comments = true,
                "LITERAL" => flags.literal = true,
                "UNICODE_CHAR_CLASS" | "UNICODE_CHARACTER_CLASS" => flags.unicode_classes = true,
                "UNIX_LINES" => flags.unix_lines = true,
                "UNICODE_CASE" | "CANON_EQ" => {}
                _ => {
                    return Err(Error::illegal_argument(format!(
                        "Unknown regex flag [{name}]"
                    )));
                }
            }
        }
        Ok(flags)
    }
}

/// Translates Java's syntax. Its predefined classes are ASCII-only, and some have other names.
/// `end` is what `$` becomes.
fn translate(pattern: &str, mut unicode_classes: bool, end: &str) -> String {
    let mut out = String::with_capacity(pattern.len() + 16);
    let mut letters = pattern.chars().peekable();
    let mut depth = 0_usize;
    // What `unicode_classes` was before each open group.
    let mut outside = Vec::new();
    while let Some(letter) = letters.next() {
        match letter {
            '(' if depth == 0 => match inline_flags(&mut letters) {
                Some((flags, closing)) => {
                    if closing == ':' {
                        outside.push(unicode_classes);
                    }
                    let (on, off) = flags.split_once('-').unwrap_or((&flags, ""));
                    unicode_classes = (unicode_classes || on.contains('U')) && !off.contains('U');
                    // Java's `U`, `u` and `d` mean other things, or nothing, to the libraries.
                    let kept = flags.replace(['U', 'u', 'd'], "");
                    let kept = kept.trim_end_matches('-');
                    if closing == ':' || !kept.is_empty() {
                        out.push_str(&format!("(?{kept}{closing}"));
                    }
                }
                None => {
                    outside.push(unicode_classes);
                    out.push('(');
                }
            },
            ')' if depth == 0 => {
                unicode_classes = outside.pop().unwrap_or(unicode_classes);
                out.push(')');
            }
            '\\' => match letters.next() {
                Some('Q') => {
                    // Quoted up to `\E`.
                    let mut quoted = String::new();
                    while let Some(letter) = letters.next() {
                        if letter == '\\' && letters.peek() == Some(&'E') {
                            letters.next();
                            break;
                        }
                        quoted.push(letter);
                    }
                    out.push_str(&regex::escape(&quoted));
                }
                Some(
                    class @ ('w' | 'W' | 'd' | 'D' | 's' | 'S' | 'h' | 'H' | 'b' | 'B' | 'Z' | 'R'
                    | 'e'),
                ) => {
                    out.push_str(&short_class(class, depth > 0, unicode_classes));
                }
                Some(class @ ('p' | 'P')) => {
                    let name: String = if letters.next_if_eq(&'{').is_some() {
                        letters
                            .by_ref()
                            .take_while(|letter| *letter != '}')
                            .collect()
                    } else {
                        letters.next().map(String::from).unwrap_or_default()
                    };
                    out.push_str(&property(class == 'P', &name));
                }
                Some(other) => {
                    out.push('\\');
                    out.push(other);
                }
                None => out.push('\\'),
            },
            '$' if depth == 0 => out.push_str(end),
            '[' => {
                depth += 1;
                out.push('[');
            }
            ']' => {
                depth = depth.saturating_sub(1);
                out.push(']');
            }
            other => out.push(other),
        }
    }
    out
}

/// Reads what follows the parenthesis of `(?i)` or `(?i-U:`, if it is that. Returns the flags and
/// the character after them.
fn inline_flags(letters: &mut std::iter::Peekable<std::str::Chars<'_>>) -> Option<(String, char)> {
    let mut ahead = letters.clone();
    ahead.next_if_eq(&'?')?;
    let flags: String =
        std::iter::from_fn(|| ahead.next_if(|flag| "idmsuxU-".contains(*flag))).collect();
    let closing = ahead.next_if(|closing| matches!(closing, ')' | ':') && !flags.is_empty())?;
    *letters = ahead;
    Some((flags, closing))
}

fn short_class(class: char, in_class: bool, unicode: bool) -> String {
    if unicode && !matches!(class, 'h' | 'H' | 'Z' | 'R' | 'e') {
        return format!("\\{class}");
    }
    let (inside, negated) = match class {
        'w' | 'W' => ("a-zA-Z0-9_", class == 'W'),
        'd' | 'D' => ("0-9", class == 'D'),
        's' | 'S' => (" \\t\\n\\x0B\\f\\r", class == 'S'),
        'h' | 'H' => (
            " \\t\\x{A0}\\x{1680}\\x{180E}\\x{2000}-\\x{200A}\\x{202F}\\x{205F}\\x{3000}",
            class == 'H',
        ),
        'b' => return "(?-u:\\b)".to_owned(),
        'B' => return "\\B".to_owned(),
        'Z' => return "\\z".to_owned(),
        'R' => return "(?:\\r\\n|[\\n\\x0B\\f\\r\\x{85}\\x{2028}\\x{2029}])".to_owned(),
        _ => return "\\x1B".to_owned(),
    };
    match (in_class, negated) {
        (_, true) => format!("[^{inside}]"),
        (true, false) => inside.to_owned(),
        (false, false) => format!("[{inside}]"),
    }
}

fn property(negated: bool, name: &str) -> String {
    let ascii = match name {
        "Lower" => "[a-z]",
        "Upper" => "[A-Z]",
        "ASCII" => "[\\x00-\\x7F]",
        "Alpha" => "[a-zA-Z]",
        "Digit" => "[0-9]",
        "Alnum" => "[a-zA-Z0-9]",
        "Punct" => "[!-/:-@\\[-`{-~]",
        "Graph" => "[!-~]",
        "Print" => "[ -~]",
        "Blank" => "[ \\t]",
        "Cntrl" => "[\\x00-\\x1F\\x7F]",
        "XDigit" => "[0-9a-fA-F]",
        "Space" => "[ \\t\\n\\x0B\\f\\r]",
        "javaLowerCase" => "\\p{Lowercase}",
        "javaUpperCase" => "\\p{Uppercase}",
        "javaWhitespace" => "\\p{White_Space}",
        "javaLetter" => "\\p{L}",
        "javaDigit" => "\\p{Nd}",
        _ => {
            let plain = name
                .strip_prefix("Is")
                .or_else(|| name.strip_prefix("In"))
                .unwrap_or(name);
            return format!("\\{}{{{plain}}}", if negated { 'P' } else { 'p' });
        }
    };
    match (negated, ascii.strip_prefix('[')) {
        (false, _) => ascii.to_owned(),
        (true, Some(inside)) => format!("[^{inside}"),
        (true, None) => ascii.replacen("\\p", "\\P", 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all<'t>(pattern: &str, text: &'t str) -> Vec<&'t str> {
        let regex = JavaRegex::new(pattern, "").unwrap();
        let mut at = 0;
        let mut found = Vec::new();
        while let Some((start, end)) = regex.find_at(text, at) {
            found.push(&text[start..end]);
            at = JavaRegex::after(text, (start, end));
        }
        found
    }

    #[test]
    fn predefined_classes_match_only_ascii() {
        assert_eq!(all(r"\w+", "é_1 ab"), ["_1", "ab"]);
        assert_eq!(all(r"[\w-]+", "a-b é"), ["a-b"]);
        assert_eq!(all(r"[^\W_]+", "a_b"), ["a", "b"]);
        assert_eq!(all(r"\p{L}+", "éa1"), ["éa"]);
        assert_eq!(all(r"\p{Punct}", "a.b-c"), [".", "-"]);
    }

    #[test]
    fn a_line_may_end_in_crlf() {
        for text in ["xa", "xa\n", "xa\r\n", "xa\r"] {
            assert_eq!(all("a$", text), ["a"], "{text:?}");
        }
        assert!(all("a$", "a\n\n").is_empty() && all("a$", "a\r\nb").is_empty());
        assert_eq!(all("(?m)^.+$", "a\r\nb\r\n"), ["a", "b"]);
        assert_eq!(all(r"[$]\$", "$$\n"), ["$$"]);
    }

    #[test]
    fn lookaround_uses_backtracking() {
        assert_eq!(all(r"(?<=a)b|c(?=d)", "ab cb cd"), ["b", "c"]);
        let slow = JavaRegex::new(r"(a*)*\1b", "").unwrap();
        assert_eq!(slow.find_at(&"a".repeat(2_000), 0), None);
    }

    #[test]
    fn replacements_name_groups() {
        let regex = JavaRegex::new(r"(?<first>\w)(\w)", "").unwrap();
        let groups = regex.groups_at("ab", 0).unwrap();
        let mut out = String::new();
        regex.expand(r"${first}-$2\$$1x", "ab", &groups, &mut out);
        assert_eq!(out, "a-b$ax");
    }
}
