#!/usr/bin/env bash
# Runs other people's programs against a secured pair. Their configurations are taken from the manual.
#
#   scripts/check/programs.sh CHECK BINARY
#
#   failovers          HAProxy, nginx, rsyslog and syslog-ng through kills, silent regions, switchovers and a rebuilt region
#   manual-failovers   the same programs without a witness, where the check does what the runbook says
#   alerts             Prometheus and Alertmanager with the shipped rules, through the loss of each region
#   frameworks         LangChain, LlamaIndex and Haystack at both addresses
#
# MANUAL names another folder than docs/guide, to try a changed configuration. Needs root and Debian 12. The programs are downloaded
# once, into target/programs; nothing is installed on the machine.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/debian-lib.sh
[[ $# -eq 2 ]] || usage scripts/check/programs.sh
binary=$(callers_program "$2")
manual=$(callers_path "${MANUAL:-$PWD/docs/guide}")
need_networks "the check"

frameworks=(langchain-community==0.4.2 langchain-core==1.9.8 llama-index-core==0.14.26 llama-index-vector-stores-opensearch==1.3.0
  haystack-ai==3.6.0 opensearch-haystack==9.0.0 "opensearch-py[async]==3.2.0")
home=$PWD/target/programs/${1#manual-}
case $1 in
  failovers | manual-failovers)
    need openssl "the package openssl"
    unpack_debian "$home" "${debian_shippers[@]}" nginx haproxy liblua5.3-0 libopentracing1 libopentracing-c-wrapper0
    ;;
  alerts) unpack_debian "$home" prometheus prometheus-alertmanager ;;
  frameworks)
    # A virtual environment works only where it was made.
    wanted="${frameworks[*]} $home"
    if [[ $(cat "$home/installed" 2> /dev/null) != "$wanted" ]]; then
      python3 -m venv --clear "$home"
      "$home/bin/pip" install --quiet --disable-pip-version-check --no-compile "${frameworks[@]}" || die "pip cannot install the frameworks"
      echo "$wanted" > "$home/installed"
    fi
    ;;
  *) usage scripts/check/programs.sh ;;
esac

folder=$(mktemp -d -t "tandem-$1-XXXXXX")
# The programs reach no other host, and the kernel removes all processes, mounts and networks with the check.
PYTHONPATH=$PWD/scripts:$PWD/scripts/check:$PWD/scripts/bench setpriv --pdeathsig KILL \
  unshare --net --mount --pid --fork --kill-child --mount-proc python3 -B -u -m programs "$1" "$binary" "$home" "$manual" "$folder" ||
  die "the logs are in $folder"
rm -rf "$folder"
