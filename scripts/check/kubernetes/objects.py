"""What the API server makes of the chart's objects, and which values the chart refuses."""

import json
import pathlib
import tomllib
from collections.abc import Callable

from lib import Failure

from .api_server import CHART, OPENSEARCH_VALUES, PACKAGING, get, install, run

MANIFEST = PACKAGING / "statefulset.yaml"
VERSION = tomllib.loads(pathlib.Path("Cargo.toml").read_text())["workspace"]["package"]["version"]
# Each is tried on a running region of five pods, with a word of its refusal. Only a server can tell that these are wrong.
REFUSED_UPGRADES = {"region.replicas=3": "one at a time", "role=witness": "role"}
# `helm lint` refuses these too.
REFUSED = {
    "image.tag=latest": "tag",
    "image.repository=tandem:latest": "image.repository",
    "region.replicas=2": "replicas",
    "replicas=3": "replicas",
    "settings.path.data=/tmp": "path.data",
    "ports.https=9300": "must differ",
    "shutdown.delaySeconds=601": "must not exceed",
    "settings.transport.tcp.port=9301": "old name",
    "settings.discovery.zen.ping.unicast.hosts=other": "old name",
    "settings.cluster.initial_master_nodes=other": "old name",
    "settings.opendistro_security.disabled=true": "old name",
    "settings.discovery.type=single-node": "one cluster",
    "settings.plugins.security.disabled=true": "probes use HTTPS",
    "region.storage=abc": "must be a size",
    "region.storage=0Gi": "must be a size",
    "image.tag=0.14.0 x": "tag",
    "image.repository=tandem x": "image.repository",
    "tlsSecret=a b": "tlsSecret",
    "clusterName=a:b": "clusterName",
    "clusterName= ": "clusterName",
    "clusterName=[]": "clusterName",
    "clusterName=a${b}": "clusterName",
    "podAnnotations.prometheus.io/scrape=true": "podAnnotations",
    "settings.path.data =/tmp": "not the name of a setting",
    "settings.plugins.security.disabled='true'": "probes use HTTPS",
    "env[0].name=plugins.security.disabled,env[0].value=true": "probes use HTTPS",
    "env[0].name=TANDEM_PLUGINS_SECURITY_DISABLED,env[0].value=true": "probes use HTTPS",
    "env[0].name=DISABLE_SECURITY_PLUGIN,env[0].value=true": "probes use HTTPS",
    "env[0].name=opendistro_security.disabled,env[0].value=true": "old name",
    "env[0].name=discovery.type,env[0].value=single-node": "one cluster",
    "env[0].name=TANDEM_discovery_type,env[0].value=$(OTHER)": "one cluster",
    "env[0].name=discovery.type,env[0].valueFrom.fieldRef.fieldPath=metadata.name": "one cluster",
    "env[0].name=TANDEM_PATH_DATA,env[0].value=/tmp": "path.data",
    "env[0].name=TANDEM_TRANSPORT_TCP_PORT,env[0].value=9301": "old name",
    "env[0].name=TANDEM_PATH_REPO,env[0].value=/a,settings.path.repo=/b": "no effect",
    "podLabels.app=other": "podLabels",
    "service.loadBalancerSourceRanges={10.0.0.0/8}": "needs the type LoadBalancer",
    "env[0].name=POD,env[0].value=a": "variable POD",
}
# A null removes the default.
REQUIRED = ("role", "image.repository", "witness.storage", "ports", "ports.https", "service.type", "minReadySeconds")
REFUSED_RELEASES = ("a.b", "1east")
SCALARS = {"a": "b", "flag": False, "number": 1000000, "removed": None}
STRINGS = {"a": "b", "flag": "false", "number": "1000000"}
OPTIONAL = {
    "image": {"digest": "sha256:" + "0" * 64, "pullSecrets": [{"name": "registry"}]},
    "storageClass": "fast",
    "service": {"type": "NodePort", "annotations": SCALARS},
    "transportService": {"enabled": True, "annotations": SCALARS, "loadBalancerSourceRanges": ["10.0.0.0/8"]},
    "zoneLabel": "topology.kubernetes.io/zone",
    "settings": {"path.repo": ["/backups"]},
    "env": [
        {"name": "A", "value": 0},
        {"name": "B", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "DISABLE_SECURITY_PLUGIN", "value": False},
        {"name": "discovery.type", "value": "multi-node"},
    ],
    "volumes": [{"name": "backups", "persistentVolumeClaim": {"claimName": "backups"}}],
    "volumeMounts": [{"name": "backups", "mountPath": "/backups"}],
    "nodeSelector": SCALARS,
    "tolerations": [{"operator": "Exists"}, {"key": "a", "value": True}],
    "serviceAccountName": "default",
    "podAnnotations": SCALARS,
    "podLabels": SCALARS,
    "podSecurityContext": {"runAsUser": 1000680000, "runAsGroup": None},
    "envFrom": [{"secretRef": {"name": "bucket"}}],
    "archiveKeySecret": "archive-key",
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


def lint(*options: str) -> None:
    run("helm", "lint", "--strict", CHART, *options)


def expect_refusal(word: str, command: Callable[..., None], *arguments: str) -> None:
    try:
        command(*arguments)
    except Failure as failure:
        if word not in str(failure).partition("\n")[2]:
            raise
    else:
        raise Failure(f"{command.__name__} with {arguments} was not refused")


def check_refusals() -> None:
    template = get("statefulset", "tandem")["spec"]["template"]
    install("tandem", "--set=region.replicas=5")
    expect("the template after pods were added", get("statefulset", "tandem")["spec"]["template"], template)
    refused = REFUSED | {f"{key}=null": key.rpartition(".")[2] for key in REQUIRED}
    for value, word in (REFUSED_UPGRADES | refused).items():
        expect_refusal(word, install, "tandem", "--set=region.replicas=5", f"--set={value}")
    for value, word in refused.items():
        expect_refusal(word, lint, f"--set={value}")
    for release in REFUSED_RELEASES:
        expect_refusal("cannot name a Service", install, release)


def check_strings(release: str) -> None:
    template = get("statefulset", release)["spec"]["template"]
    expect("the annotations of a pod", template["metadata"]["annotations"], STRINGS)
    expect("the node selector", template["spec"]["nodeSelector"], STRINGS)
    expect("the value of a toleration", template["spec"]["tolerations"][-1]["value"], "true")
    values = [variable["value"] for variable in template["spec"]["containers"][0]["env"] if "value" in variable]
    expect("the values of the variables", values, ["0", "false", "multi-node"])
    for service in (release, f"{release}-transport"):
        annotations = get("service", service)["metadata"]["annotations"]
        expect(f"the annotations of {service}", {key: annotations[key] for key in SCALARS if key in annotations}, STRINGS)


def check_optional_values(release: str) -> None:
    template = get("statefulset", release)["spec"]["template"]
    pod = template["spec"]
    expect("the labels of a pod", template["metadata"]["labels"], STRINGS | {"app": release})
    ids = [pod["securityContext"].get(key) for key in ("runAsUser", "runAsGroup", "fsGroup")]
    expect("the user and groups of a pod", ids, [1000680000, None, 1000])
    expect("envFrom", pod["containers"][0]["envFrom"], OPTIONAL["envFrom"])
    expect("the secret with the archive's key", pod["volumes"][1]["secret"]["secretName"], "archive-key")
    expect("the source ranges", get("service", f"{release}-transport")["spec"]["loadBalancerSourceRanges"], ["10.0.0.0/8"])


def check_notes() -> None:
    for ranges, warns in (("null", True), ("{0.0.0.0/0}", True), ("{10.0.0.0/8}", False)):
        values = f"--set=transportService.enabled=true,transportService.loadBalancerSourceRanges={ranges}"
        notes = run("helm", "install", "noted", CHART, "--dry-run=client", values)
        expect(f"the warning of a public address with the ranges {ranges}", "may get a public address" in notes, warns)


def check_objects(folder: pathlib.Path) -> None:
    check_versions()
    lint()
    check_manifest()
    check_refusals()
    check_notes()
    (folder / "optional.json").write_text(json.dumps(OPTIONAL))
    for role in ("region", "witness"):
        install(f"full-{role}", f"--set=role={role}", f"--values={folder}/optional.json")
        admit_pod(f"full-{role}")
        check_strings(f"full-{role}")
        check_optional_values(f"full-{role}")
