# shellcheck shell=bash
# Gives a script Debian's programs without installing them, which would start servers. Sourced after lib.sh.

# rsyslog and syslog-ng, with the libraries that a minimal Debian 12 lacks. As installed packages they would conflict.
# shellcheck disable=SC2034 # For the scripts that source this one.
debian_shippers=(rsyslog rsyslog-elasticsearch libestr0 libfastjson4 liblognorm5 syslog-ng-core syslog-ng-mod-http syslog-ng-scl libivykis0
  libjson-c5 libnet1 libwrap0 libpcre3 libglib2.0-0)

# unpack_debian FOLDER PACKAGE...: unpacks the packages into FOLDER/root, unless they are there.
unpack_debian() {
  local folder=$1 package
  [[ $(cat "$folder/unpacked" 2> /dev/null) != "${*:2}" ]] || return 0
  rm -rf "${folder:?}"/{debs,root}
  mkdir -p "$folder"/{debs,root}
  (cd "$folder/debs" && apt-get download -qq "${@:2}") || die "the Debian packages could not be fetched; run apt-get update first"
  for package in "$folder"/debs/*.deb; do dpkg-deb --extract "$package" "$folder/root"; done
  echo "${*:2}" > "$folder/unpacked"
}
