"""HAProxy and nginx, with the configurations of the manual's page on clients."""

import os
import signal
import socket
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Callable
from pathlib import Path

from lib.clusters import awaited
from lib.processes import Child

from .sites import BALANCER_HOST
from .workplace import Workplace

CERTIFICATE = "balancer.pem"


def create_certificate(place: Workplace) -> None:
    """Writes a self-signed certificate and its key into one file."""
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", "-", "-days", "2"]
    command += ["-subj", f"/CN={BALANCER_HOST}", "-addext", f"subjectAltName=DNS:{BALANCER_HOST}"]
    (place.folder / CERTIFICATE).write_bytes(subprocess.run(command, capture_output=True, check=True).stdout)


class Balancer(ABC):
    name: str
    port: int
    reload_signal: signal.Signals

    def __init__(self, place: Workplace) -> None:
        self.place = place
        self.url = f"https://{BALANCER_HOST}:{self.port}"
        self.file = place.folder / f"{self.name}.conf"
        self.text = place.configuration("clients.md", self.name)
        self.process = self.program()

    @abstractmethod
    def program(self) -> Child: ...

    @abstractmethod
    def complete(self, text: str) -> str:
        """Surrounds the manual's text with what concerns only the process: its files and its log."""

    def start(self) -> None:
        self.file.write_text(self.complete(self.text))
        self.process.start()
        self.process.wait_until(self.is_listening)

    def is_listening(self) -> bool:
        with socket.create_connection((BALANCER_HOST, self.port)):
            return True

    def take_out(self, host: str) -> None:
        self.reload(lambda line: host not in line)

    def put_back(self) -> None:
        self.reload(lambda _: True)

    def reload(self, keeps: Callable[[str], bool]) -> None:
        """Loads these lines of the manual's text, and waits until the workers of the earlier configuration have ended."""
        earlier = self.workers()
        self.file.write_text(self.complete("".join(filter(keeps, self.text.splitlines(keepends=True)))))
        os.kill(self.process.pid, self.reload_signal)
        awaited(f"{self.name} to reload", lambda: (workers := self.workers()) and not workers & earlier)

    def workers(self) -> set[str]:
        return set(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split())


class HAProxy(Balancer):
    name = "haproxy"
    port = 9200
    reload_signal = signal.SIGUSR2

    def program(self) -> Child:
        return self.place.debian_program(self.name, "usr/sbin/haproxy", "-W", "-db", "-f", self.file)

    def complete(self, text: str) -> str:
        return f"global\n    maxconn 200\n{text}"


class Nginx(Balancer):
    name = "nginx"
    port = 443
    reload_signal = signal.SIGHUP

    def program(self) -> Child:
        return self.place.debian_program(self.name, "usr/sbin/nginx", "-e", "stderr", "-p", self.place.folder, "-c", self.file)

    def complete(self, text: str) -> str:
        folders = "".join(f"{kind}_temp_path nginx-{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        return f"daemon off;\nuser root;\npid nginx.pid;\nevents {{}}\nhttp {{\naccess_log nginx-access.log;\n{folders}{text}}}\n"
