#!/usr/bin/env bash
# Tests a single container of the image from scripts/release/image.sh, in each way that docs/reference/deployment/containers.md describes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

name=tandem-check-$$
remove() { docker rm --force "$name" > /dev/null 2>&1 || true; }
finish() { remove; docker volume rm --force "$name-old" "$name-new" "$name-confined" "$name-secured" "$name-swapped" > /dev/null; }
trap finish EXIT

# start ARGUMENT...: replaces the container with one of these arguments of `docker run`.
start() {
  remove
  docker run --detach --name "$name" "$@" > /dev/null
  docker exec "$name" /tandem health --wait yellow > /dev/null || die "no node with $*: $(docker logs "$name" 2>&1)"
}
# publish VOLUME [OPTION...]: an open node, on a free port.
publish() {
  start -p 127.0.0.1::9200 -v "$name-$1:/data" "${@:2}" tandem:latest --insecure -E http.host=0.0.0.0
  url=http://$(docker port "$name" 9200)
}
write() { call_node dist/tandem "$url" PUT /kept/_doc/1 '{}' --expect "$1" --quiet; }
runs_as() { [[ $(docker top "$name" -o uid,pid | awk 'NR == 2 { print $1 }') == "$1" ]] || die "the node does not run as $1"; }

start tandem:latest
documented=$(grep -m 1 '^docker run' docs/reference/deployment/containers.md)
[[ $(docker logs "$name" 2>&1) == *"$documented"* ]] || die "the log does not advise: $documented"

# A volume that root has written, as earlier images did.
publish old -e node.run_as=
runs_as 0
write 201
publish old
runs_as 1000
write 200

# The one-shot service of docker-compose.yml leaves such a volume unsecured until the user turns security on.
init() { remove; docker run --rm -v "$name-old:/data" tandem:latest certs init --used "$1" > /dev/null 2>&1; }
init open
start -v "$name-old:/data" tandem:latest -E http.host=0.0.0.0
[[ $(docker logs "$name" 2>&1) == *"this node is open"* ]] || die "the log does not warn of an open node"
init secure
start -v "$name-old:/data" tandem:latest -E http.host=0.0.0.0
docker exec "$name" /tandem req GET /kept/_doc/1 --url https://127.0.0.1:9200 --quiet

# The command from the documentation.
start -p 127.0.0.1::9200 -v "$name-secured:/data" tandem:latest -E http.host=0.0.0.0
url=http://$(docker port "$name" 9200)
write 400
docker exec "$name" /tandem req GET / --user admin:admin --expect 401 --quiet

publish new --user 4321
runs_as 4321
write 201

publish confined --cap-drop ALL
write 201
docker cp "$name:/etc/ssl/certs/ca-certificates.crt" - | grep -c 'BEGIN CERTIFICATE' > /dev/null || die "the image has no CA bundle"

# A service that was written for OpenSearch's image keeps its data on its volume, and is reached at its published port.
for status in 201 200; do
  start -p 127.0.0.1::9200 -v "$name-swapped:/usr/share/opensearch/data" --user 1000:1000 -e discovery.type=single-node \
    -e DISABLE_SECURITY_PLUGIN=true tandem:latest --insecure
  url=http://$(docker port "$name" 9200)
  write "$status"
done
echo "container: every way to run it works"
