# Tests each pull request, and each push to main.  The release workflow calls it too.
name: test

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        part: [quick, rest 1/3, rest 2/3, rest 3/3, others, oldest]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Tests need root on Debian 12, and make network namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      # The upgrade test takes the previous release from the history.
      - uses: actions/checkout@v5
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: ./.github/actions/test
        with:
          part: ${{ matrix.part }}
