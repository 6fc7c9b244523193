# Keeps one issue open while Python packages have newer versions than the locked ones.
# Dependabot can't run scripts/lock, so it watches only the other dependencies.
name: new-versions

on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency: new-versions

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    outputs:
      versions: ${{ steps.list.outputs.versions }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      # gssapi has no wheel, and its build needs these headers even to list its requirements.
      - run: sudo apt-get update && sudo apt-get install -y libkrb5-dev
      - id: list
        run: |
          versions=$(scripts/lock --outdated)
          printf 'versions<<END\n%s\nEND\n' "$versions" >>"$GITHUB_OUTPUT"

  # The only job that may write.  It runs no code from a package registry.
  notify:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      issues: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      TITLE: Python packages have new versions
      ADVICE: >-
        Run `scripts/lock --upgrade`. If a version is beyond its upper bound in `setup.cfg`,
        check the code that is named there, and raise the bound.
      VERSIONS: ${{ needs.list.outputs.versions }}
    steps:
      - run: |
          issue=$(gh issue list --app github-actions --search "\"$TITLE\" in:title" \
            --json number --jq '.[0].number // empty')
          body=$(printf '~~~\n%s\n~~~\n\n%s' "$VERSIONS" "$ADVICE")
          if [ -z "$VERSIONS" ]; then
            [ -z "$issue" ] || gh issue close "$issue"
          elif [ -z "$issue" ]; then
            gh issue create --title "$TITLE" --body "$body"
          elif [ "$(gh issue view "$issue" --json body --jq .body)" != "$body" ]; then
            gh issue edit "$issue" --body "$body"
            gh issue comment "$issue" --body 'The list has changed.' # An edit notifies nobody.
          fi
