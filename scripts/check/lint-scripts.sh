#!/usr/bin/env bash
# Lints the Python files with ruff and mypy, and the shell files with shellcheck, except those in scripts/check/lint-exempt.txt.
#
# The first run installs ruff and mypy into the target folder.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=/dev/null
source scripts/lib/lib.sh

tools=(ruff==0.17.8 mypy==2.5.0)
venv=${CARGO_TARGET_DIR:-target}/lint-venv

# files PATTERN: prints the files to lint, also those that are not committed yet.
files() {
  git ls-files --cached --others --exclude-standard -- "$1" | grep -vxFf scripts/check/lint-exempt.txt
}

need shellcheck "the package shellcheck"
need python3 "the package python3"
git rev-parse --git-dir > /dev/null || die "the files are listed with git, so this must be a git checkout"
# A virtual environment works only where it was made.
wanted="${tools[*]} $(realpath -m "$venv")"
if [[ ! -f $venv/installed || $(< "$venv/installed") != "$wanted" ]]; then
  python3 -m venv --clear "$venv" || die "python3 cannot make a virtual environment; on Debian, install the package python3-venv"
  "$venv/bin/pip" install --quiet --disable-pip-version-check "${tools[@]}" || die "pip cannot install ${tools[*]}"
  echo "$wanted" > "$venv/installed"
fi

mapfile -t python < <(files '*.py')
mapfile -t shell < <(files '*.sh')
"$venv/bin/ruff" check --no-cache --quiet "${python[@]}"
"$venv/bin/mypy" --strict --no-error-summary "${python[@]}"
shellcheck --external-sources .ci/{run,setup,nightly-matrix} "${shell[@]}"
