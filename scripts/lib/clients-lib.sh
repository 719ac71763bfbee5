# shellcheck shell=bash
# Installs the official clients once, into target/clients, and sets $home to that folder. Sourced with $root set; exits with 2 on failure.

py_packages=("opensearch-py[async]==3.2.0" opensearch-dsl==2.1.0 django-opensearch-dsl==0.8.0 "django>=5.2,<5.3")
js_packages=(@opensearch-project/opensearch@3.9.0 elasticdump@6.125.1)
home=${root:?}/target/clients
export CLIENTS_HOME=$home/js

install_clients() {
  local wanted="${py_packages[*]} ${js_packages[*]}"
  [[ -e $home/installed && $(<"$home/installed") == "$wanted" ]] && return
  python3 -m venv "$home/py" &&
    "$home/py/bin/pip" install --quiet --disable-pip-version-check "${py_packages[@]}" &&
    npm install --prefix "$home/js" --no-audit --no-fund --silent "${js_packages[@]}" &&
    echo "$wanted" >"$home/installed"
}
mkdir -p "$home/js"
install_clients || { echo "the clients could not be installed" >&2; exit 2; }
