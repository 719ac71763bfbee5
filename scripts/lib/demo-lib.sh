# shellcheck shell=bash
# How the demos send requests, show them and check the answers.

# The binary whose `req` command sends the requests, and the cluster names by URL.
tandem=${TANDEM:-}
declare -A cluster_at
# For each secured cluster, by its URL: a folder with its authority and its password, laid out as a node's data.
declare -A secrets_at=()
# shellcheck disable=SC2034
use_roles='"use_roles":{"leader_cluster_role":"cross_cluster_replication_leader_full_access","follower_cluster_role":"cross_cluster_replication_follower_full_access"}'

fail() { printf '\nNOT AS IT MUST BE: %s\n' "$*" >&2; exit 1; }
say() { printf '\n# %s\n' "$*"; }

compose() {
  [[ -n ${compose_command:-} ]] || { docker compose version > /dev/null 2>&1 && compose_command="docker compose"; } || compose_command=docker-compose
  $compose_command "$@"
}

# at URL COMMAND...: runs a command of the binary against that cluster.
at() { "$tandem" "${@:2}" --url "$1" ${secrets_at[$1]:+--data "${secrets_at[$1]}"}; }

# call_at URL METHOD PATH BODY [OPTION...]: sends a request to that cluster.
call_at() { call_node "$tandem" "$@" ${secrets_at[$1]:+--data "${secrets_at[$1]}"}; }

# reach_compose SERVICE PORT FOLDER: sets $url to a node of docker-compose.yml, and copies its secrets, if any, into the folder.
reach_compose() {
  local id
  id=$(compose ps -q "$1")
  [[ -n $id ]] || die "$1 does not run; start it with docker-compose up -d"
  mkdir -p "$3/tls" "$3/security"
  url=http://127.0.0.1:$2
  docker cp "$id:/data/tls/ca.pem" "$3/tls/ca.pem" > /dev/null 2>&1 || return 0
  docker cp "$id:/data/security/admin-password" "$3/security/admin-password" > /dev/null
  url=https://127.0.0.1:$2
  secrets_at[$url]=$3
}

# pair URL ALIAS OTHER_URL OTHER_SEED: pairs two secured clusters. Open ones need no pairing.
pair() {
  local code
  [[ -n ${secrets_at[$1]:-} ]] || return 0
  printf '\n[%s] tandem remote invite\n' "${cluster_at[$3]}"
  code=$(at "$3" remote invite) || fail "there is no pairing code"
  printf '\n[%s] tandem remote add %s %s --code ...\n' "${cluster_at[$1]}" "$2" "$4"
  at "$1" remote add "$2" "$4" --code "$code" || fail "the clusters were not paired"
}

# send URL METHOD PATH [BODY]: sets $answer and $status from the response.
send() {
  local whole
  # An error is often the expected response; `must` checks it.
  whole=$(call_at "$1" "$2" "$3" "${4:-}" --with-status 2>/dev/null || true)
  [[ -n $whole ]] || whole=$'none\n'"no answer from $1"
  status=${whole%%$'\n'*}
  answer=${whole#*$'\n'}
}

# show URL METHOD PATH [BODY]: prints a request with the cluster that it went to, and the last answer.
show() {
  printf '\n[%s] %s %s\n' "${cluster_at[$1]}" "$2" "$3"
  [[ -z ${4:-} ]] || printf '%s\n' "$4"
  printf '%s\n' "${answer:0:2000}"
}

ask() { send "$@"; show "$@"; }

# must STATUS [TEXT...]: asserts that the last response had this status and contains these texts.
must() {
  [[ $status == "$1" ]] || fail "status $status instead of $1: $answer"
  shift
  local text
  for text in "$@"; do [[ $answer == *"$text"* ]] || fail "[$text] is not in: $answer"; done
}

# until_holds SECONDS URL PATH TEXT: polls silently until the response contains the text, then shows it.
until_holds() {
  local end=$((SECONDS + $1))
  while send "$2" GET "$3"; [[ $answer != *"$4"* ]]; do
    [[ $SECONDS -lt $end ]] || fail "[$4] is not in what $3 says after $1 s: $answer"
    sleep 0.05
  done
  show "$2" GET "$3"
}

# bulk URL INDEX: sends the lines of standard input.
bulk() {
  answer=$(call_at "$1" POST "/$2/_bulk" - || true)
  [[ $answer == *'"errors":false'* ]] || fail "a bulk had errors: ${answer:0:500}"
}
