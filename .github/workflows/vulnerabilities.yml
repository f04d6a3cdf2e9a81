# A vulnerability can become known while nothing changes here, so this runs by the calendar.
name: Vulnerabilities

on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # as in release.yml, because the scan includes Go's standard library
          check-latest: true
      - run: make vulnerabilities
