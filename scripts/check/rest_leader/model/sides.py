"""A cluster as the model sees it, and what it answers. In requests and answers, `@` stands for the prefix of its names."""

import contextlib
import dataclasses
import json
from typing import Any

from lib import Failure
from lib.client import PROBLEMS, Connection

from ..documents import wait_for

# The longest that anything may take, a restart of OpenSearch included.
LIMIT_SECONDS = 120
POLL_SECONDS = 0.02
HITS_MAX = 10_000
# The others tell where and when an index was created.
SETTINGS = (
    "index.number_of_shards",
    "index.number_of_replicas",
    "index.max_result_window",
    "index.search.default_pipeline",
    "index.default_pipeline",
    "index.blocks.write",
    "index.gc_deletes",
    "index.write.wait_for_active_shards",
    "index.routing.allocation.enable",
)

# What is known of a cluster, by its subject and the aspect of that.
Facts = dict[tuple[str, str], object]


@dataclasses.dataclass
class Side:
    name: str
    url: str
    prefix: str

    def send(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """Returns the status and the answer. The status is 0 if there is none."""
        text = None if body is None else json.dumps(body).replace("@", self.prefix)
        try:
            with contextlib.closing(Connection(self.url, LIMIT_SECONDS)) as server:
                status, answer = server.raw(method, path.replace("@", self.prefix), text)
        except PROBLEMS as problem:
            return 0, {"error": repr(problem)}
        return status, json.loads(answer.decode().replace(self.prefix, "@"))

    def must(self, method: str, path: str, body: object = None) -> Any:
        status, answer = self.send(method, path, body)
        if status not in (200, 201):
            raise Failure(f"{self.name} answers {method} {path} with {status} {answer}")
        return answer

    def wait_until_up(self) -> None:
        health = "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true&timeout=1s"
        wait_for(self.name, lambda: self.must("GET", health), LIMIT_SECONDS, POLL_SECONDS)

    def indices(self) -> dict[str, bool]:
        """Returns whether each index is open."""
        rows = self.must("GET", "/_cat/indices/@*?format=json&h=index,status&expand_wildcards=all")
        return {row["index"]: row["status"] == "open" for row in sorted(rows, key=lambda row: row["index"])}

    def hits(self, path: str) -> dict[tuple[str, str], object]:
        found = self.must("POST", path, {"size": HITS_MAX})
        if found["_shards"]["failed"]:
            raise Failure(f"{self.name} answers {path} only in part: {found['_shards']}")
        return {(hit["_index"], hit["_id"]): hit["_source"] for hit in found["hits"]["hits"]}

    def facts(self) -> Facts:
        """Returns the indices with their documents, aliases, mappings and settings, the templates, and what searches find."""
        self.wait_until_up()
        self.must("POST", "/@*/_refresh")
        facts: Facts = {(name, "is open"): is_open for name, is_open in self.indices().items()}
        for name, index in self.must("GET", "/@*?flat_settings=true&expand_wildcards=all").items():
            facts |= {(name, f"alias {alias}"): body for alias, body in index["aliases"].items()}
            facts |= {(name, key): index["settings"][key] for key in SETTINGS if key in index["settings"]}
            facts[name, "mappings"] = index["mappings"].get("properties", {})
        facts |= {(name, f"document {id}"): source for (name, id), source in self.hits("/@*/_search?search_pipeline=_none").items()}
        for target in ("@events", "@catalog", "@accounts", "@shop"):
            facts[f"a search of {target}", "hits"] = sorted(self.hits(f"/{target}/_search"))
        for template in self.must("GET", "/_index_template/@*")["index_templates"]:
            body = template["index_template"]
            facts[f"the template {template['name']}", "body"] = [body.get(key) for key in ("index_patterns", "priority", "template")]
        return facts
