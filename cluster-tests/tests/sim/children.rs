//! Runs each simulation in its own process, so that its result depends only on the seed and not on
//! earlier runs.

use crate::run::Outcome;
use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;
use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use tandem_cluster_tests::chaos::regions::Counts;

/// Names the seed of [`crate::one_seed`].
pub(crate) const SEED_VARIABLE: &str = "TANDEM_SIM_SEED";
/// Names the file that the outcome is written to.
pub(crate) const OUTCOME_VARIABLE: &str = "TANDEM_SIM_OUTCOME";
/// The CPU time after which a process is killed. Wall time would depend on the load of the machine.
const CPU_LIMIT: Duration = Duration::from_secs(180);
/// For how long a process may use no CPU time at all. A simulation never waits, so it has
/// deadlocked by then.
const IDLE_LIMIT: Duration = Duration::from_secs(120);
/// The interval at which a process is polled.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);
/// How many lines of a trace or of a process's output are shown.
const SHOWN: usize = 40;

const ACKNOWLEDGED: &str = "acknowledged: ";
const COUNTS: &str = "counts: ";
const FAULT: &str = "fault: ";
const WRONG: &str = "wrong: ";

static RUNNING: (Mutex<usize>, Condvar) = (Mutex::new(0), Condvar::new());
static FIRST: Mutex<BTreeMap<u64, &'static OnceLock<Child>>> = Mutex::new(BTreeMap::new());

/// The result of a run in a child process.
pub(crate) struct Child {
    pub(crate) seed: u64,
    pub(crate) trace: String,
    pub(crate) wrong: Vec<String>,
    pub(crate) acknowledged: u64,
    pub(crate) faults: Vec<String>,
    /// The counters of a multi-region run.
    pub(crate) counts: Counts,
    said: String,
}

/// Prepares this process for the run that its environment describes, and returns the seed.
pub(crate) fn given_seed() -> u64 {
    tandem_cluster_tests::planted::plant_from_environment();
    std::env::var(SEED_VARIABLE)
        .ok()
        .and_then(|text| text.parse().ok())
        .expect("TANDEM_SIM_SEED names the seed")
}

/// Serializes the outcome of a run for [`Child::read`].
pub(crate) fn text_of(outcome: &Outcome) -> String {
    let mut text = format!("{ACKNOWLEDGED}{}\n", outcome.acknowledged);
    for fault in &outcome.faults {
        text.push_str(&format!("{FAULT}{fault:?}\n"));
    }
    finished(text, &outcome.wrong, &outcome.trace)
}

/// Serializes the outcome of a multi-region run.
pub(crate) fn text_with_counts(counts: &Counts, wrong: &[String], trace: &str) -> String {
    finished(
        format!(
            "{ACKNOWLEDGED}{}\n{COUNTS}{}\n",
            counts.acknowledged,
            serde_json::json!(counts)
        ),
        wrong,
        trace,
    )
}

fn finished(mut text: String, wrong: &[String], trace: &str) -> String {
    for wrong in wrong {
        text.push_str(&format!("{WRONG}{}\n", wrong.replace('\n', " ")));
    }
    text + trace
}

impl Child {
    fn read(seed: u64, text: &str, said: String) -> Self {
        let after = |prefix: &'static str| {
            text.lines()
                .filter_map(move |line| line.strip_prefix(prefix).map(str::to_owned))
        };
        let mut wrong: Vec<String> = after(WRONG).collect();
        let acknowledged = after(ACKNOWLEDGED)
            .next()
            .and_then(|text| text.parse().ok());
        if acknowledged.is_none() {
            wrong.push("the process did not come to its end".to_owned());
        }
        let trace = text
            .lines()
            .filter(|line| line.starts_with(' '))
            .flat_map(|line| [line, "\n"])
            .collect();
        let counts = after(COUNTS)
            .next()
            .and_then(|text| serde_json::from_str(&text).ok())
            .unwrap_or_default();
        Self {
            seed,
            trace,
            wrong,
            acknowledged: acknowledged.unwrap_or(0),
            faults: after(FAULT).collect(),
            counts,
            said,
        }
    }

    /// Returns the diagnostics of a failed run.
    pub(crate) fn told(&self) -> String {
        let end = |text: &str| {
            let lines: Vec<&str> = text.lines().collect();
            lines[lines.len().saturating_sub(SHOWN)..].join("\n")
        };
        format!(
            "{SEED_VARIABLE}={}: {:#?} after {:?}, {} acknowledged\n--- the end of its trace ---\n{}\n--- the end of what it said ---\n{}",
            self.seed,
            self.wrong,
            self.faults,
            self.acknowledged,
            end(&self.trace),
            end(&self.said)
        )
    }
}

/// The first run of a seed in this test.
pub(crate) fn first_run(seed: u64) -> &'static Child {
    let run = *FIRST
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(seed)
        .or_insert_with(|| Box::leak(Box::default()));
    run.get_or_init(|| run_again(seed))
}

/// Another run of a seed.
pub(crate) fn run_again(seed: u64) -> Child {
    run_with(seed, &[])
}

/// Runs a seed with additional environment variables.
pub(crate) fn run_with(seed: u64, variables: &[(&str, &str)]) -> Child {
    run_test("one_seed", seed, variables)
}

/// Runs the single-seed test once a processor is free.
pub(crate) fn run_test(test: &str, seed: u64, variables: &[(&str, &str)]) -> Child {
    run_test_within(CPU_LIMIT, test, seed, variables)
}

fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Like `run_test`, with another limit of CPU time.
pub(crate) fn run_test_within(
    cpu_limit: Duration,
    test: &str,
    seed: u64,
    variables: &[(&str, &str)],
) -> Child {
    let (count, changed) = &RUNNING;
    let mut running = changed
        .wait_while(
            count.lock().unwrap_or_else(PoisonError::into_inner),
            |running| *running >= processors(),
        )
        .unwrap_or_else(PoisonError::into_inner);
    *running += 1;
    drop(running);
    let child = run_now(cpu_limit, test, seed, variables);
    *count.lock().unwrap_or_else(PoisonError::into_inner) -= 1;
    changed.notify_one();
    child
}

fn run_now(cpu_limit: Duration, test: &str, seed: u64, variables: &[(&str, &str)]) -> Child {
    let folder = tempfile::tempdir().unwrap();
    let outcome = folder.path().join("outcome");
    let said = folder.path().join("said");
    let mut process = Command::new(std::env::current_exe().unwrap())
        .args(["--include-ignored", "--exact", test, "--nocapture"])
        .env(SEED_VARIABLE, seed.to_string())
        .env(OUTCOME_VARIABLE, &outcome)
        .envs(variables.iter().copied())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(std::fs::File::create(&said).unwrap())
        .spawn()
        .unwrap();
    let killed_for = wait_within(&mut process, cpu_limit);
    let text = std::fs::read_to_string(&outcome).unwrap_or_default();
    let mut child = Child::read(
        seed,
        &text,
        std::fs::read_to_string(&said).unwrap_or_default(),
    );
    child.wrong.extend(killed_for);
    child
}

/// Waits for a process. If it had to be killed, returns why.
fn wait_within(process: &mut std::process::Child, cpu_limit: Duration) -> Option<String> {
    let clock = clock_getcpuclockid(Pid::from_raw(process.id().try_into().unwrap())).unwrap();
    let mut used = Duration::ZERO;
    let mut last_busy = Instant::now();
    while process.try_wait().unwrap().is_none() {
        // The clock is gone once the process has ended.
        let now_used = clock.now().map_or(used, Duration::from);
        if now_used > used {
            (used, last_busy) = (now_used, Instant::now());
        }
        if used > cpu_limit || last_busy.elapsed() > IDLE_LIMIT {
            process.kill().unwrap();
            process.wait().unwrap();
            return Some(format!(
                "it was killed after {used:.0?} of CPU time, and {:.0?} without any",
                last_busy.elapsed()
            ));
        }
        std::thread::sleep(LOOK_INTERVAL);
    }
    None
}

#[test]
fn a_process_is_bounded_by_its_cpu_time_and_not_by_the_time_that_it_waits() {
    let limit = Duration::from_millis(200);
    let start = |script: &str| Command::new("sh").args(["-c", script]).spawn().unwrap();
    assert_eq!(wait_within(&mut start("sleep 0.6"), limit), None);
    assert!(wait_within(&mut start("while :; do :; done"), limit).is_some());
}

/// Calls a function for each of many seeds, with one thread per processor. The results are
/// unordered.
pub(crate) fn in_turn<T: Send>(seeds: &[u64], work: impl Fn(u64) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let take_turns = |_| {
        std::iter::from_fn(|| seeds.get(next.fetch_add(1, Ordering::Relaxed)))
            .map(|seed| work(*seed))
            .collect::<Vec<T>>()
    };
    side_by_side(0..processors() as u64, take_turns)
        .into_iter()
        .flatten()
        .collect()
}

/// Calls a function for all seeds concurrently, limited by the number of processors.
pub(crate) fn side_by_side<T: Send>(
    seeds: impl Iterator<Item = u64>,
    work: impl Fn(u64) -> T + Sync,
) -> Vec<T> {
    let work = &work;
    std::thread::scope(|scope| {
        let threads: Vec<_> = seeds.map(|seed| scope.spawn(move || work(seed))).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .collect()
    })
}
