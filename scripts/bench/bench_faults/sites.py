"""The three sites of a trial: secured clusters of one node, each with its own network namespace and a small disk in memory."""

import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from lib.client import PROBLEMS, call
from lib.clusters import ADMIN
from lib.pair import GROUP, STATUS
from lib.processes import Child

from . import network

DISK_SIZE = "512m"
# Built once for all trials, beside their folders.
SHIM = "sync_faults.so"
REQUEST_SECONDS = 30.0
POLL_TIMEOUT_SECONDS = 5.0


class Site(Child):
    def __init__(self, binary: str, folder: Path, name: str, settings: Sequence[str]) -> None:
        self.name = name
        self.url = f"https://{network.address(name)}:9200"
        self.disk = folder / name
        self.data = self.disk / "data"
        self.ca_file = self.data / "tls" / "ca.pem"
        self.sync_faults = folder / f"{name}-sync-faults"
        self.sync_faults.mkdir()
        self.disk.mkdir()
        network.run(network.HUB, f"mount -t tmpfs -o size={DISK_SIZE} tmpfs", str(self.disk))
        command = [*network.command_prefix(name), binary]
        command += ["witness"] if name == "witness" else ["-E", f"cluster.name={name}"]
        for setting in (f"network.host={network.address(name)}", f"path.data={self.data}", *settings):
            command += ["-E", setting]
        environment = {
            "PATH": os.environ["PATH"],
            "TANDEM_INITIAL_ADMIN_PASSWORD": ADMIN[1],
            "LD_PRELOAD": str(folder.parent / SHIM),
            "SYNC_FAULTS": str(self.sync_faults),
        }
        super().__init__(command, folder / f"{name}.log", environment)

    def call(self, method: str, path: str, body: object = None, timeout: float = REQUEST_SECONDS) -> Any:
        return call(self.url, method, path, body, timeout=timeout, authority=str(self.ca_file), user=ADMIN)

    def await_start(self) -> None:
        self.wait_until(lambda: self.call("GET", "/"))

    def poll(self, path: str) -> dict[str, Any]:
        """Returns the response, or only `error`."""
        try:
            return dict(self.call("GET", path, timeout=POLL_TIMEOUT_SECONDS))
        except PROBLEMS as problem:
            return {"error": str(problem)}


class Sites:
    """East leads at first. `settings` are for both regions. The nodes end with the trial's PID namespace."""

    def __init__(self, binary: str, folder: Path, settings: Sequence[str]) -> None:
        self.binary = binary
        self.folder = folder
        self.ca_file = folder / "tandem-ca.pem"
        self.east = Site(binary, folder, "east", settings)
        self.west = Site(binary, folder, "west", settings)
        self.witness = Site(binary, folder, "witness", ())
        self.regions = [self.east, self.west]
        self.all = [*self.regions, self.witness]

    def start(self) -> None:
        for site in self.all:
            site.start()
        for site in self.all:
            site.await_start()

    def protect(self) -> None:
        trusted = self.folder / "all.pem"
        trusted.write_text("".join(site.ca_file.read_text() for site in self.all))
        command = [self.binary, "protect", self.east.url, self.west.url, "--witness", self.witness.url, "--without-standby", "continue"]
        command += ["--yes", "--timeout", "120s", "--cacert", str(trusted), "--ca-out", str(self.ca_file)]
        subprocess.run(command, env={"TANDEM_PASSWORD": ADMIN[1], "HOME": str(self.folder)}, check=True)

    def leader(self) -> Site | None:
        return next((site for site in self.regions if site.poll(f"{GROUP}/_leader").get("leads")), None)

    def is_protected(self) -> bool:
        return all(site.poll(STATUS).get("state") == "protected" for site in self.regions)
