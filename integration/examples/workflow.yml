# Runs these tests on GitHub Actions. Copy it to .github/workflows/, and keep the line of your language.
name: Tests

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        tests:
          - go test ./go
          - python3 -m venv .venv && .venv/bin/pip install pytest requests && .venv/bin/pytest python
          - node --test node/shop.test.mjs
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    defaults:
      run:
        working-directory: integration/examples # the folder of compose.yaml
    steps:
      - uses: actions/checkout@v5
      - run: echo "SIDECAR_USER=$(id -u):$(id -g)" >>"$GITHUB_ENV"
      # GitHub sets CI=true, so the sidecar refuses every call that is not in a cassette.
      - run: ${{ matrix.tests }}
