use super::*;
use proptest::prelude::*;
use serde_json::json;
use tandem_mapping::MappingRules;

fn mapping(dimension: usize) -> Mapping {
    let field = json!({"type": "knn_vector", "dimension": dimension});
    let body =
        json!({"properties": {"v": field, "o": {"type": "nested", "properties": {"v": field}}}});
    Mapping::parse(&body, &MappingRules::default()).unwrap()
}

fn printed(style: Style, floats: &[f32]) -> Vec<String> {
    let print = |float: &f32| {
        let mut text = Vec::new();
        style.print(*float, &mut text);
        String::from_utf8(text).unwrap()
    };
    floats.iter().map(print).collect()
}

fn embedding() -> Vec<f32> {
    (0..768_u16)
        .map(|n| f32::from(n).sin().powi(3) / 9.0)
        .collect()
}

/// Returns the packed size of a source, after checking that it is restored.
fn packed_bytes(dimension: usize, source: &[u8]) -> Option<usize> {
    let packed = pack_inline(&mapping(dimension), source)?;
    assert_eq!(unpack_inline(&packed).unwrap(), source);
    Some(packed.len())
}

#[test]
fn floats_are_printed_as_clients_print_them() {
    let python = "0.0 -0.0 -100.0 0.10000000149011612 0.0009899999713525176 9.999999747378752e-05 1234567.5 1.8014398509481984e+16 \
                  2.9802322387695312e-08";
    let javascript = "0 -100 0.0010000000474974513 0.000014999999621068127 -9.999999974752427e-7 18014398509481984 2.999999989753888e+21";
    let table = [
        (Notation::Python, true, python),
        (
            Notation::Python,
            false,
            "0.1 0.0001 1.5e-05 -1e-06 10000000.0 3e+21",
        ),
        (Notation::JavaScript, true, javascript),
        (
            Notation::Java,
            false,
            "0.0 -0.0 1.0 0.1 0.001 9.9E-4 1.0E-4 1234567.5 1.0E7 3.4028235E38",
        ),
        (Notation::Rust, false, "1.0 0.000015 2.5e-7"),
    ];
    for (notation, is_widened, expected) in table {
        let floats: Vec<f32> = expected
            .split(' ')
            .map(|number| number.parse().unwrap())
            .collect();
        assert_eq!(
            printed(
                Style {
                    notation,
                    is_widened
                },
                &floats
            )
            .join(" "),
            expected
        );
    }
}

/// If this fails after an update of `zmij`, stored sources can no longer be read. The checksums are
/// those of Python's output.
#[test]
fn the_digits_never_change() {
    let floats: Vec<f32> = (1..0x7f00_0000)
        .step_by(400_009)
        .map(f32::from_bits)
        .collect();
    let checksums = [0, 1].map(|code| {
        crc32fast::hash(
            printed(Style::from_code(code).unwrap(), &floats)
                .concat()
                .as_bytes(),
        )
    });
    assert_eq!(checksums, [2_579_268_212, 2_958_652_283]);
}

#[test]
fn an_embedding_takes_little_more_than_its_floats_in_every_style() {
    for style in (0..=u8::MAX).map_while(Style::from_code) {
        for separator in [",", ", ", ",\n    "] {
            let mut numbers = printed(style, &embedding());
            numbers[0] = "0.10".to_owned();
            let source = format!(
                r#"{{"a": "é", "v": [ {} ], "z": 1}}"#,
                numbers.join(separator)
            );
            let bytes = packed_bytes(768, source.as_bytes()).unwrap();
            assert!(bytes < 3_150, "{bytes} for {style:?}");
        }
    }
}

#[test]
fn only_the_arrays_of_vector_fields_are_cut_out() {
    let vector = json!(embedding());
    for source in [
        json!({"o": [{"v": vector}, {}, {"v": vector}]}),
        json!({"o.v": vector, "v": vector}),
    ] {
        assert!(packed_bytes(768, source.to_string().as_bytes()).unwrap() < 6_300);
    }
    for source in [
        json!({"vv": vector}),
        json!({"x": {"v": vector}}),
        json!({"v": vector.to_string()}),
        json!({"v": []}),
    ] {
        assert_eq!(packed_bytes(768, source.to_string().as_bytes()), None);
    }
    assert!(packed_bytes(768, b"\0vec, but no packed source").is_some());
}

#[test]
fn doubles_stay_text_unless_they_are_rounded() {
    let doubles: Vec<f64> = (0..768).map(|n| f64::from(n).sin()).collect();
    let source = json!({"v": doubles}).to_string();
    assert_eq!(packed_bytes(768, source.as_bytes()), None);
    assert!(
        packed_bytes(
            768,
            &round_vectors(&mapping(768), source.as_bytes()).unwrap()
        )
        .unwrap()
            < 3_150
    );
    let rounded = round_vectors(
        &mapping(3),
        br#"{"x": 1.50, "v": [0.123456789012, 1, 1e-5] }"#,
    )
    .unwrap();
    assert_eq!(rounded, r#"{"x": 1.50, "v": [0.12345679,1.0,1.0E-5] }"#);
    assert_eq!(
        round_vectors(&mapping(3), &rounded).as_ref(),
        Some(&rounded)
    );
    assert_eq!(round_vectors(&mapping(3), br#"{"v": [1e99, 1, 1]}"#), None);
}

#[test]
fn a_damaged_vector_is_an_error() {
    let source = json!({"v": embedding()[..16]}).to_string();
    let packed = pack_inline(&mapping(16), source.as_bytes()).unwrap();
    let is_refused = |position: &usize| {
        let mut changed = packed.to_vec();
        changed[*position] ^= 0xc1;
        unpack_inline(&changed).is_err()
    };
    // The text around the vector is left to the checksums of files and connections.
    assert_eq!(
        (0..packed.len()).filter(is_refused).count(),
        packed.len() - r#"{"v":[]}"#.len()
    );
}

proptest! {
    #[test]
    fn every_style_keeps_the_value(bits in any::<u32>(), code in 0..8_u8) {
        let float = f32::from_bits(bits);
        let text = printed(Style::from_code(code).unwrap(), &[float]).concat();
        prop_assert!(!float.is_finite() || text.parse::<f32>().map(f32::to_bits) == Ok(bits), "{}", text);
    }
}
