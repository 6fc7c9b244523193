# Tests a tagged commit, builds its packages and publishes them.  See docs/development/releasing.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  check-tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: scripts/publish --check "$GITHUB_REF_NAME"

  test:
    needs: check-tag
    uses: ./.github/workflows/test.yml
    with:
      parts: '["quick", "rest 1/3", "rest 2/3", "rest 3/3", "others"]'

  # A run of its own, because measuring slows down the tests that wait for real timers.
  coverage:
    needs: check-tag
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Tests need root on Debian 12, and make network namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: ./.github/actions/test
        with: {part: coverage}
      - run: |
          mkdir -p dist
          tar -czf "dist/dns-node-${GITHUB_REF_NAME#v}-coverage.tar.gz" -C .venv htmlcov
      - uses: actions/upload-artifact@v6
        with: {name: coverage, path: dist/*-coverage.tar.gz, if-no-files-found: error}

  build:
    needs: check-tag
    strategy:
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    # Debian 12 has the oldest C library that the packages support.  Buildah makes mounts, and can't
    # keep its layers on the overlay file system of the container.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
      volumes: [/var/lib/containers]
    env:
      BUILDAH_ISOLATION: chroot
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: git config --system --add safe.directory "$PWD"
      - run: apt-get update && apt-get install -y buildah libkrb5-dev mmdebstrap python3-venv
      - run: scripts/install-python
      - run: scripts/release --only ${{ matrix.architecture }}
      # Both jobs make these two.  scripts/publish writes the checksums of all files.
      - if: matrix.architecture != 'amd64'
        run: rm dist/dns_node-*.tar.gz dist/SHA256SUMS
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.architecture }}
          path: dist/
          if-no-files-found: error

  # The only job that may write.  It runs no code from a package registry.
  publish:
    needs: [test, coverage, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {path: dist, merge-multiple: true}
      - run: echo "$GH_TOKEN" | buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io
      - run: scripts/publish "$GITHUB_REF_NAME" "ghcr.io/$GH_REPO"
