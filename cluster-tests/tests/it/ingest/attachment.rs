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
#[ignore = "ci"]
fn each_format_gives_its_text_and_a_damaged_file_fails_its_document() {
    let (node, folder) = (TestNode::start(NODE, "attachment"), tempfile::tempdir().unwrap());
    let unpacked = Command::new("tar").arg("xzf").arg(crate_path("data/attachments.tar.gz")).arg("-C").arg(folder.path()).status();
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
        let words = found["content"].as_str().unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.ends_with(TEXT) && !words.contains("color"), "{name}: {found}");
        assert!(found["content_type"].as_str().unwrap().ends_with(content_type), "{name}: {found}");
        assert_eq!((&found["title"], &found["language"]), (&json!("Harbour report"), &json!("en")), "{name}");
        let cut = simulated(&node, &file[..file.len() / 2]);
        // The beginning of a text is a text too.
        let is_text = matches!(name, "note.html" | "note.rtf");
        assert_eq!(cut["error"].is_object(), !is_text, "{name}: {cut}");
    }
}

#[test]
#[ignore = "ci"]
fn a_file_that_unpacks_without_end_fails() {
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
    let file = [head.as_bytes(), &packed, b"\nendstream endobj\ntrailer <</Root 1 0 R/Size 5>>\n%%EOF\n"].concat();
    let found = simulated(&node, &file);
    assert!(found["error"].to_string().contains("unpacks to more than"), "{found}");
}
