//! Parses the text of a template. Errors are the reasons that OpenSearch gives.

use super::Part;
use tandem_common::budget;

/// How deep sections may nest.
const DEPTH_MAX: usize = 64;

struct Parser<'a> {
    source: &'a str,
    rest: &'a str,
    /// The opening and closing delimiters, which `{{=<% %>=}}` changes.
    delimiters: (&'a str, &'a str),
}

pub(super) fn parse(source: &str) -> Result<Vec<Part>, String> {
    Parser {
        source,
        rest: source,
        delimiters: ("{{", "}}"),
    }
    .parts(None, 0)
}

impl<'a> Parser<'a> {
    /// Parses up to the end tag of `section`, or to the end of the template.
    fn parts(&mut self, section: Option<&str>, depth: usize) -> Result<Vec<Part>, String> {
        if depth > DEPTH_MAX {
            return Err(self.error(&format!(
                "Sections nest more than [{DEPTH_MAX}] levels deep"
            )));
        }
        let mut parts = Vec::new();
        while let Some((text, rest)) = self.rest.split_once(self.delimiters.0) {
            budget::tick();
            self.rest = rest;
            if !text.is_empty() {
                parts.push(Part::Text(text.to_owned()));
            }
            let tag = self.tag()?;
            let mut letters = tag.chars();
            let sigil = letters.next().ok_or_else(|| self.error("Empty mustache"))?;
            let name = letters.as_str().trim();
            match sigil {
                '!' => {}
                '=' => self.set_delimiters(name)?,
                '#' => parts.push(section_or_function(
                    name,
                    self.parts(Some(name), depth + 1)?,
                )?),
                '^' => parts.push(Part::InvertedSection(
                    name.to_owned(),
                    self.parts(Some(name), depth + 1)?,
                )),
                '$' => parts.extend(self.parts(Some(name), depth + 1)?),
                '/' if section == Some(name) => return Ok(parts),
                '/' => {
                    let open = section.unwrap_or("null");
                    let line = self.line();
                    return Err(self.error(&format!(
                        "Mismatched start/end tags: {open} != {name} in query-template:{line}"
                    )));
                }
                '>' | '<' => {
                    return Err(self.error(&format!(
                        "Cannot include '{name}' because partials are not supported"
                    )));
                }
                '{' | '&' => parts.push(Part::RawVariable(name.trim_end_matches('}').to_owned())),
                _ => parts.push(Part::Variable(tag.trim().to_owned())),
            }
        }
        if let Some(name) = section {
            return Err(self.error(&format!("Failed to close '{name}' tag")));
        }
        parts.push(Part::Text(self.rest.to_owned()));
        Ok(parts)
    }

    /// Consumes a tag after its opening delimiter, and returns its content.
    fn tag(&mut self) -> Result<&'a str, String> {
        let unclosed = || self.error("Improperly closed variable");
        let (tag, rest) = self
            .rest
            .split_once(self.delimiters.1)
            .ok_or_else(unclosed)?;
        let lacks_brace = tag.starts_with('{') && !tag.ends_with('}');
        self.rest = if lacks_brace {
            rest.strip_prefix('}').ok_or_else(unclosed)?
        } else {
            rest
        };
        Ok(tag)
    }

    fn set_delimiters(&mut self, text: &'a str) -> Result<(), String> {
        let words: Vec<&str> = text
            .strip_suffix('=')
            .unwrap_or_default()
            .split_whitespace()
            .take(3)
            .collect();
        let [open, close] = words[..] else {
            return Err(self.error("Invalid delimiter string"));
        };
        self.delimiters = (open, close);
        Ok(())
    }

    fn line(&self) -> usize {
        1 + self.source.matches('\n').count() - self.rest.matches('\n').count()
    }

    fn error(&self, reason: &str) -> String {
        format!("{reason} @[query-template:{}]", self.line())
    }
}

fn section_or_function(name: &str, parts: Vec<Part>) -> Result<Part, String> {
    let argument = |function: &str| match parts.as_slice() {
        // OpenSearch's documentation also writes the identifier as a variable.
        [Part::Text(name) | Part::Variable(name)] => Ok(name.trim().to_owned()),
        _ => Err(format!(
            "Mustache function [{function}] must contain one and only one identifier"
        )),
    };
    if let Some(delimiter) = name
        .strip_prefix("join delimiter='")
        .and_then(|rest| rest.strip_suffix('\''))
    {
        return Ok(Part::Join {
            name: argument("join")?,
            delimiter: delimiter.to_owned(),
        });
    }
    Ok(match name.to_ascii_lowercase().as_str() {
        "tojson" => Part::ToJson(argument("toJson")?),
        "join" => Part::Join {
            name: argument("join")?,
            delimiter: ",".to_owned(),
        },
        "url" => Part::Url(parts),
        _ => Part::Section(name.to_owned(), parts),
    })
}
