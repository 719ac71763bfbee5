#!/usr/bin/env bash
# Benchmarks one Tandem node that follows another on this machine: the replication lag, and the cost for the leader.
#
#   scripts/bench/bench-replication.sh --tandem PATH [--only PART,…] [--seconds N] [--rounds N]
#
#   scripts/bench/bench-replication.sh --tandem target/release/tandem
#   scripts/bench/bench-replication.sh --tandem target/release/tandem --only lag --seconds 60
#
# The parts are pickup (starting to follow a new index, by request and by rule), lag (at 25, 50 and 80 % of the sustainable rate), leader
# (documents per second of the leader's processor time, with and without a follower), many (fifty indices against one, at the same rate),
# pause (catching up), bootstrap (copying an index of --documents), and failback (the old leader resyncs after 1 % new documents). Leader,
# follower and load share the processors.
set -euo pipefail
if [[ $# -eq 0 ]]; then
  sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
  exit 2
fi
exec python3 -B "$(dirname "${BASH_SOURCE[0]}")/bench_replication.py" "$@"
