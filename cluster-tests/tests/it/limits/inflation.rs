//! Sends the sample requests of the scenarios to a node of 1 GB, each with one string, array,
//! number, key or nesting level inflated.
//!
//! A check runs a fixed share of the cases. Whether a case is in it depends only on its name, so a
//! new route or scenario adds cases and displaces none. Variables that begin with
//! `TANDEM_INFLATION_` change the run:
//!
//! | variable | chooses |
//! |---|---|
//! | `ONE_IN`, `SEED`, `PART` | another share; the parts from 0 to `ONE_IN` less one make up all cases |
//! | `ONLY` | the cases whose names contain one of its lines |
//! | `BYTES`, `PROGRAM` | another size, and another build of the node |
//! | `SCALE` | a screening: the size, a request's memory limit and what a case may use are all divided by it |

use super::samples::{Case, Sample, samples};
use super::{forget_peak, limits_for, peak_bytes};
use crate::NODE;
use std::str::FromStr;
use std::sync::mpsc;
use std::time::Duration;
use tandem_cluster_tests::client::{Request, Response};
use tandem_cluster_tests::process::{TestNode, crate_path};
use tandem_cluster_tests::scenarios::{Runner, Server, load_all};

const MEGABYTES: u64 = 1_024;
const CPU_TIME_MAX: Duration = Duration::from_secs(5);
/// The CPU time that may pass while another client waits for a trivial response.
const OTHERS_WAIT_MAX: Duration = Duration::from_secs(3);
/// How often the other client asks.
const OTHERS_INTERVAL: Duration = Duration::from_millis(200);
/// Without optimisation, even linear work on a body of `http.max_content_length` takes minutes.
/// Quadratic work shows at this size too.
const BYTES: usize = if cfg!(debug_assertions) {
    256 << 10
} else {
    99 << 20
};
const ONE_IN: u64 = 400;

fn variable<T: FromStr>(name: &str, default: T) -> T {
    std::env::var(format!("TANDEM_INFLATION_{name}"))
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(default)
}

fn scale() -> u32 {
    variable("SCALE", 1)
}

/// FNV-1a, which unlike the standard library's hash is the same in every release.
fn hash(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    }) >> 16
}

/// A leader and its follower.
struct Nodes([TestNode; 2]);

impl Nodes {
    fn start() -> Self {
        let is_for_one_request =
            |limit: &String| limit.starts_with("indices.breaker.single_request.limit");
        let scaled = limits_for(MEGABYTES / u64::from(scale()))
            .into_iter()
            .filter(is_for_one_request);
        let limits: Vec<String> = limits_for(MEGABYTES)
            .into_iter()
            .filter(|limit| !is_for_one_request(limit))
            .chain(scaled)
            .collect();
        let limits: Vec<&str> = limits.iter().map(String::as_str).collect();
        let program = variable("PROGRAM", NODE.to_owned());
        Nodes(
            ["inflated-leader", "inflated-follower"]
                .map(|name| TestNode::start_with(&program, name, &limits)),
        )
    }

    fn runner(&self) -> Runner {
        let [leader, follower] = &self.0;
        Runner {
            leader: leader.client(),
            server: Server::Tandem,
            follower: Some((follower.client(), leader.seed())),
        }
    }
}

/// Sends a request while another client keeps asking. The error says what the node has done wrong.
fn judge(node: &TestNode, name: &str, request: Request) -> Result<Response, String> {
    let before = node.cpu_time();
    let client = node.client();
    let (sender, answered) = mpsc::channel();
    std::thread::spawn(move || sender.send(client.send(&request)).ok());
    let answer = loop {
        let answer = answered.recv_timeout(OTHERS_INTERVAL);
        let asked = node.cpu_time();
        if asked - before > CPU_TIME_MAX {
            return Err("it takes too long".to_owned());
        }
        if let Ok(answer) = answer {
            break answer.map_err(|error| format!("there is no response: {error}"))?;
        }
        let other = node
            .client()
            .with_silence_limit(4 * CPU_TIME_MAX)
            .json("GET", "/", None);
        if !other.is_ok_and(|(status, _)| status == 200)
            || node.cpu_time() - asked > OTHERS_WAIT_MAX
        {
            return Err("another client is not served".to_owned());
        }
    };
    let used = node.cpu_time() - before;
    if used > CPU_TIME_MAX / 5 {
        eprintln!("{name}: {used:?}");
    }
    // OpenSearch answers some bad requests with 5xx, so only a panic counts.
    if answer.text().contains("failed unexpectedly") {
        return Err("it panics".to_owned());
    }
    if peak_bytes(node) >> 20 > MEGABYTES {
        Err("it takes too much memory".to_owned())
    } else {
        Ok(answer)
    }
}

/// Like [`judge`], and names the case if it would come near a limit at full size. Fixed costs are
/// multiplied too, so that is no verdict.
fn screen(node: &TestNode, name: &str, request: Request) -> Result<Response, String> {
    forget_peak(node);
    let time_before = node.cpu_time();
    let bytes_before = peak_bytes(node);
    let response = judge(node, name, request)?;
    let time = (node.cpu_time() - time_before) * scale();
    let megabytes = (peak_bytes(node).saturating_sub(bytes_before) * u64::from(scale())) >> 20;
    if time > CPU_TIME_MAX / 2 || megabytes > MEGABYTES * 2 / 3 {
        eprintln!(
            "suspect\t{name}\t{time:.1?}\t{megabytes} MB\t{}",
            response.status
        );
    }
    Ok(response)
}

/// Runs the next cases of a sample on one run of its scenario, until one has changed something.
/// Returns how many were sent, and a fault.
fn run_some(
    nodes: &mut Nodes,
    sample: &Sample<'_>,
    cases: &mut Vec<Case>,
) -> (usize, Option<String>) {
    let mut sent = 0;
    let mut fault = None;
    let bytes = variable("BYTES", BYTES) / scale() as usize;
    let send = if scale() > 1 { screen } else { judge };
    let replayed =
        nodes
            .runner()
            .interrupt(sample.file, sample.scenario, sample.position, |request| {
                while let Some(case) = cases.pop() {
                    let Some(inflated) = case.apply(sample.step, &request, bytes) else {
                        continue;
                    };
                    sent += 1;
                    match send(
                        &nodes.0[usize::from(sample.step.on_follower)],
                        &case.name,
                        inflated,
                    ) {
                        Ok(response) if sample.is_read || response.status >= 400 => {}
                        Ok(_) => return,
                        Err(what) => {
                            fault = Some(format!(
                                "{}: {what} ({}: {})",
                                case.name, sample.file.name, sample.scenario.name
                            ));
                            return nodes.0.iter_mut().for_each(TestNode::kill);
                        }
                    }
                }
            });
    // What an inflated request has stored may break a later scenario. That one gets new nodes, on
    // which it must work.
    if let Err(problem) = &replayed {
        *nodes = Nodes::start();
        if sent == 0
            && nodes
                .runner()
                .interrupt(sample.file, sample.scenario, sample.position, drop)
                .is_err()
        {
            cases.clear();
            fault = Some(format!(
                "{}: {} cannot be replayed: {problem}",
                sample.file.name, sample.scenario.name
            ));
        }
    } else if fault.is_some() {
        *nodes = Nodes::start();
    }
    (sent, fault)
}

#[test]
fn nightly_no_inflated_request_ends_a_node_or_keeps_it_busy() {
    let root = crate_path("scenarios");
    let files = load_all(&root, &root).unwrap();
    let seed = variable("SEED", 0_u64);
    let one_in = variable("ONE_IN", ONE_IN);
    let only = variable("ONLY", String::new());
    let part = variable("PART", 0_u64);
    let is_named = |name: &str| only.is_empty() || only.lines().any(|line| name.contains(line));
    let is_chosen = |case: &&Case| {
        is_named(&case.name) && hash(&format!("{seed} {}", case.name)) % one_in == part
    };
    let mut nodes = Nodes::start();
    let mut sent = 0;
    let mut faults = Vec::new();
    let samples = samples(&files);
    for sample in &samples {
        let mut cases: Vec<Case> = sample.cases.iter().filter(is_chosen).cloned().collect();
        while !cases.is_empty() {
            let (more, fault) = run_some(&mut nodes, sample, &mut cases);
            sent += more;
            faults.extend(fault.inspect(|fault| eprintln!("{fault}")));
        }
    }
    eprintln!(
        "{sent} of {} cases were sent",
        samples
            .iter()
            .map(|sample| sample.cases.len())
            .sum::<usize>()
    );
    assert!(sent > 0, "no case was chosen");
    assert!(
        faults.is_empty(),
        "{} of {sent} cases failed:\n{}",
        faults.len(),
        faults.join("\n")
    );
}
