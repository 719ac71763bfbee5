"""The checks of ldap-check.sh.

    ldap_check.py URL CA_FILE FOLDER
"""
import contextlib
import json
import os
import queue
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lib import client
from lib.processes import Child, free_port

URL, CA, FOLDER = sys.argv[1], sys.argv[2], Path(sys.argv[3])
ADMIN = ("admin", os.environ["TANDEM_PASSWORD"])
ANN, BOB = ("ann", "marker-ann"), ("b(o)b*", "marker-bob")
PEOPLE, GROUPS = "ou=people,dc=test", "ou=groups,dc=test"
# Users who are in this many groups. OpenLDAP sends an ordinary user 500 entries, however the search is paged.
CROWDS = [500, 501, 1200]
FOREIGN = "cn=admins,dc=other"
failures = []


def call(credentials, path, method="GET", body=None):
    try:
        return client.call(URL, method, f"/_plugins/_security/{path}", body, timeout=60, authority=CA, user=credentials)
    except client.Refused as refusal:
        return refusal.status


def who(credentials):
    answer = call(credentials, "authinfo")
    return answer if isinstance(answer, int) else (answer["user_name"], answer["backend_roles"])


def check(what, found, expected):
    print(f"ok   {what}" if found == expected else f"FAIL {what}: expected {expected!r}, found {found!r}", flush=True)
    if found != expected:
        failures.append(what)


def distant(port: int, delay: float) -> int:
    """Relays to `port`, holds each answer back for `delay` seconds, and returns its own port."""
    server = socket.create_server(("127.0.0.1", 0))

    def relay(source: socket.socket, target: socket.socket, seconds: float) -> None:
        chunks: queue.Queue[tuple[float, bytes]] = queue.Queue()

        def send() -> None:
            with contextlib.suppress(OSError):
                for due, chunk in iter(chunks.get, (0, b"")):
                    time.sleep(max(0, due - time.monotonic()))
                    target.sendall(chunk)
                target.shutdown(socket.SHUT_WR)

        threading.Thread(target=send, daemon=True).start()
        with contextlib.suppress(OSError):
            while chunk := source.recv(65536):
                chunks.put((time.monotonic() + seconds, chunk))
        chunks.put((0, b""))

    def accept() -> None:
        while True:
            near, far = server.accept()[0], socket.create_connection(("127.0.0.1", port))
            for ends in [(near, far, 0), (far, near, delay)]:
                threading.Thread(target=relay, args=ends, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(server.getsockname()[1])


def role_count(name: str) -> int:
    """Returns the number of backend roles of a user, or the negated status of its refusal."""
    found = who((name, "marker-many"))
    return -found if isinstance(found, int) else len(found[1])


def start_directory(plain, secure):
    def person(cn, uid, password):
        return f"dn: cn={cn},{PEOPLE}\nobjectClass: inetOrgPerson\ncn: {cn}\nsn: {cn}\nuid: {uid}\nuserPassword: {password}\n"

    def group(cn, *members):
        return f"dn: cn={cn},{GROUPS}\nobjectClass: groupOfNames\ncn: {cn}\n" + "".join(f"member: {member}\n" for member in members)

    entries = [
        "dn: dc=test\nobjectClass: domain\ndc: test\n",
        *(f"dn: ou={unit},dc=test\nobjectClass: organizationalUnit\nou: {unit}\n" for unit in ["people", "groups"]),
        person("Ann", *ANN),
        person("Bob (ops)", *BOB),
        person("Twin 1", "twin", "marker-twin"),
        person("Twin 2", "twin", "marker-twin"),
        # team and staff are members of each other.
        group("team", f"cn=Ann,{PEOPLE}", f"cn=staff,{GROUPS}"),
        group("staff", f"cn=team,{GROUPS}"),
        group("readall", f"cn=staff,{GROUPS}"),
        group("ops", f"cn=Bob (ops),{PEOPLE}"),
        *(person(name, name, "marker-search") for name in ["search", "pager"]),
        *(person(f"in{size}", f"in{size}", "marker-many") for size in CROWDS),
        *(group(f"g{n} (x)", *(f"cn=in{size},{PEOPLE}" for size in CROWDS if n < size)) for n in range(max(CROWDS))),
        # seeAlso stands in for memberOf, which needs an overlay.
        person("listed", "listed", "marker-many") + "".join(f"seeAlso: cn=g{n} (x),{GROUPS}\n" for n in range(250)),
        person("guest", "guest", "marker-many") + f"seeAlso: {FOREIGN}\n",
    ]
    (FOLDER / "db").mkdir()
    schemas = "".join(f"include /etc/ldap/schema/{name}.schema\n" for name in ["core", "cosine", "inetorgperson"])
    (FOLDER / "slapd.conf").write_text(
        f"{schemas}modulepath /usr/lib/ldap\nmoduleload back_mdb\npidfile {FOLDER}/slapd.pid\nallow bind_anon_dn\n"
        f"TLSCertificateFile {FOLDER}/ldap.pem\nTLSCertificateKeyFile {FOLDER}/ldap.key\n"
        f"database mdb\nsuffix dc=test\ndirectory {FOLDER}/db\n"
        # For this account the server is like Active Directory: it limits only a page, and has no entryDN.
        f"limits dn.exact=cn=pager,{PEOPLE} size.prtotal=unlimited\n"
        f"access to attrs=entryDN by dn.exact=cn=pager,{PEOPLE} none by * read\naccess to * by * read\n"
    )
    certificate = "req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=ldap -keyout ldap.key -out ldap.pem"
    extensions = "-addext subjectAltName=IP:127.0.0.1"
    subprocess.run(["openssl", *certificate.split(), *extensions.split()], cwd=FOLDER, check=True, capture_output=True)
    subprocess.run(["slapadd", "-q", "-f", FOLDER / "slapd.conf"], input="\n".join(entries), text=True, check=True)
    urls = f"ldap://127.0.0.1:{plain} ldaps://127.0.0.1:{secure}"
    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", secure)) == 0

    directory = Child(["slapd", "-d", "0", "-f", FOLDER / "slapd.conf", "-h", urls], FOLDER / "slapd.log")
    directory.start()
    directory.wait_until(listens)
    return directory


def configure(ports, **more):
    config = {
        "hosts": [f"127.0.0.1:{port}" for port in ports],
        "bind_dn": f"cn=search,{PEOPLE}",
        "password": "marker-search",
        "userbase": PEOPLE,
        "usersearch": "(uid={0})",
        "username_attribute": "uid",
        "rolebase": GROUPS,
        "rolename": "cn",
        "skip_users": ["admin"],
        **more,
    }
    backend = {"type": "ldap", "config": config}
    domain = {"order": 5, "http_authenticator": {"type": "basic"}, "authentication_backend": backend}
    parts = {"authc": domain, "authz": {"authorization_backend": backend}}
    patch = [{"op": "add", "path": f"/config/dynamic/{part}/ldap", "value": value} for part, value in parts.items()]
    answer = call(ADMIN, "api/securityconfig", "PATCH", patch)
    assert not isinstance(answer, int), answer


def main():
    plain, secure = free_port(), free_port()
    directory, trusted = start_directory(plain, secure), str(FOLDER / "ldap.pem")
    try:
        configure([plain])
        check("a password and the direct groups", who(ANN), ("ann", ["team"]))
        check("a name and an entry with signs of filters", who(BOB), (BOB[0], ["ops"]))
        check("a wrong password", who(("ann", "wrong")), 401)
        check("an empty password, which the server takes for anonymous", who(("ann", "")), 401)
        check("a name that is a filter", [who((name, ANN[1])) for name in ["an*", "*", "ann)(uid=*"]], [401] * 3)
        check("a name that two entries have", who(("twin", "marker-twin")), 401)
        attributes = call(ANN, "authinfo")["custom_attribute_names"]
        check("attributes without the password", ("attr.ldap.sn" in attributes, "attr.ldap.userPassword" in attributes), (True, False))
        check("the search password is not shown", "marker-" in json.dumps(call(ADMIN, "api/securityconfig")), False)
        configure([plain], resolve_nested_roles=True)
        check("nested groups with a cycle", who(ANN), ("ann", ["readall", "staff", "team"]))
        check("a group is mapped to a role", call(ANN, "authinfo")["roles"], ["readall"])
        configure([secure], enable_ssl=True, pemtrustedcas_filepath=trusted)
        check("TLS", who(ANN), ("ann", ["team"]))
        configure([plain], enable_start_tls=True, pemtrustedcas_filepath=trusted)
        check("StartTLS", who(ANN), ("ann", ["team"]))
        configure([secure], enable_ssl=True, pemtrustedcas_filepath=CA)
        check("a server that is not trusted", who(ANN), 401)
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            configure([closed.getsockname()[1], plain])
            check("the second server when the first is down", who(ANN), ("ann", ["team"]))
        with socket.create_server(("127.0.0.1", 0)) as hanging:
            configure([hanging.getsockname()[1], plain])
            check("the second server when the first hangs", who(ANN), ("ann", ["team"]))
        configure([plain])
        check("more groups than the server sends at once", [role_count(f"in{size}") for size in CROWDS], CROWDS)
        configure([plain], bind_dn=f"cn=pager,{PEOPLE}")
        check("more groups than fit a page", [role_count(f"in{size}") for size in CROWDS], CROWDS)
        configure([distant(plain, 0.04)], userrolename="seeAlso", resolve_nested_roles=True)
        check("250 listed groups at 40 ms round trip", role_count("listed"), 250)
        configure([plain], userrolename="seeAlso", rolename="dn")
        check("a group of another domain by its whole name", who(("guest", "marker-many")), ("guest", [FOREIGN]))
        configure([plain], userrolename="seeAlso")
        check("but not by its cn", who(("guest", "marker-many")), ("guest", []))
        configure([plain])
        who(ANN)
    finally:
        directory.stop()
    check("a remembered user while the directory is down", who(ANN), ("ann", ["team"]))
    call(ADMIN, "api/cache/user/ann", "DELETE")
    check("a forgotten one, and an internal user", [who(ANN), who(ADMIN)], [401, ("admin", ["admin"])])
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
