"""The three sites of a trial: secured clusters, each in its own network namespace. Every node has a small disk in memory."""

import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from lib.client import PROBLEMS, call
from lib.clusters import ADMIN
from lib.pair import GROUP, STATUS, is_protected_but_for_lost_writes
from lib.processes import Child

from . import network

DISK_SIZE = "512m"
# Built once for all trials, beside their folders.
SHIM = "sync_faults.so"
REQUEST_SECONDS = 30.0
POLL_TIMEOUT_SECONDS = 5.0
# The nodes of a site share its address, and count their ports from these.
HTTP_PORT = 9200
TRANSPORT_PORT = 9300


def node_name(site: str, number: int) -> str:
    return f"{site}-{number}" if number else site


class Node(Child):
    def __init__(self, binary: str, folder: Path, site: str, settings: Sequence[str], number: int = 0) -> None:
        self.name = name = node_name(site, number)
        self.url = f"https://{network.address(site)}:{HTTP_PORT + number}"
        self.disk = folder / name
        self.data = self.disk / "data"
        self.ca_file = self.data / "tls" / "ca.pem"
        self.sync_faults = folder / f"{name}-sync-faults"
        self.sync_faults.mkdir()
        self.disk.mkdir()
        network.run(network.HUB, f"mount -t tmpfs -o size={DISK_SIZE} tmpfs", str(self.disk))
        command = [*network.command_prefix(site), binary]
        command += ["witness"] if site == "witness" else ["-E", f"cluster.name={site}", "-E", f"node.name={name}"]
        ports = (f"http.port={HTTP_PORT + number}", f"transport.port={TRANSPORT_PORT + number}")
        for setting in (f"network.host={network.address(site)}", *ports, f"path.data={self.data}", *settings):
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


def region(binary: str, folder: Path, site: str, settings: Sequence[str], size: int) -> list[Node]:
    if size > 1:
        seeds = ",".join(f"{network.address(site)}:{TRANSPORT_PORT + number}" for number in range(size))
        names = ",".join(node_name(site, number) for number in range(size))
        settings = [*settings, f"discovery.seed_hosts={seeds}", f"cluster.initial_cluster_manager_nodes={names}"]
    return [Node(binary, folder, site, settings, number) for number in range(size)]


class Sites:
    """East leads at first. `settings` and `size` are for both regions. The nodes end with the trial's PID namespace.

    `east`, `west` and `witness` are the first node of each site. The trial asks those, so a fault of one node of three hits another.
    """

    def __init__(self, binary: str, folder: Path, settings: Sequence[str], size: int) -> None:
        self.binary = binary
        self.folder = folder
        self.ca_file = folder / "tandem-ca.pem"
        self.size = size
        self.east_nodes = region(binary, folder, "east", settings, size)
        self.west_nodes = region(binary, folder, "west", settings, size)
        self.east, self.west = self.east_nodes[0], self.west_nodes[0]
        self.witness = Node(binary, folder, "witness", ())
        self.regions = [self.east, self.west]
        self.all = [*self.east_nodes, *self.west_nodes, self.witness]

    def start(self) -> None:
        for node in self.all:
            node.start()
        for node in self.all:
            node.await_start()

    def protect(self) -> None:
        trusted = self.folder / "all.pem"
        trusted.write_text("".join(site.ca_file.read_text() for site in (*self.regions, self.witness)))
        command = [self.binary, "protect", self.east.url, self.west.url, "--witness", self.witness.url, "--without-standby", "continue"]
        command += ["--yes", "--timeout", "120s", "--cacert", str(trusted), "--ca-out", str(self.ca_file)]
        subprocess.run(command, env={"TANDEM_PASSWORD": ADMIN[1], "HOME": str(self.folder)}, check=True)

    def leader(self) -> Node | None:
        return next((site for site in self.regions if site.poll(f"{GROUP}/_leader").get("leads")), None)

    def is_protected(self) -> bool:
        return all(is_protected_but_for_lost_writes(site.poll(STATUS)) for site in self.regions)
