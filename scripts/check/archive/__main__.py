"""Checks the archive from the outside: restores to random times against a record of its own, and tries its other promises.

    scripts/check/archive.sh --seeds 0-9 --times 200 --store s3

| part       | what must hold |
|------------|----------------|
| model      | After writes, administration and faults, each time gives a state that the cluster had then, or is refused with a reason. |
| beside     | A restored copy that takes writes changes nothing in the repository. |
| damage     | A damaged, missing or foreign object is named, and gives no wrong document. |
| secrecy    | The repository, also decompressed, holds no password hash, token or secret. |
| encryption | An encrypted archive, also decompressed, holds no id, routing or text of a document. |

Any eight seeds in a row cover the standbys, encryption and expiry of variants.py. A seed decides what is done, but not how it
interleaves with the work of the servers. After a failure the logs are kept, with the requests in journal.log.
"""

import argparse
import collections
import contextlib
import pathlib
import shutil
import sys
import time
from collections.abc import Callable

from lib.archive import Site
from lib.client import PROBLEMS
from lib.processes import begin_run
from lib.stores import KINDS, KINDS_HELP, Store, stores
from rest_leader.model.__main__ import seeds

from . import beside, damage, encryption, model, secrecy

PARTS = ("model", "beside", "damage", "secrecy", "encryption")
BUGS = ("MarkBeforePacks", "BaseSkipped", "NeededPackExpired")


class Check:
    def __init__(self, options: argparse.Namespace, folder: pathlib.Path, new_store: Callable[[str], Store]) -> None:
        self.options, self.folder, self.new_store = options, folder, new_store
        self.counts: collections.Counter[str] = collections.Counter()
        self.failed: list[str] = []

    def site(self, name: str) -> Site:
        (self.folder / name).mkdir()
        return Site(self.options.tandem, self.folder / name, self.new_store(name), secured=True, bug=self.options.plant)

    def attempt(self, part: str, seed: int) -> None:
        options, name, began = self.options, f"{part}-{seed}", time.monotonic()
        if self.failed and not options.keep_going:
            return
        site = self.site(name)
        try:
            if part == "model":
                model.run(seed, site, options, -(-options.times // len(options.seeds)), self.counts)
            elif part == "beside":
                beside.trial(seed, site)
            elif part == "damage":
                damage.trial(seed, site, self.site(f"{name}-foreign"), options.damages)
            elif part == "encryption":
                encryption.trial(site)
            else:
                secrecy.trial(site)
        except PROBLEMS as problem:
            print(f"{name} FAILS: {problem}", *getattr(problem, "__notes__", ()), sep="\n", flush=True)
            self.failed.append(name)
        else:
            print(f"{name} passes in {time.monotonic() - began:.1f} s", flush=True)

    def run(self) -> None:
        options = self.options
        for part in options.parts:
            for seed in options.seeds if part == "model" else options.seeds[:1]:
                self.attempt(part, seed)
        print(*(f"{count:6} {what}" for what, count in sorted(self.counts.items())), sep="\n")
        refused, restored = (self.counts[f"{model.RANDOM} {outcome}"] for outcome in ("refused", "restored"))
        if refused > options.refused * (refused + restored):
            self.failed.append(f"{refused} of {refused + restored} random times are refused")


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("--parts", nargs="+", choices=PARTS, help="(all; with --plant, the model)")
    parser.add_argument("--store", choices=KINDS, default="folder", help=KINDS_HELP)
    parser.add_argument("--seeds", type=seeds, default=range(10), metavar="FIRST[-LAST]", help="(0-9)")
    parser.add_argument("--times", type=int, default=200, help="how many random times are restored, over all seeds (200)")
    parser.add_argument("--faults", type=int, default=6, help="of each seed (6)")
    parser.add_argument("--steps", type=int, default=120, help="requests before each fault; half as many are sent during it (120)")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3, help="of the first leader (3)")
    parser.add_argument("--slack", type=float, default=3, help="seconds that a restored state may be older than its time (3)")
    parser.add_argument("--refused", type=float, default=0.5, help="the share of the random times that may be refused (0.5)")
    parser.add_argument("--damages", type=int, default=len(damage.CASES), help="how many cases of damage are tried (all)")
    parser.add_argument("--plant", choices=BUGS, default="", help="a bug that some seed must fail on; only the tests' `node` takes one")
    parser.add_argument("--keep-going", action="store_true", help="go on after a failure")
    options = parser.parse_args()
    if options.faults < 1:
        parser.error("--faults must be at least 1")
    options.parts = options.parts or (PARTS[:1] if options.plant else PARTS)
    return options


def main() -> int:
    options = parsed()
    folder = begin_run("check")
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, folder)
        with stores(options.store, folder) as new_store:
            check = Check(options, folder, new_store)
            check.run()
        if check.failed:
            stack.pop_all()
    print(f"failed: {check.failed}; the logs and the repositories are in {folder}" if check.failed else "the archive passes")
    return 1 if check.failed else 0


if __name__ == "__main__":
    sys.exit(main())
