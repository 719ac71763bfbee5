"""The checks of scripts/check/shippers.sh, which prepares the shippers and the clusters: shippers.py SHIPPERS CLUSTERS BINARY LINES."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lib import client
from lib.processes import Child

HOME, FOLDER, BINARY = Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3]
ROOT = HOME / "root"
LIBRARIES = next((ROOT / "usr/lib").glob("*-linux-gnu"))
SYSLOG_NG = ROOT / "usr/lib/syslog-ng"
ENVIRONMENT = os.environ | {"LD_LIBRARY_PATH": f"{LIBRARIES}:{ROOT / 'lib' / LIBRARIES.name}:{SYSLOG_NG}", "NODE_PATH": str(HOME / "js/node_modules")}
PORT = int((FOLDER / "port").read_text())
LEADER, FOLLOWER = [PORT, PORT + 1, PORT + 2], [PORT + 10, PORT + 11, PORT + 12]
LINES = int(sys.argv[4])
WAIT_SECONDS = 180

PIPELINE = {
    "processors": [
        {"grok": {"field": "message", "patterns": [r"^%{INT:n:int} %{TIMESTAMP_ISO8601:time} %{IP:client.ip} %{GREEDYDATA:text}$"]}},
        {"date": {"field": "time", "formats": ["ISO8601"]}},
        {"remove": {"field": ["time", "message"]}},
    ]
}

# A failed item comes back through the ruleset with its status. 409 means that an earlier attempt has stored it.
RSYSLOG = """
global(workDirectory="{work}")
module(load="imfile")
module(load="omelasticsearch")
template(name="document" type="string" string="%$!%")
template(name="id" type="string" string="%$.id%")
ruleset(name="ship" queue.type="LinkedList" queue.size="100000") {{
  if strlen($.omes!status) > 0 then {{
    if $.omes!status < 300 or $.omes!status == 409 then stop
    set $.id = $.omes!_id;
  }} else {{
    set $!message = $msg;
    set $.id = field($msg, 32, 1);
  }}
  action(type="omelasticsearch" server="127.0.0.1" serverport="{port}" searchIndex="{index}" searchType="" esVersion.major="8"
         pipelineName="lines" template="document" bulkmode="on" bulkid="id" dynbulkid="on" writeoperation="create"
         retryfailures="on" retryruleset="ship" action.resumeRetryCount="-1" action.resumeInterval="1" action.resumeIntervalMax="1")
}}
input(type="imfile" file="{work}/lines.log" tag="lines" addMetadata="off" ruleset="ship")
"""

SYSLOG_NG_CONFIGURATION = """
@version: 3.38
@include "{root}/usr/share/syslog-ng/include/scl/elasticsearch/elastic-http.conf"
log {{
  source {{ file("{work}/lines.log" flags(no-parse) follow-freq(0.1)); }};
  destination {{
    elasticsearch-http(url("http://127.0.0.1:{port}/_bulk") index("syslog-ng") type("") batch-lines(100) batch-timeout(100) workers(1)
                       template("$(format-json message=$MESSAGE)"));
  }};
  flags(flow-control);
}};
"""

WINSTON = """
const winston = require('winston');
const { OpensearchTransport } = require('winston-opensearch');
const [node, file] = process.argv.slice(1);
// The interval is also the timeout of its bulks, and it does not notice failed items.
const transport = new OpensearchTransport({ dataStream: true, flushInterval: 30000, clientOpts: { node } });
transport.on('error', (error) => { console.error(error); process.exit(1); });
const logger = winston.createLogger({ transports: [transport] });
require('fs').readFileSync(file, 'utf8').trimEnd().split('\\n').forEach((line, n) => logger.info(line, { n }));
"""


def line(n):
    return f'{n} 2024-03-04T05:06:{n % 60:02}Z 10.0.{n // 250 % 250}.{n % 250} "größe" \\ {n * n}'


def parsed(n):
    """Returns the document that the pipeline produces from a line."""
    _, moment, address, text = line(n).split(" ", 3)
    return {"n": n, "@timestamp": moment.replace("Z", ".000Z"), "client": {"ip": address}, "text": text}


def call(port, method, path, body=None):
    return client.call(f"http://127.0.0.1:{port}", method, path, body, timeout=WAIT_SECONDS)


def until(what, condition):
    end, last = time.monotonic() + WAIT_SECONDS, None
    while time.monotonic() < end:
        try:
            if condition():
                return
        except client.PROBLEMS as error:
            last = error
        time.sleep(0.2)
    sys.exit(f"NOT AS IT MUST BE: waited in vain until {what} ({last})")


def count(port, index):
    call(port, "POST", f"/{index}/_refresh")
    return call(port, "GET", f"/{index}/_count")["count"]


def compare(what, port, index, expected, shown=lambda source: source):
    until(f"{index} has {len(expected)} documents", lambda: count(port, index) >= len(expected))
    found, page = [], call(port, "POST", f"/{index}/_search?scroll=1m&size=5000")
    while page["hits"]["hits"]:
        found += [shown(hit["_source"]) for hit in page["hits"]["hits"]]
        page = call(port, "POST", "/_search/scroll", {"scroll": "1m", "scroll_id": page["_scroll_id"]})
    found, expected = (sorted(json.dumps(item, sort_keys=True) for item in items) for items in (found, expected))
    if found != expected:
        sys.exit(f"NOT AS IT MUST BE: {what}: {len(found)} documents for {len(expected)} lines; {list(set(found) ^ set(expected))[:4]}")
    print(f"ok: {what}: {len(found)} lines, each stored once and as it was sent", flush=True)


def workplace(name, lines):
    work = FOLDER / name
    work.mkdir()
    append(work, range(lines))
    return work


def append(work, numbers):
    with open(work / "lines.log", "a", encoding="utf-8") as file:
        file.writelines(line(n) + "\n" for n in numbers)


@contextlib.contextmanager
def running(work, *command):
    shipper = Child(command, work / "output", ENVIRONMENT)
    shipper.start()
    try:
        yield
    except BaseException:
        print(shipper.last_output(), file=sys.stderr)
        raise
    finally:
        shipper.kill()


def rsyslog(work, port, index):
    (work / "conf").write_text(RSYSLOG.format(work=work, port=port, index=index))
    return running(work, ROOT / "usr/sbin/rsyslogd", "-n", "-f", work / "conf", "-i", work / "pid", "-M", f"{LIBRARIES}/rsyslog/")


def check_shippers():
    work = workplace("rsyslog", LINES)
    with rsyslog(work, PORT, "rsyslog"):
        compare("rsyslog with a pipeline", PORT, "rsyslog", [parsed(n) for n in range(LINES)])

    call(PORT, "PUT", "/_index_template/syslog-ng", {"index_patterns": ["syslog-ng"], "template": {"settings": {"default_pipeline": "lines"}}})
    work = workplace("syslog-ng", LINES)
    (work / "conf").write_text(SYSLOG_NG_CONFIGURATION.format(root=ROOT, work=work, port=PORT))
    files = ["-f", work / "conf", "-R", work / "persist", "-p", work / "pid", "-c", work / "control"]
    with running(work, ROOT / "usr/sbin/syslog-ng", "--foreground", "--stderr", "--no-caps", f"--module-path={SYSLOG_NG}/3.38", *files):
        compare("syslog-ng with a default pipeline", PORT, "syslog-ng", [parsed(n) for n in range(LINES)])

    work = workplace("winston", LINES)
    with running(work, "node", "-e", WINSTON, f"http://127.0.0.1:{PORT}", work / "lines.log"):
        expected = [[line(n), {"n": n}] for n in range(LINES)]
        compare("winston-opensearch with a data stream", PORT, "logs-app-default", expected, lambda got: [got["message"], got["fields"]])
    call(PORT, "GET", "/_data_stream/logs-app-default")


class Balancer:
    """A load balancer for the shippers. It passes each connection to the first node that accepts it."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port, self.nodes, self.open, self.lock = self.listener.getsockname()[1], LEADER, [], threading.Lock()
        threading.Thread(target=self.accept, daemon=True).start()

    def switch(self, nodes):
        with self.lock:
            self.nodes = nodes
            self.cut(*self.open)
            self.open.clear()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            with self.lock:
                for port in self.nodes:
                    with contextlib.suppress(OSError):
                        node = socket.create_connection(("127.0.0.1", port))
                        self.open += [client, node]
                        for ends in (client, node), (node, client):
                            threading.Thread(target=self.copy, args=ends, daemon=True).start()
                        break
                else:
                    client.close()

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
        self.cut(source, target)

    @staticmethod
    def cut(*connections):
        for connection in connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


def stop_node(name, how):
    pid = int((FOLDER / "leader" / f"{name}.pid").read_text())
    os.kill(pid, how)
    until(f"{name} has ended", lambda: not Path(f"/proc/{pid}").exists() or not Path(f"/proc/{pid}/cmdline").read_bytes())


def check_failover():
    """Two shippers write continuously. One moves to the follower in a planned failover, the other after the leader is lost."""
    names = ["planned", "abrupt"]
    call(FOLLOWER[0], "PUT", "/_ingest/pipeline/lines", PIPELINE)
    call(FOLLOWER[0], "PUT", "/_cluster/settings", {"persistent": {"cluster.remote.east.seeds": [f"127.0.0.1:{port + 100}" for port in LEADER]}})
    for name in names:
        call(PORT, "PUT", f"/{name}", {"settings": {"number_of_shards": 2, "number_of_replicas": 1}})
        call(FOLLOWER[0], "PUT", f"/_plugins/_replication/{name}/_start", {"leader_alias": "east", "leader_index": name})
    works, balancers = [workplace(name, 0) for name in names], [Balancer() for _ in names]
    written, is_over = 0, threading.Event()

    def write():
        nonlocal written
        while not is_over.wait(100 / LINES):
            for work in works:
                append(work, range(written, written + 10))
            written += 10

    def flows(port, index):
        wanted = written + 20
        until(f"the lines reach {index}", lambda: count(port, index) >= wanted)

    with rsyslog(works[0], balancers[0].port, names[0]), rsyslog(works[1], balancers[1].port, names[1]):
        writer = threading.Thread(target=write, daemon=True)
        writer.start()
        for number in 1, 2, 3:
            flows(PORT, "planned")
            stop_node(f"leader-{number}", signal.SIGTERM)
            flows(LEADER[number % 3], "planned")
            subprocess.run(["scripts/demo/dev-cluster.sh", "start", "--folder", FOLDER, "--binary", BINARY, "--leader-only"], check=True, capture_output=True)
        for name in names:
            flows(FOLLOWER[0], name)

        balancers[0].switch([])
        call(FOLLOWER[0], "POST", "/_plugins/_replication/_promote", {"indices": ["planned"]})
        balancers[0].switch(FOLLOWER)
        flows(FOLLOWER[0], "planned")

        # Replication is asynchronous: what the leader has acknowledged after this line may be lost with it.
        replicated = max(0, count(FOLLOWER[0], "abrupt") - LINES // 2)
        for number in 1, 2, 3:
            stop_node(f"leader-{number}", signal.SIGKILL)
        call(FOLLOWER[0], "POST", "/_plugins/_replication/_promote", {"indices": ["abrupt"]})
        balancers[1].switch(FOLLOWER)
        is_over.set()
        writer.join()
        append(works[1], [*range(replicated, written), written])
        until("the last line has arrived", lambda: call(FOLLOWER[0], "GET", f"/abrupt/_doc/{written}")["found"])
        compare("rsyslog through a rolling restart and a planned failover", FOLLOWER[0], "planned", [parsed(n) for n in range(written)])
        compare("rsyslog through the loss of the leader, its last lines sent again", FOLLOWER[0], "abrupt", [parsed(n) for n in range(written + 1)])


call(PORT, "PUT", "/_ingest/pipeline/lines", PIPELINE)
check_shippers()
check_failover()
