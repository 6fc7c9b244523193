name: test
description: Runs .ci/run, as root in a privileged container with Debian 12 and Rust.

inputs:
  part:
    description: The arguments of .ci/run.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with: {node-version: 26, package-manager-cache: false}
    # For Kubernetes and Python.
    - uses: mamba-org/setup-micromamba@v3
      with: {init-shell: none, generate-run-shell: false, post-cleanup: none}
    - shell: bash
      env:
        PART: ${{ inputs.part }}
      run: |
        git config --system --add safe.directory "$PWD"
        rustup component add clippy rustfmt
        micromamba create -qy -c conda-forge -p /opt/python "python=$(cat .python-version)"
        PATH=/opt/python/bin:$PATH
        read -ra arguments <<<"$PART"
        .ci/run "${arguments[@]}"
