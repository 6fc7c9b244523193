# For Python packages, see workflows/new-versions.yml.
version: 2
updates:
  # The fuzzers depend on the core, so both lock files change in one pull request.
  - package-ecosystem: cargo
    directories: [/native, /native/fuzz]
    schedule: {interval: weekly}
    commit-message: {prefix: native}
    groups:
      crates: {patterns: ["*"]}

  - package-ecosystem: npm
    directory: /web
    schedule: {interval: weekly}
    commit-message: {prefix: web}
    groups:
      packages: {update-types: [minor, patch]}

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/test]
    schedule: {interval: monthly}
    commit-message: {prefix: ci}
    groups:
      actions: {patterns: ["*"]}
