#!/usr/bin/env bash
# Builds the container image `tandem:latest` (or $1), which holds a static binary, this machine's CA bundle and empty data folders.
#
# It also holds the dictionaries that scripts/release/dictionaries.sh has put into dist/dictionaries.
# It is for this machine's architecture, and is made by a container engine's `docker build`.
# $STATIC_TANDEM names a static binary to use instead of building one.
# $CA_BUNDLE names the authorities to trust instead of this machine's.
# A dynamically linked binary works too: its shared libraries are copied into the image.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

name=${1:-tandem:latest}
bundle=${CA_BUNDLE:-}
for usual in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem; do
  [[ -n $bundle || ! -s $usual ]] || bundle=$usual
done
[[ -s $bundle ]] || die "there is no CA bundle: install ca-certificates, or set CA_BUNDLE"
binary=$(static_binary)
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
mkdir -p dist
# A new volume gets the mode of its folder, and any --user must be able to write there.
install -d -m 777 "$context/root/data" "$context/root/usr/share/opensearch/data"
install -D -m 644 "$bundle" "$context/root/etc/ssl/certs/ca-certificates.crt"
install -m 755 "$binary" "$context/root/tandem"
copy_dictionaries "$context/root/usr"
for library in $(ldd "$binary" 2> /dev/null | grep -o '/[^ ]*'); do install -D "$library" "$context/root$library"; done
cp "$context/root/tandem" dist/tandem
cat > "$context/Dockerfile" <<'DOCKERFILE'
FROM scratch
COPY root /
ENV TANDEM_IMAGE=/ node.run_as=1000:1000
EXPOSE 9200 9300
ENTRYPOINT ["/tandem"]
DOCKERFILE
docker build --tag "$name" "$context"
echo "$name"
