# Tests a tag, builds its files, and attaches them to a draft release. See integration/release/README.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: write

jobs:
  tests:
    uses: ./.github/workflows/run.yml
    with:
      all: true

  files:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # with the latest security fixes, unlike the version in go.mod
          check-latest: true
          cache: false
      - name: Build the files
        run: |
          version=$(integration/release/version.sh "$GITHUB_REF_NAME")
          make dist VERSION="$version"
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --generate-notes --prerelease=${{ contains(github.ref_name, '-') }}
