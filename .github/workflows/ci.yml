# The make targets of .ci/run, in parallel jobs, and make test with the newest Go and on macOS.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  go:
    name: make ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        target: [test, lint]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - run: make ${{ matrix.target }}

  newest:
    name: make test with the newest Go
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache-dependency-path: "**/go.sum"
      - run: make test

  macos:
    name: make test on macOS
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - run: make test services

  # These need root, Debian's packages, and Docker with the same files and addresses as the tests.
  suites:
    name: make ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        target: [test-race, test-containers, test-others]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: golang:1.27-bookworm # the plain tag is Debian 13, which lacks packages that some tests need
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
      volumes:
        - /var/lib/docker
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make setup TOOLS=tests
      - uses: actions/setup-node@v6
        with:
          node-version: 20 # Debian 12 has Node 18, which lacks --env-file
      - name: Put that Node into /usr/bin, where the tests look for it
        run: |
          folder=$(dirname "$(command -v node)")
          install "$folder/node" /usr/bin/node
          ln -sf "$folder/npm" "$folder/npx" /usr/bin
      - name: Start Docker
        if: matrix.target == 'test-containers'
        env:
          DOCKER_HOST: unix:///run/inner-docker.sock # the default one is the runner's
        run: |
          echo "DOCKER_HOST=$DOCKER_HOST" >>"$GITHUB_ENV"
          # With cgroup v2, a group that has processes cannot pass its controllers on.
          mkdir /sys/fs/cgroup/init
          xargs -rn1 </sys/fs/cgroup/cgroup.procs >/sys/fs/cgroup/init/cgroup.procs || true
          sed 's/[^ ]*/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
          dockerd --host "$DOCKER_HOST" >/tmp/dockerd.log 2>&1 &
          timeout 60 sh -c 'until docker version; do sleep 1; done'
      - run: make --keep-going ${{ matrix.target }}
