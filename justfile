set positional-arguments

# List the tasks
default:
    @just --list --unsorted

# Build Tandem and start the demo
demo *options:
    cargo run -- demo "$@"

# Run the first test tier, which needs only Rust and a C compiler
test *arguments:
    cargo test "$@"

# Run the cluster tests whose names contain FILTER, whatever their tier
cluster-test filter:
    cargo test --test it -- --include-ignored "$1"

# Run the CI tier (needs root)
ci:
    scripts/check.sh

# Run the nightly tier or some of its steps; --list names them
nightly *steps:
    scripts/nightly.sh "$@"

# Name the tools that the CI tier needs and this machine lacks
requirements *options:
    scripts/check/requirements.sh "$@"

# Format the Rust code
fmt:
    cargo fmt --all

# Lint the Rust code, the scripts and the console
lint:
    cargo fmt --all --check
    scripts/check/lint-tiers.sh
    scripts/check/lint-scripts.sh
    scripts/check/console-check.sh
    scripts/check/lint-rust.sh

# Rebuild the console's committed bundle
console:
    cd server/web && npm ci --ignore-scripts && npm run build

# Regenerate the settings and API reference
reference:
    TANDEM_WRITE_DOCS=1 cargo test --test it reference::

# Measure speed and memory
bench *options:
    scripts/bench/bench.sh "$@"

# Build the container image
image *options:
    scripts/release/image.sh "$@"

# Build packages, licence notices, an SBOM and checksums in dist/release
release tag *targets:
    scripts/release/release.sh "$@"
