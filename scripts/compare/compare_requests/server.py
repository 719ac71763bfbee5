"""A server that is asked, and emptied between pages."""
import json
import re
from typing import Any, NamedTuple
from urllib.parse import quote

from lib.client import PROBLEMS, Connection

TIMEOUT_SECONDS = 10
NO_ANSWER = 0


class Request(NamedTuple):
    method: str
    path: str
    body: str

    def writes_documents(self) -> bool:
        return self.method != "GET" and bool(re.search(r"/_(doc|create|bulk|update|reindex|delete_by)", self.path))


class Answer(NamedTuple):
    status: int
    text: str

    def json(self) -> Any:
        """Returns the parsed body, or the text if it is not JSON."""
        try:
            return json.loads(self.text)
        except ValueError:
            return self.text


class Server:
    def __init__(self, url: str) -> None:
        self.connection = Connection(url, TIMEOUT_SECONDS)

    def ask(self, request: Request) -> Answer:
        try:
            status, text = self.connection.raw(request.method, request.path, request.body.encode() or None)
            return Answer(status, text.decode(errors="replace"))
        except PROBLEMS as error:
            self.connection.close()
            return Answer(NO_ANSWER, str(error))

    def get(self, path: str) -> dict[str, Any]:
        found = self.ask(Request("GET", path, "")).json()
        return found if isinstance(found, dict) and "error" not in found else {}

    def empty(self) -> None:
        """Deletes all that a page can have stored."""
        if any(self.get("/_cluster/settings").values()):
            # A read-only cluster takes only an update that names one of these blocks and nothing else.
            for scope in ("persistent", "transient"):
                for block in ("cluster.blocks.read_only", "cluster.blocks.read_only_allow_delete"):
                    self.ask(Request("PUT", "/_cluster/settings", json.dumps({scope: {block: None}})))
            self.ask(Request("PUT", "/_cluster/settings", json.dumps({"persistent": {"*": None}, "transient": {"*": None}})))
        metadata = self.get("/_cluster/state/metadata").get("metadata", {})
        if any("read_only" in json.dumps(index["settings"]) or "metadata" in index["settings"]["index"].get("blocks", {})
               for index in metadata.get("indices", {}).values()):
            blocks = {"index.blocks.read_only": None, "index.blocks.metadata": None, "index.blocks.read_only_allow_delete": None}
            self.ask(Request("PUT", "/*/_settings?expand_wildcards=all", json.dumps(blocks)))
        names = {
            "/_scripts": metadata.get("stored_scripts", {}),
            "/_snapshot": self.get("/_snapshot"),
            "/_plugins/_ism/policies": [policy["_id"] for policy in self.get("/_plugins/_ism/policies").get("policies", [])],
        }
        paths = [f"{route}/{quote(name)}" for route, stored in names.items() for name in stored]
        paths += ["/_search/point_in_time/_all", "/_search/scroll/_all", "/_data_stream/*", "/*?expand_wildcards=all"]
        paths += [f"/{route}/*" for route in ("_index_template", "_component_template", "_template", "_ingest/pipeline", "_search/pipeline")]
        for path in paths:
            self.ask(Request("DELETE", path, ""))
