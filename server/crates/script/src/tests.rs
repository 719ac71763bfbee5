//! Tests scripts against the results of OpenSearch, and tests the resource limits.

use super::{Document, NoDocument, Script, ScriptContext, Value, contexts};
use serde_json::json;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};

/// The result as text, or `runtime error: type at offset: reason`.
fn answer(source: &str, context: &'static ScriptContext, document: &mut dyn Document) -> String {
    let params = json!({
        "i": 4, "d": 2.5, "s": "abc", "t": true, "n": 5_000_000_000_i64, "big": u64::MAX,
        "l": [3, 1, 2], "w": ["ab", "b", "ac"], "m": {"zeta": 1, "a": 2, "k": {"x": [7]}},
    });
    let script = Script::from_json(&json!({"source": source, "params": params})).unwrap();
    match script
        .compile(context, &StoredScripts::new())
        .and_then(|compiled| compiled.runner().run(document)?.to_text())
    {
        Ok(text) => text,
        Err(Error::ScriptFailed(failure)) => {
            format!(
                "{}: {} at {}: {}",
                failure.reason,
                failure.cause.type_name(),
                failure.position[0],
                failure.cause
            )
        }
        Err(other) => panic!("{source}: {other}"),
    }
}

/// Runs on a stack as large as that of a node's threads.
fn execute(source: &str) -> String {
    let run = || answer(source, &contexts::PAINLESS_TEST, &mut NoDocument);
    std::thread::scope(|scope| {
        std::thread::Builder::new()
            .stack_size(16 << 20)
            .spawn_scoped(scope, run)
            .unwrap()
            .join()
            .unwrap()
    })
}

fn recorded() -> Vec<(&'static str, &'static str)> {
    let lines: Vec<&str> = include_str!("answers.txt")
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect();
    lines
        .chunks(2)
        .map(|pair| (pair[0], pair[1].trim_start()))
        .collect()
}

#[test]
fn scripts_answer_as_in_opensearch() {
    for (source, expected) in recorded() {
        let found = execute(source);
        assert!(
            found == expected || (expected.contains(" error: ") && found.starts_with(expected)),
            "{source}\n{expected}\n{found}"
        );
    }
}

#[test]
fn a_script_fails_rather_than_giving_another_result_than_in_opensearch() {
    for (source, error) in [
        ("/(a)/.matcher('ab').replaceAll('$2')", "No group 2"),
        (
            "/a/.matcher('ab').replaceAll('US$')",
            "Illegal group reference",
        ),
        (
            "/a/.matcher('ab').replaceFirst('${x}')",
            "No group with name {x}",
        ),
        (
            "def m = new TreeMap(); m[1] = 1; m.headMap(2).clear(); m",
            "unsupported_operation_exception",
        ),
        (
            "def s = new TreeSet(); s.add(1); s.descendingSet().pollFirst(); s",
            "unsupported_operation_exception",
        ),
    ] {
        let found = execute(source);
        assert!(found.contains(error), "{source}: {found}");
    }
}

#[test]
fn a_truncated_script_does_not_panic() {
    for (source, _) in recorded() {
        for (end, _) in source.char_indices().step_by(5) {
            let _ = super::compiler::compile(
                &source[..end],
                super::Language::Painless,
                &contexts::SCORE,
            );
            let _ = super::compiler::compile(
                &source[end..],
                super::Language::Expression,
                &contexts::SCORE,
            );
        }
    }
}

#[test]
fn a_run_is_limited_in_memory_steps_and_nesting() {
    for (source, reason) in [
        ("def s = 'a'; while (true) { s += s }", "bytes of memory"),
        ("new long[2000000000]", "bytes of memory"),
        (
            "def s = 'a'; for (int i = 0; i < 20; i++) { s += s } while (true) { 'b'.endsWith(s) }",
            "steps",
        ),
        (
            "def s = 'a'; for (int i = 0; i < 20; i++) { s += s } while (true) { 'b'.compareTo(s) }",
            "steps",
        ),
        (
            "def s = 'a'; for (int i = 0; i < 24; i++) { s += s } while (true) { boolean found = s =~ /a/ }",
            "steps",
        ),
        ("BigInteger.TEN.pow(1000000000)", "digits"),
        (
            "new BigDecimal('1e999999999').add(BigDecimal.ONE)",
            "digits",
        ),
        ("def l = [1]; l.subList(0, 1).add(l)", "self-referencing"),
        (
            "def l = [1]; def s = l.subList(0, 1); try { s.add(l) } catch (Exception e) {} s.subList(0, 2).clear()",
            "concurrent",
        ),
        (
            "def m = [:]; def v = m.values(); m.v = v; v.size()",
            "self-referencing",
        ),
        ("def l = []; while (true) { l = [l] }", "levels deep"),
        (
            "def l = []; def m = ['l': [l]]; l.add(m)",
            "self-referencing",
        ),
        ("def l = []; l.add(Optional.of(l))", "self-referencing"),
        (
            "def f(Function g) { g.apply(g) } f(g -> g.apply(g))",
            "stack_overflow_error",
        ),
    ] {
        let found = execute(source);
        assert!(found.contains(reason), "{source}: {found}");
    }
}

#[test]
fn a_used_stream_does_not_count_against_memory() {
    assert_eq!(
        execute(
            "long n = 0; for (int i = 0; i < 15; i++) { n += LongStream.range(0L, 1000000L).sum() } n"
        ),
        "7499992500000"
    );
}

#[test]
fn a_long_source_cannot_multiply_the_work() {
    assert!(
        execute(&format!(
            "def m = [:]; while (true) {{ m = m.{} ?: m }}",
            "a".repeat(50_000)
        ))
        .contains("steps")
    );
    assert!(execute(&format!("1{}", " /* a".repeat(1_000))).ends_with("unterminated comment."));
}

#[test]
fn deep_sources_are_refused() {
    for piece in [
        "(",
        "[",
        "!",
        "(int)",
        "params.i + ",
        "params.t ? 1 : ",
        "if (params.t) ",
        "params.",
        "params.l.each(x -> ",
    ] {
        let found = execute(&piece.repeat(1_100));
        assert!(
            found.starts_with("compile error") && found.contains("more than"),
            "{piece}: {found}"
        );
    }
    assert_eq!(
        execute(&format!("({}'').length()", "params.s + ".repeat(990))),
        "2970"
    );
}

#[test]
fn a_collection_may_be_its_own_argument() {
    let source = "def m = params.m; m.putAll(m); m.remove(m); m.keys = m.keySet(); def l = params.l; l.each(x -> l.clear()); [m.keys, l]";
    assert_eq!(execute(source), "[[zeta, a, k], []]");
}

#[test]
fn untouched_numbers_of_a_source_keep_their_text() {
    let node = tandem_common::json::parse_tree(
        br#"{"z":1.10,"b":[1e2,123456789012345678901234567890],"a":1.50}"#,
    )
    .unwrap();
    let source = Value::from_node(&node);
    let mut runner = Script::inline("ctx.a *= 2")
        .compile(&contexts::UPDATE, &StoredScripts::new())
        .unwrap()
        .runner();
    runner.set(0, source.clone());
    runner.run(&mut NoDocument).unwrap();
    assert_eq!(
        source.to_source(Some(&node)).unwrap(),
        br#"{"z":1.10,"b":[1e2,123456789012345678901234567890],"a":3.0}"#
    );
}

#[test]
fn vector_functions_follow_their_formulas() {
    struct Vector;
    impl Document for Vector {
        fn field(&mut self, _name: &str) -> Result<usize> {
            Ok(0)
        }

        fn vector(&mut self, _field: usize) -> Option<&[f32]> {
            Some(&[1.0, 2.0, 3.0])
        }
    }
    let calls = [
        "l2Squared",
        "l1Norm",
        "lInfNorm",
        "innerProduct",
        "hamming",
        "cosineSimilarity",
    ]
    .map(|name| format!("{name}(params.l, doc.v)"));
    assert_eq!(
        answer(
            &format!("[{}]", calls.join(", ")),
            &contexts::FIELD,
            &mut Vector
        ),
        "[6.0, 4.0, 2.0, 11.0, 4.0, 0.78571427]"
    );
}

#[test]
fn the_first_doc_value_is_the_same_however_it_is_read() {
    struct Numbers(&'static [i64]);
    impl Document for Numbers {
        fn field(&mut self, _name: &str) -> Result<usize> {
            Ok(0)
        }

        fn count(&mut self, _field: usize) -> usize {
            self.0.len()
        }

        fn value(&mut self, _field: usize, index: usize) -> Option<Value> {
            self.0.get(index).copied().map(Value::Long)
        }
    }
    let read = |source: &str, numbers| answer(source, &contexts::FIELD, &mut Numbers(numbers));
    for source in [
        "doc.n.get(0)",
        "doc['n'][0]",
        "(int)((List)doc.n).get(0)",
        "def values = doc.n; values[0]",
    ] {
        assert_eq!(read(source, &[7, 8]), "7", "{source}");
        assert!(
            read(source, &[]).contains("A document doesn't have a value for a field"),
            "{source}"
        );
    }
    assert_eq!(read("doc.n.get(1)", &[7, 8]), "8");
}

#[test]
fn score_functions_give_the_same_as_formulas_and_in_the_interpreter() {
    struct One(Option<Value>);
    impl Document for One {
        fn field(&mut self, _name: &str) -> Result<usize> {
            Ok(0)
        }

        fn count(&mut self, _field: usize) -> usize {
            self.0.iter().len()
        }

        fn value(&mut self, _field: usize, index: usize) -> Option<Value> {
            self.0.clone().filter(|_| index == 0)
        }
    }
    let mut calls = [
        "saturation(FIELD.value, 2)",
        "sigmoid(FIELD.value, 2, params.d)",
    ]
    .map(String::from)
    .to_vec();
    calls.extend(
        [
            "FIELD.arcDistance(1, params.d)",
            "FIELD.planeDistance(params.i, 3)",
        ]
        .map(String::from),
    );
    for curve in ["Linear", "Exp", "Gauss"] {
        calls.push(format!(
            "decayNumeric{curve}(params.i, 9, 1, 0.3, FIELD.value)"
        ));
        calls.push(format!(
            "decayGeo{curve}('1, 2', '900km', '1km', 0.3, FIELD.value)"
        ));
        calls.push(format!(
            "decayDate{curve}('1970-01-02', '3d', '1h', 0.3, FIELD.value)"
        ));
    }
    for call in calls {
        let values = [
            Some(Value::Long(7)),
            Some(Value::Point(3.0, 4.5)),
            Some(Value::date_millis(9)),
            None,
        ];
        // A field whose name is computed is no part of a formula.
        let [fast, slow] = ["doc['field']", "doc['fi'+'eld']"].map(|field| {
            let source = call.replace("FIELD", field);
            let without_offset = |text: String| text.rsplit(": ").next().unwrap().to_owned();
            values
                .clone()
                .map(|value| without_offset(answer(&source, &contexts::SCORE, &mut One(value))))
        });
        assert_eq!(fast, slow, "{call}");
        assert!(
            fast.iter()
                .any(|text| text.parse::<f64>().is_ok_and(|score| score > 0.0)),
            "{call}: {fast:?}"
        );
    }
}
