"""Starts releases from their stored objects, and upgrades them while a client writes."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import threading
from collections.abc import Iterator
from typing import Any

from lib import Failure
from lib.client import call
from lib.clusters import ADMIN, LIMIT_SECONDS

from .api_server import OPENSEARCH_VALUES, install, run
from .objects import expect
from .pods import Names, StatefulSet

HTTPS_PORT, TRANSPORT_PORT = 43200, 43300
# Without a pause between two pods, only the stopping node's own wait keeps the shards available.
VALUES = f"--set=ports.https={HTTPS_PORT},ports.transport={TRANSPORT_PORT},minReadySeconds=0,transportService.enabled=true"
NEXT_VERSION = "--set=image.tag=99.0.0"


class Release(StatefulSet):
    """A release with the two secrets that the manual asks for, and an authority of its own."""

    def __init__(self, folder: pathlib.Path, names: Names, name: str, role: str = "region") -> None:
        super().__init__(folder, names, name)
        self.options = (VALUES, f"--set=role={role}")
        self.authority, authority_key, certificate, key = (f"{folder}/{name}-{file}" for file in ("ca.crt", "ca.key", "tls.crt", "tls.key"))
        hosts = [name, f"{name}-transport", *(f"{name}-{number}.{name}-nodes" for number in range(4))]
        request = ("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc")
        run(*request, "-subj", f"/CN={name}-authority", "-addext", "keyUsage=keyCertSign", "-keyout", authority_key, "-out", self.authority)
        run(
            *(*request, "-subj", f"/CN={name}", "-keyout", key, "-out", certificate, "-CA", self.authority, "-CAkey", authority_key),
            *("-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=" + ",".join(f"DNS:{host}" for host in hosts)),
        )
        files = (f"--from-file=tls.crt={certificate}", f"--from-file=tls.key={key}", f"--from-file=ca.crt={self.authority}")
        run("kubectl", "create", "secret", "generic", f"{name}-tls", *files)
        run("kubectl", "create", "secret", "generic", f"{name}-admin", f"--from-literal=password={ADMIN[1]}")

    def deploy(self, binary: str, *options: str) -> None:
        install(self.name, *self.options, *options)
        self.reconcile(binary)

    def call(self, method: str, path: str, body: object = None, turn: int = 0) -> Any:
        """Sends a request to a ready pod, as the Service would, and does not repeat it."""
        pods = list(self.pods.values())
        turn %= len(pods)
        pod = next((pod for pod in pods[turn:] + pods[:turn] if pod.passes("readinessProbe")), None)
        if not pod:
            raise Failure(f"no pod of {self.name} is ready")
        url = f"https://{pod.name}.{self.name}-nodes:{HTTPS_PORT}"
        return call(url, method, path, body, timeout=LIMIT_SECONDS, authority=self.authority, user=ADMIN)

    def await_green(self) -> None:
        self.call("GET", f"/_cluster/health?wait_for_status=green&wait_for_nodes={len(self.pods)}&timeout=100s")

    def count(self) -> int:
        self.await_green()
        self.call("POST", "/orders/_refresh")
        return int(self.call("GET", "/orders/_count")["count"])

    def node_ids(self) -> set[str]:
        return set(self.call("GET", "/_nodes?filter_path=nodes.*.name")["nodes"])


@contextlib.contextmanager
def writes(release: Release) -> Iterator[None]:
    """Writes documents while the block runs. No write may fail, and none may be missing afterwards."""
    release.call("PUT", "/orders", {"settings": {"number_of_shards": 3, "number_of_replicas": 1}})
    release.await_green()
    done = threading.Event()

    def write() -> int:
        numbers = itertools.count()
        while not done.wait(0.02):
            number = next(numbers)
            release.call("PUT", f"/orders/_doc/{number}", {"number": number}, turn=number)
        return next(numbers)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            done.set()
        written = writer.result()
    expect(f"the documents of {release.name}", release.count(), max(written, 1))
    print(f"kubernetes: {release.name} has all {written} writes, and refused none", flush=True)


def check_region(folder: pathlib.Path, names: Names, old: str, binary: str) -> None:
    """A region is upgraded and gets a fourth pod. Uninstalled and installed again, it has its data."""
    region = Release(folder, names, "north")
    region.deploy(old)
    with writes(region):
        ids = region.node_ids()
        region.deploy(binary, NEXT_VERSION)
        expect("the nodes after the upgrade", region.node_ids(), ids)
        region.deploy(binary, NEXT_VERSION, "--set=region.replicas=4")
    before = region.count()
    run("helm", "uninstall", region.name)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda pod: pod.delete(), region.pods.values()))
    region.kill()
    region.deploy(binary, "--set=region.replicas=4")
    expect("the documents after a new installation", region.count(), before)
    region.kill()


def check_witness(folder: pathlib.Path, names: Names, binary: str) -> Release:
    witness = Release(folder, names, "witness", "witness")
    witness.deploy(binary)
    expect("the roles of the witness", witness.call("GET", "/_cat/nodes?format=json&h=node.roles"), [{"node.roles": "cluster_manager"}])
    return witness


def check_protected(folder: pathlib.Path, names: Names, binary: str, witness: Release) -> None:
    """Two regions and their witness are protected as the manual says, and upgraded in turn."""
    east, west = Release(folder, names, "east"), Release(folder, names, "west")
    (folder / "password").write_text(ADMIN[1])
    protect = [binary, "protect", f"https://east:{HTTPS_PORT}", f"https://west:{HTTPS_PORT}", f"--witness=https://witness:{HTTPS_PORT}"]
    protect += ["--without-standby=stop", "--user=admin", f"--password-file={folder}/password", f"--ca-out={folder}/clients.pem"]
    for role, release in (("leader", east), ("standby", west), ("witness", witness)):
        release.deploy(binary)
        protect.append(f"--{role}-cacert={release.authority}")
    for region, other in itertools.product((east, west), (east, west, witness)):
        if other is not region:
            connection = {"mode": "proxy", "proxy_address": f"{other.name}-transport:{TRANSPORT_PORT}"}
            region.call("PUT", "/_cluster/settings", {"persistent": {f"cluster.remote.{other.name}": connection}})
    run(*protect)
    with writes(east):
        for release in (witness, west, east):
            release.deploy(binary, NEXT_VERSION)
    # It returns when the standby is ready.
    run(*protect)
    modes = {alias: remote["mode"] for alias, remote in west.call("GET", "/_remote/info").items()}
    expect("the connections of west", modes, {"east": "proxy", "witness": "proxy"})
    expect("the documents of west", west.count(), east.count())
    east.kill()
    west.kill()


def check_opensearch_chart(folder: pathlib.Path, names: Names, binary: str, chart: str) -> None:
    """OpenSearch's own chart forms a secured cluster, which keeps its data through an upgrade."""
    run("kubectl", "create", "secret", "generic", "tandem-admin", f"--from-literal=password={ADMIN[1]}")
    pods = StatefulSet(folder, names, "opensearch-cluster-master")
    # That chart does not tell the nodes their ports. The seeds are then given twice, which only Helm's client-side apply takes.
    ports = {"http.port": HTTPS_PORT, "transport.port": TRANSPORT_PORT, "discovery.seed_hosts": f"{pods.name}-headless:{TRANSPORT_PORT}"}
    values = [f"--values={OPENSEARCH_VALUES}", f"--set=httpPort={HTTPS_PORT},transportPort={TRANSPORT_PORT}", "--server-side=false"]
    for at, (key, value) in enumerate(ports.items(), len(re.findall("^  - ", OPENSEARCH_VALUES.read_text(), re.MULTILINE))):
        values.append(f"--set-string=extraEnvs[{at}].name={key},extraEnvs[{at}].value={value}")

    def deploy_and_call(method: str, *options: str) -> None:
        install("opensearch", *values, *options, chart=chart)
        pods.reconcile(binary)
        # That chart names the volume after the StatefulSet.
        url, authority = f"https://{pods.name}:{HTTPS_PORT}", f"{folder}/{pods.name}-{pods.name}-0/tls/ca.pem"
        call(url, "GET", "/_cluster/health?wait_for_nodes=3&wait_for_status=green&timeout=100s", authority=authority, user=ADMIN)
        call(url, method, "/orders/_doc/1", {} if method == "PUT" else None, authority=authority, user=ADMIN)

    deploy_and_call("PUT")
    deploy_and_call("GET", NEXT_VERSION)
    pods.kill()
