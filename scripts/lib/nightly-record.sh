# shellcheck shell=bash
# The record of nightly steps, one line for each run: time, step, commit, result, seconds and a detail, separated by tabs.
# It lies outside the repository, so that all clones of a machine share it.

record=${XDG_STATE_HOME:-$HOME/.local/state}/tandem/nightly.tsv
mkdir -p "${record%/*}"
touch "$record"

# add_to_record STEP RESULT SECONDS [DETAIL]: the result is passed, failed, unfinished or unavailable.
add_to_record() {
  local commit
  commit=$(git describe --always --dirty --exclude '*')
  printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$(date -u +%FT%TZ)" "$1" "$commit" "$2" "$3" "${4:-}" >> "$record"
}

# most_overdue_first STEP...: sorts by the last pass, and then by the last attempt, so that steps which never pass take turns.
most_overdue_first() {
  printf '%s\n' "$@" | awk -F '\t' -v record="$record" '
    BEGIN { while ((getline < record) > 0) { tried[$2] = ++line; if ($4 == "passed") passed[$2] = line } }
    { print passed[$0] + 0, tried[$0] + 0, $0 }' | sort -s -n -k1,1 -k2,2 | cut -d' ' -f3
}

# expected_seconds STEP: how long its last pass took, or 0. A run that was cut off since then says that it needs clearly longer.
expected_seconds() {
  awk -F '\t' -v step="$1" '
    $2 == step && $4 == "passed" { seconds = $5 }
    $2 == step && $4 == "unfinished" && $5 >= seconds { seconds = int($5 * 1.5) }
    END { print seconds + 0 }' "$record"
}

# print_record STEP...: prints the last result of each step, and its last pass.
print_record() {
  printf '%s\n' "$@" | awk -F '\t' -v record="$record" '
    BEGIN { while ((getline < record) > 0) { result[$2] = $4; if ($4 == "passed") passed[$2] = $1 " at " $3 } }
    { printf "%-26s %-12s last passed: %s\n", $0, ($0 in result) ? result[$0] : "not run", ($0 in passed) ? passed[$0] : "never" }'
}
