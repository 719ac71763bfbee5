"""What counts as a difference between two answers.

- Statuses must be equal. Two errors must have the same type or the same root cause, unless the request is not JSON at all.
- Values must be equal, numbers to one part in 100,000, except for ids, times and sizes that no two servers share.
- Templates and the clauses of an explained query may be in any order, and a write without an id may land on any shard.
- An empty `meta` is as good as none. `terminated_early` is compared only with `terminate_after`: concurrent segment search sets it in every search with `size: 0`.
- What reports on the server itself (statistics, profiles, default settings, `_cat`) is compared by status, and `_cat` by its columns.
"""
import json
import math
import re
from collections.abc import Iterator
from typing import Any

from .server import Answer, Request

TOLERANCE = 1e-5
SHOWN_LENGTH = 170
GENERATED_ID = re.compile(r"[\w-]{20}|[\w-]{22}(:\d+)?")
TIME_OF_THE_RUN = re.compile(r"20(2[6-9]|[3-9]\d)-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z")
UNSHARED = re.compile(
    r".*took|_scroll_id|pit_id|task|node|_node|.*uuid|creation_(date|time)|.*_in_(millis|nanos|bytes)|(start|end)_time|timestamp|"
    r"throttled.*|cluster_name|index.creation_date|reason|stack_trace|script_stack|duration_millis|next_token|profile|defaults|num_freed"
)
REPORTS = re.compile(
    r"/(_nodes|_cluster/(stats|state|pending_tasks|allocation|reroute)|_tasks|_cat|_list|_script_context|$)|"
    r".*/_(stats|segments|recovery|shard_stores|search_shards|status|upgrade)\b"
)
MISSING_PLUGIN = re.compile(
    r"no handler found|Incorrect HTTP method|Invalid index name \[_|knn|neural|\[hybrid\]|Invalid processor type|SearchExtBuilder|"
    r"Unknown (tokenizer|filter|analyzer) type \[(icu|kuro|nori|phone)|\[(xy_point|xy_shape|semantic|combined_fields)\]|"
    r"setting \[(index\.)?plugins\.|but was: zstd|does not support HTTP streaming|Pipeline \S+ is not defined"
)
CLAUSES = re.compile(r"[][()|]|[^][()|, ]+")
NOT_JSON = re.compile(r"Unexpected |Unrecognized token")


def is_about_a_missing_plugin(answer: Answer) -> bool:
    return answer.status >= 400 and bool(MISSING_PLUGIN.search(answer.text))


def shown(value: Any) -> str:
    return json.dumps(value)[:SHOWN_LENGTH]


def error_of(body: Any) -> dict[str, Any] | None:
    error = body.get("error") if isinstance(body, dict) else None
    return error if error is None or isinstance(error, dict) else {"reason": error}


def root_cause(error: dict[str, Any]) -> dict[str, Any]:
    cause: dict[str, Any] = (error.get("root_cause") or [error])[0]
    return cause


def summary(answer: Answer) -> str:
    cause = root_cause(error_of(answer.json()) or {})
    return f"{answer.status} {shown([cause.get('type'), cause.get('reason')])}" if cause else str(answer.status)


def is_same_scalar(expected: Any, found: Any) -> bool:
    if isinstance(expected, str) and isinstance(found, str):
        return expected == found or any(kind.fullmatch(expected) and kind.fullmatch(found) for kind in (GENERATED_ID, TIME_OF_THE_RUN))
    if isinstance(expected, float) or isinstance(found, float):
        return all(isinstance(each, (int, float)) for each in (expected, found)) and math.isclose(expected, found, rel_tol=TOLERANCE, abs_tol=1e-9)
    return bool(expected == found)


def compare(expected: Any, found: Any, path: str) -> Iterator[str]:
    if isinstance(expected, dict) and isinstance(found, dict):
        if path.endswith(".error"):
            yield from compare(expected.get("type"), found.get("type"), f"{path}.type")
            return
        for key in expected | found:
            if key == "meta" and expected.get(key, {}) == found.get(key, {}):
                continue
            if key not in found:
                yield f"{path}.{key} is missing: {shown(expected[key])}"
            elif key not in expected:
                yield f"{path}.{key} is extra: {shown(found[key])}"
            elif key == "explanation" and isinstance(expected[key], str):
                yield from compare(sorted(CLAUSES.findall(expected[key])), sorted(CLAUSES.findall(str(found[key]))), f"{path}.{key}")
            elif key.endswith("_templates") and not path:
                theirs, ours = (sorted(each[key], key=lambda template: template["name"]) for each in (expected, found))
                yield from compare(theirs, ours, key)
            elif "_source" in path or not (UNSHARED.fullmatch(key) or (key == "_seq_no" and GENERATED_ID.fullmatch(str(expected.get("_id"))))):
                yield from compare(expected[key], found[key], f"{path}.{key}")
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        for position, pair in enumerate(zip(expected, found, strict=True)):
            yield from compare(*pair, f"{path}[{position}]")
    elif not is_same_scalar(expected, found):
        yield f"{path}: {shown(expected)} <> {shown(found)}"


def differences(request: Request, expected: Answer, found: Answer) -> list[str]:
    if expected.status != found.status:
        return [f"{summary(expected)} <> {summary(found)}"]
    bodies = expected.json(), found.json()
    errors = error_of(bodies[0]), error_of(bodies[1]) or {}
    if errors[0] is not None:
        types = [(error.get("type"), root_cause(error).get("type")) for error in (errors[0], errors[1])]
        is_alike = types[0][0] == types[1][0] or types[0][1] == types[1][1] or NOT_JSON.search(expected.text)
        return [] if is_alike else [f"error: {summary(expected)} <> {summary(found)}"]
    if REPORTS.match(request.path):
        has_header = isinstance(bodies[0], str) and re.search(r"[?&]v\b", request.path)
        theirs, ours = (answer.text.split("\n")[0].split() for answer in (expected, found))
        return list(compare(theirs, ours, "columns")) if has_header else []
    if isinstance(bodies[0], dict) and "terminate_after" not in request.path + request.body:
        bodies[0].pop("terminated_early", None)
    return list(compare(*bodies, ""))
