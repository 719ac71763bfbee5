//! One node whose REST API is called in process.

use bytes::Bytes;
use http::{HeaderMap, Request};
use http_body_util::{BodyExt as _, Full};
use serde_json::Value;
use tandem_config::Config;
use tandem_node::{Addresses, Node};
use tandem_rest::{App, Dispatcher};

pub(crate) struct TestDoor {
    pub(crate) door: Dispatcher,
    pub(crate) node: Node,
    _folder: tempfile::TempDir,
}

pub(crate) struct Got {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) bytes: Bytes,
}

impl Got {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.bytes).unwrap_or_else(|_| panic!("not JSON: {}", self.text()))
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into_owned()
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers
            .get(name)
            .map_or("", |value| value.to_str().unwrap())
    }
}

impl TestDoor {
    pub(crate) async fn open() -> Self {
        Self::configured(&[]).await
    }

    pub(crate) async fn configured(settings: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let usual = [
            ("path.data", folder.path().to_str().unwrap()),
            ("node.name", "n1"),
            ("cluster.name", "c1"),
        ];
        let config = Config::of([&usual, settings].concat()).unwrap();
        // Nothing connects to these addresses: the REST API is called in process.
        let addresses = Addresses {
            http: "127.0.0.1:1".parse().unwrap(),
            transport: "127.0.0.1:2".parse().unwrap(),
        };
        let node = Node::open(config, addresses).await.unwrap();
        node.join().await;
        let app = App {
            services: node.services().clone(),
            content_bytes_max: 1 << 20,
            head_bytes_max: 16 << 10,
        };
        Self {
            door: Dispatcher::new(app),
            node,
            _folder: folder,
        }
    }

    pub(crate) async fn send(
        &self,
        method: &str,
        uri: &str,
        body: impl Into<Bytes>,
        headers: &[(&str, &str)],
    ) -> Got {
        let mut request = Request::builder().method(method).uri(uri);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = self
            .door
            .handle(request.body(Full::new(body.into())).unwrap())
            .await;
        let (head, body) = response.into_parts();
        Got {
            status: head.status.as_u16(),
            headers: head.headers,
            bytes: body.collect().await.unwrap().to_bytes(),
        }
    }

    pub(crate) async fn get(&self, uri: &str) -> Got {
        self.send("GET", uri, "", &[]).await
    }

    pub(crate) async fn with(&self, method: &str, uri: &str, body: Value) -> Got {
        self.send(
            method,
            uri,
            body.to_string(),
            &[("content-type", "application/json")],
        )
        .await
    }

    pub(crate) async fn lines(&self, uri: &str, body: &str) -> Got {
        self.send(
            "POST",
            uri,
            body.to_owned(),
            &[("content-type", "application/x-ndjson")],
        )
        .await
    }
}
