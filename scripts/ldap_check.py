"""The checks of ldap-check.sh.

    ldap_check.py URL CA_FILE FOLDER
"""
import base64
import json
import os
import socket
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

URL, CA, FOLDER = sys.argv[1], sys.argv[2], Path(sys.argv[3])
ADMIN = ("admin", os.environ["TANDEM_PASSWORD"])
ANN, BOB = ("ann", "marker-ann"), ("b(o)b*", "marker-bob")
PEOPLE, GROUPS = "ou=people,dc=test", "ou=groups,dc=test"
failures = []


def call(credentials, path, method="GET", body=None):
    headers = {"Authorization": "Basic " + base64.b64encode(":".join(credentials).encode()).decode(), "Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{URL}/_plugins/_security/{path}", data, headers, method=method)
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=CA))
    )
    try:
        return json.load(opener.open(request, timeout=60))
    except urllib.error.HTTPError as error:
        return error.code


def who(credentials):
    answer = call(credentials, "authinfo")
    return answer if isinstance(answer, int) else (answer["user_name"], answer["backend_roles"])


def check(what, found, expected):
    print(f"ok   {what}" if found == expected else f"FAIL {what}: expected {expected!r}, found {found!r}", flush=True)
    if found != expected:
        failures.append(what)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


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
    ]
    (FOLDER / "db").mkdir()
    schemas = "".join(f"include /etc/ldap/schema/{name}.schema\n" for name in ["core", "cosine", "inetorgperson"])
    (FOLDER / "slapd.conf").write_text(
        f"{schemas}modulepath /usr/lib/ldap\nmoduleload back_mdb\npidfile {FOLDER}/slapd.pid\nallow bind_anon_dn\n"
        f"TLSCertificateFile {FOLDER}/ldap.pem\nTLSCertificateKeyFile {FOLDER}/ldap.key\n"
        f"database mdb\nsuffix dc=test\nrootdn cn=search,dc=test\nrootpw marker-search\ndirectory {FOLDER}/db\n"
    )
    certificate = "req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=ldap -keyout ldap.key -out ldap.pem"
    extensions = "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE"
    subprocess.run(["openssl", *certificate.split(), *extensions.split()], cwd=FOLDER, check=True, capture_output=True)
    subprocess.run(["slapadd", "-f", FOLDER / "slapd.conf"], input="\n".join(entries), text=True, check=True)
    urls = f"ldap://127.0.0.1:{plain} ldaps://127.0.0.1:{secure}"
    process = subprocess.Popen(["slapd", "-d", "0", "-f", FOLDER / "slapd.conf", "-h", urls])
    while process.poll() is None:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", secure)) == 0:
                return process
        time.sleep(0.05)
    sys.exit("slapd did not start")


def configure(ports, **more):
    config = {
        "hosts": [f"127.0.0.1:{port}" for port in ports],
        "bind_dn": "cn=search,dc=test",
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
        configure([plain])
        who(ANN)
    finally:
        directory.terminate()
        directory.wait()
    check("a remembered user while the directory is down", who(ANN), ("ann", ["team"]))
    call(ADMIN, "api/cache/user/ann", "DELETE")
    check("a forgotten one, and an internal user", [who(ANN), who(ADMIN)], [401, ("admin", ["admin"])])
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
