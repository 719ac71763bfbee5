"""Runs the parts of the check in turn."""

import argparse
import os
import pathlib
import sys

from lib.client import PROBLEMS

from .api_server import api_server, run
from .objects import check_objects
from .pods import Names
from .upgrades import (
    check_opensearch_chart,
    check_protected,
    check_region,
    check_witness,
)


def passed(part: str) -> None:
    print(f"kubernetes: {part} passed", flush=True)


def main() -> None:
    # It changes the network and /etc/hosts of its namespaces.
    if os.getpid() != 1:
        sys.exit("kubernetes: start it with scripts/check/kubernetes.sh")
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("binary")
    parser.add_argument("--small", action="store_true")
    parser.add_argument("--from", dest="old")
    parser.add_argument("--opensearch-chart")
    options = parser.parse_args()
    folder, binary = options.folder, options.binary
    for name in [name for name in os.environ if name.startswith(("HELM_", "KUBE", "ETCD_", "TANDEM_", "XDG_"))]:
        del os.environ[name]
    run("ip", "link", "set", "lo", "up")
    names = Names(folder)
    try:
        with api_server(folder):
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
    except PROBLEMS as problem:
        for log in sorted(folder.glob("*-[0-9].log")):
            print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n", file=sys.stderr)
        sys.exit(f"kubernetes: {problem}")


main()
