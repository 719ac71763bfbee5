"""Sends the generated searches of each module to two servers and reports every difference."""
import argparse
import collections
import functools
import importlib
import json
import math
import pathlib
import random
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from lib import client

sys.dont_write_bytecode = True
MODULES = [path.stem for path in sorted(pathlib.Path(__file__).parent.glob("[a-z]*.py"))]
UNSTEADY = {"took", "_node"}
TOLERANCE = 1e-4


def call(url, method, path, body=None):
    try:
        return client.call(url, method, path, body)
    except client.Refused as refusal:
        return {**json.loads(refusal.text), "status": refusal.status}


def search(call, index, body):
    return call("POST", f"{index}/_search?{body.pop('?', '')}", body)


def load(url, index, definition, documents):
    """Creates the index with two segments."""
    call(url, "DELETE", index)
    answers = [call(url, "PUT", index, definition)]
    lines = []
    for number, source in enumerate(map(dict, documents)):
        routing = {"routing": source.pop("_routing")} if "_routing" in source else {}
        lines.append(f"{json.dumps({'index': {'_id': str(number), **routing}})}\n{json.dumps(source)}\n")
    for part in (lines[:len(lines) // 2], lines[len(lines) // 2:]):
        answers += [item["index"] for item in call(url, "POST", f"{index}/_bulk?refresh", "".join(part).encode())["items"]]
    for answer in answers:
        if "error" in answer:
            sys.exit(f"{url}{index}: {answer['error']}")


def close(a, b):
    are_floats = {type(a), type(b)} in ({float}, {float, int})
    return math.isclose(a, b, rel_tol=TOLERANCE, abs_tol=1e-9) if are_floats else a == b


def paired_hits(a, b):
    """Pairs hits by identity within each run of equal scores. The page may end inside the last run."""
    def identity(hit):
        return hit.get("_id"), hit.get("_nested")

    for one, other in zip(a, b):
        score = one.get("_score")
        if identity(one) != identity(other) and score is not None and "sort" not in one and close(score, other.get("_score")):
            same = next((hit for hit in b if identity(hit) == identity(one)), None)
            if same is None and close(score, b[-1]["_score"]):
                continue
            other = same or other
        yield one, other


def differences(a, b, path=""):
    if isinstance(a, dict) and isinstance(b, dict):
        for key in {**a, **b}:
            if key not in UNSTEADY:
                yield from differences(a.get(key, "(absent)"), b.get(key, "(absent)"), f"{path}.{key}")
    elif isinstance(a, list) and isinstance(b, list) and len(a) == len(b):
        for one, other in paired_hits(a, b) if path.endswith(".hits.hits") else zip(a, b):
            yield from differences(one, other, path)
    elif not close(a, b):
        yield path[1:], a, b


def root_cause(answer):
    error = answer.get("error")
    return (error.get("root_cause") or [error])[0] if error else {"type": None}


def answer_differences(a, b):
    if "error" not in a and "error" not in b:
        return list(differences(a, b))
    is_same = a.get("status") == b.get("status") and root_cause(a)["type"] == root_cause(b)["type"]
    return [] if is_same else [("error", [a.get("status"), root_cause(a)], [b.get("status"), root_cause(b)])]


def compare(name, options):
    """Returns the number of requests whose answers differ."""
    module = importlib.import_module(name)
    send = getattr(module, "send", search)
    rng, index = random.Random(options.seed), f"/searches-{name}"
    documents = list(module.documents(rng))
    for url in options.urls:
        load(url, index, module.INDEX, documents)
    refused, differing, allowed = 0, [], collections.Counter()
    for _ in range(options.count):
        body = module.request(rng)
        text = json.dumps(body)
        a, b = (send(functools.partial(call, url), index, json.loads(text)) for url in options.urls)
        refused += "error" in a
        excuses = [(where, reason) for where, what, reason in getattr(module, "ALLOWED", []) if re.search(what, text)]
        found = answer_differences(a, b)
        reasons = [next((reason for where, reason in excuses if re.search(where, path)), None) for path, *_ in found]
        if None in reasons:
            differing.append((text, found[reasons.index(None)]))
        else:
            allowed.update(reasons[:1])
    print(f"{name:19} {options.count:6} requests, A refuses {refused}, {len(differing)} differ")
    for reason, count in allowed.items():
        print(f"{count:5} allowed: {reason}")
    for text, (path, a, b) in sorted(differing, key=lambda entry: len(entry[0]))[:options.show]:
        print(f"  {path}    {text}\n    A: {json.dumps(a)[:500]}\n    B: {json.dumps(b)[:500]}")
    for url in [] if options.keep else options.urls:
        call(url, "DELETE", index)
    return len(differing)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("urls", nargs=2)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=300, help="requests per feature (%(default)s)")
    parser.add_argument("--only", default=",".join(MODULES), help="which of %(default)s")
    parser.add_argument("--show", type=int, default=5, help="how many differences of a feature are shown (%(default)s)")
    parser.add_argument("--keep", action="store_true", help="leave the indices behind")
    options = parser.parse_args()
    return 1 if sum(compare(name, options) for name in options.only.split(",")) else 0


sys.exit(main())
