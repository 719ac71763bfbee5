//! Extracts from a pattern a piece that every matching term contains. The `regex` crate finds such
//! pieces with vector instructions.

use super::Expression;

/// A class of more characters than this is not selective.
const CLASS_LETTERS_MAX: usize = 10;
/// Bounds the time for compiling an infix.
const SYNTAX_BYTES_MAX: usize = 1_024;

#[derive(Default)]
struct Infix {
    /// In the syntax of the `regex` crate.
    syntax: String,
    /// The number of characters in its shortest match.
    length: usize,
}

/// Returns the longest infix as a regular expression. The start of the pattern does not count,
/// because sorted terms are found by that.
pub(super) fn required_infix(expression: &Expression) -> Option<String> {
    let mut runs: Vec<Infix> = Vec::new();
    let mut pending = vec![expression];
    while let Some(part) = pending.pop() {
        if let Expression::Sequence(parts) = part {
            pending.extend(parts.iter().rev());
            continue;
        }
        let Some(next) = translate(part) else {
            runs.push(Infix::default());
            continue;
        };
        let Some(run) = runs.last_mut() else { continue };
        if run.syntax.len() + next.syntax.len() > SYNTAX_BYTES_MAX {
            break;
        }
        run.syntax.push_str(&next.syntax);
        run.length += next.length;
    }
    runs.into_iter()
        .filter(|run| run.length > 0)
        .max_by_key(|run| run.length)
        .map(|run| run.syntax)
}

/// Translates an expression that consists of small classes, without repetition. The parser has
/// bounded its depth.
fn translate(expression: &Expression) -> Option<Infix> {
    let translate_all =
        |parts: &[Expression]| parts.iter().map(translate).collect::<Option<Vec<Infix>>>();
    let join = |parts: &[Infix], separator: &str| {
        parts
            .iter()
            .map(|part| part.syntax.as_str())
            .collect::<Vec<_>>()
            .join(separator)
    };
    let infix = match expression {
        Expression::Class(ranges) => {
            let letters: Vec<u32> = ranges
                .iter()
                .flat_map(|(low, high)| *low..=*high)
                .take(CLASS_LETTERS_MAX + 1)
                .collect();
            if letters.is_empty() || letters.len() > CLASS_LETTERS_MAX {
                return None;
            }
            let escaped: Vec<String> = letters
                .iter()
                .map(|letter| format!("\\x{{{letter:x}}}"))
                .collect();
            Infix {
                syntax: format!("[{}]", escaped.concat()),
                length: 1,
            }
        }
        Expression::Sequence(parts) => {
            let parts = translate_all(parts)?;
            Infix {
                syntax: join(&parts, ""),
                length: parts.iter().map(|part| part.length).sum(),
            }
        }
        Expression::Union(parts) => {
            let parts = translate_all(parts)?;
            Infix {
                syntax: format!("(?:{})", join(&parts, "|")),
                length: parts.iter().map(|part| part.length).min()?,
            }
        }
        Expression::Repeat(..) | Expression::Complement(_) => return None,
    };
    (infix.syntax.len() <= SYNTAX_BYTES_MAX).then_some(infix)
}
