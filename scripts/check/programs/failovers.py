"""The faults through which the balancers and the shippers must deliver every line once."""

import contextlib
import math
import time
from concurrent.futures import ThreadPoolExecutor

from bench_faults import network
from lib import Failure

from .sites import Site, Sites
from .traffic import Traffic, add_user
from .workplace import Workplace
from .writers import STORED, Application

# Long enough for one health check to fail, and far shorter than the leader lease.
STALL_SECONDS = 1.2
ARRIVAL_SECONDS = 0.3
# Longer than a standby holds a write, so that clients meet what comes afterwards.
OUTAGE_SECONDS = 20
# Long enough for both balancers to give up on a node.
LEADERLESS_SECONDS = 15
BLOCK_SECONDS = 3


def with_witness(place: Workplace) -> None:
    sites = Sites(place, has_witness=True)
    sites.start()
    traffic = Traffic(sites)
    with traffic.running():
        stall_leader(sites, traffic)

        for fault in (Site.killed, Site.frozen, Site.silent):
            sites.await_standby()
            with fault(sites.leader):
                sites.await_takeover()
                traffic.judge(f"the leader is {fault.__name__}")
            sites.await_standby()
            traffic.judge("it has returned")

        switch_over_and_back(sites, traffic)

        with sites.standby.silent():
            traffic.judge("the standby is silent")
        sites.await_standby()
        with network.dropping(network.LINK, "FORWARD"):
            time.sleep(OUTAGE_SECONDS)
            traffic.judge("the link between the regions is silent")
        sites.await_standby()

        refuse_items(sites, traffic)
        rebuild_leader(sites, traffic)


def without_witness(place: Workplace) -> None:
    sites = Sites(place, has_witness=False)
    sites.start()
    traffic = Traffic(sites)
    with traffic.running():
        switch_over_and_back(sites, traffic)

        for fault in (Site.killed, Site.frozen, Site.silent):
            sites.await_standby()
            lost, standby = sites.leader, sites.standby
            with contextlib.ExitStack() as outage:
                outage.enter_context(fault(lost))
                time.sleep(OUTAGE_SECONDS)
                with traffic.taken_out(lost):
                    sites.command("dr", "failover", "--to", standby.name, "--url", standby.node.url)
                    sites.await_takeover()
                    traffic.judge(f"the leader is {fault.__name__}, and an operator has failed over")
                    outage.close()
                    traffic.judge("it has returned, and is out of the balancers")
                    sites.command("replication", "rejoin", "--group", "standby", "--url", lost.node.url)
                    sites.await_standby()
            traffic.judge("it has rejoined, and is back in the balancers")


def stall_leader(sites: Sites, traffic: Traffic) -> None:
    """A write that arrives at the end of a short stall must succeed. It needs new clients, because the others wait for a response."""
    latecomers = [Application(other.name, other.url, other.ca_file) for other in traffic.applications]
    with ThreadPoolExecutor() as pool, sites.leader.frozen():
        time.sleep(STALL_SECONDS)
        outcomes = {latecomer.name: pool.submit(latecomer.request, "late") for latecomer in latecomers}
        time.sleep(ARRIVAL_SECONDS)
    for name, outcome in outcomes.items():
        if outcome.result() != STORED:
            raise Failure(f"a write through {name} during a short stall of the leader: {outcome.result()}")
    traffic.judge("the leader has stalled for a moment")


def switch_over_and_back(sites: Sites, traffic: Traffic) -> None:
    for _ in range(2):
        sites.switch_over()
        sites.await_standby()
        traffic.judge(f"a switchover to {sites.leader.name}")


def refuse_items(sites: Sites, traffic: Traffic) -> None:
    """Sets the block of a full disk, so that items fail in a response with 200. syslog-ng is left out, because it does not read them."""
    path = "/logs-rsyslog-*/_settings"
    sites.leader.call("PUT", path, {"index.blocks.read_only_allow_delete": True})
    time.sleep(BLOCK_SECONDS)
    sites.leader.call("PUT", path, {"index.blocks.read_only_allow_delete": None})
    traffic.judge("the items of rsyslog have got 429")
    sites.await_standby()


def rebuild_leader(sites: Sites, traffic: Traffic) -> None:
    """Follows the runbook. The empty cluster has a trusted CA and the shippers' user, so it would accept what reached it."""
    rebuilt = sites.leader
    rebuilt.wipe()
    sites.await_takeover()
    with traffic.taken_out(rebuilt):
        rebuilt.start()
        add_user(rebuilt)
        traffic.judge("the leader has lost its disk, and runs again empty")
        # With no leader in sight, a balancer turns to whatever is ready.
        with sites.leader.frozen():
            time.sleep(LEADERLESS_SECONDS)
        if indices := rebuilt.call("GET", "/_cat/indices/logs*?format=json&h=index,docs.count"):
            raise Failure(f"the empty region has got writes: {indices}")
        traffic.judge("the empty region has got no write while no leader answered", max_turned_away=math.inf)
        sites.protect()
        sites.await_standby()
    sites.switch_over()
    traffic.judge("the rebuilt region leads")
