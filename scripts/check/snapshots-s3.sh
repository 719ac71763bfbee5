#!/usr/bin/env bash
# Runs the snapshot tests against SeaweedFS, an S3-compatible server that checks signatures and checksums, on the loopback address.
#
#   scripts/check/snapshots-s3.sh [test filter]
#
#   scripts/check/snapshots-s3.sh
#   TANDEM_ROUNDS=full scripts/check/snapshots-s3.sh snapshots::faults
#
# Needs the program weed on the PATH; conda-forge has it in the package seaweedfs. S3_PORT is the first of its eight ports (25900).
# TEST_PROGRAM is a test program to run in place of `cargo test`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/lib/lib.sh
source scripts/lib/lib.sh
[[ ${1:-} != -* ]] || usage scripts/check/snapshots-s3.sh
need weed "the package seaweedfs of conda-forge"
port=${S3_PORT:-25900} ports=()
for service in s3.port s3.port.grpc master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc; do
  ! port_in_use $((port + ${#ports[@]})) || die "port $((port + ${#ports[@]})) is in use; set S3_PORT"
  ports+=("-$service=$((port + ${#ports[@]}))")
done
export S3_TEST_ENDPOINT=http://127.0.0.1:$port AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test
unset AWS_SESSION_TOKEN AWS_SHARED_CREDENTIALS_FILE

folder=$(mktemp -d)
# It takes the keys of its administrator from the same variables.
spawn "$folder/log" weed server -s3 -dir="$folder" -ip=127.0.0.1 "${ports[@]}" -s3.port.iceberg=0 -master.peers=none -master.telemetry=false \
  -master.volumeSizeLimitMB=256 -volume.max=32
weed=$!
trap 'kill -KILL $weed; rm -rf "$folder"' EXIT
# With Object Lock, as a bucket for backups often has. curl signs the request.
until curl --silent --fail --noproxy '*' --output /dev/null --aws-sigv4 aws:amz:us-east-1:s3 --user test:test --request PUT \
  --header 'x-amz-bucket-object-lock-enabled: true' --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$S3_TEST_ENDPOINT/tandem"; do
  if ! kill -0 $weed 2>/dev/null || ((SECONDS > 60)); then die "SeaweedFS did not start: $(tail -n 5 "$folder/log")"; fi
  sleep 0.2
done

if [[ -n ${TEST_PROGRAM:-} ]]; then
  "$TEST_PROGRAM" "${1:-snapshots::}" --include-ignored --test-threads=1
else
  cargo test --locked --test it -- "${1:-snapshots::}" --include-ignored --test-threads=1
fi
