#!/usr/bin/env bash
# The containers as a user runs them: builds the image, starts both clusters, runs the demo against them, removes everything.
# That takes long, so one check in three does it; see scripts/share.sh.
# Starts a container engine when none runs and there is one to start (as root); without an engine it says so and ends with 0.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

part=$(scripts/share.sh compose 3)
if [[ $part != all && $part != 0 ]]; then
  echo "compose: another check tries the containers"
  exit 0
fi
engine=
finish() {
  [[ -z $compose ]] || $compose down --volumes --timeout 10 || true
  [[ -z $engine ]] || kill "$engine" 2>/dev/null || true
}
compose=
trap finish EXIT

if ! docker info > /dev/null 2>&1 && [[ $(id -u) -eq 0 ]] && command -v dockerd > /dev/null; then
  log=$(mktemp)
  dockerd > "$log" 2>&1 &
  engine=$!
  for _ in $(seq 100); do
    docker info > /dev/null 2>&1 && break
    kill -0 "$engine" 2>/dev/null || break
    sleep 0.2
  done
fi
if ! docker info > /dev/null 2>&1; then
  echo "compose: no container engine can be used here, so the containers were not tried"
  exit 0
fi
skip() { echo "compose: $1, so the containers were not tried"; exit 0; }
docker network create tandem-compose-check > /dev/null 2>&1 || skip "the container engine here has no networks"
docker network rm tandem-compose-check > /dev/null
# A static binary needs a build of its own, so only a full check pays for it. Others use the binary that the tests have built.
if [[ $part == all ]]; then
  scripts/image.sh
else
  cargo test --quiet --workspace --locked --no-run
  STATIC_TANDEM=${CARGO_TARGET_DIR:-target}/debug/tandem scripts/image.sh
fi
# The binary itself must work; an engine that cannot run it is not ours to mend.
dist/tandem --version
docker run --rm tandem:latest --version || skip "the container engine here cannot run containers"
scripts/container-check.sh
if docker compose version > /dev/null 2>&1; then compose="docker compose"; else compose=docker-compose; fi
$compose up -d
for port in 9200 9201 9202 9210 9211 9212; do
  dist/tandem health --wait green --timeout 60s --url "http://127.0.0.1:$port"
done
TANDEM=dist/tandem scripts/ccr-demo.sh --leader http://127.0.0.1:9200 --follower http://127.0.0.1:9210 \
  --seed leader-1:9300 --back-seed follower-1:9300 > dist/compose-demo.log || { cat dist/compose-demo.log; exit 1; }
for service in leader-1 leader-2 leader-3 follower-1 follower-2 follower-3; do
  id=$($compose ps -q "$service")
  [[ $(docker inspect --format '{{.State.Health.Status}}' "$id") == healthy ]] || { echo "compose: $service is not healthy"; exit 1; }
done
tail -n 1 dist/compose-demo.log
