# Runs the soak tests once a week.  They take hours, so they run in parts.
name: soak

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency: soak-${{ github.ref }}

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        part: [1/6, 2/6, 3/6, 4/6, 5/6, 6/6]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # Tests need root on Debian 12, and make network namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
      volumes: [/var/lib/images] # Layers can't be kept on the container's overlay file system.
    env:
      TEST_IMAGE_FOLDER: /var/lib/images
    steps:
      # Some tests run earlier releases, which they take from the history.
      - uses: actions/checkout@v5
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: ./.github/actions/test
        with:
          part: soak ${{ matrix.part }}

  # The tests of the image once more, with Docker in place of Buildah and systemd-nspawn.
  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false, fetch-depth: 0}
      - run: sudo apt-get update && sudo apt-get install -y bind9-dnsutils dnsmasq-base libkrb5-dev nftables
      - run: scripts/install-python
      - run: sudo git config --system --add safe.directory '*'
      - run: sudo -E env "HOME=$HOME" "PATH=$PATH" scripts/test tests/image
        env:
          TEST_IMAGE_ENGINE: docker
