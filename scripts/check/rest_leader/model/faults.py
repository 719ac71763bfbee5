"""Kills and cuts. Each heals by itself while the client goes on, and there is one at a time."""

import concurrent.futures
import random
import time
from collections.abc import Callable

from lib.processes import Node

from ..link import Link
from .client import Client

CUT_SECONDS = (0.1, 0.8)
KILLS = 0.35


class Faults:
    """`restart` kills the old cluster and starts it again. It is the first fault during a move, if it is given."""

    def __init__(self, seed: int, client: Client, node: Node, link: Link, restart: Callable[[], object] | None) -> None:
        self.client, self.node, self.link, self.restart = client, node, link, restart
        self.chance, self.healer = random.Random(f"faults {seed}"), concurrent.futures.ThreadPoolExecutor(1)
        self.healing = self.healer.submit(lambda: None)

    def close(self) -> None:
        self.healer.shutdown()

    def is_healed(self) -> bool:
        return self.healing.done()

    def wait_until_healed(self) -> None:
        self.healing.result()

    def cause(self) -> None:
        self.wait_until_healed()
        if self.restart and not self.client.leader:
            # The plain cluster is down too, so the client waits.
            self.client.note("kill of the old cluster")
            self.restart()
            self.restart = None
            self.client.old.wait_until_up()
        elif self.chance.random() < KILLS:
            self.client.note("kill of Tandem")
            self.node.kill()
            self.healing = self.healer.submit(self.start_node)
        else:
            self.client.note("cut")
            self.link.is_cut = True
            self.healing = self.healer.submit(self.mend_link, self.chance.uniform(*CUT_SECONDS))

    def start_node(self) -> None:
        self.node.start()
        self.client.tandem.wait_until_up()

    def mend_link(self, seconds: float) -> None:
        time.sleep(seconds)
        self.link.is_cut = False
