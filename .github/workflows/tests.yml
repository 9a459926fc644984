# Runs each group of scripts/test.sh in its own job. This workflow passes actionlint, but has not been run on GitHub.
name: tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  lint:
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: rustup component add clippy rustfmt
      - run: scripts/generate-manual.py --check
      - run: cargo fmt --all --check
      - run: cargo clippy --workspace --all-targets --locked -- -D warnings
      - run: cargo doc --workspace --no-deps --locked
        env:
          RUSTDOCFLAGS: -D warnings

  test:
    runs-on: ubuntu-24.04
    # The tests install Debian's packages, and need root for namespaces, cgroups and loop devices.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
      # New loop devices appear only in the host's /dev, and disk limits do not work on an overlay file system.
      volumes:
        - /dev:/dev
        - /tmp:/tmp
        - /var/lib/depbench
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        group: [lengthy, measured, ssh, kernel, servers, clusters, exhaustive, simulations, quick]
    env:
      # A test may be skipped only for a reason in scripts/test/kernel-gaps.txt.
      DEPBENCH_TEST_ALL: "1"
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The tests of Compose files use the runner's engine, and need a client for it.
      - run: apt-get update && apt-get install -y --no-install-recommends docker.io
        if: matrix.group == 'clusters'
      - run: .ci/prepare-runner
      - run: scripts/test.sh ${{ matrix.group }}
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: junit-${{ matrix.group }}
          path: target/nextest/*/junit.xml
