"""Records what OpenSearch answers to a folder of requests, and compares Tandem's answers with the recording.

    cd scripts
    python3 -m compare.compare_requests record PAGES RECORDING --url OPENSEARCH [--samples FOLDER]
    python3 -m compare.compare_requests replay RECORDING --url TANDEM [--only PATTERN]

PAGES holds Markdown files whose fenced blocks have requests as Dev Tools take them. Each page starts on an empty cluster, so both commands
DELETE EVERYTHING on their server. If a page reads an index that it has not made, the page `INDEX.md` of the samples runs first; without
such a page the index is created empty. `replay` exits with 1 if any answer differs.
"""
import argparse
import collections
import json
import re
import sys
from pathlib import Path

from .differences import differences, is_about_a_missing_plugin
from .pages import requests_of
from .server import NO_ANSWER, Answer, Request, Server

GENERATED = ("_scroll_id", "pit_id", "task", "next_token")
# The id of a scroll or a point in time. A page may show one from its author's cluster.
ID_OF_A_CONTEXT = re.compile(r'scroll/\w{20}|"(scroll_id|pit_id)" *:')
LINES_PER_REQUEST = 4


def missing_index(request: Request, answer: Answer) -> str | None:
    """Returns the index that a request needs and that does not exist."""
    found = re.search(r"no such index \[([a-z0-9.][a-z0-9._-]*)\]", answer.text) if answer.status == 404 else None
    return found[1] if found and found[1] in request.path + request.body else None


def record_page(server: Server, page: Path, samples: Path | None) -> list[dict[str, object]]:
    exchanges: list[dict[str, object]] = []

    def note(request: Request, answer: Answer, role: str) -> None:
        exchanges.append({**request._asdict(), **answer._asdict(), "role": role})

    for request in requests_of(page):
        answer = server.ask(request)
        made: set[str] = set()
        while (index := missing_index(request, answer)) and index not in made:
            made.add(index)
            sample = samples / f"{index}.md" if samples else None
            for step in requests_of(sample) if sample and sample.exists() else [Request("PUT", f"/{index}", "")]:
                note(step, server.ask(step), "setup")
            answer = server.ask(request)
        note(request, answer, "request")
        if request.writes_documents():
            refresh = Request("POST", "/_refresh", "")
            note(refresh, server.ask(refresh), "setup")
    return exchanges


def record(server: Server, pages: Path, recording: Path, samples: Path | None) -> int:
    recording.mkdir(parents=True, exist_ok=True)
    for page in sorted(pages.rglob("*.md")):
        target = recording / ("-".join(page.relative_to(pages).with_suffix("").parts) + ".jsonl")
        if not target.exists() and (exchanges := record_page(server, page, samples)):
            target.write_text("".join(json.dumps(exchange) + "\n" for exchange in exchanges))
            server.empty()
    return 0


def replay_page(server: Server, page: Path, counts: collections.Counter[str]) -> None:
    ours_by_theirs: dict[str, str] = {}
    for number, line in enumerate(page.read_text().splitlines(), 1):
        exchange = json.loads(line)
        path, body = exchange["path"], exchange["body"]
        for theirs, ours in ours_by_theirs.items():
            path, body = path.replace(theirs, ours), body.replace(theirs, ours)
        is_own_id = (path, body) != (exchange["path"], exchange["body"])
        request, expected = Request(exchange["method"], path, body), Answer(exchange["status"], exchange["text"])
        answer = server.ask(request)
        for key in GENERATED:
            values = [re.search(f'"{key}" ?: ?"([^"]+)"', each.text) for each in (expected, answer)]
            if values[0] and values[1]:
                ours_by_theirs[values[0][1]] = values[1][1]
        if exchange["role"] == "setup":
            continue
        if expected.status == NO_ANSWER or (ID_OF_A_CONTEXT.search(exchange["path"] + exchange["body"]) and not is_own_id):
            counts["not compared"] += 1
            continue
        if is_about_a_missing_plugin(expected):
            # What follows on the page builds on this request.
            counts["not compared"] += 1
            if answer.status < 300 and request.method != "GET":
                rest = page.read_text().splitlines()[number:]
                counts["not compared"] += sum(json.loads(later)["role"] == "request" for later in rest)
                return
            continue
        found = differences(request, expected, answer)
        counts["different" if found else "alike"] += 1
        if found:
            print(f"{page.stem}:{number} {request.method} {request.path[:120]}")
            print("".join(f"    {difference}\n" for difference in found[:LINES_PER_REQUEST]), end="")


def replay(server: Server, recording: Path, only: str) -> int:
    counts: collections.Counter[str] = collections.Counter()
    for page in sorted(recording.glob("*.jsonl")):
        if re.search(only, page.stem):
            server.empty()
            replay_page(server, page, counts)
    print(", ".join(f"{count} {outcome}" for outcome, count in sorted(counts.items())))
    return 1 if counts["different"] else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    recorder, player = commands.add_parser("record"), commands.add_parser("replay")
    recorder.add_argument("pages", type=Path)
    recorder.add_argument("--samples", type=Path)
    player.add_argument("--only", default="")
    for command in (recorder, player):
        command.add_argument("recording", type=Path)
        command.add_argument("--url", required=True)
    arguments = parser.parse_args()
    server = Server(arguments.url)
    if arguments.command == "record":
        server.empty()
        return record(server, arguments.pages, arguments.recording, arguments.samples)
    return replay(server, arguments.recording, arguments.only)


if __name__ == "__main__":
    sys.exit(main())
