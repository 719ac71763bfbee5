#!/usr/bin/env bash
# Signs in against a real OpenLDAP server, which it starts on loopback: plain, with TLS and with StartTLS, with nested groups and with
# more groups than its default limits let an ordinary account read.
#
#   scripts/check/ldap-check.sh BINARY
#
# Needs Debian's package slapd, openssl and Python 3. Prints one line per check; exit status 1 when one fails.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
source "$root/scripts/lib/lib.sh"
[[ $# -eq 1 ]] || usage "${BASH_SOURCE[0]}"
binary=$1
PATH=$PATH:/usr/sbin
command -v slapd >/dev/null || die "slapd is not installed"
source "$root/scripts/lib/secured-lib.sh"
start_node ldap plugins.security.disabled=false
python3 -B "$root/scripts/check/ldap_check.py" "$url" "$scratch/ldap/tls/ca.pem" "$scratch"
if grep -q marker- "$scratch/ldap.log"; then die "a password is in the log"; fi
