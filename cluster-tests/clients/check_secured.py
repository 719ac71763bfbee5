"""Signs opensearch-py, the JavaScript client, elasticdump and rsyslog in to a node with security: by password and by certificate.

    check_secured.py URL CA_FILE FOLDER

FOLDER holds shipper.pem and shipper.key, and takes scratch files. The password of admin is in $TANDEM_PASSWORD.
Prints one line per check; exit status 1 when one fails.
"""
import json
import os
import shutil
import subprocess
import sys
import traceback
from pathlib import Path

from check_py import eventually, expect
from opensearchpy import OpenSearch, helpers
from opensearchpy.exceptions import AuthenticationException, AuthorizationException, SSLError

URL, CA, FOLDER = sys.argv[1], sys.argv[2], Path(sys.argv[3])
CERTIFICATE, KEY = str(FOLDER / "shipper.pem"), str(FOLDER / "shipper.key")
USER, PASSWORD = "shipper", "blue-Tulip-47-river"
DOCUMENTS = 500
admin = OpenSearch(URL, ca_certs=CA, http_auth=("admin", os.environ["TANDEM_PASSWORD"]))


def prepare():
    role = {
        "cluster_permissions": ["cluster_monitor", "cluster_composite_ops", "indices:data/read/scroll*"],
        "index_permissions": [{"index_patterns": ["logs-*"], "allowed_actions": ["crud", "manage"]}],
    }
    admin.security.create_role(role="shipping", body=role)
    admin.security.create_user(username=USER, body={"password": PASSWORD})
    admin.security.create_role_mapping(role="shipping", body={"users": [USER]})
    domain = {
        "order": 1,
        "http_authenticator": {"type": "clientcert", "challenge": False, "config": {"username_attribute": "cn"}},
        "authentication_backend": {"type": "noop"},
    }
    admin.security.patch_configuration(body=[{"op": "add", "path": "/config/dynamic/authc/certificates", "value": domain}])


def raises(kind, call):
    try:
        answer = call()
    except kind:
        return
    raise AssertionError(f"expected {kind.__name__}, found {answer!r}")


def count(index):
    admin.indices.refresh(index=f"{index}*")
    return admin.count(index=f"{index}*")["count"]


def python(way):
    credentials = {"http_auth": (USER, PASSWORD)} if way == "password" else {"client_cert": CERTIFICATE, "client_key": KEY}
    client, index = OpenSearch(URL, ca_certs=CA, **credentials), f"logs-python-{way}"
    expect(client.ping(), True)
    expect(client.security.get_account_details()["user_name"], USER)
    helpers.bulk(client, ({"_index": index, "number": number} for number in range(DOCUMENTS)), refresh=True)
    expect(len(list(helpers.scan(client, index=index, size=100))), DOCUMENTS)
    raises(AuthorizationException, lambda: client.index(index="other", body={}))
    raises(AuthenticationException, OpenSearch(URL, ca_certs=CA, http_auth=(USER, "wrong")).info)
    raises(SSLError, OpenSearch(URL, max_retries=0, **credentials).info)


def javascript(way):
    script = Path(__file__).with_suffix(".mjs")
    subprocess.run(["node", script, URL, CA, way, *([USER, PASSWORD] if way == "password" else [CERTIFICATE, KEY])], check=True)


def elasticdump(way):
    url = URL.replace("://", f"://{USER}:{PASSWORD}@") if way == "password" else URL
    tls = ["--tlsAuth", f"--ca={CA}", f"--cert={CERTIFICATE}", f"--key={KEY}"] if way == "certificate" else []
    program, dump, index = Path(os.environ["CLIENTS_HOME"], "node_modules/.bin/elasticdump"), FOLDER / f"{way}.json", f"logs-dump-{way}"
    for source, target in [(f"{url}/logs-python-{way}", dump), (dump, f"{url}/{index}")]:
        command = [program, f"--input={source}", f"--output={target}", "--quiet", "--limit=250", *tls]
        subprocess.run(command, check=True, timeout=120, env={**os.environ, "NODE_EXTRA_CA_CERTS": CA})
    expect(count(index), DOCUMENTS)


def rsyslog(way):
    program = shutil.which("rsyslogd", path=os.environ["PATH"] + ":/usr/sbin")
    if not program:
        raise RuntimeError("rsyslogd is missing; install the packages rsyslog and rsyslog-elasticsearch")
    lines, config, index = FOLDER / f"{way}.log", FOLDER / f"{way}.conf", f"logs-rsyslog-{way}"
    lines.write_text("".join(f"line {number}\n" for number in range(DOCUMENTS)))
    credentials = f'uid="{USER}" pwd="{PASSWORD}"' if way == "password" else f'tls.mycert="{CERTIFICATE}" tls.myprivkey="{KEY}"'
    host, port = URL.removeprefix("https://").split(":")
    config.write_text(f"""
        global(workDirectory={json.dumps(str(FOLDER))})
        module(load="imfile")
        module(load="omelasticsearch")
        input(type="imfile" file={json.dumps(str(lines))} tag="check")
        template(name="line" type="list" option.jsonf="on") {{ property(outname="message" name="msg" format="jsonf") }}
        if $syslogtag == "check" then action(type="omelasticsearch" server="{host}" serverport="{port}" usehttps="on" tls.cacert="{CA}"
            {credentials} template="line" searchIndex="{index}" searchType="" bulkmode="on")
    """)
    with subprocess.Popen([program, "-n", "-f", config, "-i", FOLDER / f"{way}.pid"]) as process:
        try:
            eventually(lambda: count(index), lambda found: found == DOCUMENTS)
        finally:
            process.terminate()
    return None


def main():
    prepare()
    failed = False
    for check in [python, javascript, elasticdump, rsyslog]:
        for way in ["password", "certificate"]:
            try:
                check(way)
                print(f"ok   {check.__name__} with a {way}", flush=True)
            except Exception:
                failed = True
                print(f"FAIL {check.__name__} with a {way}\n{traceback.format_exc()}", flush=True)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
