"""Without the key, the repository gives away no password hash, token or secret. With it, they all come back."""

import base64
import contextlib
import hashlib
import re

from lib import Failure, zstd
from lib.archive import KEY, Site, caught_up, restore
from lib.client import Connection
from lib.clusters import ADMIN, Cluster
from lib.stores import S3_KEYS

from .facts import SECURITY, password
from .model import INTERVAL

HASH = re.compile(rb"\$argon2|\$2[aby]\$\d\d\$")
BASE64 = re.compile(rb"[A-Za-z0-9+/]{24,}")
CHANNELS = "/_plugins/_notifications/configs"
# These are no secrets. A search that misses them is blind.
PUBLIC = ("a-description-in-a-mark", "a-document-in-a-pack")


def give_secrets(cluster: Cluster, number: int) -> dict[str, str]:
    """Stores a secret of each kind, and returns them by what they are."""
    hook, header = f"path-of-webhook-{number}", f"header-of-webhook-{number}"
    signing = base64.b64encode(hashlib.sha256(f"signing key {number}".encode()).digest()).decode()
    cluster.call("PUT", f"{SECURITY}/internalusers/m-user-{number}", {"password": password(number)})
    token = cluster.call("POST", f"{SECURITY}/apitokens", {"name": f"t{number}", "cluster_permissions": ["cluster_monitor"]})["token"]
    # It is muted and no event names it, so nothing is sent.
    webhook = {"url": f"http://127.0.0.1/{hook}", "header_params": {"X-Secret": header}}
    channel = {"name": f"c{number}", "config_type": "webhook", "is_enabled": False, "webhook": webhook}
    cluster.call("POST", CHANNELS, {"config_id": f"c{number}", "config": channel})
    domain = {
        "http_enabled": True,
        "order": 10 + number,
        "http_authenticator": {"type": "jwt", "challenge": False, "config": {"signing_key": signing}},
        "authentication_backend": {"type": "noop"},
    }
    cluster.call("PATCH", f"{SECURITY}/securityconfig", [{"op": "add", "path": f"/config/dynamic/authc/jwt{number}", "value": domain}])
    return {"password": password(number), "token": token, "webhook": hook, "header": header, "signing key": signing}


def readings(content: bytes) -> list[bytes]:
    """Returns an object as it is, decompressed, and with all that looks like base64 decoded."""
    found = [content, *zstd.expand_frames(content)]
    return found + [base64.b64decode(run[: len(run) // 4 * 4]) for reading in found for run in BASE64.findall(reading)]


def spellings(secret: str) -> list[bytes]:
    """A token is stored as its SHA-256."""
    digest = hashlib.sha256(secret.encode()).digest()
    return [secret.encode(), digest, digest.hex().encode(), base64.urlsafe_b64encode(digest).rstrip(b"=")]


def search(site: Site, secrets: list[tuple[str, str]]) -> None:
    unseen = set(PUBLIC)
    for key in site.store.objects("tandem/"):
        for content in readings(site.store.read(key)):
            unseen -= {text for text in PUBLIC if text.encode() in content}
            shown = [what for what, secret in secrets if any(spelling in content for spelling in spellings(secret))]
            if shown or HASH.search(content) or base64.b64decode(KEY) in content:
                raise Failure(f"{key} gives away: {shown or 'a password hash, or the key'}")
    if unseen:
        raise Failure(f"the search does not even find {unseen}")


def signs_in(cluster: Cluster, number: int, token: str) -> list[bool]:
    """Returns whether the user's password is accepted, and whether the token is."""
    with contextlib.closing(Connection(cluster.nodes[0].url, user=(f"m-user-{number}", password(number)))) as connection:
        by_password = connection.raw("GET", "/_plugins/_security/authinfo")[0]
        connection.headers = {"Authorization": f"ApiKey {token}"}
        return [by_password == 200, connection.raw("GET", "/_cluster/health")[0] == 200]


def trial(site: Site) -> None:
    with site.cluster("original") as cluster:
        # Some are in the first full mark, and some in a change.
        given = [give_secrets(cluster, 0)]
        site.start_archive(cluster, interval=INTERVAL)
        given.append(give_secrets(cluster, 1))
        cluster.call("PUT", "/_ingest/pipeline/m-public", {"description": PUBLIC[0], "processors": []})
        cluster.call("PUT", "/m-public")
        caught_up(cluster)
        cluster.call("PUT", "/m-public/_doc/1", {"text": PUBLIC[1]})
        caught_up(cluster)
    own = {"the key": KEY, "the password of admin": ADMIN[1], "the key of the bucket": S3_KEYS["AWS_SECRET_ACCESS_KEY"]}
    search(site, [secret for secrets in (*given, own) for secret in secrets.items()])
    for request, expected in (({"key": KEY}, True), ({"without_key": True}, False)):
        with site.empty() as cluster:
            if not restore(cluster, {"at": "latest", "key": base64.b64encode(bytes(32)).decode()}).error:
                raise Failure("another key restores the cluster")
            if (outcome := restore(cluster, {"at": "latest", **request})).error:
                raise Failure(f"the restore with {list(request)}: {outcome.reason}")
            found = [works for number, secrets in enumerate(given) for works in signs_in(cluster, number, secrets["token"])]
            found += [given[1]["header"] in str(cluster.call("GET", CHANNELS))]
            if set(found) != {expected}:
                raise Failure(f"after a restore with {list(request)}, the passwords, the tokens and the channel work: {found}")
