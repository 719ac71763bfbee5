"""The network of one trial. The caller must be in private network and mount namespaces, whose end removes all of it.

The application runs in the caller's namespace, the hub, which also routes between the witness and the regions. Packets between the
regions pass through a router of their own, the link. No packet is dropped at its sender, whose TCP would be told of that.
"""

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator

from lib import Failure

HUB = "hub"
LINK = "link"
REGIONS = ("east", "west")
SUBNETS = {"east": "10.77.1", "west": "10.77.2", "witness": "10.77.3"}
LINK_SUBNETS = {"east": "10.77.11", "west": "10.77.12"}


def address(site: str) -> str:
    return f"{SUBNETS[site]}.2"


def command_prefix(namespace: str) -> list[str]:
    return [] if namespace == HUB else ["nsenter", f"--net=/run/netns/{namespace}"]


def run(namespace: str, command: str, *arguments: str) -> str:
    """Runs `command`, which is split at spaces, and returns its output."""
    words = [*command_prefix(namespace), *command.split(), *arguments]
    ended = subprocess.run(words, capture_output=True, text=True, check=False)
    if ended.returncode:
        raise Failure(f"{' '.join(words)}: {ended.stderr}")
    return ended.stdout


def connect(router: str, site: str, subnet: str, destination: str) -> None:
    """Lets `site` reach `destination` through `router`. Each interface is named after its other end."""
    run(router, f"ip link add name to-{site} type veth peer name to-{router} netns {site}")
    for namespace, peer, host in ((router, site, 1), (site, router, 2)):
        run(namespace, f"ip address add {subnet}.{host}/24 dev to-{peer}")
        # With segmentation offload, one dropped packet would be up to 64 kB.
        run(namespace, f"ip link set dev to-{peer} gso_max_segs 1 up")
    run(site, f"ip route add {destination} via {subnet}.1 src {address(site)}")


def create() -> None:
    if os.getpid() != 1:
        raise Failure("a trial needs namespaces of its own; run scripts/bench/bench-faults.sh")
    run(HUB, "mount -t tmpfs tmpfs /run")
    run(HUB, "ip link set dev lo up")
    for namespace in (*SUBNETS, LINK):
        run(HUB, f"ip netns add {namespace}")
        run(namespace, "ip link set dev lo up")
    for router in (HUB, LINK):
        run(router, "sh -c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
    for site, subnet in SUBNETS.items():
        connect(HUB, site, subnet, "10.77.0.0/16")
    for region, other in (REGIONS, REGIONS[::-1]):
        connect(LINK, region, LINK_SUBNETS[region], address(other))
        run(LINK, f"ip route add {address(region)} via {LINK_SUBNETS[region]}.2")


@contextlib.contextmanager
def dropping(namespace: str, rule: str) -> Iterator[None]:
    """Drops the packets that match a chain and its conditions, in the syntax of iptables."""
    run(namespace, f"iptables -A {rule} -j DROP")
    yield
    run(namespace, f"iptables -D {rule} -j DROP")


@contextlib.contextmanager
def silenced(site: str) -> Iterator[None]:
    """Drops every packet from and to a site, also those of the application."""
    sent = f"PREROUTING -t mangle -i to-{site}"
    with dropping(site, "INPUT ! -i lo"), dropping(HUB, sent), dropping(LINK, sent):
        yield


@contextlib.contextmanager
def throttled_link() -> Iterator[None]:
    """Limits each direction to 20 Mbit/s, behind a queue of 80 ms."""
    for region in REGIONS:
        run(LINK, f"tc qdisc add dev to-{region} root tbf rate 20mbit burst 32kb latency 80ms")
    yield
    for region in REGIONS:
        run(LINK, f"tc qdisc del dev to-{region} root")


def link_bytes_to(region: str) -> int:
    return int(json.loads(run(LINK, f"ip -json -statistics link show dev to-{region}"))[0]["stats64"]["tx"]["bytes"])
