#!/usr/bin/env bash
# Tries the packages as their users would.
#
#   scripts/check/package-check.sh [PART...]      default: all
#
#   deb          installs, runs, upgrades and removes the package in a new Debian system, and runs the tarball there; needs root,
#                debootstrap and systemd-analyze
#   install      `cargo install` from the checkout and from a git URL, then the demo in an empty folder; $INSTALL_OPTIONS may be --debug
#   statefulset  starts three nodes with the arguments of the StatefulSet, and asks its probes; needs openssl and curl
#   monitoring   checks the alert rules, and that they and the dashboard name only series that a node has; needs promtool
#
# $STATIC_TANDEM names a binary to use instead of building one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ ${1:-} != -* ]] || usage scripts/check/package-check.sh

root=$PWD packaging=$PWD/server/packaging
scratch=$(mktemp -d)
trap 'rm -rf --one-file-system "$scratch"' EXIT

# isolated FUNCTION: runs it in namespaces of its own, where the usual ports are free and no process outlives it.
isolated() {
  local user=()
  [[ $(id -u) -eq 0 ]] || user=(--map-root-user)
  unshare "${user[@]}" --net --mount --pid --fork --kill-child --mount-proc bash -euo pipefail -c \
    "$(declare -f; declare -p scratch packaging binary); ip link set lo up; $1"
}

check_deb() {
  local version
  for version in 0.0.1 0.0.2; do STATIC_TANDEM=$binary scripts/release/package.sh "$version"; done
  debootstrap --variant=minbase --include=ca-certificates stable "$scratch/debian" > "$scratch/debootstrap.log"
  mv dist/tandem[-_]0.0.[12][-_]* "$scratch/debian/root"
  isolated use_deb
}

use_deb() {
  local system=$scratch/debian unit=/lib/systemd/system/tandem.service node command
  mount -t proc proc "$system/proc"
  inside() { chroot "$system" sh -ec "$1"; }
  start_service() {
    read -ra command < <(sed -n 's/^ExecStart=//p' "$system$unit")
    spawn_node "$scratch/service.log" chroot --userspec "$(sed -n 's/^User=//p' "$system$unit"):tandem" "$system" "${command[@]}"
    node=$!
  }
  stop_service() { kill "$node" && wait "$node"; }

  inside 'dpkg -i /root/tandem_0.0.1_*.deb; echo "cluster.name: edited" >> /etc/tandem/opensearch.yml'
  inside 'test -s /usr/share/man/man1/tandem.1.gz; bash -n /usr/share/bash-completion/completions/tandem'
  systemd-analyze verify --man=no --recursive-errors=no --root "$system" "$system$unit"
  systemd-analyze security --offline=true --threshold=20 "$system$unit" | tail -n 1
  start_service
  inside 'tandem req PUT /kept/_doc/1 --body "{}"; test "$(stat -c %U /var/lib/tandem/node.id)" = tandem'
  inside 'dpkg -i /root/tandem_0.0.2_*.deb'
  stop_service
  start_service
  inside 'tandem health --wait yellow | grep edited; tandem req GET /kept/_doc/1'
  stop_service
  inside 'dpkg --remove tandem; test ! -e /usr/bin/tandem; test -e /etc/tandem/opensearch.yml'
  inside 'dpkg --purge tandem; test ! -e /etc/tandem; test -e /var/lib/tandem/node.id'
  inside 'tar -xf /root/tandem-0.0.2-*.tar.gz -C /usr/local --strip-components=1; tandem --version'
}

check_install() {
  local options
  read -ra options <<< "--locked ${INSTALL_OPTIONS:-}"
  cargo install "${options[@]}" --root "$scratch/path" --path server
  cargo install "${options[@]}" --root "$scratch/git" --git "file://$root" tandem-search
  isolated use_installed
}

use_installed() {
  local source
  for source in path git; do
    cd "$(mktemp -d "$scratch/XXXXXX")"
    "$scratch/$source/bin/tandem" demo --background --no-browser
    "$scratch/$source/bin/tandem" req GET /_console | grep -qi '<html'
    "$scratch/$source/bin/tandem" demo --clean
  done
}

check_statefulset() { isolated use_statefulset; }

use_statefulset() {
  local number arguments path
  cd "$scratch"
  openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=authority -keyout ca.key -out ca.crt 2> /dev/null
  openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=tandem -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key \
    -addext basicConstraints=CA:FALSE -addext "subjectAltName=DNS:tandem,$(echo DNS:tandem-{0,1,2}.tandem-nodes | tr ' ' ,)" 2> /dev/null
  for number in 0 1 2; do
    ip address add "192.0.2.1$number/32" dev lo
    echo "192.0.2.1$number tandem-$number.tandem-nodes" >> hosts
  done
  mount --bind hosts /etc/hosts
  export OPENSEARCH_INITIAL_ADMIN_PASSWORD=blue-Tulip-47-river
  for number in 0 1 2; do
    # The three share one network here, so each binds to its own address.
    mapfile -t arguments < <(sed -n -e "s|\$(POD)|tandem-$number|; s|\$(POD_IP)|0.0.0.0|; s|=/tls/|=$scratch/|" \
      -e "s|0\.0\.0\.0|192.0.2.1$number|; s|^ *- -E|-E|p" "$packaging/statefulset.yaml")
    spawn_node "$number.log" "$binary" "${arguments[@]}" -E "path.data=data-$number"
  done
  "$binary" health --ready --url https://tandem-2.tandem-nodes:9200 --cacert ca.crt
  # `tandem req` would sign in by itself, and a probe does not.
  ask() { curl --fail --silent --show-error --noproxy '*' --cacert ca.crt "https://tandem-2.tandem-nodes:9200$1" "${@:2}" && echo; }
  for path in $(sed -n 's/.*httpGet: {path: \([^,]*\),.*/\1/p' "$packaging/statefulset.yaml"); do ask "$path"; done
  ask '/_cluster/health?wait_for_nodes=3&filter_path=number_of_nodes' --user "admin:$OPENSEARCH_INITIAL_ADMIN_PASSWORD"
}

check_monitoring() {
  promtool check rules "$packaging/monitoring/alerts.yml"
  promtool test rules "$packaging/monitoring/alerts.test.yml"
  isolated use_monitoring
}

use_monitoring() {
  local series
  cd "$scratch"
  spawn_node node.log "$binary" -E plugins.security.disabled=false
  "$binary" req GET /_prometheus/metrics > metrics
  promtool check metrics < metrics
  for series in $(grep -Eoh 'tandem_[a-z_]+' "$packaging"/monitoring/{alerts.yml,dashboard.json} | sort -u); do
    grep -q "^# TYPE $series " metrics || die "no node has the series $series"
  done
}

[[ $# -gt 0 ]] || set -- deb install statefulset monitoring
binary=
[[ $* == install ]] || binary=$(realpath "$(static_binary)")
for part; do
  declare -F "check_$part" > /dev/null || usage scripts/check/package-check.sh
  "check_$part"
  echo "package-check: $part passed"
done
