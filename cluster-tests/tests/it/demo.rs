//! The demo and development scripts that a new user runs first.

use crate::NODE;
use serde_json::json;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::sync::Mutex;
use tandem_cluster_tests::process::{TestNode, crate_path};

/// The runbook kills a cluster and needs its ports again, so no other test looks for free ones
/// meanwhile.
static FREE_PORTS: Mutex<()> = Mutex::new(());

fn script(name: &str) -> Command {
    Command::new(crate_path("../scripts/demo").join(name))
}

/// Runs a command that must exit with `code`. Returns its standard output and error.
fn run(command: &mut Command, code: i32) -> (String, String) {
    let output = command.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{printed}\n{errors}");
    (printed.into(), errors.into())
}

/// The folder of `dev-cluster.sh`; its nodes do not outlive the test.
struct DevCluster(tempfile::TempDir);

impl DevCluster {
    fn command(&self, verb: &str) -> Command {
        let mut command = script("dev-cluster.sh");
        command
            .args([verb, "--leader-only", "--binary", NODE, "--folder"])
            .arg(self.0.path());
        command
    }

    fn pids(&self) -> [String; 3] {
        [1, 2, 3].map(|n| {
            std::fs::read_to_string(self.0.path().join(format!("leader/leader-{n}.pid")))
                .unwrap()
                .trim()
                .to_owned()
        })
    }
}

impl Drop for DevCluster {
    fn drop(&mut self) {
        self.command("stop").status().ok();
    }
}

#[test]
fn nightly_the_demo_shows_its_build_and_goes_as_it_says() {
    // A fake Cargo that reports a binary outside target/release, as with CARGO_TARGET_DIR.
    let tools = tempfile::tempdir().unwrap();
    let cargo = tools.path().join("cargo");
    std::fs::write(
        &cargo,
        "#!/bin/sh\necho Compiling >&2\nprintf '%s\\n' \"$ARTIFACT\"\n",
    )
    .unwrap();
    std::fs::set_permissions(&cargo, std::fs::Permissions::from_mode(0o755)).unwrap();
    let mut demo = script("ccr-demo.sh");
    demo.env(
        "PATH",
        format!(
            "{}:{}",
            tools.path().display(),
            std::env::var("PATH").unwrap()
        ),
    );
    demo.env("ARTIFACT", json!({"executable": NODE}).to_string())
        .env_remove("TANDEM");

    let (printed, errors) = run(&mut demo, 0);
    assert!(
        errors.contains("minutes") && errors.ends_with("Compiling\n"),
        "{errors}"
    );
    for told in [
        "[leader-east] PUT /catalog\n",
        "Leader and follower hold the same",
        r#""delta":{"state":"done""#,
    ] {
        assert!(printed.contains(told), "{told} is not in {printed}");
    }
}

#[test]
fn nightly_the_failover_runbook_goes_as_it_says() {
    let _ports = FREE_PORTS.lock();
    let (printed, errors) = run(script("failover-demo.sh").args(["--binary", NODE]), 0);
    assert!(
        printed.contains("[east] POST /_plugins/_replication/_bulk_start"),
        "{printed}"
    );
    assert_eq!(errors, "");
}

#[test]
fn no_script_uses_a_cluster_that_holds_its_port() {
    let stranger = TestNode::start(NODE, "stranger");
    let url = stranger.url();
    let port = url.rsplit(':').next().unwrap();
    let (_, errors) = run(
        script("ccr-demo.sh")
            .env("TANDEM", NODE)
            .env("FOLLOWER_HTTP", port),
        1,
    );
    assert!(
        errors.contains(&format!("cannot listen on 127.0.0.1:{port}")),
        "{errors}"
    );
    let (_, errors) = run(
        DevCluster(tempfile::tempdir().unwrap())
            .command("start")
            .args(["--port", port]),
        1,
    );
    assert!(
        errors.contains(&format!("port {port} is in use")),
        "{errors}"
    );
    assert_eq!(
        stranger.must(200, "GET", "/_cluster/settings", None)["persistent"],
        json!({})
    );
}

#[test]
fn ci_a_second_start_of_the_dev_cluster_keeps_track_of_the_first() {
    let _ports = FREE_PORTS.lock();
    let cluster = DevCluster(tempfile::tempdir().unwrap());
    let (addresses, _) = run(cluster.command("start").args(["--port", "free"]), 0);
    let pids = cluster.pids();
    assert_eq!(run(&mut cluster.command("start"), 0).0, addresses);
    assert_eq!(cluster.pids(), pids);
    run(&mut cluster.command("stop"), 0);
    for pid in pids {
        assert!(
            std::fs::read(format!("/proc/{pid}/cmdline"))
                .unwrap_or_default()
                .is_empty(),
            "{pid} still runs"
        );
    }
}

/// A shell that runs `commands`, in which `tandem` is the program under test.
fn shell(commands: &str) -> Command {
    let mut shell = Command::new("bash");
    shell
        .args([
            "-euo",
            "pipefail",
            "-c",
            &format!("tandem() {{ \"$NODE\" \"$@\"; }}\n{commands}"),
        ])
        .env("NODE", NODE);
    shell
}

#[test]
fn req_reads_a_piped_body_and_leaves_other_input_alone() {
    let node = TestNode::start(NODE, "piped");
    let folder = tempfile::tempdir().unwrap();
    let commands = r#"
        echo '{"t": "from a pipe"}' | tandem req PUT /a/_doc/1 --quiet
        echo '{"t": "from a file"}' > body
        tandem req PUT /a/_doc/2?refresh --quiet < body
        printf 'b\nc\n' | while read -r name; do tandem req PUT "/$name" --quiet; done
        tandem req GET '/_cat/indices?h=index&s=index'
        tandem req GET '/a/_count?q=t:"from a"&filter_path=count'
        mkfifo silent
        tandem req HEAD /a <> silent
        tandem req GET '/a/_count?filter_path=count' <> silent
        printf '\xef\xbb\xbf{"query": {"match_none": {}}}' | tandem req GET '/a/_count?filter_path=count'
        { sleep 1.5; echo '/* none */ {"query": {"match_none": {}}}'; } | "$NODE" req GET '/a/_count?filter_path=count'
    "#;
    let (printed, errors) = run(
        shell(commands)
            .env("TANDEM_URL", node.url())
            .current_dir(folder.path()),
        0,
    );
    assert_eq!(
        printed,
        "a\nb\nc\n{\"count\":2}\n{\"count\":2}\n{\"count\":0}\n{\"count\":0}\n"
    );
    assert!(errors.contains("standard input was silent"), "{errors}");
}

#[test]
fn ci_req_sends_nothing_that_a_missing_body_would_widen_to_everything() {
    let node = TestNode::start(NODE, "silent");
    let folder = tempfile::tempdir().unwrap();
    node.must(
        201,
        "PUT",
        "/a/_doc/1?refresh",
        Some(&serde_json::json!({})),
    );

    for commands in [
        "mkfifo silent; tandem req POST /a/_update_by_query <> silent",
        r#"true | "$NODE" req POST /a/_update_by_query"#,
        r#"echo no such file | "$NODE" req POST /a/_update_by_query"#,
    ] {
        let (_, errors) = run(
            shell(commands)
                .env("TANDEM_URL", node.url())
                .current_dir(folder.path()),
            1,
        );
        assert!(errors.contains("so it is not sent"), "{errors}");
        assert_eq!(node.must(200, "GET", "/a/_doc/1", None)["_version"], 1);
    }

    // The input of a loop is no body, whether it has ended or its producer goes on.
    let commands = r#"
        echo a | while read -r name; do "$NODE" req POST "/$name/_update_by_query" --quiet; done
        while read -r name; do "$NODE" req PUT "/$name" --quiet; kill $!; done < <(echo b; exec sleep 60)
    "#;
    let (_, errors) = run(
        shell(commands)
            .env("TANDEM_URL", node.url())
            .current_dir(folder.path()),
        0,
    );
    assert!(!errors.contains("waiting for the body"), "{errors}");
    assert_eq!(node.must(200, "GET", "/a/_doc/1", None)["_version"], 2);
}
