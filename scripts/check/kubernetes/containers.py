"""Runs releases on the kubelet, with the chart's own ports, resources and pauses."""

import json
import os
import pathlib
import signal
import socket
import time
from typing import Any

from lib import Failure
from lib.clusters import awaited

from .api_server import get, install, run
from .images import CTR, REPOSITORY
from .machine import MACHINE, PAUSE_SECONDS
from .objects import expect
from .releases import NEXT_TAG, NEXT_VERSION, Release, writes

ROLLOUT_SECONDS = 600
USER = 1000


class ContainedRelease(Release):
    """A release whose pods are containers. Its client calls the Service."""

    def __init__(self, folder: pathlib.Path, name: str, role: str, pods: int) -> None:
        super().__init__(folder, name)
        self.options = (f"--set=role={role}", f"--set=image.repository={REPOSITORY}")
        self.pods = [f"{name}-{number}" for number in range(pods)]
        for pod in self.pods:
            create_volume(folder / f"volume-{pod}")

    def size(self) -> int:
        return len(self.pods)

    def url(self, turn: int) -> str:
        return f"https://{self.name}:9200"

    def deploy(self, *options: str) -> None:
        began = time.monotonic()
        install(self.name, *self.options, *options)
        try:
            awaited(f"the pods of {self.name}", self.is_rolled_out, ROLLOUT_SECONDS, PAUSE_SECONDS)
        except Failure as failure:
            raise Failure(f"{failure}\n{run('kubectl', 'get', 'events')}") from None
        print(f"kubernetes: {self.name} is rolled out after {time.monotonic() - began:.0f} s", flush=True)

    def is_rolled_out(self) -> bool:
        found = get("statefulset", self.name)
        status = found["status"]
        is_current = status.get("observedGeneration") == found["metadata"]["generation"]
        return bool(is_current and status.get("updatedReplicas") == status["availableReplicas"] == self.size())

    def expect_restarts(self, wanted: list[int]) -> None:
        expect(f"the restarts of {self.name}", [container(pod)["restartCount"] for pod in self.pods], wanted)


def create_volume(path: pathlib.Path) -> None:
    """Offers a folder that only root can write, as a new disk is."""
    path.mkdir(mode=0o755)
    here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [MACHINE]}
    spec = {
        "capacity": {"storage": "20Gi"},
        "accessModes": ["ReadWriteOnce"],
        "local": {"path": str(path)},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
    }
    volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": path.name}, "spec": spec}
    run("kubectl", "create", "--filename=-", given=json.dumps(volume))


def container(pod: str) -> Any:
    (status,) = get("pod", pod)["status"].get("containerStatuses", [{}])
    return status


def process_id(pod: str) -> int:
    tasks = dict(line.split()[:2] for line in run(*CTR, "tasks", "list").splitlines())
    return int(tasks[container(pod)["containerID"].removeprefix("containerd://")])


def check_pods(release: ContainedRelease, memory_bytes: int) -> None:
    """Each node has the name, the confinement and the memory that the chart asks for."""
    release.await_green()
    nodes = {node["name"]: node for node in release.call("GET", "/_nodes/stats/jvm")["nodes"].values()}
    for pod in release.pods:
        expect(f"the address of {pod}", socket.gethostbyname(f"{pod}.{release.name}-nodes"), get("pod", pod)["status"]["podIP"])
        expect(f"the memory of {pod}", nodes[pod]["jvm"]["mem"]["heap_max_in_bytes"], memory_bytes)
        process = pathlib.Path(f"/proc/{process_id(pod)}")
        status = {words[0]: words[1] for words in map(str.split, (process / "status").read_text().splitlines()) if words[1:]}
        for key, wanted in {"Uid:": USER, "Gid:": USER, "CapBnd:": 0, "NoNewPrivs:": 1, "Seccomp:": 2}.items():
            expect(f"{key} of {pod}", status[key].lstrip("0") or "0", str(wanted))
        expect(f"the root of {pod} is read-only", bool(os.statvfs(process / "root").f_flag & os.ST_RDONLY), True)
        for path in ("data", "tls/tls.key"):
            owner = (process / "root" / path).stat()
            expect(f"the owner of /{path} in {pod}", (owner.st_uid, owner.st_gid), (0, USER))
        for path in ("data/raft", "data/security", "data/indices", "data/dropped", "data/tasks"):
            expect(f"the mode of /{path} in {pod}", oct((process / "root" / path).stat().st_mode & 0o777), "0o700")
    release.expect_restarts([0] * release.size())


def evict(pod: str) -> bool:
    """Asks as a drain does. Returns whether the budget allows it."""
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    try:
        run("kubectl", "create", f"--raw=/api/v1/namespaces/default/pods/{pod}/eviction", "--filename=-", given=json.dumps(eviction))
    except Failure as failure:
        if "disruption budget" not in str(failure):
            raise
        return False
    return True


def check_evictions(region: ContainedRelease) -> None:
    """The second pod may go only when the first is back."""
    first, second, _ = region.pods
    before = {pod: container(pod)["containerID"] for pod in (first, second)}

    def is_back(pod: str) -> bool:
        status = container(pod)
        return bool(status.get("ready") and status["containerID"] != before[pod])

    expect("the first eviction is allowed", evict(first), True)
    expect("the second eviction is allowed", evict(second), False)
    awaited("the second eviction", lambda: evict(second), ROLLOUT_SECONDS, PAUSE_SECONDS)
    expect(f"{first} is back before the second eviction", is_back(first), True)
    awaited(f"the return of {second}", lambda: is_back(second), ROLLOUT_SECONDS, PAUSE_SECONDS)


def check_crash(region: ContainedRelease) -> None:
    pod = region.pods[0]
    os.kill(process_id(pod), signal.SIGKILL)

    def is_back() -> bool:
        status = container(pod)
        return bool(status["restartCount"] and status["ready"])

    awaited(f"the restart of {pod}", is_back, ROLLOUT_SECONDS, PAUSE_SECONDS)
    region.expect_restarts([1, 0, 0])


def check_contained_region(folder: pathlib.Path) -> None:
    """A region is upgraded and drained under writes. It keeps its data through a crash and a new installation."""
    region = ContainedRelease(folder, "east", "region", 3)
    region.deploy()
    check_pods(region, 2 << 30)
    ids = region.node_ids()
    with writes(region):
        region.deploy(NEXT_VERSION)
        images = {get("pod", pod)["spec"]["containers"][0]["image"] for pod in region.pods}
        expect("the images after the upgrade", images, {f"{REPOSITORY}:{NEXT_TAG}"})
        check_pods(region, 2 << 30)
        check_evictions(region)
    before = region.count()
    check_crash(region)
    expect("the documents after a crash", region.count(), before)
    run("helm", "uninstall", region.name)
    awaited("the end of the pods", lambda: not run("kubectl", "get", "pods", "--output=name"), ROLLOUT_SECONDS, PAUSE_SECONDS)
    region.deploy(NEXT_VERSION)
    expect("the documents after a new installation", region.count(), before)
    expect("the nodes in the end", region.node_ids(), ids)
    region.expect_restarts([0, 0, 0])


def check_contained_witness(folder: pathlib.Path) -> None:
    witness = ContainedRelease(folder, "witness", "witness", 1)
    witness.deploy(NEXT_VERSION)
    check_pods(witness, 512 << 20)
