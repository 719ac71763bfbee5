"""What the API server makes of the chart's objects, and which values the chart refuses."""

import json
import pathlib
import tomllib

from lib import Failure

from .api_server import CHART, OPENSEARCH_VALUES, PACKAGING, get, install, run

MANIFEST = PACKAGING / "statefulset.yaml"
VERSION = tomllib.loads(pathlib.Path("Cargo.toml").read_text())["workspace"]["package"]["version"]
# Each is tried on a running region of five pods, with a word of its refusal.
REFUSED = {
    "image.tag=latest": "tag",
    "image.repository=tandem:latest": "image.repository",
    "region.replicas=2": "replicas",
    "region.replicas=3": "one at a time",
    "replicas=3": "replicas",
    "role=witness": "role",
    "settings.path.data=/tmp": "path.data",
    "ports.https=9300": "must differ",
    "shutdown.delaySeconds=601": "must not exceed",
    "settings.transport.tcp.port=9301": "old name",
    "settings.discovery.zen.ping.unicast.hosts=other": "old name",
    "settings.cluster.initial_master_nodes=other": "old name",
    "settings.opendistro_security.disabled=true": "old name",
    "settings.discovery.type=single-node": "cannot be single-node",
    "settings.plugins.security.disabled=true": "probes use HTTPS",
    "region.storage=abc": "must be a size",
    "region.storage=0Gi": "must be a size",
}
REFUSED_RELEASES = ("a.b", "1east")
OPTIONAL = {
    "image": {"digest": "sha256:" + "0" * 64, "pullSecrets": [{"name": "registry"}]},
    "storageClass": "fast",
    "service": {"type": "NodePort", "annotations": {"a": "b"}},
    "transportService": {"enabled": True},
    "zoneLabel": "topology.kubernetes.io/zone",
    "settings": {"path.repo": ["/backups"]},
    "env": [{"name": "A", "value": "b"}],
    "volumes": [{"name": "backups", "persistentVolumeClaim": {"claimName": "backups"}}],
    "volumeMounts": [{"name": "backups", "mountPath": "/backups"}],
    "nodeSelector": {"a": "b"},
    "tolerations": [{"operator": "Exists"}],
    "serviceAccountName": "default",
    "podAnnotations": {"a": "b"},
}


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"{what}: {found}, and not {wanted}")


def admit_pod(release: str) -> None:
    """The server validates more of a pod than of a template."""
    spec = get("statefulset", release)["spec"]["template"]["spec"]
    spec["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": "data"}})
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": release}, "spec": spec}
    run("kubectl", "create", "--dry-run=server", "--filename=-", given=json.dumps(pod))


def check_versions() -> None:
    for path, line in (
        (CHART / "Chart.yaml", f"version: {VERSION}"),
        (CHART / "Chart.yaml", f'appVersion: "{VERSION}"'),
        (OPENSEARCH_VALUES, f'  tag: "{VERSION}"'),
    ):
        expect(f"{path} has the line [{line}]", line in path.read_text().splitlines(), True)


def check_manifest() -> None:
    """The manifest is the chart with its defaults, and a release takes its objects over."""
    texts = (MANIFEST.read_text(), run("helm", "template", "tandem", CHART))
    kept, rendered = (run("kubectl", "create", "--dry-run=client", "--output=json", "--filename=-", given=text) for text in texts)
    expect(f"{MANIFEST} is what the command in its head makes", kept == rendered, True)
    run("kubectl", "apply", "--filename", MANIFEST)
    before = get("statefulset", "tandem")["metadata"]["uid"]
    install("tandem", "--take-ownership", "--server-side=false")
    expect("the StatefulSet after Helm has taken it over", get("statefulset", "tandem")["metadata"]["uid"], before)


def expect_refusal(word: str, release: str, *options: str) -> None:
    try:
        install(release, *options)
    except Failure as failure:
        if word not in str(failure).partition("\n")[2]:
            raise
    else:
        raise Failure(f"{release} with {options} was not refused")


def check_refusals() -> None:
    template = get("statefulset", "tandem")["spec"]["template"]
    install("tandem", "--set=region.replicas=5")
    expect("the template after pods were added", get("statefulset", "tandem")["spec"]["template"], template)
    for value, word in REFUSED.items():
        expect_refusal(word, "tandem", "--set=region.replicas=5", f"--set={value}")
    for release in REFUSED_RELEASES:
        expect_refusal("cannot name a Service", release)


def check_objects(folder: pathlib.Path) -> None:
    check_versions()
    run("helm", "lint", "--strict", CHART)
    check_manifest()
    check_refusals()
    (folder / "optional.json").write_text(json.dumps(OPTIONAL))
    for role in ("region", "witness"):
        install(f"full-{role}", f"--set=role={role}", f"--values={folder}/optional.json")
        admit_pod(f"full-{role}")
