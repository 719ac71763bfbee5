"""LangChain, LlamaIndex and Haystack at the leader's and at the standby's address, before and after a switchover."""

import os
import subprocess
from pathlib import Path

from lib import Failure

from .sites import PASSWORD, Sites
from .workplace import Workplace

FRAMEWORKS = ("langchain", "llamaindex", "haystack")
USER = "rag"
TIMEOUT_SECONDS = 600


def check(place: Workplace) -> None:
    sites = Sites(place, has_witness=True)
    sites.start()
    cluster_permissions = ["cluster_composite_ops", "cluster:monitor/main", "cluster:admin/search/pipeline/*", "indices:data/read/scroll*"]
    sites.leader.add_user(USER, cluster_permissions, "rag-*", ["indices_all"])
    sites.await_standby()
    failed = [name for framework in FRAMEWORKS for name in run_at_both(sites, framework)]
    sites.switch_over()
    sites.await_standby()
    failed += [name for framework in FRAMEWORKS for name in run_at_both(sites, framework)]
    if failed:
        raise Failure(", ".join(failed))


def run_at_both(sites: Sites, framework: str) -> list[str]:
    """Runs the application at each address, with the other one as its reader. Returns the runs that fail."""
    failed = []
    for role, writer, reader in (("leader", sites.leader, sites.standby), ("standby", sites.standby, sites.leader)):
        name = f"{framework} at the {role} {writer.name}"
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(sites.place.folder),
            "PYTHONPATH": str(Path(__file__).resolve().parent),
            "PYTHONPYCACHEPREFIX": str(sites.place.programs / "bytecode"),
            "HAYSTACK_TELEMETRY_ENABLED": "False",
            "APP_WRITER": writer.node.url,
            "APP_READER": reader.node.url,
            "APP_INDEX": f"rag-{framework}-{role}-{writer.name}",
            "APP_CA": str(sites.ca_file),
            "APP_USER": USER,
            "APP_PASSWORD": PASSWORD,
        }
        command = [str(sites.place.programs / "bin/python"), "-m", f"applications.with_{framework}"]
        ended = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        if ended.returncode:
            print(f"FAIL  {name}:\n{ended.stderr[-2000:]}")
            failed.append(name)
        else:
            print(f"ok    {name}")
    return failed
