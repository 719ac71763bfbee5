# Builds the image from the sources. scripts/release/image.sh makes the same image from a binary that is built already.
ARG RUST_IMAGE=rust:1-bookworm
FROM ${RUST_IMAGE} AS build
# `dev` builds faster, and runs much slower.
ARG PROFILE=release
WORKDIR /source
COPY . .
# A new volume gets the mode of its folder, and any --user must be able to write there.
RUN cargo rustc --locked --package tandem-search --bin tandem --profile "$PROFILE" \
      -- -C target-feature=+crt-static -C relocation-model=static \
    && install -D -s target/*/tandem /image/tandem \
    && install -D -m 644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
    && install -d -m 777 /image/data /image/usr/share/opensearch/data \
    && rm -rf target

FROM scratch
COPY --from=build /image /
ENV TANDEM_IMAGE=/ node.run_as=1000:1000
EXPOSE 9200 9300
ENTRYPOINT ["/tandem"]
