# shellcheck shell=bash
# Runs the blocks of one page, which are the arguments. scripts/check/manual-check.py starts it in new namespaces, with $ROOT, $BINARY and $PAGE.
set -euo pipefail
source "$ROOT/scripts/lib/lib.sh"

ip link set lo up
mkdir .bin .logs
ln -s "$BINARY" .bin/tandem
ln -s "$ROOT"/{scripts,server,cluster-tests} .
logs=$PWD/.logs
export PATH=$PWD/.bin:$PATH TANDEM=$BINARY HOME=$PWD XDG_CONFIG_HOME=$PWD/.config NO_PROXY='*' no_proxy='*'

# start ARGUMENT...: starts a node in the background, and waits until it listens.
start() { spawn_node "$(mktemp "$logs/XXXXXX")" "$BINARY" "$@"; }

# cluster NAME HTTP_PORT [ARGUMENT...]: starts a cluster of one node, whose transport port is 100 higher.
cluster() { start -E "cluster.name=$1" -E "path.data=$PWD/$1" -E "http.port=$2" -E "transport.port=$(($2 + 100))" "${@:3}"; }

# A command that the reader would run in a separate terminal runs in the background.
as_typed() {
  case ${1:--} in
    -* | witness) start "$@" ;;
    demo) if [[ $# -eq 1 || ${*:2} == --protected ]]; then "$BINARY" "$@" --background --no-browser; else "$BINARY" "$@"; fi ;;
    *) "$BINARY" "$@" ;;
  esac
}
tandem() { as_typed "$@"; }

# request METHOD PATH [BODY]: fails also where the status is 200 but a shard or an item has failed.
request() {
  local answer body=()
  [[ -z ${3:-} ]] || body=(--body "$3"$'\n')
  answer=$("$BINARY" req "$1" "$2" "${body[@]}") && ! grep -Eq '"(failed":[1-9]|errors":true|failures":\[\{)' <<< "$answer" || {
    echo "$1 $2: $answer" >&2
    return 1
  }
  echo "$answer"
}

# hosts NAME...: adds host names for this machine, each with a non-loopback address.
hosts() {
  local number=0 name
  echo "127.0.0.1 localhost" > .hosts
  for name; do
    number=$((number + 1))
    ip address add "192.0.2.$number/32" dev lo
    echo "192.0.2.$number $name" >> .hosts
  done
  mount --bind .hosts /etc/hosts
}

# The placeholders of the page, with what a reader would put there.
declare -A values=()
# before NUMBER: runs before each block. It may change `block`.
before() { :; }
source "$ROOT/cluster-tests/manual/pages.sh"

block_number=0
for block; do
  block_number=$((block_number + 1))
  before "$block_number"
  for placeholder in "${!values[@]}"; do block=${block//"$placeholder"/"${values[$placeholder]}"}; done
  echo "block $block_number"
  eval "$block"
done
