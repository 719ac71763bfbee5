"""A secured pair with the manual's addresses: one node at east-1:9200, west-1:9200 and witness-1:9200, each in its own network namespace."""

import contextlib
import shutil
import signal
import subprocess
from collections.abc import Container, Iterator
from pathlib import Path
from typing import Any

from bench_faults import network
from lib import Failure
from lib.client import call
from lib.clusters import ADMIN, LIMIT_SECONDS, Cluster, awaited
from lib.pair import (
    PAUSE_SECONDS,
    STATUS,
    Pair,
    is_protected_but_for_lost_writes,
    leads,
)
from lib.processes import Node

from .workplace import Workplace

BALANCER_HOST = "balancer"
PASSWORD = "blue-Tulip-47-river"


def create_network(folder: Path) -> None:
    network.create()
    hosts = folder / "hosts"
    hosts.write_text(f"127.0.0.1 localhost {BALANCER_HOST}\n" + "".join(f"{network.address(site)} {site}-1\n" for site in network.SUBNETS))
    network.run(network.HUB, "mount --bind", str(hosts), "/etc/hosts")


class Site(Cluster):
    def __init__(self, place: Workplace, name: str) -> None:
        super().__init__(place.binary, place.folder, name, 0, (), {}, secured=True)
        self.host = f"{name}-1"
        self.node = Node(place.binary, place.folder, name, [f"cluster.name={name}", f"network.host={self.host}"], (9200, 9300))
        self.node.command[:1] = [*network.command_prefix(name), place.binary, *(["witness"] if name == "witness" else [])]
        self.node.url = f"https://{self.host}:9200"
        self.node.environment = self.environment
        self.nodes = [self.node]
        self.ca_file = self.node.data / "tls/ca.pem"

    def call(
        self, method: str, path: str, body: object = None, fine: Container[int] = range(200, 300), node: Node | None = None
    ) -> Any:
        return call((node or self.node).url, method, path, body, fine, timeout=LIMIT_SECONDS, authority=str(self.ca_file), user=ADMIN)

    def add_user(self, name: str, cluster_permissions: list[str], pattern: str, actions: list[str]) -> None:
        role = {"cluster_permissions": cluster_permissions, "index_permissions": [{"index_patterns": [pattern], "allowed_actions": actions}]}
        self.call("PUT", f"/_plugins/_security/api/roles/{name}", role)
        self.call("PUT", f"/_plugins/_security/api/internalusers/{name}", {"password": PASSWORD, "opendistro_security_roles": [name]})

    def wipe(self) -> None:
        """Kills the node, and leaves only its CA, so that clients trust the next cluster here as if it had the company's certificates."""
        self.kill()
        for entry in self.node.data.iterdir():
            if entry.is_file():
                entry.unlink()
            elif entry != self.ca_file.parent:
                shutil.rmtree(entry)

    @contextlib.contextmanager
    def killed(self) -> Iterator[None]:
        self.kill()
        yield
        self.start()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """The kernel still accepts connections, and nothing answers."""
        assert self.node.running
        self.node.running.send_signal(signal.SIGSTOP)
        yield
        self.node.running.send_signal(signal.SIGCONT)

    def silent(self) -> contextlib.AbstractContextManager[None]:
        return network.silenced(self.name)


class Sites(Pair):
    """The nodes end with the check's PID namespace."""

    east: Site
    west: Site
    witness: Site
    leader: Site

    def __init__(self, place: Workplace, *, has_witness: bool) -> None:
        super().__init__(Site(place, "east"), Site(place, "west"), Site(place, "witness"))
        self.place = place
        self.has_witness = has_witness
        self.all = [self.east, self.west, *([self.witness] if has_witness else [])]
        self.ca_file = place.folder / "tandem-ca.pem"
        self.all_cas = place.folder / "all-cas.pem"

    @property
    def standby(self) -> Site:
        return self.west if self.leader is self.east else self.east

    def start(self) -> None:
        for site in self.all:
            site.start()
        self.protect()

    def command(self, *words: str) -> None:
        """Runs a command of `tandem`, and confirms its plan."""
        self.all_cas.write_text("".join(site.ca_file.read_text() for site in self.all))
        command = [self.place.binary, *words, "--yes", "--cacert", str(self.all_cas)]
        environment = {"TANDEM_PASSWORD": ADMIN[1], "HOME": str(self.place.folder)}
        ended = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if ended.returncode:
            raise Failure(f"tandem {' '.join(words)} has ended with {ended.returncode}:\n{ended.stdout}{ended.stderr}")

    def protect(self) -> None:
        options = ["--without-standby", "continue", "--ca-out", str(self.ca_file), "--timeout", f"{self.limit:.0f}s"]
        if self.has_witness:
            options += ["--witness", self.witness.node.url]
        self.command("protect", self.leader.node.url, self.standby.node.url, *options)

    def await_standby(self) -> None:
        """Waits until both regions say that the pair is protected. Unlike eligibility, that needs no witness."""

        def is_protected() -> bool:
            for region in (self.leader, self.standby):
                if not is_protected_but_for_lost_writes(status := region.call("GET", STATUS)):
                    raise Failure(f"{region.name}: {status['headline']}")
            return leads(self.leader)

        awaited(f"{self.standby.name} to protect {self.leader.name}", is_protected, self.limit, PAUSE_SECONDS)
