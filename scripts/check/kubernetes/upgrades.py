"""Starts releases from their stored objects, and upgrades them while a client writes."""

import concurrent.futures
import itertools
import pathlib
import re

from lib import Failure
from lib.client import call
from lib.clusters import ADMIN

from .api_server import OPENSEARCH_VALUES, install, run
from .objects import expect
from .pods import Names, StatefulSet
from .releases import NEXT_VERSION, Release, writes

HTTPS_PORT, TRANSPORT_PORT = 43200, 43300
# Without a pause between two pods, only the stopping node's own wait keeps the shards available.
VALUES = f"--set=ports.https={HTTPS_PORT},ports.transport={TRANSPORT_PORT},minReadySeconds=0,transportService.enabled=true"


class ProcessRelease(Release):
    """A release whose pods are processes."""

    def __init__(self, folder: pathlib.Path, names: Names, name: str, role: str = "region") -> None:
        super().__init__(folder, name)
        self.options = (VALUES, f"--set=role={role}")
        self.stateful_set = StatefulSet(folder, names, name)

    def deploy(self, binary: str, *options: str) -> None:
        install(self.name, *self.options, *options)
        self.stateful_set.reconcile(binary)

    def size(self) -> int:
        return len(self.stateful_set.pods)

    def url(self, turn: int) -> str:
        """Chooses a ready pod, as the Service would."""
        pods = list(self.stateful_set.pods.values())
        turn %= len(pods)
        pod = next((pod for pod in pods[turn:] + pods[:turn] if pod.passes("readinessProbe")), None)
        if not pod:
            raise Failure(f"no pod of {self.name} is ready")
        return f"https://{pod.name}.{self.name}-nodes:{HTTPS_PORT}"


def check_region(folder: pathlib.Path, names: Names, old: str, binary: str) -> None:
    """A region is upgraded and gets a fourth pod. Uninstalled and installed again, it has its data."""
    region = ProcessRelease(folder, names, "north")
    region.deploy(old)
    with writes(region):
        ids = region.node_ids()
        region.deploy(binary, NEXT_VERSION)
        expect("the nodes after the upgrade", region.node_ids(), ids)
        region.deploy(binary, NEXT_VERSION, "--set=region.replicas=4")
    before = region.count()
    run("helm", "uninstall", region.name)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda pod: pod.delete(), region.stateful_set.pods.values()))
    region.stateful_set.kill()
    region.deploy(binary, "--set=region.replicas=4")
    expect("the documents after a new installation", region.count(), before)
    region.stateful_set.kill()


def check_witness(folder: pathlib.Path, names: Names, binary: str) -> ProcessRelease:
    witness = ProcessRelease(folder, names, "witness", "witness")
    witness.deploy(binary)
    expect("the roles of the witness", witness.call("GET", "/_cat/nodes?format=json&h=node.roles"), [{"node.roles": "cluster_manager"}])
    return witness


def check_protected(folder: pathlib.Path, names: Names, binary: str, witness: ProcessRelease) -> None:
    """Two regions and their witness are protected as the manual says, and upgraded in turn."""
    east, west = ProcessRelease(folder, names, "east"), ProcessRelease(folder, names, "west")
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
    east.stateful_set.kill()
    west.stateful_set.kill()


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
