"""Prints what each kind of fault costs an application on opensearch-py, on a synchronous pair with a witness.

Exits with 1 if an acknowledged write is lost, writes pause for over 15 s, protection does not return, or a fault cannot be measured.
"""

import argparse
import json
import shutil
import subprocess
import sys
from multiprocessing.pool import ThreadPool
from pathlib import Path

from lib.processes import begin_run
from lib.table import Table

from .faults import FAULTS
from .sites import SHIM
from .trial import RECOVERY_TIMEOUT_SECONDS, RESULT_FILE, Result

MAX_PAUSE_SECONDS = 15
TRIAL_TIMEOUT_SECONDS = 480
# However this process or a trial ends, the kernel removes the trial's processes, mounts and networks.
ISOLATED = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
COLUMNS = ["Writes lost (RPO)", "Longest pause (RTO)", "Sum of pauses over 1 s", "Stale reads", "Leader changed", "Protected again after"]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench-faults.sh", description=__doc__)
    parser.add_argument("binary", type=lambda path: Path(path).resolve())
    parser.add_argument("faults", nargs="*", default=[], metavar="FAULT", help=f"default: all of {', '.join(FAULTS)}")
    parser.add_argument("--jobs", type=int, default=1, help="how many faults run at once, each on a pair of its own")
    parser.add_argument("--keep-logs", action="store_true", help="also keep the logs of the faults that pass")
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.faults if name not in FAULTS]:
        parser.error(f"unknown faults {unknown}; choose from {', '.join(FAULTS)}")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    if not shutil.which(options.binary):
        parser.error(f"{options.binary} is no program")
    return options


def run_trial(binary: Path, name: str, folder: Path) -> Result | str:
    """Returns the result, or why there is none."""
    folder.mkdir()
    log = folder / "trial.log"
    command = [*ISOLATED, sys.executable, "-B", "-m", "bench_faults.trial", str(binary), name, str(folder)]
    try:
        with log.open("wb") as output:
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, timeout=TRIAL_TIMEOUT_SECONDS, check=True)
    except subprocess.TimeoutExpired:
        return f"no result within {TRIAL_TIMEOUT_SECONDS} s"
    except subprocess.CalledProcessError:
        return "not measured:\n" + "\n".join(log.read_text(errors="replace").splitlines()[-3:])
    return Result(**json.loads((folder / RESULT_FILE).read_text()))


def cells(result: Result) -> list[str]:
    recovery = f"over {RECOVERY_TIMEOUT_SECONDS} s" if result.recovery_seconds is None else f"{result.recovery_seconds:.0f} s"
    return [
        f"{result.lost_writes} of {result.writes}",
        f"{max(result.pauses):.1f} s",
        f"{sum(pause for pause in result.pauses if pause > 1):.0f} s",
        f"{result.stale_reads} of {result.reads}",
        "yes" if result.leader_changed else "no",
        recovery + "".join(f", {site} restarted" for site in result.exited),
    ]


def violations(result: Result) -> list[str]:
    found = []
    if result.lost_writes:
        found.append(f"{result.lost_writes} acknowledged writes are lost or unreadable")
    if max(result.pauses) > MAX_PAUSE_SECONDS:
        found.append(f"writes paused for over {MAX_PAUSE_SECONDS} s")
    if result.recovery_seconds is None:
        found.append("protection has not returned")
    return found


def main() -> int:
    options = parse_options()
    names = list(dict.fromkeys(options.faults or FAULTS))
    folder = begin_run("faults")
    print(f"Logs go to {folder}, and stay for the faults that fail.", file=sys.stderr)
    subprocess.run(["cc", "-shared", "-fPIC", "-O2", "-o", folder / SHIM, Path(__file__).with_name("sync_faults.c")], check=True)
    table = Table("Fault", (FAULTS[name].title for name in names), COLUMNS)
    failures = []
    # Its threads are daemons, so an interrupt does not wait for the trials.
    with ThreadPool(options.jobs) as pool:
        results = pool.imap(lambda name: run_trial(options.binary, name, folder / name), names)
        for name, result in zip(names, results, strict=True):
            table.print_cells(FAULTS[name].title, ["?"] * len(COLUMNS) if isinstance(result, str) else cells(result))
            problems = [result] if isinstance(result, str) else violations(result)
            failures += [f"{folder / name}: {problem}" for problem in problems]
            if not problems and not options.keep_logs:
                shutil.rmtree(folder / name)
    for failure in failures:
        print(failure, file=sys.stderr)
    if not failures and not options.keep_logs:
        shutil.rmtree(folder)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
