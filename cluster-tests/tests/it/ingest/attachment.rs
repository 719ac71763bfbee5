//! The `attachment` processor, on one text in each format.

use crate::NODE;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::{Compression, write::ZlibEncoder};
use serde_json::{Value, json};
use std::io::Write as _;
use std::process::Command;
use tandem_cluster_tests::process::{TestNode, crate_path};

const TEXT: &str = "The first ferry from Tromsø & Łódź has not arrived, and the office is waiting for it. Καλημέρα 4711";

fn simulated(node: &TestNode, file: &[u8]) -> Value {
    let body = json!({"pipeline": {"processors": [{"attachment": {"field": "f"}}]}, "docs": [{"_source": {"f": STANDARD.encode(file)}}]});
    node.must(200, "POST", "/_ingest/pipeline/_simulate", Some(&body))["docs"][0].take()
}

#[test]
fn ci_each_format_gives_its_text_and_a_damaged_file_fails_its_document() {
    let node = TestNode::start(NODE, "attachment");
    let folder = tempfile::tempdir().unwrap();
    let unpacked = Command::new("tar")
        .arg("xzf")
        .arg(crate_path("data/attachments.tar.gz"))
        .arg("-C")
        .arg(folder.path())
        .status();
    assert!(unpacked.unwrap().success());
    for (name, content_type) in [
        ("note.html", "text/html; charset=UTF-8"),
        ("note.pdf", "application/pdf"),
        ("note.rtf", "application/rtf"),
        ("note.doc", "application/msword"),
        ("note.docx", "wordprocessingml.document"),
        ("note.odt", "opendocument.text"),
        ("sheet.xls", "application/vnd.ms-excel"),
        ("sheet.xlsx", "spreadsheetml.sheet"),
        ("slides.ppt", "application/vnd.ms-powerpoint"),
        ("slides.pptx", "presentationml.presentation"),
    ] {
        let file = std::fs::read(folder.path().join(name)).unwrap();
        let found = simulated(&node, &file)["doc"]["_source"]["attachment"].take();
        let words = found["content"]
            .as_str()
            .unwrap_or_default()
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert!(
            words.ends_with(TEXT) && !words.contains("color"),
            "{name}: {found}"
        );
        assert!(
            found["content_type"]
                .as_str()
                .unwrap()
                .ends_with(content_type),
            "{name}: {found}"
        );
        assert_eq!(
            (&found["title"], &found["language"]),
            (&json!("Harbour report"), &json!("en")),
            "{name}"
        );
        let cut = simulated(&node, &file[..file.len() / 2]);
        // The beginning of a text is a text too. The first half of the RTF has none.
        let is_text = name == "note.html";
        assert_eq!(cut["error"].is_object(), !is_text, "{name}: {cut}");
    }
}

#[test]
fn ci_a_file_that_unpacks_without_end_fails() {
    let node = TestNode::start(NODE, "attachment-limit");
    let mut packer = ZlibEncoder::new(Vec::new(), Compression::fast());
    packer.write_all(&[b' '; 1 << 20]).unwrap();
    let packed = packer.finish().unwrap();
    // The library finds the objects of a file that has no cross references.
    let head = format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
         3 0 obj <</Type/Page/Parent 2 0 R/Contents[{}]>> endobj\n4 0 obj <</Filter/FlateDecode/Length {}>> stream\n",
        "4 0 R ".repeat(10_000),
        packed.len()
    );
    let file = [
        head.as_bytes(),
        &packed,
        b"\nendstream endobj\ntrailer <</Root 1 0 R/Size 5>>\n%%EOF\n",
    ]
    .concat();
    let found = simulated(&node, &file);
    assert!(
        found["error"].to_string().contains("unpacks to more than"),
        "{found}"
    );
}

fn without_binary(node: &TestNode, file: &[u8]) -> Value {
    let processor = json!({"attachment": {"field": "f", "remove_binary": true}});
    let body = json!({"pipeline": {"processors": [processor]}, "docs": [{"_source": {"f": STANDARD.encode(file)}}]});
    node.must(200, "POST", "/_ingest/pipeline/_simulate", Some(&body))["docs"][0].take()
}

/// Returns a PDF of one page, which has a font and a picture.
fn pdf(filter: &str, content: &[u8]) -> Vec<u8> {
    let head = format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
         3 0 obj <</Type/Page/Parent 2 0 R/Contents 4 0 R/Resources<</XObject<</I 5 0 R>>\
         /Font<</F<</Type/Font/Subtype/Type1/BaseFont/Courier>>>>>>>> endobj\n\
         5 0 obj <</Subtype/Image/Length 1>> stream\nx\nendstream endobj\n4 0 obj <<{filter}/Length {}>> stream\n",
        content.len()
    );
    [
        head.as_bytes(),
        content,
        b"\nendstream endobj\ntrailer <</Root 1 0 R/Size 6>>\n%%EOF\n",
    ]
    .concat()
}

#[test]
fn remove_binary_drops_only_the_bytes_of_a_file_that_is_whole() {
    let node = TestNode::start(NODE, "attachment-whole");
    for file in [
        pdf("", b"q /I Do Q"),
        pdf("", b""),
        br"{\rtf1\ansi }".to_vec(),
        b"\xff\xd8\xff\xe0\xff\xd9".to_vec(),
    ] {
        let found = without_binary(&node, &file);
        assert!(
            found["doc"].is_object(),
            "{}: {found}",
            String::from_utf8_lossy(&file)
        );
    }

    let mut lost = Vec::new();
    for (name, file) in [
        (
            "a PDF that does not inflate",
            pdf("/Filter/FlateDecode", b"x\x9c\xff\xff\xff\xff"),
        ),
        ("a PDF that is zeroed", pdf("", &[0; 40])),
        (
            "a PDF that lacks its font",
            pdf("", b"BT /G 10 Tf (ferry) Tj ET"),
        ),
        (
            "a PDF with broken operators",
            pdf("", b"BT /F 10 Tf (the) Tj ) (ferry) Tj ET"),
        ),
        (
            "an RTF that breaks off",
            br"{\rtf1\ansi{\fonttbl{\f0 Ari".to_vec(),
        ),
        ("a JPEG that breaks off", b"\xff\xd8\xff\xe0".to_vec()),
        (
            "a page that breaks off",
            b"<html><head><script>var a".to_vec(),
        ),
        ("an archive", b"\x1f\x8b\x08\0".to_vec()),
    ] {
        if !without_binary(&node, &file)["error"].is_object() {
            lost.push(name.to_owned());
        }
    }

    let folder = tempfile::tempdir().unwrap();
    let unpacked = Command::new("tar")
        .arg("xzf")
        .arg(crate_path("data/attachments.tar.gz"))
        .arg("-C")
        .arg(folder.path())
        .status();
    assert!(unpacked.unwrap().success());
    for name in tandem_common::env::fs::list(folder.path()).unwrap() {
        let file = std::fs::read(folder.path().join(&name)).unwrap();
        let whole = without_binary(&node, &file);
        assert!(
            whole["doc"].is_object() && whole["doc"]["_source"]["attachment"]["tandem"].is_null(),
            "{name}: {whole}"
        );

        for eighth in 0..8 {
            let start = (eighth * file.len() / 8).max(8);
            let mut zeroed = file.clone();
            zeroed[start..(eighth + 1) * file.len() / 8].fill(0);
            for damaged in [&file[..start], &zeroed] {
                let found = without_binary(&node, damaged);
                if found["doc"].is_object()
                    && found["doc"]["_source"]["attachment"]["content"].is_null()
                {
                    lost.push(format!("{name} from byte {start}"));
                }
            }
        }
    }
    assert!(lost.is_empty(), "{lost:?}");
}
