//! The messages of Outlook: a compound file with a stream for each text. Names and numbers are
//! those of Microsoft's \[MS-OXMSG\] and \[MS-OXPROPS\].

use super::compound::{File, decoded, file_time, number, read_stream};
use super::extracted::{Extracted, code_page, unreadable};
use super::mail::name_and_address;
use super::{html, read_file, rtf};
use encoding_rs::{Encoding, UTF_8, UTF_16LE};
use tandem_common::charset::guess;
use tandem_common::{Result, budget};

const SUBJECT: u16 = 0x0037;
const SUBMIT_TIME: u16 = 0x0039;
const SENDER_NAME: u16 = 0x0c1a;
const SENDER_ADDRESS: u16 = 0x0c1f;
const DISPLAY_CC: u16 = 0x0e03;
const DISPLAY_TO: u16 = 0x0e04;
const DELIVERY_TIME: u16 = 0x0e06;
const BODY: u16 = 0x1000;
const COMPRESSED_RTF: u16 = 0x1009;
const HTML: u16 = 0x1013;
const ATTACHED_DATA: u16 = 0x3701;
const SHORT_FILE_NAME: u16 = 0x3704;
const FILE_NAME: u16 = 0x3707;
const INTERNET_CODE_PAGE: u16 = 0x3fde;
const CODE_PAGE: u16 = 0x3ffd;
const SENDER_SMTP_ADDRESS: u16 = 0x5d01;

/// The stream with the properties of fixed size.
const FIXED: &str = "__properties_version1.0";
/// The bytes before the first of them, in the message of a file and in an attached one.
const FIXED_START: usize = 32;
const ATTACHED_FIXED_START: usize = 24;
/// The most that the compression of RTF makes of a byte.
const RTF_GROWTH_MAX: usize = 9;

pub(super) fn is_message(file: &File<'_>) -> bool {
    file.is_stream(FIXED)
        || file
            .read_root_storage()
            .any(|entry| entry.name().starts_with("__substg1.0_"))
}

pub(super) fn read(file: &mut File<'_>, out: &mut Extracted) -> Result<()> {
    "application/vnd.ms-outlook".clone_into(&mut out.content_type);
    message(file, "/", FIXED_START, out)
}

/// The properties of a message or of an attachment.
struct Storage<'s, 'a> {
    file: &'s mut File<'a>,
    /// It ends in a slash.
    path: &'s str,
    /// That of texts which are not in Unicode, if the message names it.
    encoding: Option<&'static Encoding>,
}

impl Storage<'_, '_> {
    fn stream(&mut self, id: u16, kind: &str) -> Result<Option<Vec<u8>>> {
        read_stream(
            self.file,
            &format!("{}__substg1.0_{id:04X}{kind}", self.path),
        )
    }

    fn bytes(&mut self, id: u16) -> Result<Option<Vec<u8>>> {
        self.stream(id, "0102")
    }

    /// Returns the first of these properties that is not blank, or nothing.
    fn text(&mut self, ids: &[u16]) -> Result<String> {
        for id in ids {
            let text = match self.stream(*id, "001F")? {
                Some(wide) => decoded(&wide, UTF_16LE),
                None => self
                    .stream(*id, "001E")?
                    .map(|narrow| guessed(&narrow, self.encoding))
                    .unwrap_or_default(),
            };
            let text = text.trim_end_matches('\0').trim();
            if !text.is_empty() {
                return Ok(text.to_owned());
            }
        }
        Ok(String::new())
    }
}

fn guessed(bytes: &[u8], named: Option<&'static Encoding>) -> String {
    decoded(bytes, named.or_else(|| guess(bytes)).unwrap_or(UTF_8))
}

fn message(file: &mut File<'_>, path: &str, fixed_start: usize, out: &mut Extracted) -> Result<()> {
    let fixed = read_stream(file, &format!("{path}{FIXED}"))?.unwrap_or_default();
    let entries = fixed
        .get(fixed_start..)
        .unwrap_or_default()
        .chunks_exact(16);
    let value = |id: u16| {
        entries
            .clone()
            .find(|entry| number::<2>(entry, 2) == Some(id.into()))
            .map(|entry| &entry[8..])
    };
    let encoding = |id: u16| Some(code_page(u32::from_le_bytes(*value(id)?.first_chunk()?)));
    let mut storage = Storage {
        file,
        path,
        encoding: encoding(CODE_PAGE),
    };
    let subject = storage.text(&[SUBJECT])?;
    let sender = name_and_address(
        &storage.text(&[SENDER_NAME])?,
        &storage.text(&[SENDER_SMTP_ADDRESS, SENDER_ADDRESS])?,
    );
    for line in [
        &subject,
        &sender,
        &storage.text(&[DISPLAY_TO])?,
        &storage.text(&[DISPLAY_CC])?,
    ] {
        out.push_line(line);
    }
    (out.title, out.author) = (subject, sender);
    out.date = [SUBMIT_TIME, DELIVERY_TIME]
        .into_iter()
        .find_map(|id| file_time(value(id)?))
        .unwrap_or_default();
    out.embed("", |inner| {
        body(&mut storage, encoding(INTERNET_CODE_PAGE), inner)
    })?;
    attachments(storage, out)
}

/// A message has its body in one or more of three forms.
fn body(
    storage: &mut Storage<'_, '_>,
    html_encoding: Option<&'static Encoding>,
    out: &mut Extracted,
) -> Result<()> {
    out.push(&storage.text(&[BODY])?);
    if out.chars() == 0 {
        let page = match storage.bytes(HTML)? {
            Some(bytes) => guessed(&bytes, html_encoding),
            None => storage.text(&[HTML])?,
        };
        html::read(&page, out);
    }
    if out.chars() > 0 {
        return Ok(());
    }
    let Some(packed) = storage.bytes(COMPRESSED_RTF)? else {
        return Ok(());
    };
    // The library allocates the size that the stream claims.
    let size = number::<4>(&packed, 4)
        .filter(|size| packed.len() >= 16 && *size <= RTF_GROWTH_MAX * packed.len());
    let size = size.ok_or_else(|| unreadable("the body of the message is damaged"))?;
    out.unpacked.add(size)?;
    budget::require(4 * (RTF_GROWTH_MAX * packed.len()) as u64)?;
    let text = compressed_rtf::decompress_rtf(&packed).map_err(unreadable)?;
    // It gives each byte as a character.
    rtf::read(
        &text.chars().map(|letter| letter as u8).collect::<Vec<u8>>(),
        out,
    )
}

fn attachments(
    Storage {
        file,
        path,
        encoding,
    }: Storage<'_, '_>,
    out: &mut Extracted,
) -> Result<()> {
    let entries = file
        .read_storage(path)
        .map_err(unreadable)?
        .inspect(|_| budget::tick());
    let attached = entries
        .filter(|entry| entry.is_storage() && entry.name().starts_with("__attach_version1.0_"));
    let paths: Vec<String> = attached
        .map(|entry| format!("{path}{}/", entry.name()))
        .collect();
    for path in &paths {
        if out.is_full() {
            break;
        }
        let mut storage = Storage {
            file: &mut *file,
            path,
            encoding,
        };
        let name = storage.text(&[FILE_NAME, SHORT_FILE_NAME])?;
        let data = storage.bytes(ATTACHED_DATA)?;
        let inner_path = format!("{path}__substg1.0_{ATTACHED_DATA:04X}000D/");
        out.embed(&name, |inner| match data {
            Some(bytes) => read_file(&bytes, inner),
            None if file.is_stream(format!("{inner_path}{FIXED}")) => {
                message(file, &inner_path, ATTACHED_FIXED_START, inner)
            }
            None => Err(unreadable(
                "the attachment is a link or an object of another program",
            )),
        })?;
    }
    Ok(())
}
