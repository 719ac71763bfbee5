"""Runs the parts of the check in turn."""

import argparse
import os
import pathlib
import shutil
import sys

from lib.client import PROBLEMS

from .api_server import api_server, run
from .containers import check_contained_region, check_contained_witness
from .images import import_tandem
from .machine import machine
from .objects import VERSION, check_objects
from .pods import Names
from .releases import NEXT_TAG
from .upgrades import (
    check_opensearch_chart,
    check_protected,
    check_region,
    check_witness,
)

LOGS = ("*-[0-9].log", "kubelet.log", "var/log/pods/*/*/*.log")


def passed(part: str) -> None:
    print(f"kubernetes: {part} passed", flush=True)


def check_as_processes(options: argparse.Namespace) -> None:
    folder, binary = options.folder, options.binary
    names = Names(folder)
    check_objects(folder)
    passed("the objects")
    check_region(folder, names, options.old or binary, binary)
    passed("a region")
    witness = check_witness(folder, names, binary)
    passed("a witness")
    if not options.small:
        check_protected(folder, names, binary, witness)
        passed("a protected pair")
    if options.opensearch_chart:
        check_opensearch_chart(folder, names, binary, options.opensearch_chart)
        passed("OpenSearch's chart")


def check_on_kubelet(options: argparse.Namespace) -> None:
    # The machine covers folders that they may be in, such as dist.
    binary = shutil.copy(options.binary, options.folder / "tandem")
    old = shutil.copy(options.old, options.folder / "tandem-old") if options.old else binary
    with machine(options.folder):
        import_tandem(options.folder, str(old), VERSION)
        import_tandem(options.folder, str(binary), NEXT_TAG)
        check_contained_region(options.folder)
        passed("a region on a kubelet")
        check_contained_witness(options.folder)
        passed("a witness on a kubelet")


def main() -> None:
    # It changes the network and the mounts of its namespaces.
    if os.getpid() != 1:
        sys.exit("kubernetes: start it with scripts/check/kubernetes.sh")
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("binary")
    parser.add_argument("--small", action="store_true")
    parser.add_argument("--kubelet", action="store_true")
    parser.add_argument("--from", dest="old")
    parser.add_argument("--opensearch-chart")
    options = parser.parse_args()
    for name in [name for name in os.environ if name.startswith(("HELM_", "KUBE", "ETCD_", "TANDEM_", "XDG_"))]:
        del os.environ[name]
    run("ip", "link", "set", "lo", "up")
    try:
        with api_server(options.folder):
            (check_on_kubelet if options.kubelet else check_as_processes)(options)
    except PROBLEMS as problem:
        for log in sorted(log for pattern in LOGS for log in options.folder.glob(pattern)):
            print(f"--- {log.relative_to(options.folder)}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n", file=sys.stderr)
        sys.exit(f"kubernetes: {problem}")


main()
