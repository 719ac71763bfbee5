name: Nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: .ci/nightly-matrix >> "$GITHUB_OUTPUT"
  check:
    needs: list
    runs-on: ${{ vars.RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    container:
      image: rust:1.95-bookworm
      # The tests create network namespaces, loop devices and cgroups, and start a container engine.
      options: --privileged --init --cgroupns=host
      volumes: [/var/lib/docker]
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          workflow: nightly
      - run: scripts/nightly.sh "$STEP"
        env:
          STEP: ${{ matrix.step }}
