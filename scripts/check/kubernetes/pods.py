"""Stands in for the StatefulSet controller, the kubelet and DNS: runs the pods of a stored StatefulSet as processes."""

import base64
import functools
import itertools
import os
import pathlib
import re
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.request
from typing import Any

from lib import Failure
from lib.clusters import awaited
from lib.processes import Child

from .api_server import get, run

ADDRESSES = (f"192.0.2.{number}" for number in itertools.count(1))
# A kubelet does not verify the certificate of a pod.
PROBES = urllib.request.build_opener(
    urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context())
)


class Names:
    """The names of pods and services, in an /etc/hosts that only this mount namespace sees."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.file = folder / "hosts"
        self.lines = {"localhost": "127.0.0.1 localhost"}
        self.file.touch()
        run("mount", "--bind", self.file, "/etc/hosts")

    def publish(self, pod: str, address: str, names: list[str]) -> None:
        self.lines[pod] = "\n".join(f"{address} {name}" for name in names)
        # In place, because the file is mounted; padded, so that no reader finds it empty or with the rest of an old line.
        with self.file.open("r+") as file:
            file.write("\n".join([*self.lines.values(), ""]).ljust(self.file.stat().st_size))


def secret(name: str) -> dict[str, bytes]:
    return {key: base64.b64decode(value) for key, value in get("secret", name)["data"].items()}


class Pod:
    """One life of a pod, with a new address and a new root folder. Only its claimed volumes outlast it."""

    def __init__(self, folder: pathlib.Path, name: str, spec: Any, binary: str) -> None:
        self.name, self.spec, self.address = name, spec, next(ADDRESSES)
        (self.container,) = spec["containers"]
        if "command" in self.container or any(init["image"] == self.container["image"] for init in spec.get("initContainers", [])):
            raise Failure(f"{name} runs a command that the image does not have")
        run("ip", "address", "add", f"{self.address}/32", "dev", "lo")
        self.root = pathlib.Path(tempfile.mkdtemp(dir=folder))
        for mount in self.container["volumeMounts"]:
            self.mount(mount, folder / f"{mount['name']}-{name}")
        variables = {variable["name"]: self.value(variable) for variable in self.container["env"]}
        arguments = [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word) for word in self.container.get("args", [])]
        environment = {key: self.placed(value) for key, value in variables.items()}
        environment.update(TANDEM_IMAGE=str(self.root), HOSTNAME=name)
        self.process = Child([binary, *map(self.placed, arguments)], folder / f"{name}.log", environment)

    def mount(self, mount: Any, claim: pathlib.Path) -> None:
        target = self.root / mount["mountPath"].lstrip("/")
        target.mkdir(parents=True)
        volume = next((volume for volume in self.spec.get("volumes", []) if volume["name"] == mount["name"]), None)
        if volume:
            for key, content in secret(volume["secret"]["secretName"]).items():
                (target / key).write_bytes(content)
        else:
            claim.mkdir(exist_ok=True)
            run("mount", "--bind", claim, target)

    def value(self, variable: Any) -> str:
        source = variable.get("valueFrom", {})
        if field := source.get("fieldRef"):
            return {"metadata.name": self.name, "status.podIP": self.address}[field["fieldPath"]]
        if reference := source.get("secretKeyRef"):
            return secret(reference["name"])[reference["key"]].decode()
        return str(variable["value"])

    def placed(self, text: str) -> str:
        """The pods share a network and a file system, so each binds its own address and has its paths below its root."""
        return text.replace("0.0.0.0", self.address).replace("=/", f"={self.root}/")

    def passes(self, probe: str) -> bool:
        request = self.container[probe]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == request["port"])
        try:
            PROBES.open(f"{request['scheme'].lower()}://{self.address}:{port}{request['path']}", timeout=5).close()
        except OSError:
            return False
        return True

    def await_ready(self) -> None:
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            if "httpGet" in self.container.get(probe, {}):
                try:
                    awaited(f"the {probe} of {self.name}", functools.partial(self.passes, probe))
                except Failure as failure:
                    raise Failure(f"{failure}\n{self.process.last_output()}") from None

    def delete(self) -> None:
        """Sends SIGTERM. The node must end well before a kubelet would kill it."""
        os.kill(self.process.pid, signal.SIGTERM)
        try:
            status = self.process.running and self.process.running.wait(self.spec["terminationGracePeriodSeconds"])
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} has outlasted its grace period:\n{self.process.last_output()}") from None
        if status:
            raise Failure(f"{self.name} has ended with status {status}:\n{self.process.last_output()}")


class StatefulSet:
    """The pods of one stored StatefulSet."""

    def __init__(self, folder: pathlib.Path, names: Names, name: str) -> None:
        self.folder, self.names, self.name = folder, names, name
        self.pods: dict[int, Pod] = {}

    def reconcile(self, binary: str) -> None:
        """Starts the missing pods at once, then replaces the outdated ones from the last to the first, as the controller does."""
        spec = get("statefulset", self.name)["spec"]
        for pod in [self.start(number, spec, binary) for number in range(spec["replicas"]) if number not in self.pods]:
            pod.await_ready()
        for number, pod in sorted(self.pods.items(), reverse=True):
            if pod.spec != spec["template"]["spec"]:
                pod.delete()
                self.start(number, spec, binary).await_ready()
                time.sleep(spec.get("minReadySeconds", 0))

    def start(self, number: int, spec: Any, binary: str) -> Pod:
        pod = Pod(self.folder, f"{self.name}-{number}", spec["template"]["spec"], binary)
        services = [spec["serviceName"], self.name, f"{self.name}-transport"]
        self.names.publish(pod.name, pod.address, [f"{pod.name}.{spec['serviceName']}", *services])
        pod.process.start()
        self.pods[number] = pod
        return pod

    def kill(self) -> None:
        for pod in self.pods.values():
            pod.process.kill()
        self.pods.clear()
