# shellcheck shell=bash
# Starts throwaway nodes on loopback, for the scripts that try security. Sourced after lib.sh, with $binary set.
# PORT chooses the first port; otherwise each node takes any free one.

scratch=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$scratch"' EXIT
export TANDEM_PASSWORD=correct-horse-Battery-7

# start_node NAME [SETTING...]: starts a node with its data in $scratch/NAME, and sets $url and $pid.
start_node() {
  local name=$1 http=0 transport=0 setting options=()
  [[ -z ${PORT:-} ]] || { http=$((PORT + 2 * ${#pids[@]})); transport=$((http + 1)); }
  for setting in "path.data=$scratch/$name" "http.port=$http" "transport.port=$transport" discovery.type=single-node "${@:2}"; do
    options+=(-E "$setting")
  done
  TANDEM_INITIAL_ADMIN_PASSWORD=$TANDEM_PASSWORD spawn_node "$scratch/$name.log" "${binary:?}" "${options[@]}" ||
    die "the node $name did not start"
  pid=$!
  pids+=("$pid")
  url=$(grep -Eom1 'https?://127\.0\.0\.1:[0-9]+' "$scratch/$name.log")
}
