//! `Pattern` and `Matcher`.

use super::{Call, Members, Statics, strings};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::java_regex::{Groups, JavaRegex, Program};
use crate::value::family::{BUILDER, MATCHER, PATTERN, STRING};
use crate::value::{ListKind, Object, Value, push};
use parking_lot::{Mutex, MutexGuard};
use std::sync::{Arc, OnceLock};

const FLAGS: [(char, &str); 6] = [
    ('i', "CASE_INSENSITIVE"),
    ('l', "LITERAL"),
    ('m', "MULTILINE"),
    ('s', "DOTALL"),
    ('U', "UNICODE_CHAR_CLASS"),
    ('x', "COMMENTS"),
];

pub(super) const MEMBERS: Members = &[
    (PATTERN, "matcher/1", |call| {
        Object::Matcher(Mutex::new(Matcher::new(call.this, &call.args[0])?)).value()
    }),
    (PATTERN, "pattern/0", |call| Ok(call.this.string()?.into())),
    (PATTERN, "split/1 split/2", |call| {
        ListKind::Array(None).of(split(call)?)
    }),
    (PATTERN, "splitAsStream/1", |call| {
        ListKind::Stream(None).of(split(call)?)
    }),
    (MATCHER, "find/0", |call| {
        Ok(matcher(call.this)?.find()?.is_some().into())
    }),
    (MATCHER, "find/1 lookingAt/0", |call| {
        let mut matcher = matcher(call.this)?;
        budget::steps(matcher.text.len() / 4)?;
        matcher.next = strings::byte_at(&matcher.text, call.int_or(0, 0)?);
        Ok(matcher
            .find()?
            .is_some_and(|(start, _)| call.name == "find" || start == 0)
            .into())
    }),
    (MATCHER, "matches/0", |call| {
        Ok(matcher(call.this)?.matches()?.into())
    }),
    (MATCHER, "reset/0", |call| {
        matcher(call.this)
            .map(|mut matcher| (matcher.next, matcher.groups) = (0, None))
            .map(|()| call.this.clone())
    }),
    (MATCHER, "groupCount/0", |call| {
        Ok(Value::size(matcher(call.this)?.pattern.regex.group_count()))
    }),
    (
        MATCHER,
        "group/0 group/1 namedGroup/1 start/0 start/1 end/0 end/1",
        group,
    ),
    (MATCHER, "replaceAll/1 replaceFirst/1", |call| {
        replace(call.this, call.name, &mut || Ok(call.arg(0)))
    }),
    (STRING | BUILDER, "replaceAll/2 replaceFirst/2", |call| {
        let matcher =
            Object::Matcher(Mutex::new(Matcher::new(&call.args[0], call.this)?)).value()?;
        replace(&matcher, call.name, &mut || {
            quoted(call.apply_to(&matcher)?.text()?)
        })
    }),
];

pub(super) const STATICS: Statics = &[
    ("operator", "=~/2", |call| {
        Ok(Matcher::new(&call.args[1], &call.args[0])?
            .find()?
            .is_some()
            .into())
    }),
    ("operator", "==~/2", |call| {
        Ok(Matcher::new(&call.args[1], &call.args[0])?
            .matches()?
            .into())
    }),
    ("Pattern", "quote/1", |call| {
        Value::new_text(&format!(
            r"\Q{}\E",
            call.text(0)?.replace(r"\E", r"\E\\E\Q")
        ))
    }),
    ("Matcher", "quoteReplacement/1", |call| {
        quoted(call.text(0)?)
    }),
];

/// A regex literal.
#[derive(Debug)]
pub struct Pattern {
    pub(crate) source: String,
    flags: String,
    regex: JavaRegex,
    /// For `matches()`, compiled on first use.
    anchored: OnceLock<tandem_common::Result<JavaRegex>>,
}

impl Pattern {
    pub(crate) fn of_literal(literal: &str) -> Flow<Pattern> {
        let (source, letters) = literal[1..].rsplit_once('/').unwrap_or_default();
        let flags = FLAGS
            .iter()
            .filter(|(letter, _)| letters.contains(*letter))
            .map(|(_, name)| *name)
            .collect::<Vec<_>>()
            .join("|");
        let Ok(regex) = JavaRegex::new(source, &flags) else {
            throw!(
                IllegalArgument,
                "invalid regular expression: could not compile regex constant [{source}] with flags [{letters}]"
            );
        };
        Ok(Pattern {
            source: source.to_owned(),
            flags,
            regex,
            anchored: OnceLock::new(),
        })
    }

    fn anchored(&self) -> Flow<&JavaRegex> {
        let compiled = self.anchored.get_or_init(|| {
            let source = if self.flags.contains("LITERAL") {
                regex::escape(&self.source)
            } else {
                self.source.clone()
            };
            let end_of_comment = if self.flags.contains("COMMENTS") {
                "\n"
            } else {
                ""
            };
            JavaRegex::new(
                &format!(r"\A(?:{source}{end_of_comment})\z"),
                &self.flags.replace("LITERAL", ""),
            )
        });
        Ok(compiled.as_ref().map_err(Clone::clone)?)
    }
}

/// A search for a pattern in a text.
#[derive(Debug)]
pub struct Matcher {
    pattern: Arc<Pattern>,
    text: Arc<str>,
    /// The byte at which the next search starts.
    next: usize,
    groups: Option<Groups>,
}

impl Matcher {
    fn new(pattern: &Value, text: &Value) -> Flow<Matcher> {
        let Some(Object::Pattern(pattern)) = pattern.as_object() else {
            return Err(pattern.class_cast_fault("java.util.regex.Pattern"));
        };
        Ok(Matcher {
            pattern: Arc::clone(pattern),
            text: text.characters()?,
            next: 0,
            groups: None,
        })
    }

    pub(crate) fn estimated_bytes(&self) -> usize {
        self.text.len() + self.pattern.regex.group_count() * size_of::<Value>()
    }

    fn find(&mut self) -> Flow<Option<(usize, usize)>> {
        self.search(&Arc::clone(&self.pattern).regex, self.next)
    }

    fn matches(&mut self) -> Flow<bool> {
        Ok(self
            .search(Arc::clone(&self.pattern).anchored()?, 0)?
            .is_some())
    }

    fn search(&mut self, regex: &JavaRegex, from: usize) -> Flow<Option<(usize, usize)>> {
        let Some(groups) = regex.try_groups_at(&self.text, from) else {
            throw!(
                Limit,
                "Regular expression considered too many characters, pattern: [{}]",
                self.pattern.source
            );
        };
        let found = groups.as_ref().and_then(|groups| groups.get(0));
        let scanned = found
            .map_or(self.text.len(), |(_, end)| end)
            .saturating_sub(from);
        budget::steps(
            scanned * (1 + self.pattern.source.len() / 32)
                + if matches!(regex.program(&self.text), Program::Linear(_)) {
                    32
                } else {
                    10_000
                },
        )?;
        // A search may read far beyond its match, as `a.*b|a` does. It rarely does, so the rest of
        // the text is charged lightly.
        budget::steps(self.text.len().saturating_sub(from) / 512)?;
        (self.groups, self.next) = (
            groups,
            found.map_or(self.next, |found| JavaRegex::after(&self.text, found)),
        );
        Ok(found)
    }

    fn groups(&self) -> Flow<&Groups> {
        self.groups
            .as_ref()
            .ok_or_else(|| fault!(IllegalState, "No match found"))
    }
}

fn matcher(value: &Value) -> Flow<MutexGuard<'_, Matcher>> {
    if let Some(Object::Matcher(matcher)) = value.as_object() {
        Ok(matcher.lock())
    } else {
        Err(value.class_cast_fault("java.util.regex.Matcher"))
    }
}

fn group(call: &mut Call<'_, '_>) -> Flow<Value> {
    let matcher = matcher(call.this)?;
    let groups = matcher.groups()?;
    let number = if call.name == "namedGroup" {
        let name = call.text(0)?;
        matcher
            .pattern
            .regex
            .named(name)
            .ok_or_else(|| fault!(IllegalArgument, "No group with name <{name}>"))?
    } else {
        let number = call.int_or(0, 0)?;
        usize::try_from(number)
            .ok()
            .filter(|number| *number < groups.len())
            .ok_or_else(|| fault!(IndexOutOfBounds, "No group {number}"))?
    };
    match (call.name, groups.get(number)) {
        ("start" | "end", None) => Ok(Value::Int(-1)),
        ("start", Some((byte, _))) | ("end", Some((_, byte))) => {
            strings::length(&matcher.text[..byte]).map(Value::size)
        }
        (_, range) => range
            .and_then(|(start, end)| matcher.text.get(start..end))
            .map_or(Ok(Value::Null), Value::new_text),
    }
}

fn quoted(replacement: &str) -> Flow<Value> {
    Value::new_text(&replacement.replace('\\', r"\\").replace('$', r"\$"))
}

/// Fails as Java does at a `$` that names no group, and at a backslash that escapes nothing.
fn check_replacement(regex: &JavaRegex, replacement: &str, groups: usize) -> Flow<()> {
    let mut letters = replacement.chars();
    while let Some(letter) = letters.next() {
        if letter == '\\' && letters.next().is_none() {
            throw!(IllegalArgument, "character to be escaped is missing");
        }
        if letter != '$' {
            continue;
        }
        match letters.next() {
            Some('{') => {
                let name: String = letters
                    .by_ref()
                    .take_while(|letter| *letter != '}')
                    .collect();
                if regex.named(&name).is_none() {
                    throw!(IllegalArgument, "No group with name {{{name}}}");
                }
            }
            Some(digit @ '0'..='9') if digit as usize - '0' as usize >= groups => {
                throw!(IndexOutOfBounds, "No group {digit}")
            }
            Some('0'..='9') => {}
            _ => throw!(IllegalArgument, "Illegal group reference"),
        }
    }
    Ok(())
}

/// The matcher is unlocked while `replacement` runs, as a lambda reads its groups.
fn replace(
    this: &Value,
    method: &str,
    replacement: &mut dyn FnMut() -> Flow<Value>,
) -> Flow<Value> {
    let text = Arc::clone(&matcher(this)?.text);
    let mut out = String::new();
    let mut done = 0;
    matcher(this)?.next = 0;
    while let Some((start, end)) = matcher(this).and_then(|mut matcher| matcher.find())? {
        push(&mut out, text.get(done..start).unwrap_or_default())?;
        let template = replacement()?;
        let matcher = matcher(this)?;
        let template = template.text()?;
        let groups = matcher.groups()?;
        let longest = (0..groups.len())
            .filter_map(|group| groups.get(group))
            .map(|(start, end)| end.saturating_sub(start))
            .max();
        budget::bytes(template.len() + template.matches('$').count() * longest.unwrap_or(0))?;
        check_replacement(&matcher.pattern.regex, template, groups.len())?;
        matcher
            .pattern
            .regex
            .expand(template, &text, groups, &mut out);
        done = end;
        if method == "replaceFirst" {
            break;
        }
    }
    push(&mut out, &text[done..]).map(|()| out.into())
}

fn split(call: &Call<'_, '_>) -> Flow<Vec<Value>> {
    let mut matcher = Matcher::new(call.this, &call.args[0])?;
    let text = call.text(0)?;
    let limit = call.int_or(1, 0)?;
    let mut parts = Vec::new();
    let mut done = 0;
    while (limit <= 0 || parts.len() + 1 < limit as usize)
        && let Some((start, end)) = matcher.find()?
    {
        if end > 0 {
            parts.push(Value::new_text(text.get(done..start).unwrap_or_default())?);
            done = end;
        }
    }
    parts.push(Value::new_text(&text[done..])?);
    while limit == 0 && done > 0 && parts.pop_if(|part| part.as_str() == Some("")).is_some() {}
    Ok(parts)
}
