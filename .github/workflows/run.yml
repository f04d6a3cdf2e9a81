# Runs .ci/run for the other workflows. It needs root, Debian's packages, and Docker with the same files and
# addresses as the tests.
name: Run

on:
  workflow_call:
    inputs:
      all:
        description: Run every suite, and not only the gate
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  run:
    name: .ci/run
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.all && 180 || 60 }}
    container:
      image: golang:1.27-bookworm # the plain tag is Debian 13, which lacks packages that some tests need
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
      volumes:
        - /var/lib/docker
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make setup TOOLS=${{ inputs.all && 'tests' || 'gate' }}
      - uses: actions/setup-node@v6
        if: inputs.all
        with:
          node-version: 20 # Debian 12 has Node 18, which lacks --env-file
      - name: Put that Node into /usr/bin, where the tests look for it
        if: inputs.all
        run: |
          folder=$(dirname "$(command -v node)")
          install "$folder/node" /usr/bin/node
          ln -sf "$folder/npm" "$folder/npx" /usr/bin
      - name: Start Docker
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
      - run: .ci/run ${{ inputs.all && 'all' || '' }}
