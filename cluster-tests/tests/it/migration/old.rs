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

pub(super) struct Old {
    pub(super) node: TestNode,
    port: u16,
    hook: Arc<Mutex<Hook>>,
}

impl Old {
    pub(super) fn start() -> Self {
        let (node, listener) = (TestNode::start(NODE, "old"), TcpListener::bind("127.0.0.1:0").unwrap());
        let hook: Arc<Mutex<Hook>> = Arc::new(Mutex::new(Arc::new(|_: &Request| None)));
        let (port, url, shared) = (listener.local_addr().unwrap().port(), node.url(), Arc::clone(&hook));
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (client, hook) = (Client::new(&url).unwrap(), Arc::clone(&shared.lock().unwrap()));
                std::thread::spawn(move || relay(&stream, &client, &hook));
            }
        });
        Self { node, port, hook }
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    pub(super) fn intercept(&self, hook: impl Fn(&Request) -> Option<(u16, Value)> + Send + Sync + 'static) {
        *self.hook.lock().unwrap() = Arc::new(hook);
    }
}

/// Serves one request, and closes the connection.
fn relay(mut stream: &TcpStream, client: &Client, hook: &Hook) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name)).map(|value| value.trim().to_owned());
    let mut body = vec![0; header("content-length:").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body)?;
    let mut words = head.first().ok_or(io::ErrorKind::UnexpectedEof)?.split(' ').map(str::to_owned);
    let request = Request {
        method: words.next().unwrap_or_default(),
        target: words.next().unwrap_or_default(),
        headers: header("content-type:").map(|kind| ("Content-Type".to_owned(), kind)).into_iter().collect(),
        body: Some(body).filter(|body| !body.is_empty()),
        chunked: false,
    };
    let (status, body) = match hook(&request) {
        Some((status, body)) => (status, body.to_string().into_bytes()),
        None => client.send(&request).map(|response| (response.status, response.body))?,
    };
    let head =
        format!("HTTP/1.1 {status} -\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", body.len());
    stream.write_all(&[head.as_bytes(), &body].concat())
}
