#!/usr/bin/env bash
# Sends requests that schemathesis generates from /_openapi.json to a throwaway node on loopback. No answer may have a status that the
# description does not list, or a 5xx status other than the few that OpenSearch gives too.
#
#   scripts/check/openapi-check.sh BINARY [--seed NUMBER] [--examples NUMBER] [--only PATTERN] [--verbose]
#
# It takes some ten minutes. schemathesis is installed once, into target/openapi or $OPENAPI_HOME. What is left out or pinned, so that the
# node calls no other host and no request waits long, is listed in openapi-check.py.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
source "$root/scripts/lib/lib.sh"
[[ $# -ge 1 && -x $1 ]] || usage "${BASH_SOURCE[0]}"
binary=$1

packages=(schemathesis==4.32.5 openapi-spec-validator==0.9.0)
home=${OPENAPI_HOME:-$root/target/openapi}
if [[ ! -e $home/installed || $(<"$home/installed") != "${packages[*]}" ]]; then
  python3 -m venv "$home"
  "$home/bin/pip" install --quiet --disable-pip-version-check "${packages[@]}" || die "schemathesis could not be installed"
  echo "${packages[*]}" >"$home/installed"
fi

source "$root/scripts/lib/secured-lib.sh"
start_node openapi "path.repo=$scratch/repository"
status=0
HYPOTHESIS_STORAGE_DIRECTORY=$scratch/hypothesis "$home/bin/python" -B "$root/scripts/check/openapi-check.py" "$url" "$scratch/repository" "${@:2}" ||
  status=1
if grep -A 3 panicked "$scratch/openapi.log"; then
  die "the node has panicked"
fi
exit $status
