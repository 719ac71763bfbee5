#!/usr/bin/env bash
# Tests the containers as a user runs them: builds the image, starts both clusters, runs the demo and the failover runbook against them,
# starts the protected set-up, and removes everything. $STATIC_TANDEM names a binary to use instead of building one.
# As root, starts an installed container engine if none is running. The exit status is 69 where no engine can run containers.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

need docker "the package docker.io"
docker compose version > /dev/null 2>&1 || need docker-compose "the package docker-compose"
# It removes its volumes at the end, so they must not be those of scripts/compose.sh in this checkout.
export COMPOSE_PROJECT_NAME=tandem-compose-check
unavailable() { echo "compose: $1" >&2; exit 69; }
engine=
finish() {
  [[ -z $compose ]] || $compose down --volumes --timeout 10 || true
  [[ -z $engine ]] || kill "$engine" 2>/dev/null || true
}
compose=
trap finish EXIT

if ! docker info > /dev/null 2>&1 && [[ $(id -u) -eq 0 ]] && command -v dockerd > /dev/null; then
  spawn "$(mktemp)" dockerd
  engine=$!
  for _ in $(seq 100); do
    docker info > /dev/null 2>&1 && break
    kill -0 "$engine" 2>/dev/null || break
    sleep 0.2
  done
fi
docker info > /dev/null 2>&1 || unavailable "no container engine can be used here"
docker network create "tandem-probe-$$" > /dev/null 2>&1 || unavailable "the container engine here has no networks"
docker network rm "tandem-probe-$$" > /dev/null
# A static binary needs a build of its own, so only a full check pays for it. Others use the binary that the tests have built.
if [[ ${TANDEM_ROUNDS:-} == full || -n ${STATIC_TANDEM:-} ]]; then
  binary=$(static_binary)
else
  binary=$(quick_binary)
fi
STATIC_TANDEM=$binary scripts/release/image.sh
# The binary itself must work. An engine that cannot run it is not a failure of this project.
dist/tandem --version
ran=0
docker run --rm tandem:latest --version || ran=$?
# Docker exits with 125 for errors of its own.
[[ $ran -ne 125 ]] || unavailable "the container engine here cannot run containers"
[[ $ran -eq 0 ]] || die "the image does not run"
scripts/check/container-check.sh
if docker compose version > /dev/null 2>&1; then compose="docker compose"; else compose=docker-compose; fi
$compose down --volumes --timeout 1
scripts/compose.sh "$binary" > dist/compose-up.log
# The commands that it prints must sign in.
[[ $(grep '^  curl ' dist/compose-up.log | bash 2> /dev/null | grep -c '"cluster_name"') == 2 ]] || die "no sign-in by: $(< dist/compose-up.log)"
demo() { TANDEM=dist/tandem "scripts/demo/$1-demo.sh" --compose > "dist/compose-$1.log" 2>&1 || { cat "dist/compose-$1.log"; exit 1; }; }
demo ccr
demo failover
mapfile -t nodes < <($compose ps -q leader-{1,2,3} follower-{1,2,3})
states() { docker inspect --format '{{.State.Health.Status}} {{.Config.User}} {{.HostConfig.ReadonlyRootfs}} {{.HostConfig.CapDrop}}' "${nodes[@]}"; }
end=$((SECONDS + 30))
until [[ $(states | grep -cxF "healthy 1000:1000 true [ALL]") == 6 ]]; do
  [[ $SECONDS -lt $end ]] || { echo "compose: not every node is healthy and confined: $(states)"; exit 1; }
  sleep 0.5
done
docker exec "${nodes[0]}" /tandem req GET / --user admin:admin --expect 401 --quiet

# The protected set-up has the same ports. Its script fails unless the standby is ready.
$compose down --volumes --timeout 1
compose+=" -p $COMPOSE_PROJECT_NAME-protected -f docker-compose.yml -f docker-compose.protected.yml"
$compose down --volumes --timeout 1
scripts/compose.sh --protected "$binary" > dist/compose-protected.log
for port in 9200 9210; do
  dist/tandem req GET / --url "https://127.0.0.1:$port" --cacert "dist/compose/$COMPOSE_PROJECT_NAME-protected-ca.pem" --expect 401 --quiet
done
tail -qn 1 dist/compose-ccr.log dist/compose-failover.log
grep '^Protected' dist/compose-protected.log
