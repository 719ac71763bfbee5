# shellcheck shell=bash
# How the demos send requests, show them and check the answers.

# The binary whose `req` sends them, and the names of the clusters by their URLs.
tandem=${TANDEM:-}
declare -A cluster_at

fail() { printf '\nNOT AS IT MUST BE: %s\n' "$*" >&2; exit 1; }
say() { printf '\n# %s\n' "$*"; }

# send URL METHOD PATH [BODY]: leaves the answer in $answer and its status in $status.
send() {
  local whole
  # A refusal is often the expected answer; `must` judges it.
  whole=$("$tandem" req "$2" "$3" --url "$1" --with-status --body "${4:-}" 2>/dev/null || true)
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

# must STATUS [TEXT...]: the last answer had this status and holds these texts.
must() {
  [[ $status == "$1" ]] || fail "status $status instead of $1: $answer"
  shift
  local text
  for text in "$@"; do [[ $answer == *"$text"* ]] || fail "[$text] is not in: $answer"; done
}

# until_holds SECONDS URL PATH TEXT: asks quietly until the answer holds the text, then shows it.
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
  answer=$("$tandem" req POST "/$2/_bulk" - --url "$1" || true)
  [[ $answer == *'"errors":false'* ]] || fail "a bulk had errors: ${answer:0:500}"
}
