//! An old cluster: a node behind a proxy.

use crate::NODE;
use serde_json::Value;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::TestNode;

/// Sees each request first. What it returns is the answer, and the node never gets the request.
type Hook = Arc<dyn Fn(&Request) -> Option<(u16, Value)> + Send + Sync>;

/// Texts in the answers of the node, each with the bytes that take its place.
type Replacements = Vec<(&'static str, &'static [u8])>;

pub(super) struct Old {
    pub(super) node: TestNode,
    port: u16,
    hook: Arc<Mutex<Hook>>,
    replacements: Arc<Mutex<Replacements>>,
}

impl Old {
    pub(super) fn start() -> Self {
        let node = TestNode::start(NODE, "old");
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let hook: Arc<Mutex<Hook>> = Arc::new(Mutex::new(Arc::new(|_: &Request| None)));
        let port = listener.local_addr().unwrap().port();
        let url = node.url();
        let shared = Arc::clone(&hook);
        let replacements = Arc::new(Mutex::new(Replacements::new()));
        let wanted = Arc::clone(&replacements);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let client = Client::new(&url).unwrap();
                let hook = Arc::clone(&shared.lock().unwrap());
                let replacements = wanted.lock().unwrap().clone();
                std::thread::spawn(move || relay(&stream, &client, &hook, &replacements));
            }
        });
        Self {
            node,
            port,
            hook,
            replacements,
        }
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    pub(super) fn intercept(
        &self,
        hook: impl Fn(&Request) -> Option<(u16, Value)> + Send + Sync + 'static,
    ) {
        *self.hook.lock().unwrap() = Arc::new(hook);
    }

    /// Makes the node seem to have `bytes` wherever it answers with `text`. They need not be JSON.
    #[allow(
        dead_code,
        reason = "the tests of upgrades share this file, and replace nothing"
    )]
    pub(super) fn replace(&self, text: &'static str, bytes: &'static [u8]) {
        self.replacements.lock().unwrap().push((text, bytes));
    }
}

fn replaced(mut body: Vec<u8>, replacements: &Replacements) -> Vec<u8> {
    for (text, bytes) in replacements {
        while let Some(at) = body
            .windows(text.len())
            .position(|window| window == text.as_bytes())
        {
            body = [&body[..at], *bytes, &body[at + text.len()..]].concat();
        }
    }
    body
}

/// Serves one request, and closes the connection.
fn relay(
    mut stream: &TcpStream,
    client: &Client,
    hook: &Hook,
    replacements: &Replacements,
) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = reader
        .by_ref()
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let header = |name: &str| {
        head.iter()
            .find_map(|line| line.strip_prefix(name))
            .map(|value| value.trim().to_owned())
    };
    let mut body = vec![0; header("content-length:").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body)?;
    let mut words = head
        .first()
        .ok_or(io::ErrorKind::UnexpectedEof)?
        .split(' ')
        .map(str::to_owned);
    let request = Request {
        method: words.next().unwrap_or_default(),
        target: words.next().unwrap_or_default(),
        headers: header("content-type:")
            .map(|kind| ("Content-Type".to_owned(), kind))
            .into_iter()
            .collect(),
        body: Some(body).filter(|body| !body.is_empty()),
        chunked: false,
    };
    let (status, body) = match hook(&request) {
        Some((status, body)) => (status, body.to_string().into_bytes()),
        None => client
            .send(&request)
            .map(|response| (response.status, replaced(response.body, replacements)))?,
    };
    let head = format!(
        "HTTP/1.1 {status} -\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(&[head.as_bytes(), &body].concat())
}
