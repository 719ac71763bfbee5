"""What a cluster answers about itself, without what may differ between a cluster and its restored copy."""

import json
from typing import Any

from lib import Failure
from lib.clusters import Cluster

SECURITY = "/_plugins/_security/api"
# What the names of the check begin with.
OURS = ("m-", ".ds-m-")
HITS_MAX = 10_000
# The others tell where and when an index was created.
SETTINGS = ("index.number_of_shards", "index.max_result_window", "index.blocks.write", "index.codec")
DIFFERENCES_SHOWN = 8

# By subject and aspect. A subject is an index or a kind of definition.
Metadata = dict[tuple[str, str], Any]
# The source and the routing, by index and id.
Documents = dict[tuple[str, str], Any]


def password(number: int) -> str:
    """Returns the password of a user whose attribute `n` has this value."""
    return f"Of-{number}-long-passphrase!"


def indices(metadata: Metadata, status: str | None = None) -> list[str]:
    """Returns the names of all indices, or of those that are `open` or `close`."""
    return sorted(name for (name, aspect), value in metadata.items() if aspect == "status" and status in (None, value))


def names(metadata: Metadata, kind: str) -> list[str]:
    return sorted(name for subject, name in metadata if subject == kind)


def read_metadata(cluster: Cluster) -> Metadata:
    def get(path: str) -> Any:
        answer = cluster.call("GET", path, fine=(200, 404))
        return {} if "error" in answer else answer

    found: Metadata = {}
    for row in get("/_cat/indices?format=json&h=index,status&expand_wildcards=all"):
        found[row["index"], "status"] = row["status"]
    for name, index in get("/*?flat_settings=true&expand_wildcards=all").items():
        found |= {(name, f"alias {alias}"): body for alias, body in index["aliases"].items()}
        found |= {(name, key): index["settings"][key] for key in SETTINGS if key in index["settings"]}
        found[name, "mappings"] = index["mappings"]
    for stream in get("/_data_stream")["data_streams"]:
        found["stream", stream["name"]] = [stream["generation"], [index["index_name"] for index in stream["indices"]]]
    found |= {("template", entry["name"]): entry["index_template"] for entry in get("/_index_template").get("index_templates", [])}
    found |= {("pipeline", name): body for name, body in get("/_ingest/pipeline").items()}
    policies = get("/_plugins/_ism/policies").get("policies", [])
    found |= {("policy", entry["_id"]): entry["policy"]["description"] for entry in policies}
    found |= {("user", name): body["attributes"] for name, body in get(f"{SECURITY}/internalusers").items()}
    found["setting", "m-buckets"] = get("/_cluster/settings?flat_settings=true")["persistent"].get("search.max_buckets")
    return {key: value for key, value in found.items() if key[0].startswith(OURS) or key[1].startswith(OURS)}


def read_documents(cluster: Cluster, of: list[str]) -> Documents:
    if not of:
        return {}
    cluster.call("POST", f"/{','.join(of)}/_refresh")
    found = cluster.call("POST", f"/{','.join(of)}/_search?allow_partial_search_results=false", {"size": HITS_MAX})["hits"]["hits"]
    if len(found) == HITS_MAX:
        raise Failure(f"the check reads at most {HITS_MAX} documents; take fewer steps")
    return {(hit["_index"], hit["_id"]): document(hit) for hit in found}


def document(hit: Any) -> Any:
    return [hit["_source"], hit.get("_routing")]


def differences(found: dict[tuple[str, str], Any], expected: dict[tuple[str, str], Any]) -> list[str]:
    keys = [key for key in sorted(found.keys() | expected.keys()) if found.get(key) != expected.get(key)]
    return [f"{' '.join(key)} is {json.dumps(found.get(key))}, not {json.dumps(expected.get(key))}" for key in keys]


def shown(lines: list[str]) -> str:
    more = [f"and {len(lines) - DIFFERENCES_SHOWN} more"] if len(lines) > DIFFERENCES_SHOWN else []
    return "".join(f"\n  {line}" for line in [*lines[:DIFFERENCES_SHOWN], *more])
