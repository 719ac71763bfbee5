//! `condition` and `predicate_token_filter`: token filters that evaluate a script for each token.
//!
//! OpenSearch rejects the text if the script fails on a token. Here a failure counts as `false`.

use crate::chain::{End, Expander, ExpanderFactory, Filter, Queue, run};
use crate::cost::growth_of;
use crate::token::Word;
use tandem_script::{Compiled, NoDocument, Runner, TokenView};

/// Keeps the tokens for which a script returns true.
#[derive(Clone, Debug)]
pub(crate) struct Keep(pub(crate) Compiled);

/// Applies filters to the tokens for which a script returns true, and passes the others through.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    pub(crate) script: Compiled,
    pub(crate) filters: Vec<Filter>,
}

/// Evaluates a script on the tokens of one text.
struct ScriptEvaluator {
    script: Runner,
    /// The position of the last token, counted from 1.
    positions: usize,
}

impl ScriptEvaluator {
    fn holds(&mut self, word: &Word) -> bool {
        self.positions += word.increment;
        let token = TokenView {
            term: &word.text,
            position: self.positions.saturating_sub(1),
            position_increment: word.increment,
            position_length: word.length,
            start_offset: word.start,
            end_offset: word.end,
            token_type: word.kind.name(),
            keyword: word.keyword,
        };
        self.script.set(0, token.value());
        self.script.run_bool(&mut NoDocument).unwrap_or(false)
    }
}

struct KeepExpander {
    judge: ScriptEvaluator,
    /// The positions of removed tokens, to be added to the increment of the next kept token.
    empty: usize,
}

impl ExpanderFactory for Keep {
    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(KeepExpander {
            judge: ScriptEvaluator {
                script: self.0.runner(),
                positions: 0,
            },
            empty: 0,
        })
    }
}

impl Expander for KeepExpander {
    fn push(&mut self, mut word: Word, out: &mut Queue) {
        if self.judge.holds(&word) {
            word.increment += std::mem::take(&mut self.empty);
            out.push_back(word);
        } else {
            self.empty += word.increment;
        }
    }

    fn finish(&mut self, _: &mut Queue, end: &mut End) {
        end.trailing += self.empty;
    }
}

struct ConditionExpander<'a> {
    judge: ScriptEvaluator,
    filters: &'a [Filter],
    /// The latest consecutive tokens that satisfy the script. The filters see them as a token
    /// stream of their own.
    run: Vec<Word>,
    /// The position gap that the filters left before the next token.
    empty: usize,
}

impl ExpanderFactory for Condition {
    fn growth(&self, bytes: f64) -> f64 {
        growth_of(&self.filters, bytes)
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        let judge = ScriptEvaluator {
            script: self.script.runner(),
            positions: 0,
        };
        Box::new(ConditionExpander {
            judge,
            filters: &self.filters,
            run: Vec::new(),
            empty: 0,
        })
    }
}

impl ConditionExpander<'_> {
    fn put(&mut self, mut word: Word, out: &mut Queue) {
        word.increment += std::mem::take(&mut self.empty);
        out.push_back(word);
    }

    fn end_run(&mut self, out: &mut Queue) {
        if self.run.is_empty() {
            return;
        }
        let (words, trailing) = run(self.filters, std::mem::take(&mut self.run));
        for word in words {
            self.put(word, out);
        }
        self.empty += trailing;
    }
}

impl Expander for ConditionExpander<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        if self.judge.holds(&word) {
            self.run.push(word);
        } else {
            self.end_run(out);
            self.put(word, out);
        }
    }

    fn finish(&mut self, out: &mut Queue, end: &mut End) {
        self.end_run(out);
        end.trailing += self.empty;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::Error;
    use tandem_common::script::StoredScripts;
    use tandem_script::{Script, contexts};

    const WORDS: &[(&str, &str)] = &[
        ("a", "<ALPHANUM>"),
        ("bb", "<ALPHANUM>"),
        ("quick1", "<ALPHANUM>"),
        ("12", "<NUM>"),
        ("été", "<ALPHANUM>"),
        ("Foo", "<ALPHANUM>"),
    ];

    fn compile(source: &str) -> Result<Compiled, Error> {
        Script::inline(source).compile(&contexts::ANALYSIS, &StoredScripts::new())
    }

    fn reason(error: Error) -> String {
        error.cause().unwrap().to_string()
    }

    /// Returns the tokens of a text that satisfy a script.
    fn wanted(script: &str) -> Result<String, String> {
        let mut runner = compile(script).map_err(reason)?.runner();
        let mut wanted = Vec::new();
        let mut start_offset = 0;
        for (position, (term, token_type)) in (0..).zip(WORDS) {
            let end_offset = start_offset + term.chars().count();
            let position_increment = 1;
            let position_length = 1;
            let keyword = false;
            let token = TokenView {
                term,
                position,
                position_increment,
                position_length,
                start_offset,
                end_offset,
                token_type,
                keyword,
            };
            runner.set(0, token.value());
            if runner.run_bool(&mut NoDocument).map_err(reason)? {
                wanted.push(*term);
            }
            start_offset = end_offset + 1;
        }
        Ok(wanted.join(" "))
    }

    #[test]
    fn scripts_select_the_same_tokens_as_in_opensearch() {
        for (script, words) in [
            ("token.getTerm().length() > 3", "quick1"),
            ("token.term.length()>1&&token.type=='<NUM>'", "12"),
            ("return token.position % 2 == 0;", "a quick1 été"),
            (
                "if (token.position >> 1 == 0) { return true } false",
                "a bb",
            ),
            ("token.isKeyword()", ""),
            ("token.startOffset > 3 && token.endOffset < 17", "quick1 12"),
            ("token.term == 'a'", ""),
            ("token.term.toString() == 'a'", "a"),
            ("token.term.subSequence(0,1) == 'a'", "a"),
            ("token.term.charAt(0) == (char)'a'", "a"),
            ("'' + token.term.charAt(0) == 'a'", "a"),
            ("token.term.toString() =~ /^[a-f]/", "a bb"),
            ("token.term.toString() ==~ /[a-f]/", "a"),
            ("/b/.matcher(token.term).find()", "bb"),
            ("token.position / 2 == 1", "quick1 12"),
            ("token.position / 2.0 == 1.5", "12"),
            ("2147483647 + token.position < 0", "bb quick1 12 été Foo"),
            ("(token.position - 10) / 4 == -2", "a bb quick1"),
            ("true ? false : true ? false : true", ""),
            ("'abb'.contains(token.term)", "a bb"),
            ("token.type.substring(1,4) == 'NUM'", "12"),
            ("token.type.indexOf('N') == 1", "12"),
            ("token.type.equalsIgnoreCase('<num>')", "12"),
            ("'é'.length() == 1", "a bb quick1 12 été Foo"),
        ] {
            assert_eq!(wanted(script).as_deref(), Ok(words), "{script}");
        }
    }

    #[test]
    fn the_scripts_of_indices_from_earlier_releases_still_compile() {
        for script in [
            "token.position > 4.",
            "token.position > 4.d",
            "token.position > 4.e0",
            "token.position == 5 || false && 1 / 0 == 1",
        ] {
            assert_eq!(wanted(script).as_deref(), Ok("Foo"), "{script}");
        }
        assert_eq!(
            wanted(&["token.type =~ /<NUM/"; 101].join(" || ")).as_deref(),
            Ok("12")
        );
    }

    #[test]
    fn scripts_that_opensearch_rejects_are_rejected() {
        for (script, reason) in [
            (
                "token.term.length()",
                "Cannot cast from [int] to [boolean].",
            ),
            (
                "token.term =~ /^a/",
                "Cannot cast from [java.lang.CharSequence] to [java.lang.String].",
            ),
            ("token.term.length() >", "unexpected end of script."),
            ("token.position > 0 || token.position / 0 == 1", "/ by zero"),
            (
                "token.term.charAt(1) == 1",
                "Index 1 out of bounds for length 1",
            ),
            (
                "token.type.substring(4,1) == 'NUM'",
                "Range [4, 1) out of bounds for length 10",
            ),
        ] {
            assert_eq!(wanted(script).unwrap_err(), reason, "{script}");
        }
        let types = [
            "token.term.startsWith('a')",
            "token.term.charAt(3) == 'c'",
            "token.position == '1'",
            "1 < 2 < 3",
            "'a' > 'b'",
        ];
        let words = [
            "",
            "return",
            "token.foo",
            "token.position > 0;;",
            "(true",
            "true)",
            "2147483648 == 1",
            "'abc",
            "/a(/.matcher('a').find()",
        ];
        for script in types.iter().chain(&words) {
            assert!(compile(script).is_err(), "{script}");
        }
    }
}
