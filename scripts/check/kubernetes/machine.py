"""Makes the namespaces of the check the one machine of a Kubernetes cluster, without a change to the host."""

import contextlib
import json
import os
import pathlib
import resource
import socket
from collections.abc import Iterator

from lib import Failure
from lib.clusters import awaited
from lib.processes import Child

from .api_server import SERVICE_RANGE, get, run
from .images import CTR, PAUSE, configure_buildah, import_pause

MACHINE = "machine"
BRIDGE, ADDRESS, POD_RANGE = "pods", "192.0.2.1", "192.0.2.0/24"
DOMAIN = "cluster.local"
# Each look starts a kubectl.
PAUSE_SECONDS = 2.0
# A kubelet sets these for the whole host, or does not start without them. Here it reads them from files, and the host keeps its own.
KERNEL_SETTINGS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}


def isolate_files(folder: pathlib.Path) -> None:
    """Covers the paths that the programs write whatever their options say."""
    for path in ("/run", "/var/lib", "/var/log", "/var/tmp"):
        if folder.resolve().is_relative_to(path):
            raise Failure(f"the check covers {path}, and with it {folder}; let TMPDIR name another folder")
        own = folder / path.lstrip("/")
        own.mkdir(parents=True)
        run("mount", "--bind", own, path)
    # scripts/release/image.sh would replace dist/tandem.
    pathlib.Path("dist").mkdir(exist_ok=True)
    run("mount", "--types=tmpfs", "dist", "dist")
    (folder / "resolv.conf").write_text(f"nameserver {ADDRESS}\nsearch default.svc.{DOMAIN}\noptions ndots:5\n")
    run("mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf")


def isolate_kernel(folder: pathlib.Path) -> None:
    """Leaves only the settings of this network, and the cgroups below those of this process, open to change."""
    for path in pathlib.Path("/proc/sys").iterdir():
        if path.name != "net":
            run("mount", "--bind", "--read-only", path, path)
    for name, value in KERNEL_SETTINGS.items():
        file = folder / name.replace("/", ".")
        file.write_text(f"{value}\n")
        run("mount", "--bind", "--read-only", file, f"/proc/sys/{name}")
    run("umount", "--recursive", "/sys/fs/cgroup")
    run("mount", "--types=sysfs", "--read-only", "sysfs", "/sys")
    run("mount", "--types=tmpfs", "cgroups", "/sys/fs/cgroup")
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        if controllers := line.split(":")[1]:
            target = "/sys/fs/cgroup/" + controllers.removeprefix("name=")
            run("mount", "--mkdir", "--types=cgroup", f"--options={controllers}", "cgroup", target)
    # Shared with the containers. The namespace began private, so nothing reaches the host.
    run("mount", "--make-rshared", "/")


def make_network(folder: pathlib.Path) -> None:
    socket.sethostname(MACHINE)
    run("ip", "link", "add", BRIDGE, "up", "address", "02:00:00:00:00:01", "type", "bridge")
    run("ip", "address", "add", f"{ADDRESS}/24", "dev", BRIDGE)
    run("ip", "route", "add", SERVICE_RANGE, "dev", BRIDGE)
    addresses = {"type": "host-local", "subnet": POD_RANGE, "gateway": ADDRESS}
    plugin = {"type": "bridge", "bridge": BRIDGE, "isDefaultGateway": True, "ipam": addresses}
    (folder / "cni").mkdir()
    (folder / "cni/pods.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [plugin]}))


def containerd(folder: pathlib.Path) -> Child:
    (folder / "containerd.toml").write_text(f"""
        version = 2
        [plugins."io.containerd.internal.v1.opt"]
        path = "{folder}/opt"
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{PAUSE}"
        # When memory runs out, no pod is spared at the cost of the host's processes. Profiles of AppArmor are the host's too.
        restrict_oom_score_adj = true
        disable_apparmor = true
        cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{folder}/cni"}}
    """)
    return Child(["containerd", f"--config={folder}/containerd.toml"], folder / "containerd.log")


def kubelet(folder: pathlib.Path) -> Child:
    settings = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
        "clusterDNS": [ADDRESS],
        "clusterDomain": DOMAIN,
        "resolvConf": "",
        "volumePluginDir": f"{folder}/volume-plugins",
        "failCgroupV1": False,
        "failSwapOn": False,
        "protectKernelDefaults": True,
        "oomScoreAdj": int(pathlib.Path("/proc/self/oom_score_adj").read_text()),
        "maxOpenFiles": resource.getrlimit(resource.RLIMIT_NOFILE)[1],
        # The disk is the host's: however full it is, pods and images stay.
        "evictionHard": {"memory.available": "100Mi"},
        "imageGCHighThresholdPercent": 100,
    }
    (folder / "kubelet.json").write_text(json.dumps(settings))
    command = ["kubelet", f"--config={folder}/kubelet.json", f"--kubeconfig={os.environ['KUBECONFIG']}", f"--node-ip={ADDRESS}"]
    return Child(command, folder / "kubelet.log")


def services(folder: pathlib.Path) -> list[Child]:
    """Returns the controllers, the scheduler, the proxy and DNS."""
    kubeconfig = os.environ["KUBECONFIG"]
    (folder / "Corefile").write_text(f".:53 {{\nbind {ADDRESS}\nkubernetes {DOMAIN} {{\nkubeconfig {kubeconfig} check\n}}\n}}\n")
    client, alone = f"--kubeconfig={kubeconfig}", ("--leader-elect=false", "--secure-port=0")
    score = pathlib.Path("/proc/self/oom_score_adj").read_text().strip()
    commands = (
        ["kube-controller-manager", client, *alone, f"--flex-volume-plugin-dir={folder}/volume-plugins"],
        ["kube-scheduler", client, *alone],
        # The size of the table of connections is the host's.
        ["kube-proxy", client, "--conntrack-max-per-core=0", f"--oom-score-adj={score}"],
        ["coredns", f"-conf={folder}/Corefile"],
    )
    return [Child(command, folder / f"{command[0]}.log") for command in commands]


def is_ready() -> bool:
    return any(state["type"] == "Ready" and state["status"] == "True" for state in get("node", MACHINE)["status"]["conditions"])


@contextlib.contextmanager
def machine(folder: pathlib.Path) -> Iterator[None]:
    isolate_files(folder)
    isolate_kernel(folder)
    make_network(folder)
    configure_buildah(folder)
    with contextlib.ExitStack() as children:
        children.enter_context(containerd(folder)).wait_until(lambda: run(*CTR, "version"))
        import_pause(folder)
        children.enter_context(kubelet(folder))
        awaited("the kubelet", is_ready, pause=PAUSE_SECONDS)
        for child in services(folder):
            children.enter_context(child)
        yield
