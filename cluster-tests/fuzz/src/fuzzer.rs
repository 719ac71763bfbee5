//! The program of `scripts/check/fuzz.sh`.
//!
//! `fuzzer seed FOLDER` writes the seeds and prints the names of the targets.
//! `fuzzer TARGET FOLDER SECONDS` runs one under libFuzzer.
//!
//! A run goes on after a panic, and keeps the shortest input for each place. Its limits are CPU
//! time, so a busy machine changes no result.

#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "this program stands outside of the server"
)]
#![allow(unsafe_code, reason = "libFuzzer has a C interface")]

use rustix::process::{Signal, getpid, kill_process};
use rustix::time::{ClockId, clock_gettime};
use std::collections::BTreeMap;
use std::ffi::{CString, c_char, c_int};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;
use std::{fs, panic, slice, thread};
use tandem_common::env::clock::thread_cpu_time;
use tandem_fuzz::mutation::Mutator;
use tandem_fuzz::seeds::{INPUT_BYTES_MAX, Samples};
use tandem_fuzz::{TARGETS, Target};

/// An input that takes longer is stopped, and does not join the corpus.
const TIMEOUT: Duration = Duration::from_millis(100);
/// An input that takes this long has not obeyed its timeout.
const SLOW: Duration = Duration::from_secs(2);
/// An input that takes this long ends the run.
const HANG: Duration = Duration::from_secs(10);

struct Run {
    target: &'static Target,
    mutator: Mutator,
    findings: PathBuf,
}

static RUN: OnceLock<Run> = OnceLock::new();
static INPUTS: AtomicU64 = AtomicU64::new(0);
/// The place and the message of the last panic.
static PANIC: Mutex<(String, String)> = Mutex::new((String::new(), String::new()));
/// The length of the input that is kept for each finding.
static KEPT: Mutex<BTreeMap<String, usize>> = Mutex::new(BTreeMap::new());

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        count: *mut c_int,
        arguments: *mut *mut *mut c_char,
        test: unsafe extern "C" fn(*const u8, usize) -> c_int,
    ) -> c_int;
    fn LLVMFuzzerMutate(data: *mut u8, size: usize, room: usize) -> usize;
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.as_slice() {
        [verb, folder] if verb == "seed" => Ok(seed(Path::new(folder))?),
        [name, folder, seconds] => {
            let target = Target::named(name).ok_or("no such target")?;
            let folder = Path::new(folder).join(name);
            let limit = Duration::from_secs(seconds.parse()?);
            RUN.get_or_init(|| Run {
                target,
                mutator: Mutator::new(target),
                findings: folder.join("findings"),
            });
            let fuzzing = thread::Builder::new()
                .stack_size(tandem_query::STACK_BYTES)
                .spawn(move || fuzz(&folder))?;
            watch(&fuzzing, limit)
        }
        _ => Err("see scripts/check/fuzz.sh".into()),
    }
}

fn seed(folder: &Path) -> std::io::Result<()> {
    let samples = Samples::load();
    for target in &TARGETS {
        let folder = folder.join(target.name);
        fs::create_dir_all(folder.join("corpus"))?;
        fs::create_dir_all(folder.join("findings"))?;
        for (number, seed) in target.seeds(&samples).iter().enumerate() {
            fs::write(folder.join(format!("corpus/seed-{number}")), seed)?;
        }
        println!("{}", target.name);
    }
    Ok(())
}

/// Hands the thread to libFuzzer, which ends the process.
fn fuzz(folder: &Path) {
    panic::set_hook(Box::new(|panic| {
        let place = panic
            .location()
            .map(ToString::to_string)
            .unwrap_or_default();
        *PANIC.lock().expect("no holder panics") = (
            place,
            panic
                .payload_as_str()
                .unwrap_or_default()
                .chars()
                .take(200)
                .collect(),
        );
    }));
    let folder = folder.display();
    let arguments = [
        "fuzzer".to_owned(),
        format!("-max_len={INPUT_BYTES_MAX}"),
        format!("-artifact_prefix={folder}/findings/"),
        "-print_final_stats=1".to_owned(),
        "-report_slow_units=1200".to_owned(),
        "-print_funcs=0".to_owned(),
        format!("{folder}/corpus"),
    ];
    let mut pointers = arguments.map(|argument| {
        CString::new(argument)
            .expect("arguments have no NUL")
            .into_raw()
    });
    let mut count = pointers.len() as c_int;
    let mut first = pointers.as_mut_ptr();
    // SAFETY: these are `count` C strings that are never freed.
    unsafe { LLVMFuzzerRunDriver(&raw mut count, &raw mut first, test) };
}

/// Ends the run when its time is up or an input hangs.
fn watch(
    fuzzing: &thread::JoinHandle<()>,
    limit: Duration,
) -> Result<(), Box<dyn std::error::Error>> {
    let mut inputs = 0;
    let mut since = Duration::ZERO;
    while !fuzzing.is_finished() {
        thread::sleep(Duration::from_millis(200));
        let now = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime))?;
        let begun = INPUTS.load(Ordering::Relaxed);
        if begun != inputs {
            (inputs, since) = (begun, now);
        } else if now - since > HANG {
            // On this signal libFuzzer saves the current input.
            eprintln!("finding: an input hangs");
            std::process::abort();
        }
        if now > limit {
            // On this one it prints its counts and exits.
            kill_process(getpid(), Signal::USR1)?;
        }
    }
    Err("libFuzzer has returned".into())
}

/// Returns 0 if the input may join the corpus, and otherwise -1.
unsafe extern "C" fn test(data: *const u8, size: usize) -> c_int {
    // SAFETY: libFuzzer passes an allocation of `size` bytes.
    let input = unsafe { slice::from_raw_parts(data, size) };
    let run = RUN.get().expect("set before libFuzzer starts");
    let began = thread_cpu_time();
    let number = INPUTS.fetch_add(1, Ordering::Relaxed);
    if panic::catch_unwind(|| run.target.run(input, TIMEOUT)).is_err() {
        let (place, message) = PANIC.lock().expect("no holder panics").clone();
        let name: Vec<&str> = place.rsplit(['/', ':']).take(4).collect();
        run.keep(
            &format!(
                "panic-{}",
                name.into_iter().rev().collect::<Vec<_>>().join("-")
            ),
            &message,
            input,
        );
        return -1;
    }
    let took = thread_cpu_time() - began;
    if took > SLOW {
        run.keep(&format!("slow-{number}"), &format!("{took:?}"), input);
    }
    if took > TIMEOUT { -1 } else { 0 }
}

impl Run {
    fn keep(&self, name: &str, message: &str, input: &[u8]) {
        let (mut kept, path) = (
            KEPT.lock().expect("no holder panics"),
            self.findings.join(name),
        );
        if !kept.contains_key(name) {
            eprintln!("finding: {}: {message}", path.display());
        }
        if kept.get(name).is_none_or(|length| input.len() < *length) {
            kept.insert(name.to_owned(), input.len());
            fs::write(path, input).expect("the folder is writable");
        }
    }
}

/// libFuzzer finds this function by its name.
#[unsafe(no_mangle)]
unsafe extern "C" fn LLVMFuzzerCustomMutator(
    data: *mut u8,
    size: usize,
    room: usize,
    seed: u32,
) -> usize {
    // SAFETY: libFuzzer passes `size` bytes in a buffer with `room` for more.
    unsafe {
        let changed = RUN
            .get()
            .and_then(|run| run.mutator.mutate(slice::from_raw_parts(data, size), seed));
        let Some(changed) = changed.filter(|changed| (1..=room).contains(&changed.len())) else {
            return LLVMFuzzerMutate(data, size, room);
        };
        data.copy_from_nonoverlapping(changed.as_ptr(), changed.len());
        changed.len()
    }
}
