"""The generated requests of openapi-check.sh, which starts the node. This deletes everything in the cluster that it is given."""

import argparse
import collections
import json
import random
import re
import sys
import zlib

import hypothesis
import openapi_spec_validator
import requests
import schemathesis
from schemathesis import GenerationMode
from schemathesis.checks import not_a_server_error, status_code_conformance
from schemathesis.core.failures import FailureGroup

CASES_MIN = 3_000

# These take a host or a URL, which the node would call. The security API, with its LDAP and OIDC settings, is not served by this node.
LEFT_OUT = {
    r"POST /_remote/_add": "pairing calls the address in its code",
    r"(PUT|POST) /_snapshot/\{repository\}": "a repository may be a URL or an S3 endpoint",
    r"\w+ /_(plugins|opendistro)/_security/.*": "LDAP and OIDC settings name servers",
}
# A generated request that contains one of these is not sent. Without a remote cluster, replication requests have nowhere to connect to.
NOT_SENT = {
    r"POST /_reindex": (r"remote", "reindex from remote calls `source.remote.host`"),
    r"PUT /_cluster/settings": (r"remote|seeds|proxy|host|url|endpoint", "these settings name other clusters and servers"),
}

# OpenSearch answers these invalid requests with 500, and the scenarios require the same of Tandem. They are counted and shown at the end.
AS_OPENSEARCH = {
    "resize of a source that is not ready": r"illegal_state_exception.*must block write operations",
    "restore that cannot begin": r"snapshot_restore_exception.*(snapshot does not exist|cannot restore index)",
    "parts of a search that exclude each other": r"search_exception.*(cannot be used|cannot use `|cannot be disabled|must be set to 0 when)",
}

# A wait that times out is a 503 or 504, as in OpenSearch. To avoid that, timeouts are pinned to values that a healthy node meets, and no
# request waits for a state that one node without followers cannot reach. Invalid values are still generated.
PINNED = {
    "timeout": ["20s", "1m", "soon", "1.5s", "-2s"],
    "cluster_manager_timeout": ["20s", "soon"],
    "master_timeout": ["20s", "soon"],
    "cancel_after_time_interval": ["20s", "-1", "soon"],
    "wait_for_active_shards": ["0", "1", "-1", "some"],
    "wait_for_followers": ["", "a b"],
    "consistency": ["linearizable", "eventual"],
    "wait_for_metadata_version": ["0", "1", "next"],
    "requests_per_second": ["-1", "0", "1000000", "fast"],
    "interval": ["1ms", "soon"],
}
# These answer a timeout with 408 or with `timed_out`, so they need not wait.
IMPATIENT = r"GET /_cluster/(health|state).*|GET /(_cat/)?_?tasks.*"

# Arbitrary values seldom get past the parser, so most requests are made of these. `prepare` creates what they name.
PLAUSIBLE = {
    "index": ["books", "shelf", "book*", "books,empty", "empty", "closed", "stream", "_all", "fresh"],
    "field": ["title", "tag", "year", "price", "at", "place", "ip", "vector", "notes", "notes.text", "_id", "*", "absent", ""],
    "name": ["one", "fresh", "*", "_all", "books"],
    "string": ["one", "sea", "books", "1", "-1", "2020-01-01", "now-1d", "41,-70", "10km", "50%", "1gb", "doc['year'].value", "(", "*", ""],
    "integer": [1, 2, 0, -1, 10, 2**31 - 1, 2**63 - 1],
    "number": [1, 0.5, 0, -1, 1e-300, 1e300],
}


@schemathesis.serializer("application/x-ndjson")
def as_lines(_context, value):
    return "".join(f"{json.dumps(line, default=repr)}\n" for line in (value if isinstance(value, list) else [value])).encode()


def prepare(call, repository):
    """Removes what earlier requests have left, and creates something of each kind, named `one`."""
    call("PUT", "/_cluster/settings", {"persistent": {"*": None}, "transient": {"*": None}})
    for block in ["read_only", "read_only_allow_delete", "metadata"]:
        call("PUT", "/_settings?expand_wildcards=all", {f"index.blocks.{block}": False})
    for target in ["_search/point_in_time/_all", "_search/scroll/_all", "_cluster/voting_config_exclusions?wait_for_removal=false"]:
        call("DELETE", f"/{target}")
    for kind in ["_data_stream", "_index_template", "_component_template", "_template", "_search/pipeline"]:
        call("DELETE", f"/{kind}/*")
    call("DELETE", "/*?expand_wildcards=all")
    types = {"title": "text", "tag": "keyword", "year": "integer", "price": "double", "at": "date", "place": "geo_point", "ip": "ip"}
    properties = {name: {"type": kind} for name, kind in types.items()}
    properties |= {"vector": {"type": "knn_vector", "dimension": 2}, "notes": {"type": "nested"}}
    book = {"title": "Moby Dick", "tag": "sea", "year": 1851, "price": 9.5, "at": "2020-01-01", "place": "41,-70", "ip": "10.0.0.1"}
    alone = {"number_of_replicas": 0}
    for target, body in [
        ("/books", {"settings": alone | {"index.knn": True}, "mappings": {"properties": properties}, "aliases": {"shelf": {}}}),
        ("/books/_doc/one?refresh", book | {"vector": [1, 2], "notes": [{"text": "long"}]}),
        ("/empty", {"settings": alone}),
        ("/closed", {"settings": alone}),
        ("/_index_template/one", {"index_patterns": ["stream"], "data_stream": {}, "template": {"settings": alone}}),
        ("/_data_stream/stream", None),
        ("/_ingest/pipeline/one", {"processors": [{"set": {"field": "tag", "value": "set"}}]}),
        ("/_search/pipeline/one", {}),
        ("/_snapshot/one", {"type": "fs", "settings": {"location": repository}}),
    ]:
        answer = call("PUT", target, body)
        assert answer.ok, f"PUT {target}: {answer.text}"
    call("POST", "/closed/_close")
    call("PUT", "/_snapshot/one/one?wait_for_completion=true", {"indices": "books"})


def plausible(document):
    """Returns the description narrowed to the values of PLAUSIBLE, and to small objects without unknown keys."""

    def visit(schema):
        if isinstance(schema, list):
            return [visit(item) for item in schema]
        if not isinstance(schema, dict):
            return schema
        narrow = {key: visit(value) for key, value in schema.items()}
        kind = schema.get("type")
        if schema.get("in") == "path" and schema["schema"] == {"type": "string"}:
            narrow["schema"]["enum"] = PLAUSIBLE["name"]
        elif kind in ("string", "integer", "number") and not {"enum", "pattern"} & schema.keys():
            narrow["enum"] = PLAUSIBLE[schema.get("x-names", kind)]
        elif kind == "array":
            narrow["maxItems"] = 2
        elif kind == "object":
            narrow.setdefault("maxProperties", len(schema.get("required", [])) + 2)
            if "properties" in schema and "propertyNames" in schema:
                narrow["propertyNames"]["enum"] = PLAUSIBLE["field"] + list(schema["properties"])
            elif "properties" in schema:
                narrow["additionalProperties"] = False
                narrow.pop("patternProperties", None)
        return narrow

    return visit(document)


def pin(case, line, takes):
    query = case.query = dict(case.query or {})
    for name in PINNED.keys() & query.keys():
        query[name] = PINNED[name][zlib.crc32(repr(query[name]).encode()) % len(PINNED[name])]
    # The `source` parameter would let a body bypass `may_send`.
    query.pop("source", None)
    if re.fullmatch(IMPATIENT, line) and "timeout" in takes:
        query["timeout"] = "100ms"


def may_send(case, line):
    rule = next((pattern for lines, (pattern, _) in NOT_SENT.items() if re.fullmatch(lines, line)), None)
    return not (rule and re.search(rule, repr(case.body), re.IGNORECASE))


class Run:
    def __init__(self, options):
        self.options = options
        self.session = requests.Session()
        self.session.trust_env = False
        self.statuses = collections.Counter()
        self.failures = {}
        self.as_opensearch = collections.Counter()

    def call(self, method, target, body=None):
        return self.session.request(method, self.options.url + target, json=body, timeout=120)

    def send(self, case, line, takes):
        pin(case, line, takes)
        # A client resolves these, which would turn the request into one for another route.
        if not may_send(case, line) or {"", ".", "..", "%2E", "%2E%2E"} & {str(value) for value in (case.path_parameters or {}).values()}:
            return
        try:
            response = case.call(base_url=self.options.url, session=self.session, timeout=120, allow_redirects=False)
        except FailureGroup as group:
            return self.fail(line, "no answer", f"{case.as_curl_command()}\n{group.exceptions[0]}")
        self.statuses[response.status_code] += 1
        if self.options.verbose:
            sent = response.request
            print(response.status_code, case.method, sent.url, str(sent.body)[:200], response.content[:200], flush=True)
        try:
            case.validate_response(response, checks=[not_a_server_error, status_code_conformance])
        except FailureGroup:
            text = response.content.decode(errors="replace")
            known = next((name for name, pattern in AS_OPENSEARCH.items() if re.search(pattern, text, re.DOTALL)), None)
            if known and response.status_code == 500:
                self.as_opensearch[known] += 1
                return
            kind = re.search(r"\w+_exception", text)
            report = f"{response.request.url}\n  {str(response.request.body)[:600]}\n  {response.content[:500]}"
            self.fail(line, f"{response.status_code} {kind[0] if kind else ''}", report)

    def fail(self, line, kind, report):
        if (line, kind) not in self.failures:
            self.failures[line, kind] = report
            print(f"FAILED {line}: {kind}\n  {report}", flush=True)

    def generate(self, operation, line, mode, count, parameters_max=None):
        takes = {parameter.name for parameter in operation.query}
        choice = random.Random(f"{self.options.seed} {line}")
        checks = list(hypothesis.HealthCheck)

        @hypothesis.seed(choice.getrandbits(32))
        @hypothesis.settings(max_examples=count, deadline=None, database=None, phases=["generate"], suppress_health_check=checks)
        @hypothesis.given(operation.as_strategy(generation_mode=mode))
        def each(case):
            if parameters_max is not None:
                pairs = list((case.query or {}).items())
                case.query = dict(choice.sample(pairs, min(len(pairs), choice.randint(0, parameters_max))))
            self.send(case, line, takes)

        each()

    def test(self, described, narrowed, line):
        """Sends valid requests, invalid ones and plausible ones. The last have few parameters, since a bad one ends a request early."""
        examples = self.options.examples
        if self.options.verbose:
            print("==", line, flush=True)
        self.generate(described, line, GenerationMode.POSITIVE, examples)
        self.generate(described, line, GenerationMode.NEGATIVE, examples)
        self.generate(narrowed, line, GenerationMode.POSITIVE, examples * (8 if narrowed.body else 3), parameters_max=2)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("url")
    parser.add_argument("repository")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--examples", type=int, default=3, help="for each operation and kind of request")
    parser.add_argument("--only", default="", help="a regular expression for the method and path")
    parser.add_argument("--verbose", action="store_true", help="print every request")
    run = Run(parser.parse_args())
    document = run.call("GET", "/_openapi.json").json()
    if not run.options.only:
        openapi_spec_validator.validate(document)
    tested, is_changed = 0, True
    described, narrowed = (schemathesis.openapi.from_dict(one) for one in (document, plausible(document)))
    for method, path in [(method, path) for path, methods in document["paths"].items() for method in methods]:
        line = f"{method.upper()} {path}"
        if any(re.fullmatch(lines, line) for lines in LEFT_OUT) or not re.search(run.options.only, line):
            continue
        if is_changed:
            prepare(run.call, run.options.repository)
        run.test(described[path][method], narrowed[path][method], line)
        tested, is_changed = tested + 1, not line.startswith(("GET", "HEAD"))
    cases = run.statuses.total()
    print(f"{cases} requests to {tested} operations, {len(run.failures)} failures; by status: {dict(sorted(run.statuses.items()))}")
    for name, count in run.as_opensearch.items():
        print(f"{count} answered 500 as OpenSearch does: {name}")
    if cases < CASES_MIN and not run.options.only:
        sys.exit(f"fewer than {CASES_MIN} requests were sent")
    sys.exit(1 if run.failures else 0)


if __name__ == "__main__":
    main()
