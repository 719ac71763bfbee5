#!/usr/bin/env bash
# Runs the snapshot tests against moto, an S3-compatible server from PyPI, on the loopback address.
#
#   scripts/snapshots-s3.sh [test filter]
#
#   scripts/snapshots-s3.sh
#   TANDEM_ROUNDS=full scripts/snapshots-s3.sh snapshots::faults
#
# MOTO_PORT is the server's port (25900). MOTO_VENV is the virtual environment for moto, which is installed if missing (target/moto).
# TEST_PROGRAM is a test program to run in place of `cargo test`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=scripts/lib.sh
source scripts/lib.sh
[[ ${1:-} != -* ]] || usage scripts/snapshots-s3.sh
port=${MOTO_PORT:-25900} venv=${MOTO_VENV:-target/moto}
! port_in_use "$port" || die "port $port is in use; set MOTO_PORT"
if [[ ! -x $venv/bin/moto_server ]]; then
  python3 -m venv "$venv"
  "$venv/bin/pip" install --quiet 'moto[s3]>=5,<6' flask flask-cors
fi

"$venv/bin/moto_server" --host 127.0.0.1 --port "$port" >/dev/null 2>&1 &
moto=$!
trap 'kill $moto' EXIT
until port_in_use "$port"; do
  kill -0 $moto 2>/dev/null || die "moto did not start"
  sleep 0.2
done
export S3_TEST_ENDPOINT=http://127.0.0.1:$port AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test
unset AWS_SESSION_TOKEN AWS_SHARED_CREDENTIALS_FILE
curl --silent --show-error --fail --noproxy '*' --output /dev/null --request PUT "$S3_TEST_ENDPOINT/tandem"

if [[ -n ${TEST_PROGRAM:-} ]]; then
  "$TEST_PROGRAM" "${1:-snapshots::}" --test-threads=1
else
  cargo test --locked --package tandem-cluster-tests --test it -- "${1:-snapshots::}" --test-threads=1
fi
