#!/usr/bin/env bash
# Builds the container image `tandem:latest` (or $1), which holds only a static binary and an empty data directory.
#
# It is for this machine's architecture, and is made by a container engine's `docker build`.
# $STATIC_TANDEM names a static binary to use instead of building one; $TANDEM_PROFILE another Cargo profile than dist.
# A dynamically linked binary works too: its shared libraries are copied into the image.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib.sh

name=${1:-tandem:latest}
binary=$(static_binary)
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
mkdir -p dist
# A new volume gets the mode of /data, and any --user must be able to write there.
install -d -m 777 "$context/root/data"
install -m 755 "$binary" "$context/root/tandem"
for library in $(ldd "$binary" 2> /dev/null | grep -o '/[^ ]*'); do install -D "$library" "$context/root$library"; done
cp "$context/root/tandem" dist/tandem
cat > "$context/Dockerfile" <<'DOCKERFILE'
FROM scratch
COPY root /
ENV path.data=/data node.run_as=1000:1000
EXPOSE 9200 9300
ENTRYPOINT ["/tandem"]
DOCKERFILE
docker build --tag "$name" "$context"
echo "$name: $(stat -c %s dist/tandem) bytes"
