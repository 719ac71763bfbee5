"""Varies the requests of the scenarios, and lists the variants that OpenSearch accepts and Tandem refuses.

    cd scripts/compare
    PYTHONPATH=.. python3 -m compare_variants --tandem URL --opensearch URL [FOLDER-OR-FILE...]

A variant has one change: a null, capitals, an extra key, a number or a boolean as a string, and so on. Each change is tried once for each
place in a route's body. OpenSearch is asked only about what Tandem refuses. This DELETES EVERYTHING on both servers, and needs ruamel.yaml.
Prints a line of JSON for each finding, and exits with 1 if there is any. Exits with 2 if a server gives no answer or stays read-only.
"""
import argparse
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from compare_requests.server import NO_ANSWER, Answer, Request, Server
from lib import Failure
from lib.client import PROBLEMS
from ruamel.yaml import YAML  # type: ignore[import-not-found, unused-ignore]

from .variants import Variant, field_names, variants

SCENARIOS = Path(__file__).parents[3] / "cluster-tests" / "scenarios"
# What would make a server connect to another one.
REACHES_OUT = re.compile(r'cluster\.remote|"remote":|/_notifications|/_snapshot')
# A `Step` of a scenario, with the variants to send ahead of it.
Plan = list[tuple[dict[str, Any], list[Variant]]]


class RequiredServer(Server):
    """Ends the run when it is gone or blocked, because it would then seem to refuse everything."""

    def ask(self, request: Request) -> Answer:
        answer = super().ask(request)
        if answer.status == NO_ANSWER:
            raise Failure(f"{self.connection.url} gave no answer to {request.method} {request.path} {request.body[:500]}: {answer.text}")
        return answer

    def empty(self) -> None:
        super().empty()
        if "read_only" in json.dumps(self.get("/_cluster/settings")):
            raise Failure(f"{self.connection.url} stays read-only")


def route_of(step: dict[str, Any]) -> str:
    return "/".join(part for part in step["do"].split()[1].split("?")[0].split("/") if part.startswith("_")) or "index"


def variants_of(step: dict[str, Any], fields: set[str]) -> Iterator[Variant]:
    route = route_of(step)
    if step.get("status", 400) >= 300 or "headers" in step or route in ("_doc", "_create"):
        return
    if "body" in step:
        for variant in variants(step["body"], fields):
            # OpenSearch never answers a request for term vectors with `"filter": null`.
            if not (route in ("_termvectors", "_mtermvectors") and '"filter": null' in json.dumps(variant.body)):
                yield variant
    lines = step.get("lines", [])
    for at, line in enumerate(lines):
        if route != "_bulk" or (isinstance(line, dict) and line.keys() & {"index", "create", "update", "delete", "doc", "script"}):
            for variant in variants(line, fields):
                yield variant._replace(body=[*lines[:at], variant.body, *lines[at + 1:]])


def request_of(step: dict[str, Any], body: Any, captured: dict[str, str]) -> Request:
    def filled(text: str) -> str:
        return re.sub(r"\$\{(\w+)\}", lambda found: captured.get(found[1], found[0]), text)

    method, path = step["do"].split(maxsplit=1)
    text = "".join(json.dumps(line) + "\n" for line in body) if "lines" in step else "" if body is None else json.dumps(body)
    return Request(method, filled(path), filled(text))


def value_at(value: Any, path: str) -> Any:
    for key in path.split("."):
        value = value.get(key) if isinstance(value, dict) else dict(enumerate(value)).get(int(key)) if key.isdigit() and value else None
    return value


def play(server: Server, plan: Plan) -> Iterator[tuple[int, Variant, Answer]]:
    """Runs a scenario, and yields the answer to each variant with the position of its step."""
    captured: dict[str, str] = {}
    for at, (step, others) in enumerate(plan):
        for variant in others:
            request = request_of(step, variant.body, captured)
            answer = server.ask(request)
            yield at, variant, answer
            if answer.status == 200 and request.method == "PUT" and route_of(step) == "index":
                server.ask(Request("DELETE", request.path.split("?")[0], ""))
        answer = server.ask(request_of(step, step.get("lines", step.get("body")), captured))
        captured |= {name: str(value_at(answer.json(), path)) for name, path in step.get("capture", {}).items()}
    server.empty()


def is_accepted(answer: Answer) -> bool:
    """`_bulk` and `_msearch` report the errors of their parts with the status 200."""
    return answer.status < 300 and '"status":400' not in answer.text


def compare(tandem: Server, opensearch: Server, plan: Plan) -> Iterator[dict[str, Any]]:
    refusals = {}
    doubted: Plan = [(step, []) for step, _ in plan]
    for at, variant, answer in play(tandem, plan):
        if not is_accepted(answer) and answer.status not in (404, 409):
            doubted[at][1].append(variant)
            refusals[at, variant.change, variant.place] = answer.text
    for at, variant, answer in play(opensearch, doubted) if refusals else ():
        if is_accepted(answer):
            yield {"do": plan[at][0]["do"], **variant._asdict(), "tandem": refusals[at, variant.change, variant.place]}


def plans(file: Path, tried: set[tuple[str, str, str]]) -> Iterator[Plan]:
    """Yields the scenarios of a file that have variants which are not yet among `tried`, and adds those."""
    reader = YAML(typ="safe", pure=True)
    reader.constructor.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)
    content = reader.load(file)
    fields = field_names(content)
    for scenario in [] if content.get("needs_follower") else content["scenarios"]:
        plan: Plan = [(step, []) for step in content.get("before", []) + scenario["steps"]]
        for step, others in [] if REACHES_OUT.search(json.dumps(plan)) else plan:
            for variant in variants_of(step, fields):
                if (key := (route_of(step), variant.change, variant.place)) not in tried:
                    tried.add(key)
                    others.append(variant)
        if any(others for _, others in plan):
            yield plan


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tandem", required=True)
    parser.add_argument("--opensearch", required=True)
    parser.add_argument("parts", nargs="*", default=["."])
    arguments = parser.parse_args()
    tandem, opensearch = RequiredServer(arguments.tandem), RequiredServer(arguments.opensearch)
    for server in (tandem, opensearch):
        server.empty()
    tried: set[tuple[str, str, str]] = set()
    count = 0
    for part in (SCENARIOS / part for part in arguments.parts):
        for file in sorted(part.rglob("*.yaml")) if part.is_dir() else [part]:
            for plan in plans(file, tried):
                for finding in compare(tandem, opensearch, plan):
                    print(json.dumps({"file": str(file.relative_to(SCENARIOS)), **finding}), flush=True)
                    count += 1
    print(f"{len(tried)} variants, of which Tandem alone refuses {count}", file=sys.stderr)
    return 1 if count else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except PROBLEMS as problem:
        print(f"the comparison is incomplete: {problem}", file=sys.stderr)
        sys.exit(2)
