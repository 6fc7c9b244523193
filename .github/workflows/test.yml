# Tests each pull request, and each push to main.  The release workflow has it run all tests.
name: test

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      parts:
        description: A JSON list with the arguments of .ci/run for each job.
        type: string
        required: true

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
        part: ${{ fromJSON(inputs.parts || '[""]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Tests need root on Debian 12, and make network namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    env:
      CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
    steps:
      # The upgrade test takes the previous release from the history.
      - uses: actions/checkout@v5
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: ./.github/actions/test
        with:
          part: ${{ matrix.part }}
