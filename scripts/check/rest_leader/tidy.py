"""Removes what a migration has left in the old cluster."""

import contextlib
from collections.abc import Iterator

from lib.client import call

from .following import INDEX

AUTO_CREATE = "action.auto_create_index"
SETTINGS = "/_cluster/settings?flat_settings=true"
NAMES_AT_ONCE = 50
# A server may have none of a kind, or not know the kind.
LISTED = (200, 400, 404, 405)


@contextlib.contextmanager
def tidied(url: str) -> Iterator[None]:
    """Afterwards the check's indices and definitions are gone, and so is the fence of new names. Tandem must have ended by then."""
    before = call(url, "GET", SETTINGS)
    try:
        yield
    finally:
        call(url, "PUT", SETTINGS, {scope: {AUTO_CREATE: before[scope].get(AUTO_CREATE)} for scope in ("persistent", "transient")})
        # Elasticsearch 8 deletes no indices by a pattern.
        names = list(call(url, "GET", f"/{INDEX}*,.tandem-deleted-{INDEX}*/_settings?expand_wildcards=all"))
        for first in range(0, len(names), NAMES_AT_ONCE):
            call(url, "DELETE", "/" + ",".join(names[first : first + NAMES_AT_ONCE]))
        paths = [f"/_search/pipeline/{name}" for name in call(url, "GET", "/_search/pipeline", fine=LISTED) if name.startswith(INDEX)]
        # The fence's own definitions are known by the indices that they name.
        for template in call(url, "GET", "/_index_template", fine=LISTED).get("index_templates", []):
            if template["index_template"]["index_patterns"][0].startswith(INDEX):
                paths.append(f"/_index_template/{template['name']}")
        for name, pipeline in call(url, "GET", "/_ingest/pipeline", fine=LISTED).items():
            if name.startswith("tandem-fence-") and INDEX in pipeline["description"]:
                paths.append(f"/_ingest/pipeline/{name}")
        for path in paths:
            call(url, "DELETE", path)
