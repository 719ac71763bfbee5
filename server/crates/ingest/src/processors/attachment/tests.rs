//! Messages, XML and the standard fonts of PDF, in files that are put together here.

use super::{BASE64, Extracted, extract};
use base64::Engine as _;
use std::io::{Cursor, Write as _};

fn read(file: impl AsRef<[u8]>) -> Extracted {
    extract(file.as_ref(), 100_000).unwrap()
}

fn words(found: &Extracted) -> String {
    found
        .content()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

fn pdf(font: &str, operators: &str) -> String {
    let content = format!("BT /F 10 Tf {operators} ET");
    format!(
        "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj\n\
         3 0 obj <</Type/Page/Parent 2 0 R/Contents 4 0 R/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/{font}>>>>>>>> endobj\n\
         4 0 obj <</Length {}>> stream\n{content}\nendstream endobj\ntrailer <</Root 1 0 R/Size 5>>\n%%EOF\n",
        content.len()
    )
}

#[test]
fn words_in_the_standard_fonts_end_where_their_glyphs_do() {
    for (font, operators, text) in [
        (
            "Helvetica",
            "(this) Tj 18.34 0 Td (little) Tj 20.56 0 Td (list) Tj",
            "this little list",
        ),
        (
            "Times-Roman",
            "(little) Tj 20.84 0 Td (list) Tj",
            "little list",
        ),
        ("Helvetica-Bold", "(WWW) Tj 28.32 0 Td (W) Tj", "WWWW"),
        ("Courier", "(harb) Tj 24 0 Td (our) Tj", "harbour"),
        ("Symbol", "(abg) Tj", "αβγ"),
    ] {
        assert_eq!(words(&read(pdf(font, operators))), text, "{font}");
    }
}

#[test]
fn text_files_are_told_apart() {
    for (file, content_type, text) in [
        (
            "<?xml version='1.0'?><rss><title>Tides</title><!-- no --><p>A&#38;B <![CDATA[<now>]]></p></rss>",
            "application/xml",
            "Tides A&B <now>",
        ),
        (
            "<?xml version='1.0'?><html><body>un<b>tied</b></body></html>",
            "text/html",
            "untied",
        ),
        (
            "<34>Oct 11 the ferry left",
            "text/plain",
            "<34>Oct 11 the ferry left",
        ),
        (
            "from: Oslo\nto: Bergen\nby: ferry\n",
            "text/plain",
            "from: Oslo to: Bergen by: ferry",
        ),
        (
            "From a Mon\nFrom: a@b\nSubject: One\n\nFrom here\n\nFrom c Tue\nFrom: c@d\nSubject: Two\n\nbye\n",
            "application/mbox",
            "One a@b From here Two c@d bye",
        ),
    ] {
        let found = read(file);
        assert_eq!(
            (
                found.content_type.split(';').next().unwrap(),
                words(&found).as_str()
            ),
            (content_type, text)
        );
    }
    assert_eq!(
        words(&read(
            b"<?xml version='1.0' encoding='ISO-8859-1'?><a>\xa312</a>"
        )),
        "£12"
    );
}

#[test]
fn the_encoding_of_a_text_is_guessed() {
    use encoding_rs::{WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};
    for (encoding, text) in [
        (WINDOWS_1252, "Grüße aus Köln für 12 €"),
        (
            WINDOWS_1250,
            "Łódź leży w środkowej Polsce i była miastem włókniarzy",
        ),
        (WINDOWS_1251, "Москва является столицей России"),
    ] {
        for file in [text.to_owned(), format!("<html><body>{text}</body></html>")] {
            assert_eq!(words(&read(encoding.encode(&file).0)), text);
        }
    }
}

#[test]
fn a_mail_gives_one_alternative_and_its_attached_files() {
    let found = read(format!(
        "From: =?utf-8?q?S=C3=B8ren?= <s@example.org>\r\nSubject: Ferry\r\nDate: Tue, 5 Mar 2024 10:15:00 +0100\r\n\
         Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: multipart/alternative; boundary=bb\r\n\r\n\
         --bb\r\n\r\nplain\r\n--bb\r\nContent-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
         <p>Tro=\r\nms=F8</p>\r\n--bb--\r\n\
         --b\r\nContent-Type: application/pdf; name=plan.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n{}\r\n\
         --b\r\nContent-Type: image/gif; name=scan.gif\r\n\r\nGIF89a\r\n--b--\r\n",
        BASE64.encode(pdf("Helvetica", "(at noon) Tj"))
    ));
    assert_eq!(
        words(&found),
        "Ferry Søren <s@example.org> Tromsø plan.pdf at noon scan.gif"
    );
    assert_eq!(
        [&*found.title, &*found.author, &*found.date],
        ["Ferry", "Søren <s@example.org>", "2024-03-05T09:15:00Z"]
    );
    assert_eq!(
        found.unread,
        ["[scan.gif]: no text was found in a file of type [image/gif]"]
    );
}

#[test]
fn messages_within_messages_end_at_a_depth() {
    let found = read("From: a@b\nContent-Type: message/rfc822\n\n".repeat(50_000));
    assert_eq!(
        found.unread,
        ["parts are nested more than [32] levels deep"]
    );
}

#[test]
fn an_outlook_message_gives_its_body_in_any_form_and_what_is_attached() {
    let wide = |text: &str| {
        text.encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    let first = "/__attach_version1.0_#00000000";
    let inner = "/__attach_version1.0_#00000001/__substg1.0_3701000D";
    for (body, bytes) in [
        ("1000001F", wide("is late")),
        ("1000001E", b"is late\0".to_vec()),
        ("10130102", b"<p>is <b>late</b></p>".to_vec()),
        (
            "10090102",
            compressed_rtf::compress_rtf(r"{\rtf1\ansi is late}").unwrap(),
        ),
    ] {
        let mut file = cfb::CompoundFile::create(Cursor::new(Vec::<u8>::new())).unwrap();
        file.create_storage_all(first).unwrap();
        file.create_storage_all(inner).unwrap();
        for (path, bytes) in [
            ("/__substg1.0_0037001F".to_owned(), wide("Ferry")),
            ("/__substg1.0_0C1A001F".to_owned(), wide("Søren")),
            (format!("/__substg1.0_{body}"), bytes),
            (format!("{first}/__substg1.0_3707001F"), wide("plan.xml")),
            (
                format!("{first}/__substg1.0_37010102"),
                b"<plan>noon</plan>".to_vec(),
            ),
            (format!("{inner}/__properties_version1.0"), vec![0; 24]),
            (format!("{inner}/__substg1.0_1000001F"), wide("forwarded")),
        ] {
            let mut stream = file.create_stream(path).unwrap();
            stream.write_all(&bytes).unwrap();
            stream.flush().unwrap();
        }
        file.flush().unwrap();
        let found = read(file.into_inner().into_inner());
        assert_eq!(
            words(&found),
            "Ferry Søren is late plan.xml noon forwarded",
            "{body}"
        );
        assert_eq!(
            [&*found.content_type, &*found.title, &*found.author],
            ["application/vnd.ms-outlook", "Ferry", "Søren"]
        );
        assert!(found.unread.is_empty(), "{body}: {:?}", found.unread);
    }
}

#[test]
fn the_dates_of_a_workbook_are_shown_as_dates() {
    let styles = r#"<styleSheet><numFmts><numFmt numFmtId="164" formatCode="yyyy\-mm\-dd"/></numFmts><cellStyleXfs><xf numFmtId="14"/></cellStyleXfs>
        <cellXfs><xf numFmtId="0"/><xf numFmtId="164"/><xf numFmtId="14"/></cellXfs></styleSheet>"#;
    let sheet = r#"<worksheet><row><c><v>45356</v></c><c s="1"><v>45356</v></c><c s="2"><v>45356</v></c><c s="1" t="str"><v>7</v></c></row></worksheet>"#;
    for (options, text) in [
        ("", "45356 2024-03-05 3/5/24 7"),
        (r#"date1904="1""#, "45356 2028-03-06 3/6/28 7"),
    ] {
        let workbook = format!("<workbook><workbookPr {options}/></workbook>");
        let mut file = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for (name, part) in [
            ("xl/workbook.xml", workbook.as_str()),
            ("xl/styles.xml", styles),
            ("xl/worksheets/sheet1.xml", sheet),
        ] {
            file.start_file(name, zip::write::SimpleFileOptions::default())
                .unwrap();
            file.write_all(part.as_bytes()).unwrap();
        }
        assert_eq!(words(&read(file.finish().unwrap().into_inner())), text);
    }

    let record = |kind: u16, data: &[u8]| {
        [
            &kind.to_le_bytes(),
            &(data.len() as u16).to_le_bytes(),
            data,
        ]
        .concat()
    };
    let records = [
        record(0x809, &[]),
        record(0x41e, b"\xa4\0\x0a\0\0yyyy-mm-dd"),
        record(0xe0, &[0, 0, 0, 0]),
        record(0xe0, &[0, 0, 0xa4, 0]),
        record(
            0x203,
            &[&[0, 0, 0, 0, 0, 0][..], &45_356_f64.to_le_bytes()].concat(),
        ),
        record(
            0x203,
            &[&[0, 0, 1, 0, 1, 0][..], &45_356_f64.to_le_bytes()].concat(),
        ),
        record(
            0x27e,
            &[
                &[0, 0, 2, 0, 1, 0][..],
                &(45_357_u32 << 2 | 2).to_le_bytes(),
            ]
            .concat(),
        ),
        record(0x0a, &[]),
    ];
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    file.create_stream("Workbook")
        .unwrap()
        .write_all(&records.concat())
        .unwrap();
    assert_eq!(
        words(&read(file.into_inner().into_inner())),
        "45356 2024-03-05 2024-03-06"
    );
}

#[test]
fn a_workbook_whose_records_are_damaged_would_be_lost_with_its_bytes() {
    let begin = b"\x09\x08\0\0".as_slice();
    let end = b"\x0a\0\0\0".as_slice();
    let sheet = b"\x85\0\x09\0\0\0\0\0\0\0\x01\0A".as_slice();
    let zeros = [0; 8].as_slice();
    for (records, is_whole) in [
        (vec![begin, sheet, end, begin, end, zeros], true),
        (vec![begin, sheet, end, begin], false),
        (vec![begin, sheet, end, zeros], false),
        (vec![begin, sheet, end, begin, zeros, end], false),
        (vec![zeros], false),
    ] {
        let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
        file.create_stream("Workbook")
            .unwrap()
            .write_all(&records.concat())
            .unwrap();
        let found =
            extract(&file.into_inner().into_inner(), 100).and_then(super::refuse_unread_parts);
        assert_eq!(found.is_ok(), is_whole, "{records:?}");
    }
}
