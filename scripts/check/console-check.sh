#!/usr/bin/env bash
# Checks the web console: that server/web/dist is what its sources build, the lints, the types, and the unit tests.
#
#   scripts/check/console-check.sh [--browser] [BINARY]
#
# It needs Node 20 with npm and its registry. With --browser it also runs the browser tests, in Chromium and against `tandem demo`.
# The test of single sign-on needs Java 17 or newer, and Maven, which downloads Keycloak (140 MB) once.
#   CHROMIUM=FILE         the browser, if it is not on the PATH
#   CONSOLE_SHOTS=FOLDER  keeps screenshots there
#   CONSOLE_DIST=yes      tests server/web/dist, and not the bundle that BINARY embeds
#   CONSOLE_PORT=PORT     the first port of the demos, which otherwise take free ones
set -euo pipefail
browser=
if [[ ${1:-} == --browser ]]; then
  browser=yes
  shift
fi
[[ ${1:-} == -* ]] || tandem=${1:+$(realpath "$1")}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ -v tandem ]] || usage scripts/check/console-check.sh

need node "Node 20 or newer"
need npm "npm, which comes with Node"
node -e 'process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)' || die "Node is too old; install Node 20 or newer"
# tsc checks the files that ask for it, so every file must ask that is not exempt.
for file in $(git ls-files --cached --others --exclude-standard -- server/web/{src,test}/'*'.js{,x} | grep -vxFf scripts/check/lint-exempt.txt); do
  [[ $(head -n 1 "$file") == '// @ts-check' ]] || die "$file must begin with // @ts-check"
done
cd server/web
if [[ ! node_modules/.package-lock.json -nt package-lock.json ]]; then
  installed=$(npm ci --ignore-scripts --prefer-offline 2>&1) || die "npm ci failed: $installed"
fi
node build.js --check
npm run --silent lint
npm run --silent types
node --test --test-reporter=dot test/*.unit.js

if [[ -z $browser ]]; then
  echo "console-check: all is well; the browser tests run with --browser"
  exit
fi
CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome || true)}
[[ -n $CHROMIUM ]] || die "Chromium is missing; install the package chromium, or set CHROMIUM"
need java "the package default-jre-headless"
need mvn "the package maven"
[[ -n $tandem ]] || tandem=$(quick_binary)
export CHROMIUM CONSOLE_BINARY=$tandem

folder=$(mktemp -d)
keycloak_folder=$(mktemp -d)
keycloak=
stop_demos() {
  for data in "$folder"/*/; do
    [[ ! -d $data ]] || "$tandem" demo --stop --data "$data" >/dev/null || true
  done
}
finish() {
  stop_demos
  [[ -z $keycloak ]] || { kill -- "-$keycloak" && wait "$keycloak"; } || true
  rm -rf "$folder" "$keycloak_folder"
}
trap finish EXIT

# A killed node is detected by its closed connections. A node that is only slow on a busy machine must stay in its cluster.
demo_options=(-E cluster.fault_detection.follower_check.timeout=20s -E cluster.fault_detection.leader_check.timeout=20s)

# lane NUMBER FILE...: runs test files one after the other, against a demo of their own.
lane() {
  local state port=()
  [[ -z ${CONSOLE_PORT:-} ]] || port=(--port $((CONSOLE_PORT + 10 * $1)))
  state=$("$tandem" demo --background --json --no-browser --data "$folder/$1" "${port[@]}" "${demo_options[@]}") || return
  CONSOLE_DEMO=$(node -p 'JSON.parse(process.argv[1]).control' "$state") \
    CONSOLE_URL=$(node -p 'JSON.parse(process.argv[1]).clusters[0].nodes[0].url' "$state") \
    node --test --test-concurrency=1 --test-reporter=spec "${@:2}"
}

# Starts Keycloak in a process group of its own, and waits until it serves at KEYCLOAK_URL.
start_keycloak() {
  local port
  (cd "$keycloak_folder" && mvn --quiet --batch-mode dependency:copy -DoutputDirectory="$keycloak_folder" \
    -Dartifact=org.keycloak:keycloak-quarkus-dist:26.0.7:tar.gz) || die "cannot download Keycloak"
  tar --extract --strip-components=1 --directory "$keycloak_folder" --file "$keycloak_folder"/keycloak-*.tar.gz
  port=$(node -e 'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(String(s.address().port)); s.close(); })')
  JAVA_OPTS_KC_HEAP="-Xms64m -Xmx512m" KC_BOOTSTRAP_ADMIN_USERNAME=admin KC_BOOTSTRAP_ADMIN_PASSWORD=admin \
    setsid "$keycloak_folder/bin/kc.sh" start-dev --http-host=127.0.0.1 --http-port="$port" >"$keycloak_folder/log" 2>&1 &
  keycloak=$!
  export KEYCLOAK_URL=http://127.0.0.1:$port
  for _ in {1..300}; do
    grep -q 'Listening on' "$keycloak_folder/log" && return
    kill -0 "$keycloak" || break
    sleep 1
  done
  die "Keycloak has not started: $(tail "$keycloak_folder/log")"
}

# The tests that kill whole clusters mostly wait, so they run beside the others.
others=()
for file in test/*.browser.js; do
  [[ $file =~ ^test/(failover|secured|protected|single-sign-on)\. ]] || others+=("$file")
done
lane 1 test/failover.browser.js test/secured.browser.js >"$folder/log" 2>&1 &
beside=$!
failed=
lane 0 "${others[@]}" || failed=yes
wait "$beside" || failed=yes
cat "$folder/log"

# The protected demo runs alone, because its leader loses the lead if it is starved for the length of a lease.
stop_demos
demo_options+=(--protected)
lane 2 test/protected.browser.js || failed=yes

# So does single sign-on, whose tokens last only seconds. It starts clusters of its own.
stop_demos
start_keycloak
node --test --test-reporter=spec test/single-sign-on.browser.js || failed=yes
[[ -z $failed ]] || die "browser tests have failed, see above"
echo "console-check: all is well"
