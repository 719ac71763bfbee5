#!/usr/bin/env bash
# Starts the two clusters of docker-compose.yml with a binary that is built already, and says how to sign in.
#
#   scripts/compose.sh [--protected] [BINARY]
#
# --protected adds docker-compose.protected.yml: a witness, and the follower as a standby. That set-up has volumes of its own.
# Without BINARY it takes the newer of the quick and the release build in the target folder, or else the `tandem` on the PATH. It builds
# only if there is none. The image tandem:latest is replaced; volumes and their data stay.
set -euo pipefail
protected=
if [[ ${1:-} == --protected ]]; then
  protected=yes
  shift
fi
[[ ${1:-} == -* ]] || binary=${1:+$(realpath -m -- "$1")}
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib/lib.sh
[[ -v binary && $# -le 1 ]] || usage scripts/compose.sh

need docker "Docker: sudo apt-get install docker.io docker-compose"
if docker compose version > /dev/null 2>&1; then
  compose=(docker compose)
else
  need docker-compose "Compose: sudo apt-get install docker-compose"
  compose=(docker-compose)
fi
if [[ -n $protected ]]; then
  COMPOSE_PROJECT_NAME=${COMPOSE_PROJECT_NAME:-tandem}-protected
  compose+=(-p "$COMPOSE_PROJECT_NAME" -f docker-compose.yml -f docker-compose.protected.yml)
fi
refusal=$(docker ps 2>&1 > /dev/null) || die "$refusal"$'\n'"Start the container engine, and run this with sudo or as a member of the group docker."
# What root writes here is for the user who has called sudo.
[[ -z ${SUDO_UID:-} ]] || trap '[[ ! -d dist ]] || chown -R -P "$SUDO_UID" dist' EXIT

if [[ -z $binary ]]; then
  for built in "${CARGO_TARGET_DIR:-target}"/{release,debug}/tandem; do
    if [[ -x $built && $built -nt $binary ]]; then binary=$built; fi
  done
  [[ -n $binary ]] || binary=$(command -v tandem || true)
  [[ -n $binary || -z ${SUDO_UID:-} ]] || die "nothing is built yet; first run, without sudo: cargo build --bin tandem"
  [[ -n $binary ]] || { need cargo "Rust"; binary=$(quick_binary); }
fi
version=$("$binary" --version 2> /dev/null) || version=
[[ $version == tandem\ * ]] || die "$binary is not a Tandem binary that runs on this machine"
echo "Using $binary: $version"
[[ $binary != */debug/tandem ]] || echo "This is the quick build, without optimisation, and not for measuring."
STATIC_TANDEM=$binary scripts/release/image.sh > /dev/null
"${compose[@]}" up --detach

# sign_in CLUSTER PORT: waits for the cluster, and prints how to reach it.
sign_in() {
  local node banner folder=$PWD/dist/compose/${COMPOSE_PROJECT_NAME:+$COMPOSE_PROJECT_NAME-}$1
  node=$("${compose[@]}" ps --quiet "$1-1")
  docker exec "$node" /tandem health --wait yellow --timeout 2m > /dev/null || die "the $1 is not ready; see: ${compose[*]} logs $1-1"
  rm -rf "$folder"
  install -d -m 700 "$folder"
  banner=$(docker logs "$node" 2>&1 | grep '^  REST ' | tail -n 1) || die "the log of $1-1 does not say where it listens"
  if [[ $banner == *http://* ]]; then
    printf '\n%s  http://127.0.0.1:%s/_console\n  Its volumes are those of an open cluster, which asks for no password.\n' "$1" "$2"
    return
  fi
  docker cp "$node:/data/tls/ca.pem" "$folder" > /dev/null
  printf '\n%s  https://127.0.0.1:%s/_console\n' "$1" "$2"
  if docker cp "$node:/data/security/admin-password" "$folder" > /dev/null 2>&1; then
    echo "  Sign in as admin with $(< "$folder/admin-password"), unless you have changed that password."
    printf '  curl --cacert %q -u "admin:%s" https://127.0.0.1:%s\n' "$folder/ca.pem" "\$(cat $(printf %q "$folder/admin-password"))" "$2"
  else
    echo "  The node has no file with a first password; sign in as admin with your own. Clients trust $folder/ca.pem."
  fi
}
sign_in leader 9200
sign_in follower 9210
if [[ -n $protected ]]; then
  protect=$("${compose[@]}" ps --all --quiet protect)
  [[ $(docker wait "$protect") == 0 ]] || die "the clusters are not protected: $(docker logs --tail 20 "$protect" 2>&1)"
  authorities=$PWD/dist/compose/$COMPOSE_PROJECT_NAME-ca.pem
  docker cp "$protect:/data/tandem-ca.pem" "$authorities" > /dev/null
  printf '\n%s\n  Clients trust both with %s.\n' "$(docker logs "$protect" 2> /dev/null | grep '^Protected' | tail -n 1)" "$authorities"
fi
echo
echo "A browser warns of the certificates until it trusts those ca.pem files."
echo "\`${compose[*]} down\` stops the clusters; with -v it also removes their data."
