"""A real etcd and kube-apiserver on loopback, and Helm and kubectl as their clients."""

import contextlib
import json
import os
import pathlib
import secrets
import subprocess
from collections.abc import Iterator
from typing import Any

from lib import Failure
from lib.clusters import awaited
from lib.processes import Child, Word

PACKAGING = pathlib.Path("server/packaging")
CHART = PACKAGING / "helm/tandem"
OPENSEARCH_VALUES = PACKAGING / "helm/opensearch-values.yaml"
API_PORT, ETCD_PORT, ETCD_PEER_PORT = 43443, 43379, 43380
SERVICE_RANGE = "10.96.0.0/24"
COMMAND_SECONDS = 300


def run(*command: Word, given: str = "") -> str:
    """Returns the output of a command that must succeed."""
    try:
        done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False)
    except subprocess.TimeoutExpired:
        raise Failure(f"{' '.join(map(str, command))} has not ended in {COMMAND_SECONDS} s") from None
    if done.returncode:
        raise Failure(f"{' '.join(map(str, command))} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def get(kind: str, name: str) -> Any:
    """Returns an object as the server has stored it, with its defaults."""
    return json.loads(run("kubectl", "get", kind, name, "--output=json"))


def install(release: str, *options: Word, chart: Word = CHART) -> None:
    """Installs a release, or upgrades it to exactly these values."""
    run("helm", "upgrade", "--install", "--reset-values", release, chart, *options)


@contextlib.contextmanager
def api_server(folder: pathlib.Path) -> Iterator[None]:
    """Runs the server, and points Helm and kubectl at it and away from the user's own configuration."""
    token, key = secrets.token_hex(), folder / "accounts.key"
    (folder / "tokens.csv").write_text(f"{token},check,check,system:masters\n")
    run("openssl", "genrsa", "-out", key, "2048")
    store, peer = f"http://127.0.0.1:{ETCD_PORT}", f"http://127.0.0.1:{ETCD_PEER_PORT}"
    etcd = ["etcd", f"--data-dir={folder}/etcd", f"--listen-client-urls={store}", f"--advertise-client-urls={store}"]
    etcd += [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"]
    server = [
        "kube-apiserver",
        f"--etcd-servers={store}",
        "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none",
        f"--secure-port={API_PORT}",
        f"--cert-dir={folder}",
        f"--token-auth-file={folder}/tokens.csv",
        f"--service-account-key-file={key}",
        f"--service-account-signing-key-file={key}",
        "--service-account-issuer=check",
        f"--service-cluster-ip-range={SERVICE_RANGE}",
    ]
    os.environ.update(HOME=str(folder), KUBECONFIG=str(folder / "kubeconfig"))
    address = (f"--server=https://127.0.0.1:{API_PORT}", f"--certificate-authority={folder}/apiserver.crt")
    run("kubectl", "config", "set-cluster", "check", *address)
    run("kubectl", "config", "set-credentials", "check", f"--token={token}")
    run("kubectl", "config", "set-context", "check", "--cluster=check", "--user=check")
    run("kubectl", "config", "use-context", "check")
    with Child(etcd, folder / "etcd.log"), Child(server, folder / "kube-apiserver.log") as child:
        child.wait_until(lambda: (folder / "apiserver.crt").exists())
        awaited("the API server", lambda: run("kubectl", "get", "--raw=/readyz"))
        # A controller would make it.
        awaited("the default namespace", lambda: run("kubectl", "create", "serviceaccount", "default"))
        run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
        yield
