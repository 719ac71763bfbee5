//! Expands `%{NAME:field:type}`, and translates the parts of Oniguruma's Ruby dialect that the
//! regex library interprets differently.
//!
//! Fields become numbered groups, because their names may repeat and may hold any character.

use std::collections::BTreeMap;

/// The longest expanded expression.
const EXPRESSION_BYTES_MAX: usize = 256 << 10;
/// How deeply patterns may refer to others.
const DEPTH_MAX: usize = 48;

/// The type of a captured value.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Text,
    Int,
    Long,
    Float,
    Double,
    Boolean,
}

/// A group that sets a field.
pub(super) struct Capture {
    pub(super) field: String,
    pub(super) group: usize,
    pub(super) kind: Kind,
}

/// Patterns as one regular expression.
#[derive(Default)]
pub(super) struct Expanded {
    pub(super) expression: String,
    pub(super) captures: Vec<Capture>,
    /// The group around each pattern, if there are several.
    pub(super) alternatives: Vec<usize>,
}

struct Expander<'a> {
    own: &'a BTreeMap<String, String>,
    library: &'a BTreeMap<&'static str, &'static str>,
    out: Expanded,
    groups: usize,
    /// The patterns that are being expanded.
    open: Vec<&'a str>,
}

/// Expands patterns. Custom definitions override those of the library. The error is only the
/// reason, without context.
pub(super) fn expand<'a>(
    patterns: &'a [String],
    own: &'a BTreeMap<String, String>,
    library: &'a BTreeMap<&'static str, &'static str>,
) -> Result<Expanded, String> {
    let mut expander = Expander {
        own,
        library,
        out: Expanded::default(),
        groups: 0,
        open: Vec::new(),
    };
    if let [only] = patterns {
        return expander.text(only).map(|()| expander.out);
    }
    for pattern in patterns {
        expander.push(if expander.out.alternatives.is_empty() {
            ""
        } else {
            "|"
        });
        let group = expander.group();
        expander.out.alternatives.push(group);
        expander.text(pattern)?;
        expander.push(")");
    }
    Ok(expander.out)
}

impl<'a> Expander<'a> {
    fn push(&mut self, text: &str) {
        self.out.expression.push_str(text);
    }

    /// Opens a capturing group, and returns its number.
    fn group(&mut self) -> usize {
        self.push("(");
        self.groups += 1;
        self.groups
    }

    /// Opens the group of `field` or `field:type`.
    fn capture(&mut self, name: &str) {
        let (field, kind) = name.split_once(':').unwrap_or((name, ""));
        let kind = match kind {
            "int" => Kind::Int,
            "long" => Kind::Long,
            "float" => Kind::Float,
            "double" => Kind::Double,
            "boolean" => Kind::Boolean,
            _ => Kind::Text,
        };
        let group = self.group();
        self.out.captures.push(Capture {
            field: field.to_owned(),
            group,
            kind,
        });
    }

    fn text(&mut self, text: &'a str) -> Result<(), String> {
        // Unnamed groups capture only if the text has backreferences. `plain` holds their numbers
        // in the whole expression.
        let has_references = text
            .as_bytes()
            .windows(2)
            .any(|pair| matches!(pair, [b'\\', b'1'..=b'9']));
        let mut rest = text;
        let mut classes = 0_usize;
        let mut plain = Vec::new();
        while let Some(letter) = rest.chars().next() {
            if self.out.expression.len() > EXPRESSION_BYTES_MAX {
                return Err(format!(
                    "the expanded patterns exceed the limit of [{EXPRESSION_BYTES_MAX}] bytes"
                ));
            }
            let after = &rest[letter.len_utf8()..];
            rest = match letter {
                '\\' => self.escape(after, classes, &plain)?,
                '[' if classes > 0
                    && let Some((class, further)) = posix_class(after) =>
                {
                    self.copied(&class, further)
                }
                // A line may also end in CRLF.
                '$' if classes == 0 => self.copied("(?:$|(?Rm:$))", after),
                '[' => {
                    // A `]` at the start of a character class is a literal.
                    let start = ["^]", "^", "]"]
                        .into_iter()
                        .find(|start| after.starts_with(start))
                        .unwrap_or_default();
                    self.push(&format!("[{}", start.replace(']', r"\]")));
                    classes += 1;
                    &after[start.len()..]
                }
                ']' if classes > 0 => {
                    classes -= 1;
                    self.copied("]", after)
                }
                '%' if classes == 0 => match reference(after) {
                    Some((name, field, further)) => self.pattern(name, field).map(|()| further)?,
                    None => self.copied("%", after),
                },
                '(' if classes == 0 && after.starts_with('?') => self.special_group(after),
                '(' if classes == 0 && has_references => {
                    plain.push(self.group());
                    after
                }
                '(' if classes == 0 => self.copied("(?:", after),
                '{' if classes == 0 && is_upper_bound(after) => self.copied("{0", after),
                _ => self.copied(&rest[..letter.len_utf8()], after),
            };
        }
        Ok(())
    }

    fn copied(&mut self, text: &str, rest: &'a str) -> &'a str {
        self.push(text);
        rest
    }

    fn pattern(&mut self, name: &'a str, field: Option<&str>) -> Result<(), String> {
        let own = self.own;
        let library = self.library;
        let definition: &'a str = match own.get(name) {
            Some(definition) => definition,
            None => library.get(name).copied().ok_or_else(|| {
                format!("Unable to find pattern [{name}] in Grok's pattern dictionary")
            })?,
        };
        if self.open.contains(&name) {
            return Err(format!(
                "circular reference in pattern [{name}][{definition}]"
            ));
        }
        if self.open.len() >= DEPTH_MAX {
            return Err(format!(
                "patterns refer to each other more than [{DEPTH_MAX}] levels deep"
            ));
        }
        match field {
            Some(field) => self.capture(field),
            None => self.push("(?:"),
        }
        self.open.push(name);
        self.text(definition)?;
        self.open.pop();
        self.push(")");
        Ok(())
    }

    /// Translates a group that starts with `(?`.
    fn special_group(&mut self, text: &'a str) -> &'a str {
        let body = &text[1..];
        let named = match body.chars().next() {
            Some('<') if !body.starts_with("<=") && !body.starts_with("<!") => {
                body[1..].split_once('>')
            }
            Some('\'') => body[1..].split_once('\''),
            _ => body
                .strip_prefix("P<")
                .and_then(|rest| rest.split_once('>')),
        };
        if let Some((name, rest)) = named {
            self.capture(name);
            return rest;
        }
        // Ruby's `m` lets the dot match a line break.
        let (flags, rest) = body.split_at(
            body.find(|letter| !matches!(letter, 'i' | 'm' | 'x' | '-'))
                .unwrap_or(body.len()),
        );
        self.copied(&format!("(?{}", flags.replace('m', "s")), rest)
    }

    /// Translates a backslash escape. The digit, word and space classes match only ASCII.
    fn escape(
        &mut self,
        text: &'a str,
        classes: usize,
        plain: &[usize],
    ) -> Result<&'a str, String> {
        let letter = text.chars().next().ok_or("end pattern at escape")?;
        let mut rest = &text[letter.len_utf8()..];
        let translated = match letter {
            'd' => "[0-9]".to_owned(),
            'D' => "[^0-9]".to_owned(),
            'w' => "[0-9A-Za-z_]".to_owned(),
            'W' => "[^0-9A-Za-z_]".to_owned(),
            's' => r"[\t-\r\x20]".to_owned(),
            'S' => r"[^\t-\r\x20]".to_owned(),
            'h' => "[0-9A-Fa-f]".to_owned(),
            'H' => "[^0-9A-Fa-f]".to_owned(),
            '1'..='9' if classes == 0 => {
                let group = plain
                    .get(letter as usize - '1' as usize)
                    .ok_or("invalid backref number/name")?;
                format!(r"(?:\{group})")
            }
            'k' if classes == 0 && rest.starts_with('<') => {
                let (name, further) = rest[1..]
                    .split_once('>')
                    .ok_or("invalid backref number/name")?;
                let capture = self
                    .out
                    .captures
                    .iter()
                    .rfind(|capture| capture.field == name);
                rest = further;
                format!(
                    r"(?:\{})",
                    capture
                        .ok_or_else(|| format!("undefined name <{name}> reference"))?
                        .group
                )
            }
            _ if letter.is_ascii_alphanumeric() => format!(r"\{letter}"),
            // Escapes such as `\<` match the literal character.
            _ => format!(r"\x{{{:x}}}", u32::from(letter)),
        };
        Ok(self.copied(&translated, rest))
    }
}

/// Translates the `:alpha:]` of a POSIX class, which covers all of Unicode, and returns what
/// follows it.
fn posix_class(text: &str) -> Option<(String, &str)> {
    let (name, rest) = text.strip_prefix(':')?.split_once(":]")?;
    let members = match name.trim_start_matches('^') {
        "alpha" => r"\p{Alphabetic}",
        "alnum" => r"\p{Alphabetic}\p{Nd}",
        "digit" => r"\p{Nd}",
        "lower" => r"\p{Lowercase}",
        "upper" => r"\p{Uppercase}",
        "space" => r"\p{White_Space}",
        "blank" => r"\p{Zs}\t",
        "word" => r"\p{Alphabetic}\p{M}\p{Nd}\p{Pc}",
        _ => return None,
    };
    Some((
        format!(
            "[{}{members}]",
            if name.starts_with('^') { "^" } else { "" }
        ),
        rest,
    ))
}

/// Reads `{NAME}` or `{NAME:field}`, and returns what follows it.
fn reference(text: &str) -> Option<(&str, Option<&str>, &str)> {
    let (inner, rest) = text.strip_prefix('{')?.split_once('}')?;
    let (name, field) = inner
        .split_once(':')
        .map_or((inner, None), |(name, field)| (name, Some(field)));
    (!name.is_empty()
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'))
    .then_some((name, field, rest))
}

/// Returns whether the text after a brace is a repetition with only an upper bound, such as `,3}`.
fn is_upper_bound(text: &str) -> bool {
    let Some(digits) = text.strip_prefix(',') else {
        return false;
    };
    let rest = digits.trim_start_matches(|letter: char| letter.is_ascii_digit());
    rest.len() < digits.len() && rest.starts_with('}')
}
