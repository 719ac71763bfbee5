"""Runs one check of scripts/check/programs.sh, inside the namespaces that it has made: CHECK BINARY PROGRAMS MANUAL FOLDER."""

import sys
from pathlib import Path

from lib.client import PROBLEMS

from . import alerts, failovers, frameworks
from .sites import create_network
from .workplace import Workplace

CHECKS = {
    "failovers": failovers.with_witness,
    "manual-failovers": failovers.without_witness,
    "alerts": alerts.check,
    "frameworks": frameworks.check,
}


def main() -> int:
    check, binary, programs, manual, folder = sys.argv[1:]
    try:
        create_network(Path(folder))
        CHECKS[check](Workplace(binary, Path(programs), Path(manual), Path(folder)))
    except PROBLEMS as problem:
        print(f"FAILED {check}: {problem}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
