"""The part `search` of scripts/bench/bench.sh: search latency, and searches per second of processor time."""
import json
import math
import os
import pathlib
import shutil
import statistics
import subprocess
import time

PAIRS = 5
CLIENTS = 16
# A run is long enough for this many requests: the one that is cut off at its end costs CPU time and is not counted.
REQUESTS_MIN = 8

# A wrk script that sends the bodies of a file in turn and prints its statistics as JSON.
SCRIPT = """
local bodies, at = {}, 0
for line in io.lines(os.getenv("BODIES")) do bodies[#bodies + 1] = line end
request = function()
  at = at % #bodies + 1
  return wrk.format("POST", nil, {["Content-Type"] = "application/json"}, bodies[at])
end
done = function(summary, latency)
  local errors = summary.errors
  local failed = errors.connect + errors.read + errors.write + errors.status + errors.timeout
  io.write(string.format('{"requests": %d, "failed": %d, "p50": %f}\\n', summary.requests, failed, latency:percentile(50) / 1000))
end
"""


def queries_of(path):
    """Reads the queries next to a corpus. Each line has a name and a body."""
    beside = path.with_name(f"{path.stem}.queries.ndjson")
    return [json.loads(line) for line in beside.read_text().splitlines()] if beside.exists() else []


class Load:
    """Sends searches from a compiled client, whose own time does not count."""

    def __init__(self, folder, failure):
        self.failure = failure
        if not shutil.which("wrk"):
            raise failure("searches are sent by wrk, which is not installed")
        self.script, self.bodies = pathlib.Path(folder) / "search.lua", pathlib.Path(folder) / "bodies.ndjson"
        self.script.write_text(SCRIPT)

    def run(self, server, index, bodies, clients, seconds):
        """The median in milliseconds, and processor time per request in milliseconds where the process is known."""
        _, url, process = server
        self.bodies.write_text("".join(json.dumps(body) + "\n" for body in bodies))
        before = process.cpu_seconds() if process else 0
        command = ["wrk", "-t1", f"-c{clients}", f"-d{seconds}s", "--timeout", "60s", "-s", self.script, f"{url}/{index}/_search?request_cache=false"]
        answer = subprocess.run(command, env={**os.environ, "BODIES": str(self.bodies)}, capture_output=True, text=True, check=False)
        if answer.returncode:
            raise self.failure(f"wrk: {answer.stderr or answer.stdout}")
        seen = json.loads(answer.stdout.splitlines()[-1])
        if seen["failed"] or not seen["requests"]:
            raise self.failure(f"{url}: {seen['failed']} of {seen['requests']} searches failed")
        return seen["p50"], (process.cpu_seconds() - before) * 1000 / seen["requests"] if process else None


def answer_of(connection, index, body):
    """Returns the part of a response that two servers must agree on."""
    found = connection.call("POST", f"/{index}/_search?request_cache=false", body)
    return found["hits"]["total"], [hit["_id"] for hit in found["hits"]["hits"]]


def refusal_of(connection, index, body):
    """Returns the error if the server rejects this search."""
    return connection.call("POST", f"/{index}/_search?request_cache=false", body, fine=(200, 400)).get("error", {}).get("reason")


def run_length(connection, index, body):
    """Returns the whole seconds that the server needs to answer this search REQUESTS_MIN times."""
    began = time.monotonic()
    answer_of(connection, index, body)
    return math.ceil((time.monotonic() - began) * REQUESTS_MIN)


def measure(options, servers, corpus, index, state, connect, folder, table, failure):
    """Each query alone on each server in turn, then all of them from many clients."""
    load, ratios, bodies, slowest = Load(folder, failure), [], [], 0
    for query in queries_of(corpus):
        body = query["body"]
        if reason := refusal_of(connect(servers[0][1]), index, body):
            print(f"  {corpus.stem}, {query['name']}: refused: {reason}")
            table.add(f"{corpus.stem}, {state}: {query['name']}", "refused")
            continue
        bodies.append(body)
        answers = [answer_of(connect(url), index, body) for _, url, _ in servers]
        if any(answer != answers[0] for answer in answers):
            print(f"  {corpus.stem}, {query['name']}: the answers differ: {answers}")
        lengths = [run_length(connect(url), index, body) for _, url, _ in servers]
        slowest = max(slowest, *lengths)
        # The first pair warms both up.
        _, *rounds = [[load.run(server, index, [body], 1, seconds) for server, seconds in zip(servers, lengths)] for _ in range(1 + PAIRS)]
        millis = [statistics.median(seen[0] for seen in column) for column in zip(*rounds)]
        cpu = [statistics.median(seen[1] for seen in column) if column[0][1] else None for column in zip(*rounds)]
        shown = [f"{value:.2f} ms" + (f" ({spent:.2f} ms cpu)" if spent else "") for value, spent in zip(millis, cpu)]
        ratio = f", {millis[0] / millis[1]:.2f} of it" if len(millis) > 1 else ""
        print(f"  {corpus.stem}, {state}, {query['name']}: {' / '.join(shown)}{ratio}", flush=True)
        table.add(f"{corpus.stem}, {state}: {query['name']}", *shown)
        ratios += [millis[0] / millis[1]] if len(millis) > 1 else []
    if ratios:
        mean = math.exp(statistics.mean(math.log(ratio) for ratio in ratios))
        table.add(f"{corpus.stem}, {state}: share of the rival's time, geometric mean (highest)", f"{mean:.2f} ({max(ratios):.2f})")
    per_second = [1000 / spent if (spent := load.run(server, index, bodies, CLIENTS, 5 * slowest)[1]) else None for server in servers]
    table.add(f"{corpus.stem}, {state}: searches per CPU-second, {CLIENTS} clients", *[f"{value:,.0f}" if value else "–" for value in per_second])
