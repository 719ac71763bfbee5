//! A password on the command line does not stay in the process list.

use super::command;
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::process::Stdio;

#[test]
fn the_process_list_has_no_password_once_a_request_is_sent() {
    for user in ["--user ann:marker", "--user=ann:marker"] {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut request = command(&format!(
            "req GET / --url http://{} {user}",
            server.local_addr().unwrap()
        ));
        let mut child = request
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let (socket, _) = server.accept().unwrap();
        let head: Vec<String> = BufReader::new(&socket)
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty())
            .collect();

        let shown = std::fs::read_to_string(format!("/proc/{}/cmdline", child.id())).unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(
            shown.contains("ann:") && !shown.contains("marker"),
            "{shown}"
        );
        // That is `ann:marker` in Base64.
        assert!(
            head.iter()
                .any(|line| line.ends_with("Basic YW5uOm1hcmtlcg==")),
            "{head:?}"
        );
    }
}
