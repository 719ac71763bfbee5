"""Starts and stops processes: Tandem nodes, and the servers and tools around them."""

import contextlib
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Self

from . import Failure
from .client import PROBLEMS, call

Word = str | os.PathLike[str]

START_SECONDS = 60
STOP_SECONDS = 30
# Short, because a benchmark measures the start.
POLL_SECONDS = 0.0005
QUIET_SECONDS = 0.5
QUIET_SHARE = 0.05
QUIET_TRIES = 600


def begin_run(name: str) -> pathlib.Path:
    """Makes SIGTERM exit normally, so that children are stopped too. Returns a new temporary folder, which the caller keeps or removes."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    return pathlib.Path(tempfile.mkdtemp(prefix=f"tandem-{name}-"))


def free_port() -> int:
    """Returns a free port below the ephemeral range, so that no outgoing connection takes it before the server does."""
    while True:
        port = random.randrange(10_000, 30_000)
        with socket.socket() as listener, contextlib.suppress(OSError):
            listener.bind(("127.0.0.1", port))
            return port


def cpu_seconds(pid: int) -> float:
    """Reads the CPU clock of a process, as `clock_getcpuclockid` names it. /proc has only hundredths of a second."""
    return time.clock_gettime(~pid << 3 | 2)


def wait_until_quiet(
    pid: int, seconds: float = QUIET_SECONDS, share: float = QUIET_SHARE, clock: Callable[[], float] | None = None
) -> None:
    """Waits for the end of background work, such as merges: until the process uses less than `share` of a processor for `seconds`."""
    spent = clock or (lambda: cpu_seconds(pid))
    for _ in range(QUIET_TRIES):
        before = spent()
        time.sleep(seconds)
        if spent() - before < seconds * share:
            return
    raise Failure(f"process {pid} stays busy")


class Child:
    """A process that can be started again. Its output is appended to a log. As a context it is started and stopped."""

    def __init__(self, command: Sequence[Word], log: Word, environment: Mapping[str, str] | None = None) -> None:
        self.command, self.log, self.environment = list(command), pathlib.Path(log), environment
        self.running: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def pid(self) -> int:
        """The id of the process that was started last."""
        if not self.running:
            raise Failure(f"{self.command[0]} was never started")
        return self.running.pid

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.running = subprocess.Popen(self.command, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait_until(self, is_ready: Callable[[], object]) -> None:
        """Polls until the process is ready, which it is not while a request fails. Stops it if it never is."""
        deadline = time.monotonic() + START_SECONDS
        try:
            while self.running and self.running.poll() is None and time.monotonic() < deadline:
                with contextlib.suppress(*PROBLEMS):
                    if is_ready():
                        return
                time.sleep(POLL_SECONDS)
            raise Failure(f"{' '.join(map(str, self.command))} did not start:\n{self.last_output()}")
        except BaseException:
            self.stop()
            raise

    def cpu_seconds(self) -> float:
        return cpu_seconds(self.pid)

    def has_exited(self) -> bool:
        return self.running is not None and self.running.poll() is not None

    def last_output(self) -> str:
        return self.log.read_text(errors="replace")[-2000:]

    def stop(self) -> None:
        """Asks the process to end, and kills it if it does not."""
        if self.running:
            self.running.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.running.wait(STOP_SECONDS)
        self.kill()

    def kill(self) -> None:
        if self.running:
            self.running.kill()
            self.running.wait()


class Node(Child):
    """A Tandem node on loopback, with its data and its log in `folder`. As a context it is also awaited."""

    def __init__(
        self, binary: Word, folder: Word, name: str, settings: Sequence[str] = (), ports: tuple[int, int] | None = None
    ) -> None:
        self.data = pathlib.Path(folder) / name
        self.port, self.transport_port = ports or (free_port(), free_port())
        self.url = f"http://127.0.0.1:{self.port}"
        settings = [f"path.data={self.data}", f"http.port={self.port}", f"transport.port={self.transport_port}", *settings]
        super().__init__([binary, *(word for setting in settings for word in ("-E", setting))], f"{self.data}.log")

    def __enter__(self) -> Self:
        self.start_and_wait()
        return self

    def start_and_wait(self) -> None:
        """Starts the node, and waits for its first response."""
        self.start()
        self.wait_until(lambda: call(self.url, "GET", "/", timeout=5))


def cluster_of(binary: Word, folder: Word, name: str, ports: Sequence[tuple[int, int]], settings: Sequence[str] = ()) -> list[Node]:
    """Returns the nodes NAME-0, NAME-1, ... of one cluster, not started yet. `ports` has the HTTP and the transport port of each."""
    names = [f"{name}-{number}" for number in range(len(ports))]
    shared = [
        f"cluster.name={name}",
        f"discovery.seed_hosts={','.join(f'127.0.0.1:{transport}' for _, transport in ports)}",
        f"cluster.initial_cluster_manager_nodes={','.join(names)}",
        *settings,
    ]
    return [Node(binary, folder, node, [f"node.name={node}", *shared], own) for node, own in zip(names, ports, strict=True)]


def built_release() -> str:
    """Builds the release binary of this checkout, and returns its path."""
    root = pathlib.Path(__file__).resolve().parents[2]
    if subprocess.run(["cargo", "build", "--locked", "--release", "--workspace", "--bin", "tandem"], cwd=root, check=False).returncode:
        raise Failure("the release build has failed, see above")
    return str(root / os.environ.get("CARGO_TARGET_DIR", "target") / "release" / "tandem")
