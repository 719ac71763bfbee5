//! A bucket in memory, with as much of the XML API of S3 and Google Cloud Storage as a repository
//! uses, and with faults on demand.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest as _, Md5};
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

pub(super) struct Request {
    pub(super) method: String,
    /// The path and the query. A proxy gets the whole URL.
    pub(super) target: String,
    headers: BTreeMap<String, String>,
    pub(super) body: Vec<u8>,
}

impl Request {
    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }
}

/// The status with which a fault leaves a request unanswered, until the client gives up.
pub(super) const STALL: u16 = 0;

/// Sees each request first. It may change it, or answer it with a status and a body.
type Fault = Box<dyn FnMut(&mut Request) -> Option<(u16, String)> + Send>;

#[derive(Default)]
struct State {
    objects: BTreeMap<String, Vec<u8>>,
    parts: BTreeMap<String, Vec<u8>>,
    fault: Option<Fault>,
    seen: Vec<String>,
    /// Listings leave out the keys that contain this.
    hidden: Option<String>,
    /// The keys of the objects that cannot be read, each with the header that says so.
    archived: BTreeMap<String, &'static str>,
}

pub(super) struct Bucket {
    pub(super) port: u16,
    state: Arc<Mutex<State>>,
}

pub(super) fn refusal(status: u16, code: &str, message: &str) -> (u16, String) {
    (
        status,
        format!(
            "<Error><Code>{code}</Code><Message>{message}</Message><CanonicalRequest>marker-token</CanonicalRequest></Error>"
        ),
    )
}

impl Bucket {
    pub(super) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let bucket = Self {
            port: listener.local_addr().unwrap().port(),
            state: Arc::default(),
        };
        let state = Arc::clone(&bucket.state);
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let state = Arc::clone(&state);
                std::thread::spawn(move || exchange(&stream, &state));
            }
        });
        bucket
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    pub(super) fn fail(
        &self,
        fault: impl FnMut(&mut Request) -> Option<(u16, String)> + Send + 'static,
    ) {
        self.state.lock().unwrap().fault = Some(Box::new(fault));
    }

    /// Makes listings leave out the keys that contain `part`.
    pub(super) fn hide(&self, part: Option<&str>) {
        self.state.lock().unwrap().hidden = part.map(str::to_owned);
    }

    /// Moves the files of shards to an archive class.
    pub(super) fn archive(&self, header: &'static str) {
        let files = self.keys().into_iter().filter(|key| key.contains("/file-"));
        self.state.lock().unwrap().archived = files.map(|key| (key, header)).collect();
    }

    /// Moves all files back from the archive class.
    pub(super) fn thaw(&self) {
        self.state.lock().unwrap().archived.clear();
    }

    pub(super) fn keys(&self) -> Vec<String> {
        self.state.lock().unwrap().objects.keys().cloned().collect()
    }

    pub(super) fn remove(&self, key: &str) {
        self.state.lock().unwrap().objects.remove(key);
    }

    /// Returns the requests since the last call, each as its line followed by its headers.
    pub(super) fn seen(&self) -> Vec<String> {
        std::mem::take(&mut self.state.lock().unwrap().seen)
    }
}

fn exchange(mut stream: &TcpStream, state: &Mutex<State>) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = reader
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let (method, rest) = head.first()?.split_once(' ')?;
    let headers = head
        .iter()
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    let mut request = Request {
        method: method.to_owned(),
        target: rest.split(' ').next()?.to_owned(),
        headers,
        body: Vec::new(),
    };
    request.body = vec![0; request.header("content-length").parse().unwrap_or(0)];
    reader.read_exact(&mut request.body).ok()?;
    let mut state = state.lock().unwrap();
    state.seen.push(head.join("\n"));
    let faulty = state.fault.as_mut().and_then(|fault| fault(&mut request));
    let (status, mut body) = faulty.map_or_else(
        || state.answer(&request),
        |(status, text)| (status, text.into_bytes()),
    );
    let class = state
        .archived
        .iter()
        .find(|(key, _)| request.target.ends_with(*key))
        .map(|(_, header)| format!("{header}\r\n"));
    drop(state);
    if status == STALL {
        return reader.read_to_end(&mut Vec::new()).ok().map(drop);
    }
    let mut first = format!("HTTP/1.1 {status} X\r\n{}", class.unwrap_or_default());
    if let Some((from, to)) = request
        .header("range")
        .strip_prefix("bytes=")
        .and_then(|range| range.split_once('-'))
        .filter(|_| status == 200)
    {
        first = format!(
            "HTTP/1.1 206 X\r\ncontent-range: bytes {from}-{to}/{}\r\n",
            body.len()
        );
        body = body[from.parse::<usize>().ok()?..=to.parse::<usize>().ok()?].to_vec();
    }
    let constant =
        "etag: \"e\"\r\nlast-modified: Thu, 01 Jan 2026 00:00:00 GMT\r\nconnection: close";
    stream
        .write_all(
            format!(
                "{first}{constant}\r\ncontent-length: {}\r\n\r\n",
                body.len()
            )
            .as_bytes(),
        )
        .ok()?;
    stream
        .write_all(if method == "HEAD" {
            &[]
        } else {
            body.as_slice()
        })
        .ok()
}

impl State {
    fn answer(&mut self, request: &Request) -> (u16, Vec<u8>) {
        let target = request.target.replace('+', " ");
        let target = percent_encoding::percent_decode_str(&target).decode_utf8_lossy();
        let (path, query) = target.split_once('?').unwrap_or((&*target, ""));
        let key = path
            .split_once("/bucket/")
            .map_or("", |(_, key)| key)
            .to_owned();
        let (status, text) = match request.method.as_str() {
            // As a bucket with Object Lock does.
            "PUT" if request.header("content-md5").is_empty() => {
                refusal(400, "InvalidRequest", "Content-MD5 is required")
            }
            "PUT"
                if request.header("content-md5") != STANDARD.encode(Md5::digest(&request.body)) =>
            {
                refusal(400, "BadDigest", "no match")
            }
            "PUT" if query.is_empty() => {
                self.objects.insert(key, request.body.clone());
                (200, String::new())
            }
            "PUT" => {
                self.parts.entry(key).or_default().extend(&request.body);
                (200, String::new())
            }
            "POST" if query.starts_with("uploads") => {
                (200, "<Result><UploadId>u</UploadId></Result>".to_owned())
            }
            "POST" => {
                self.objects.extend(self.parts.remove_entry(&key));
                (200, "<Result><ETag>e</ETag></Result>".to_owned())
            }
            "DELETE" => {
                self.objects.remove(&key);
                (204, String::new())
            }
            _ if key.is_empty() => (
                200,
                self.listing(
                    query
                        .split('&')
                        .find_map(|pair| pair.strip_prefix("prefix="))
                        .unwrap_or_default(),
                ),
            ),
            "GET" if self.archived.contains_key(&key) => {
                refusal(403, "InvalidObjectState", "not valid for the storage class")
            }
            _ => match self.objects.get(&key) {
                Some(object) => return (200, object.clone()),
                None => refusal(404, "NoSuchKey", "no such key"),
            },
        };
        (status, text.into_bytes())
    }

    /// In the namespace and with the further elements of Google Cloud Storage.
    fn listing(&self, prefix: &str) -> String {
        let entry = |(key, object): (&String, &Vec<u8>)| {
            let times = "<Generation>1</Generation><MetaGeneration>1</MetaGeneration><LastModified>2026-01-01T00:00:00.000Z</LastModified>";
            format!(
                "<Contents><Key>{key}</Key>{times}<ETag>\"e\"</ETag><Size>{}</Size></Contents>",
                object.len()
            )
        };
        let is_listed = |key: &str| {
            key.starts_with(prefix) && self.hidden.as_ref().is_none_or(|part| !key.contains(part))
        };
        let entries: String = self
            .objects
            .iter()
            .filter(|(key, _)| is_listed(key))
            .map(entry)
            .collect();
        format!(
            "<ListBucketResult xmlns='http://doc.s3.amazonaws.com/2006-03-01'><Name>bucket</Name>{entries}</ListBucketResult>"
        )
    }
}
