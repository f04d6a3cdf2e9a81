# The Go command runs every Go tool at a pinned version. Only `make setup` installs other tools.

GOLANGCI_LINT = go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
PACKAGES      = ./...
FUZZTIME     ?= 60s
TOOLS         = tests bench

# Servers and network tools are in sbin, which an ordinary user's PATH may lack.
export PATH := $(PATH):/usr/local/sbin:/usr/sbin:/sbin

# -count=1, because the test cache does not see changes of a program that a test builds.
TEST = CGO_ENABLED=0 go test -count=1
RACE = CGO_ENABLED=1 go test -count=1 -race
# Tests that need more than Go, or a machine to themselves, have the build tag integration.
SUITE = $(TEST) -tags integration
# Most tests wait for sockets and timers, so more of them run at once than there are cores.
PARALLEL = -p 6 -parallel 8
# The slowest packages start first.
FIRST = $(if $(filter ./...,$(PACKAGES)),./sidecar/proxy ./sidecar/app ./scripting ./sidecar/rollout)

SUITES = race portable alloc network scripts systemd tools kubernetes attach dashboard examples http2 chart doctor outbound release prometheus compose backends wire

.PHONY: build help install dist module demo setup test test-unit test-all $(SUITES) cluster forward-auth base-image faults fuzz lint soak scale balance bench spread services-cost fmt

build: ## the command, as ./outrider
	CGO_ENABLED=0 go build -trimpath -o outrider ./sidecar

help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "%-14s %s\n", $$1, $$2 }' Makefile

install: build ## the program with its manual, shell completion and systemd units; PREFIX, DESTDIR
	PREFIX="$(PREFIX)" DESTDIR="$(DESTDIR)" integration/release/install.sh ./outrider

dist: ## archives, packages, module lists and checksums in dist/; VERSION, PLATFORMS
	integration/release/dist.sh

module: ## set the module path to the place of publication: MODULE=example.org/team/outrider
	@go run ./integration/tools/module "$(MODULE)"

demo: ## backends, sidecars and a script to edit, in one process
	go run ./sidecar demo

setup: ## install the tools of test-all and bench from Debian's packages, as root; TOOLS=tests, bench or cluster
	@integration/setup.sh $(TOOLS)

test: ## the tests that need only Go, as any user; PACKAGES
	$(TEST) $(PARALLEL) $(FIRST) $(PACKAGES)
	@echo "make test-all (as root, after make setup) adds: $(SUITES)"

test-unit: test ## another name for test

test-all: ## every suite, and the tests of make test with the race detector; as root
	@integration/needs.sh root tests dockerd
	$(MAKE) -j1 --keep-going $(SUITES)

race: ## the tests of make test, with the race detector; PACKAGES
	@integration/needs.sh cc
	$(RACE) -timeout 20m -p 3 -parallel 4 $(FIRST) $(PACKAGES)
	$(RACE) ./sidecar/proxy -transport poller
	$(RACE) ./sidecar/proxy -transport tls

portable: ## the proxy with the network code that macOS gets
	$(TEST) $(PARALLEL) -tags portable ./sidecar/proxy ./sidecar/stream ./sidecar/http2 ./sidecar/health

network: ## backends on ::1, and connections that lose all packets; as root
	@integration/needs.sh root cc
	$(RACE) -tags integration -run 'OverIPv6|DeadConnection' ./sidecar/app ./sidecar/cli/doctor ./sidecar/health ./sidecar/proxy

scripts: ## the types and helpers for script authors, in Node; harmful scripts
	@integration/needs.sh node tsc
	$(SUITE) ./integration/test/scripts

systemd: ## the unit files, with systemd-analyze
	@integration/needs.sh systemd-analyze
	$(SUITE) ./integration/test/systemd

tools: ## the programs behind make bench and make dist
	@integration/needs.sh cc git taskset
	$(SUITE) ./integration/measure/bench ./integration/release/build

kubernetes: ## the manifests against the API's types and the program; a separate module
	cd integration/test/kubernetes && $(TEST) ./...

# Not in SUITES, because it builds Kubernetes. Only the command line sets these, never the environment.
CONTEXT =
LOAD    =
RUN     =
FLAGS   =
cluster: ## the manifests on a real Kubernetes under load; as root, or with CONTEXT and LOAD; RUN, FLAGS
	@integration/needs.sh $(if $(CONTEXT),kubectl,root cluster)
	cd integration/test/cluster && $(TEST) -v -timeout 90m -run '$(RUN)' -context '$(CONTEXT)' -load '$(LOAD)' $(FLAGS)

attach: ## the output of init --compose, read by compose; a separate module
	@integration/needs.sh compose
	cd integration/test/attach && $(TEST) ./...

dashboard: ## the dashboard in a real browser, with screenshots; a separate module
	@integration/needs.sh chromium
	cd integration/test/dashboard && $(TEST) ./...

examples: ## the example scripts between real clients and servers; as root; a separate module
	@integration/needs.sh root ip unshare
	cd integration/test/examples && $(TEST) -skip OAuth2Proxy ./...

# Not in SUITES, because it builds oauth2-proxy.
forward-auth: ## the example of forward authentication with oauth2-proxy; as root
	@integration/needs.sh root ip unshare
	cd integration/test/examples && CGO_ENABLED=0 go build -o /dev/null tool && $(TEST) -run OAuth2Proxy ./...

http2: ## the program against h2spec; a separate module
	cd integration/test/http2 && $(TEST) ./...

chart: ## the charts of the benchmarks; a separate module
	cd integration/measure/chart/plot && $(TEST) ./...

doctor: ## the program in network namespaces and behind mounts; as root
	@integration/needs.sh root ip unshare
	$(SUITE) ./integration/test/doctor

outbound: ## real clients under run --, recorded and played in a network namespace; as root
	@integration/needs.sh root boto3 curl git ip requests unshare
	$(SUITE) ./integration/test/outbound

release: ## every way to install: packages on a copy of this Debian system, go install; as root
	@integration/needs.sh root curl git ip rpm unshare
	$(SUITE) -timeout 20m ./integration/release ./integration/tools/module

prometheus: ## alert rules and metrics, with promtool
	@integration/needs.sh promtool
	$(SUITE) ./integration/test/prometheus

# Built before the tests, whose time limit does not include it. If it fails, they say why.
base-image: ## the image with Go from which make compose builds
	@integration/needs.sh docker dockerd compose ip iptables nginx node python3 redis-server
	@test -n "$$GO_IMAGE" || integration/image.sh >/dev/null 2>&1 || true

compose: base-image ## docker-compose.yml, with injected faults in real containers
	$(SUITE) -v -timeout 20m ./integration/test/compose

faults: base-image ## the same on a quiet machine: check reaction times, and write docs/faults.md
	FAULTS_REPORT=1 $(SUITE) -v -timeout 25m ./integration/test/compose

backends: ## real servers as backends
	@integration/needs.sh apache2 nginx node postgresql python3 redis-server
	$(SUITE) ./integration/test/backends

wire: ## the program under attack; run nothing else meanwhile
	@integration/needs.sh docker dockerd slowhttptest
	$(SUITE) -timeout 10m ./integration/test/wire

alloc: ## allocations per request, and growth of the work with its size, without the race detector, which adds some
	$(TEST) -run 'Allocat|Visits|WorkFor' ./sidecar/app ./sidecar/proxy ./sidecar/health
	$(SUITE) ./integration/measure/scale

fuzz: ## each fuzz target for FUZZTIME
	@set -e; for package in $$(go list $(PACKAGES)); do \
		for target in $$(go test -list '^Fuzz' $$package | grep '^Fuzz' || true); do \
			echo "== $$package $$target"; \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) $$package; \
		done; \
	done

lint: ## go vet for each platform, and the linters
	go run ./integration/tools/comments
	go vet -tags integration $(PACKAGES)
	GOOS=darwin go vet $(PACKAGES)
	GOOS=darwin go build -o /dev/null ./sidecar
	GOARCH=arm64 go vet $(PACKAGES)
	GOARCH=arm64 go build -o /dev/null ./sidecar
	$(GOLANGCI_LINT) run --timeout 10m $(PACKAGES)
	@set -e; for module in test/kubernetes test/cluster test/attach test/dashboard test/examples test/http2 measure/chart/plot; do (cd integration/$$module && go vet ./... && $(GOLANGCI_LINT) run --timeout 10m ./...); done

soak: ## all features under load, then in random combinations; ten minutes each, with the race detector
	go run ./integration/measure/soak -for 10m
	$(RACE) -timeout 20m ./integration/test/combined -for 10m

scale: ## CPU time and memory at 1, 10 and 100 times the usual size
	go run ./integration/measure/scale

spread: ## how fast sidecars stop using a dead backend, and the cost of gossip
	go run ./integration/measure/spread -into docs/measurements.md

services-cost: ## 50 sidecars with services: their cost at rest, and how soon they use a new replica
	go run ./integration/measure/services

balance: ## latencies with one slow backend, for each balancing policy
	go run ./integration/measure/balance -into docs/measurements.md

bench: ## against nginx, HAProxy, Caddy, a net/http proxy and a bare relay
	@integration/needs.sh bench
	go run ./integration/measure/bench

fmt: ## format the Go files
	gofmt -w $$(git ls-files '*.go')
