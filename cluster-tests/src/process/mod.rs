//! Runs nodes as real processes that tests can start, kill and restart on the same data.

mod replication;

pub use replication::{
    assert_same, follow, level, pair, replication_status, set_remote_roles, stop_following,
};

use crate::client::{Client, Request};
use crate::disk::{CONDITION_VARIABLE, DATA_VARIABLE, SmallDisk};
use crate::emulation::stretched;
use procfs_core::FromRead as _;
use procfs_core::process::{Io, Stat};
use serde_json::Value;
use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};
use tandem_common::env::disk::DiskCondition;
use tandem_tls::{Authority, Folder, Issued};

/// The password of `admin` on secured nodes.
pub const ADMIN_PASSWORD: &str = "correct-horse-Battery-7";
/// How long a node may take to start.
const START_LIMIT: Duration = Duration::from_secs(30);
/// The polling interval of `eventually`.
const POLL_PAUSE: Duration = Duration::from_millis(10);

/// A node with its data in a temporary folder. It runs alone or as part of a cluster.
pub struct TestNode {
    program: PathBuf,
    cluster: String,
    name: String,
    settings: Vec<String>,
    http: u16,
    transport: u16,
    /// The node's own data disk, if any. Declared before `folder`, which contains it, so that it is
    /// dropped first.
    disk: Option<SmallDisk>,
    folder: tempfile::TempDir,
    child: Option<Child>,
    place: Placement,
    environment: Vec<(String, String)>,
    is_secured: bool,
}

/// Where a node runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Placement {
    /// On this machine, at its loopback address.
    Here,
    /// In a network namespace, at an address of its own.
    Namespace {
        /// The name of the namespace.
        name: String,
        /// The address.
        address: String,
    },
}

impl Placement {
    fn address(&self) -> &str {
        match self {
            Placement::Here => "127.0.0.1",
            Placement::Namespace { address, .. } => address,
        }
    }
}

impl TestNode {
    /// Starts `program` as the cluster `name` on free ports and waits until it answers.
    ///
    /// # Panics
    /// When the node does not start.
    pub fn start(program: impl Into<PathBuf>, name: &str) -> Self {
        Self::start_with(program, name, &[])
    }

    /// Like `start`, with extra `key=value` settings.
    ///
    /// # Panics
    /// When the node does not start.
    pub fn start_with(program: impl Into<PathBuf>, name: &str, settings: &[&str]) -> Self {
        let settings = settings
            .iter()
            .map(|setting| (*setting).to_owned())
            .collect();
        let mut node = Self::new(program, name, &format!("{name}-1"), settings);
        node.restart();
        node
    }

    /// Like `start_with`, but with TLS and users. The node's own client signs in as `admin`.
    ///
    /// # Panics
    /// When the node does not start.
    pub fn start_secured(program: impl Into<PathBuf>, name: &str, settings: &[&str]) -> Self {
        let settings = settings
            .iter()
            .map(|setting| (*setting).to_owned())
            .collect();
        let mut node = Self::new(program, name, &format!("{name}-1"), settings);
        node.secure();
        node.restart();
        node
    }

    /// Turns security on at the next start. The node makes its own certificate authority, unless it
    /// has one or a join token.
    pub fn secure(&mut self) {
        self.is_secured = true;
        self.configure(["plugins.security.disabled=false".to_owned()]);
        self.set_variable("OPENSEARCH_INITIAL_ADMIN_PASSWORD", ADMIN_PASSWORD);
    }

    /// Like `secure`, with the authority that the other nodes of the cluster have.
    ///
    /// # Panics
    /// When the data folder cannot be written.
    pub fn secure_with(&mut self, authority: &Authority) {
        let folder = Folder::of(&self.data());
        folder
            .secure()
            .and_then(|()| folder.store(authority))
            .expect("the data folder can be written");
        self.secure();
    }

    /// Returns the file with the certificate of the node's authority.
    pub fn ca_file(&self) -> PathBuf {
        Folder::of(&self.data()).authority_file()
    }

    /// Returns the node's certificate authority.
    ///
    /// # Panics
    /// When it has none.
    pub fn authority(&self) -> Authority {
        Folder::of(&self.data())
            .authority()
            .expect("it can be read")
            .expect("the node has an authority")
    }

    /// Issues a client certificate with the subject `CN=<name>,OU=client,O=Tandem`.
    ///
    /// # Panics
    /// When the node has no authority.
    pub fn client_certificate(&self, name: &str) -> Issued {
        self.authority()
            .issue_client(name, Duration::from_secs(3_600))
            .expect("a certificate")
    }

    /// Creates a node without starting it.
    ///
    /// # Panics
    /// When no temporary folder or free port is available.
    pub fn new(
        program: impl Into<PathBuf>,
        cluster: &str,
        name: &str,
        settings: Vec<String>,
    ) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let http = free_port();
        let transport = free_port();
        let cluster = cluster.to_owned();
        let name = name.to_owned();
        Self {
            program: program.into(),
            cluster,
            name,
            settings,
            http,
            transport,
            disk: None,
            folder,
            child: None,
            place: Placement::Here,
            environment: Vec::new(),
            is_secured: false,
        }
    }

    /// Returns a node that is configured as this one, with other ports and no data. It is not
    /// started.
    ///
    /// # Panics
    /// As [`Self::new`].
    #[must_use]
    pub fn twin(&self) -> Self {
        let mut twin = Self::new(
            &self.program,
            &self.cluster,
            &self.name,
            self.settings.clone(),
        );
        (twin.environment, twin.is_secured) = (self.environment.clone(), self.is_secured);
        twin
    }

    /// Returns a [twin](Self::twin) with a copy of the data of this running node.
    #[must_use]
    pub fn copy(&self) -> Self {
        let copy = self.twin();
        self.pause();
        copy_folder(&self.data(), &copy.data());
        self.resume();
        copy
    }

    /// Kills the node, and replaces its data with those of `copy`.
    pub fn roll_back_to(&mut self, copy: &Self) {
        self.kill();
        self.wipe();
        copy_folder(&copy.data(), &self.data());
    }

    /// Returns the node name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Adds settings for the next start.
    pub fn configure(&mut self, settings: impl IntoIterator<Item = String>) {
        self.settings.extend(settings);
    }

    /// Removes the settings that begin with `prefix` for the next start, and returns them.
    pub fn take_settings(&mut self, prefix: &str) -> Vec<String> {
        self.settings
            .extract_if(.., |setting| setting.starts_with(prefix))
            .collect()
    }

    /// Sets the executable for the next start.
    pub fn set_program(&mut self, program: impl Into<PathBuf>) {
        self.program = program.into();
    }

    /// Sets the placement for the next start.
    pub fn put(&mut self, place: Placement) {
        self.place = place;
    }

    /// Returns where the node runs.
    pub fn place(&self) -> &Placement {
        &self.place
    }

    /// Puts the node's data on its own small disk. Call this before the first start.
    ///
    /// # Panics
    /// When the node already has a disk, or this process may not create one.
    pub fn give_disk(&mut self, megabytes: u32) {
        assert!(self.disk.is_none(), "the node has a disk");
        self.disk = Some(
            SmallDisk::create(self.folder.path().join("disk"), megabytes).expect("a small disk"),
        );
    }

    /// Returns the node's small disk, if any.
    pub fn disk(&self) -> Option<&SmallDisk> {
        self.disk.as_ref()
    }

    /// Picks new ports for the next start.
    ///
    /// # Panics
    /// When no port is free.
    pub fn change_ports(&mut self) {
        (self.http, self.transport) = (free_port(), free_port());
    }

    /// Sets an environment variable for the next start.
    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.environment.retain(|(before, _)| before != name);
        self.environment.push((name.to_owned(), value.to_owned()));
    }

    /// Returns the transport port.
    pub fn transport_port(&self) -> u16 {
        self.transport
    }

    /// Starts the node on its existing data and waits until no shard is initializing.
    ///
    /// # Panics
    /// When the node is already running, or does not start.
    pub fn restart(&mut self) {
        self.spawn();
        eventually(
            START_LIMIT,
            &format!("the node {} answers", self.name),
            || {
                self.client()
                    .json(
                        "GET",
                        "/_cluster/health?wait_for_no_initializing_shards=true&timeout=1s",
                        None,
                    )
                    .is_ok_and(|(status, _)| status == 200)
            },
        );
    }

    /// Spawns the process without waiting for it to be ready.
    ///
    /// # Panics
    /// When the node is already running, or cannot be spawned.
    pub fn spawn(&mut self) {
        assert!(self.child.is_none(), "the node runs");
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.folder.path().join("log"))
            .expect("a log file");
        let mut command = match &self.place {
            Placement::Here => Command::new(&self.program),
            Placement::Namespace { name, .. } => {
                // `ip` execs the node, so the process id stays the same.
                let mut command = Command::new("ip");
                command
                    .args(["netns", "exec", name])
                    .arg(&self.program)
                    .env("TANDEM_INSECURE", "true");
                command
            }
        };
        command
            .env(DATA_VARIABLE, self.data())
            .env(CONDITION_VARIABLE, self.disk_condition_file());
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        for setting in [
            format!("network.host={}", self.place.address()),
            format!("cluster.name={}", self.cluster),
            format!("node.name={}", self.name),
            format!("path.data={}", self.data().display()),
            format!("http.port={}", self.http),
            format!("transport.port={}", self.transport),
        ]
        .iter()
        .chain(&self.settings)
        {
            command.arg("-E").arg(setting);
        }
        let errors = log.try_clone().expect("the log file again");
        self.child = Some(
            command
                .stdin(Stdio::null())
                .stdout(log)
                .stderr(errors)
                .spawn()
                .expect("the node starts"),
        );
    }

    /// Suspends the process with SIGSTOP. Like a hung machine, it keeps its connections open and
    /// does not respond.
    ///
    /// # Panics
    /// When the node is not running, or does not stop.
    pub fn pause(&self) {
        self.signal("STOP");
        // The other threads run on until the one that takes the signal is scheduled.
        let stat = format!("/proc/{}/stat", self.process_id().expect("the node runs"));
        eventually(
            START_LIMIT,
            &format!("the node {} is suspended", self.name),
            || {
                let stat = Stat::from_file(&stat).expect("the process has not been reaped");
                matches!(stat.state, 'T' | 'Z')
            },
        );
    }

    /// Resumes the process with SIGCONT.
    ///
    /// # Panics
    /// When the node is not running.
    pub fn resume(&self) {
        self.signal("CONT");
    }

    /// Sends a signal, such as `HUP`.
    ///
    /// # Panics
    /// When the node is not running.
    pub fn signal(&self, name: &str) {
        let id = self.process_id().expect("the node runs");
        let sent = Command::new("sh")
            .arg("-c")
            .arg(format!("kill -{name} {id}"))
            .status()
            .expect("a shell runs");
        assert!(sent.success(), "a signal can be sent");
    }

    /// Deletes the node's data folder.
    ///
    /// # Panics
    /// When the node is running, or the folder cannot be removed.
    pub fn wipe(&self) {
        assert!(self.child.is_none(), "the node runs");
        if self.data().exists() {
            std::fs::remove_dir_all(self.data()).expect("its folder can be removed");
        }
    }

    /// Kills the process with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().expect("a signal can be sent");
            child.wait().expect("the process ends");
        }
    }

    /// Sends SIGTERM and waits for the exit. Returns the exit code and the time taken.
    ///
    /// # Panics
    /// When the node is not running or has not exited after thirty seconds.
    pub fn terminate(&mut self) -> (Option<i32>, Duration) {
        let began = Instant::now();
        self.signal("TERM");
        let mut code = None;
        // Keep `child` set until the exit, so that `drop` kills the process after a timeout.
        eventually(Duration::from_secs(30), "the node ends", || {
            code = self
                .child
                .as_mut()
                .and_then(|child| child.try_wait().expect("the process can be asked"));
            code.is_some()
        });
        self.child = None;
        (code.and_then(|status| status.code()), began.elapsed())
    }

    /// Sends SIGTERM, and requires that the node stops without giving anything up at a limit.
    ///
    /// # Panics
    /// When it does not.
    pub fn stop_in_order(&mut self) {
        let (code, _) = self.terminate();
        assert!(
            code == Some(0) && !self.log().contains("did not stop in time"),
            "exit code {code:?}"
        );
    }

    /// Returns the process id, if the node is running.
    pub fn process_id(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Returns the CPU time that the node has used.
    ///
    /// # Panics
    /// When the node is not running.
    pub fn cpu_time(&self) -> Duration {
        cpu_time_of(self.process_id().expect("the node runs"))
            .unwrap_or_else(|error| panic!("the node is gone: {error}\n{}", self.log()))
    }

    /// Returns the bytes that the process has asked of files, whatever the page cache had. A mapped
    /// block counts when it is verified.
    ///
    /// # Panics
    /// When the node is not running.
    pub fn bytes_read(&self) -> u64 {
        let path = format!("/proc/{}/io", self.process_id().expect("the node runs"));
        Io::from_file(path).expect("its counters").rchar
    }

    /// Sets the condition of the node's disk, which lasts through restarts.
    ///
    /// # Panics
    /// When the file that tells the node cannot be written.
    pub fn set_disk(&self, condition: DiskCondition) {
        let file = self.disk_condition_file();
        let temporary = file.with_extension("tmp");
        std::fs::write(&temporary, serde_json::to_vec(&condition).expect("JSON"))
            .expect("a file can be written");
        std::fs::rename(temporary, file).expect("a file can be renamed");
    }

    fn disk_condition_file(&self) -> PathBuf {
        self.folder.path().join("disk-condition")
    }

    /// Returns the data folder.
    pub fn data(&self) -> PathBuf {
        self.disk
            .as_ref()
            .map_or(self.folder.path(), SmallDisk::folder)
            .join("data")
    }

    /// Returns the node's stdout and stderr.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    /// Returns a REST client for the node. On a secured node it signs in as `admin`.
    pub fn client(&self) -> Client {
        if self.is_secured {
            self.client_as("admin", ADMIN_PASSWORD)
        } else {
            self.anonymous()
        }
    }

    /// Returns a REST client that signs in with a password.
    pub fn client_as(&self, name: &str, password: &str) -> Client {
        self.anonymous().as_user(name, password)
    }

    /// Returns a REST client that trusts the node and sends no credentials.
    pub fn anonymous(&self) -> Client {
        let client = Client::new(&self.url()).expect("a URL of our own");
        if self.is_secured {
            client.trusting(&std::fs::read_to_string(self.ca_file()).unwrap_or_default())
        } else {
            client
        }
    }

    /// Returns the URL of the REST listener.
    pub fn url(&self) -> String {
        format!(
            "{}://{}:{}",
            if self.is_secured { "https" } else { "http" },
            self.place.address(),
            self.http
        )
    }

    /// Returns the address of the gRPC listener.
    pub fn seed(&self) -> String {
        format!("{}:{}", self.place.address(), self.transport)
    }

    /// Sends a request that must be answered with `status`.
    ///
    /// # Panics
    /// When the request fails or the status differs.
    pub fn must(&self, status: u16, method: &str, target: &str, body: Option<&Value>) -> Value {
        let (found, answer) = self
            .client()
            .json(method, target, body)
            .unwrap_or_else(|error| panic!("{method} {target}: {error}\n{}", self.log()));
        assert_eq!(found, status, "{method} {target}: {answer}");
        answer
    }

    /// Returns the text of the metrics.
    ///
    /// # Panics
    /// When the request fails.
    pub fn scrape(&self) -> String {
        let request = Request {
            method: "GET".into(),
            target: "/_prometheus/metrics".into(),
            headers: Vec::new(),
            body: None,
            chunked: false,
        };
        self.client()
            .send(&request)
            .expect("the node answers")
            .text()
    }

    /// Sends NDJSON to `_bulk` and returns the items of the response.
    ///
    /// # Errors
    /// No response, a status other than 200, or invalid JSON.
    pub fn bulk(&self, index: &str, lines: &str) -> std::io::Result<Vec<Value>> {
        let response = self.client().send(&Request {
            method: "POST".into(),
            target: format!("/{index}/_bulk"),
            headers: vec![("Content-Type".into(), "application/x-ndjson".into())],
            body: Some(lines.as_bytes().to_vec()),
            chunked: false,
        })?;
        if response.status != 200 {
            return Err(std::io::Error::other(format!(
                "{}: {}",
                response.status,
                response.text()
            )));
        }
        let mut answer: Value = serde_json::from_slice(&response.body)?;
        Ok(answer["items"]
            .as_array_mut()
            .map(std::mem::take)
            .unwrap_or_default())
    }

    /// Returns every document of an index as (id, hit), sorted by id. The index needs a keyword
    /// field `id` equal to `_id`.
    ///
    /// # Panics
    /// When a search fails.
    pub fn documents(&self, index: &str) -> Vec<(String, Value)> {
        self.must(200, "POST", &format!("/{index}/_refresh"), None);
        let mut found = Vec::new();
        let mut body = serde_json::json!({"size": 5_000, "version": true, "seq_no_primary_term": true, "sort": ["id"]});
        loop {
            let mut answer = self.must(200, "POST", &format!("/{index}/_search"), Some(&body));
            let hits = answer["hits"]["hits"]
                .as_array_mut()
                .map(std::mem::take)
                .unwrap_or_default();
            let Some(last) = hits.last() else {
                return found;
            };
            body["search_after"] = last["sort"].clone();
            for mut hit in hits {
                if let Some(fields) = hit.as_object_mut() {
                    fields.remove("_index");
                }
                found.push((hit["_id"].as_str().unwrap_or_default().to_owned(), hit));
            }
        }
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("--- log of {} ---\n{}", self.name, self.log());
        }
    }
}

/// Returns the CPU time that a process has used.
pub(crate) fn cpu_time_of(process_id: u32) -> std::io::Result<Duration> {
    const CLOCK_TICK: Duration = Duration::from_millis(10);
    let stat =
        Stat::from_file(format!("/proc/{process_id}/stat")).map_err(std::io::Error::other)?;
    Ok(CLOCK_TICK * u32::try_from(stat.utime + stat.stime).unwrap_or(u32::MAX))
}

/// Returns an unused port below the ephemeral range, so that no outgoing connection takes it while
/// its node is down.
///
/// # Panics
/// When no port is free.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let first = 12_000 + u16::try_from(std::process::id() % 90).unwrap_or(0) * 200;
    for _ in 0..2_000 {
        let port = first + NEXT.fetch_add(1, Ordering::Relaxed) % 2_000;
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
    panic!("no port is free");
}

/// Copies a folder recursively to a new path.
///
/// # Panics
/// When `to` exists or the copy fails.
pub fn copy_folder(from: &Path, to: &Path) {
    assert!(!to.exists(), "[{}] is there already", to.display());
    let copied = Command::new("cp")
        .arg("-a")
        .args([from, to])
        .status()
        .expect("cp runs");
    assert!(copied.success(), "[{}] could not be copied", from.display());
}

/// Makes a file that stands for one on a hung mount. It is a named pipe: opening it waits for a
/// writer.
///
/// # Panics
/// The path exists, or its folder does not.
pub fn make_hung_file(path: &Path) {
    nix::unistd::mkfifo(path, nix::sys::stat::Mode::S_IRWXU).expect("a named pipe");
}

/// Waits until `condition` holds.
///
/// # Panics
/// When it does not hold within `limit`.
pub fn eventually(limit: Duration, what: &str, mut condition: impl FnMut() -> bool) {
    eventually_seen(
        limit,
        what,
        || Value::Bool(condition()),
        |holds| *holds == true,
    );
}

/// Waits until `look` returns something that `is_awaited` accepts, and returns that.
///
/// # Panics
/// When it does not within `limit`. The message shows what it returned last.
pub fn eventually_seen(
    limit: Duration,
    what: &str,
    mut look: impl FnMut() -> Value,
    is_awaited: impl Fn(&Value) -> bool,
) -> Value {
    let limit = stretched(limit);
    let end = Instant::now() + limit;
    loop {
        let seen = look();
        if is_awaited(&seen) {
            return seen;
        }
        assert!(
            Instant::now() < end,
            "waited {limit:?} in vain: {what}; last seen: {seen}"
        );
        std::thread::sleep(POLL_PAUSE);
    }
}

/// A path inside this crate.
pub fn crate_path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(relative)
}
