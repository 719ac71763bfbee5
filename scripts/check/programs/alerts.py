"""Prometheus and Alertmanager, with the shipped rules and the manual's scrape job, through the loss of each region.

The rules are unchanged, so each loss takes as long as they wait. A webhook is the judge: it has what an operator would be sent.
"""

import http.server
import json
import re
import shutil
import threading
from pathlib import Path
from typing import Any

from bench_faults import network
from lib import Failure
from lib.client import call
from lib.clusters import awaited

from .sites import PASSWORD, Site, Sites
from .workplace import Workplace, replaced

RULES = Path(__file__).resolve().parents[3] / "server/packaging/monitoring/alerts.yml"
PROMETHEUS = "127.0.0.1:9090"
ALERTMANAGER = "127.0.0.1:9093"
WEBHOOK_PORT = 9095
# The longest wait of an expected rule is two minutes.
ALERT_TIMEOUT_SECONDS = 300
POLL_SECONDS = 1.0

# The name of an alert, and its job.
Alert = tuple[str, str]


class Webhook(http.server.HTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", WEBHOOK_PORT), Notification)
        self.alerts: list[dict[str, dict[str, str]]] = []
        self.firing: dict[str, Alert] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Notification(http.server.BaseHTTPRequestHandler):
    server: Webhook

    def do_POST(self) -> None:
        for alert in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]:
            if alert["status"] == "firing":
                self.server.alerts.append(alert)
                self.server.firing[alert["fingerprint"]] = name_and_job(alert["labels"])
            else:
                self.server.firing.pop(alert["fingerprint"], None)
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        """Prints nothing."""


def name_and_job(labels: dict[str, str]) -> Alert:
    return labels["alertname"], labels["job"]


def job(site: Site) -> str:
    return f"tandem-{site.name}"


def start_prometheus(place: Workplace, sites: Sites) -> None:
    head, example = place.configuration("monitoring.md", "yaml").split("scrape_configs:\n")
    jobs = ""
    for site in sites.all:
        own = {"tandem-east": job(site), '"host-a:9200", "host-b:9200", "host-c:9200"': f'"{site.host}:9200"'}
        jobs += replaced(example, own | ({"tandem-ca.pem": str(site.ca_file)} if site is sites.witness else {}))
    (place.folder / "prometheus.yml").write_text(
        "global: {scrape_interval: 5s, evaluation_interval: 5s}\n"
        f"alerting: {{alertmanagers: [{{static_configs: [{{targets: ['{ALERTMANAGER}']}}]}}]}}\n{head}scrape_configs:\n{jobs}"
    )
    (place.folder / "prometheus.password").write_text(f"{PASSWORD}\n")
    shutil.copy(RULES, place.folder)
    options = ["--config.file=prometheus.yml", "--storage.tsdb.path=prometheus", f"--web.listen-address={PROMETHEUS}"]
    process = place.debian_program("prometheus", "usr/bin/prometheus", *options)
    process.start()
    process.wait_until(lambda: ask_prometheus("rules"))


def start_alertmanager(place: Workplace) -> None:
    configuration = {
        "route": {"receiver": "check", "group_by": ["..."], "group_wait": "1s", "group_interval": "5s"},
        "receivers": [{"name": "check", "webhook_configs": [{"url": f"http://127.0.0.1:{WEBHOOK_PORT}"}]}],
    }
    # Debian's build reads its templates from a fixed path. The mount is the check's own.
    network.run(network.HUB, "mount --bind", str(place.debian / "usr/share"), "/usr/share")
    (place.folder / "alertmanager.yml").write_text(json.dumps(configuration))
    options = ["--config.file=alertmanager.yml", "--storage.path=alertmanager", f"--web.listen-address={ALERTMANAGER}"]
    process = place.debian_program("alertmanager", "usr/bin/prometheus-alertmanager", *options, "--cluster.listen-address=")
    process.start()
    process.wait_until(lambda: call(f"http://{ALERTMANAGER}", "GET", "/api/v2/status"))


def ask_prometheus(path: str) -> Any:
    return call(f"http://{PROMETHEUS}", "GET", f"/api/v1/{path}")["data"]


def await_calm(webhook: Webhook, step: str) -> None:
    """Waits until every site is scraped, every rule has been evaluated, and no alert is pending or unresolved."""

    def is_calm() -> bool:
        unwell = [target["scrapeUrl"] for target in ask_prometheus("targets")["activeTargets"] if target["health"] != "up"]
        unwell += [rule["name"] for group in ask_prometheus("rules")["groups"] for rule in group["rules"] if rule["health"] != "ok"]
        unwell += [name_and_job(alert["labels"]) for alert in ask_prometheus("alerts")["alerts"]]
        unwell += webhook.firing.copy().values()
        if unwell:
            raise Failure(str(unwell))
        return len(ask_prometheus("query?query=tandem_protection_state%7Bstate=%22protected%22%7D==1")["result"]) == len(network.REGIONS)

    awaited(f"no alert, {step}", is_calm, ALERT_TIMEOUT_SECONDS, POLL_SECONDS)
    print(f"ok    {step}: no alert")


def await_alerts(webhook: Webhook, step: str, expected: set[Alert]) -> None:
    """Fails unless exactly these alerts are sent, each with a complete text."""

    def have_arrived() -> bool:
        if missing := expected - set(webhook.firing.copy().values()):
            raise Failure(f"missing: {sorted(missing)}")
        return True

    awaited(f"the alerts that {step}", have_arrived, ALERT_TIMEOUT_SECONDS, POLL_SECONDS)
    print(f"ok    {step}:")
    for alert in webhook.alerts:
        summary = alert["annotations"]["summary"]
        print(f"        {alert['labels']['alertname']}: {summary}")
        if name_and_job(alert["labels"]) not in expected:
            raise Failure(f"a false alert: {alert}")
        # A label that the series lacks leaves a gap.
        if re.search(r"^ |  | \.|<no value>|<error", summary):
            raise Failure(f"an incomplete summary: {summary}")
    webhook.alerts.clear()


def check(place: Workplace) -> None:
    sites = Sites(place, has_witness=True)
    sites.start()
    east, west = sites.east, sites.west
    east.call("PUT", "/orders", {"settings": {"number_of_replicas": 0}})
    east.call("PUT", "/orders/_doc/1", {"total": 1})
    for site in (east, sites.witness):
        site.add_user("prometheus", ["cluster_monitor"], "*", ["indices_monitor"])
    sites.await_standby()
    webhook = Webhook()
    start_alertmanager(place)
    start_prometheus(place, sites)
    await_calm(webhook, "the pair is protected")

    east_is_lost = {("TandemNodeDown", job(east)), ("TandemPairUnprotected", job(west))}
    with east.silent():
        sites.await_takeover()
        west.call("PUT", "/orders/_doc/2", {"total": 2})
        await_alerts(webhook, "the leader's region is lost", east_is_lost)
    await_calm(webhook, "it has returned as the standby")

    with east.killed():
        west.call("PUT", "/orders/_doc/3", {"total": 3})
        await_alerts(webhook, "the standby's region is lost", east_is_lost)
    await_calm(webhook, "it has returned")
    if webhook.alerts:
        raise Failure(f"false alerts during the return: {webhook.alerts}")
