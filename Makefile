# Honeyant: make help lists the targets. Start with test, test-root and test-all.
SHELL := /bin/bash
GO ?= go
export CGO_ENABLED ?= 0
export GOFLAGS ?= -buildvcs=false -trimpath
# The tag of a release, such as v0.2.0, without its letter; else the last release and what came since.
VERSION ?= $(or $(patsubst v%,%,$(shell git describe --tags --exact-match --match 'v[0-9]*' --dirty=.dirty 2>/dev/null)),$\
  $(shell sed -n 's/^## \([0-9.]*\) .*/\1/p' CHANGELOG.md | head -n 1)+$(shell git rev-list --count HEAD 2>/dev/null || echo 0).$(shell git describe --always --exclude '*' --dirty=.dirty 2>/dev/null || echo unknown))
COMMIT ?= $(shell git rev-parse HEAD 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X github.com/honeyant/honeyant/internal/version.linked=$(VERSION) -X github.com/honeyant/honeyant/internal/version.commit=$(COMMIT)
PREFIX ?= /usr/local
# One package after another where tests share the machine's disk and clock.
TEST ?= $(GO) test

.DEFAULT_GOAL := help
.PHONY: buckets buckets-speed help build test race race-core crash cluster promises mix upgrade stored fuse kills entries posix kernels nfs programs webdav gateway gateway-tools gateway-soak systemd fuzz bench bench-check bench-colony bench-sharing bench-peers docs browser lint demo release release-check install uninstall ci clean

help: ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 12

build: bin/honeyant bin/honeyant-gateway ## both programs in bin/, static

# The compiler knows what has changed: always ask it.
.PHONY: bin/honeyant bin/honeyant-gateway
bin/honeyant bin/honeyant-gateway:
	@echo "Building $@ (the first time downloads modules and takes some minutes)" >&2
	@$(GO) build -ldflags '$(LDFLAGS)' -o $@ ./cmd/$(@F)

# Quick to compile rather than to run: no inlining, no debug information, fewer dependencies.
.PHONY: bin/honeyant-demo
bin/honeyant-demo:
	@echo "Building $@ (the first time downloads modules and takes a minute or two)" >&2
	@GOGC=200 $(GO) build -tags demo -gcflags 'all=-l -dwarf=false -c=1' -ldflags '$(LDFLAGS)' -o $@ ./cmd/honeyant

demo: bin/honeyant-demo ## a colony of three on this machine: copy files in, kill nodes, prove that nothing is lost
	bin/honeyant-demo demo

PACKAGES ?= ./...
# Of one package: the slowest takes a minute of processor time, which may be half an hour on a machine that has other work.
PATIENCE ?= 45m
test: ## unit tests and simulated colonies: after every change
	$(TEST) -short -timeout $(PATIENCE) $(TESTFLAGS) $(PACKAGES)

.PHONY: mounts test-root test-all test-long pjdfstest lint-scripts
test-root: ## real mounts, kills, upgrades, Linux 6.1 and the tour of faults: before a merge (needs root, /dev/fuse and the packages in .ci/run)
	$(MAKE) test PACKAGES=./frontend/fuse
	$(MAKE) mounts posix upgrade
	$(MAKE) nat
	$(MAKE) docker
	$(MAKE) kills KILLS=3
	$(MAKE) kernels KERNELS=6.1 SUITES='100 mmap xattr/file'
	$(MAKE) nfs NFS='-test.short -test.skip Speed'
	$(MAKE) tour

test-all: ## everything, at length: before a release (takes hours; needs what each target needs)
	$(MAKE) lint lint-scripts xterm-check test race test-root test-long fuse promises kills kernels nfs programs pjdfstest
	$(MAKE) model safeguards years bench-scale
	$(MAKE) torture-kernel failover refill systemd mixed recipes compose databases gateway webdav doors browser release-check
	$(MAKE) inotify-kernel csi-sanity kubernetes
	$(MAKE) torture DURATION=2h

test-long: build ## the tests that make test leaves out or shortens
	$(TEST) -count=1 -p 1 -timeout 2h $(TESTFLAGS) $(PACKAGES)

race: ## the same under the race detector (needs a C compiler)
	CGO_ENABLED=1 $(TEST) -race -short -timeout $(PATIENCE) $(TESTFLAGS) $(PACKAGES)

# These take minutes under the race detector. `make test` and `make race` run them.
BULK_TESTS := ^Test(Suite|LargeDirectory|ManyFiles|SmallFiles|Walk|SlowLinks|ClosedBytes|LeasesAreHeld|$\
  LocksHoldNo|WhatIsSynced|AttrsAreKept|RenameReplaces|AcceptedWrites|LetGoOf|NumbersDoNot|ChangesSurvive|$\
  UnknownReplicas|RepairUsesTheWhole|DefragCrash|RepackCrash)

# The packages whose goroutines share state, for CI.
race-core: PACKAGES = ./frontend/... ./rpc/... ./internal/... ./meta ./meta/remote ./cluster ./replica ./consensus ./node/... ./volume ./maintenance ./chunk ./gateway/ledger ./gateway/serve ./gateway/origin ./gateway/life
race-core:
	CGO_ENABLED=1 $(TEST) -race -short -skip '$(BULK_TESTS)' -timeout $(PATIENCE) $(TESTFLAGS) $(PACKAGES)

crash: ## power cuts: drop what was not synced, reopen, check; many seeds
	$(TEST) -run 'Crash|Power|Recover' ./...

cluster: build ## real processes in network namespaces: kill, partition, full disk, restart (needs root)
	$(TEST) -count=1 -timeout 45m ./clustertest/... ./test/namespaces/...

COLONIES ?= 100
promises: ## random colonies that lose as many machines as status says they may: COLONIES of them
	$(TEST) -count=1 -v -timeout 2h -run Promises ./clustertest/promises -rapid.checks=$(COLONIES)

YEARS ?= 10
.PHONY: years
years: ## a small business for YEARS simulated years: space, metadata, memory, starts and idle hours must stay flat
	$(TEST) -count=1 -v -timeout 2h ./clustertest/internal/years -years=$(YEARS)

STEPS ?= 1000
mix: ## random copies, links, policies, restores and snapshots against a model: ten colonies, STEPS each
	HONEYANT_STEPS=$(STEPS) $(TEST) -count=10 -v -timeout 2h -run FeaturesMixed ./clustertest

upgrade: ## colonies of each release are upgraded under load, go back, and are upgraded again (needs root, /dev/fuse and the repository's history)
	$(TEST) -count=1 -v -timeout 15m -run 'RollingUpgrade|OldProgram|^TestStoredFeatures' ./test/upgrade

.PHONY: refill
refill: ## a machine loses its store or metadata in the middle of an upgrade (needs the repository's history)
	$(TEST) -count=1 -v -timeout 30m -run RefillAmongVersions ./test/upgrade

stored: ## store a directory with a released program, for the tests of all later ones: STORED=LEVEL=COMMIT
	HONEYANT_STORED=$(STORED) $(TEST) -count=1 -v -timeout 15m -run MakeStored ./test/upgrade

mounts: build ## the tests on real mounts that make test leaves out (needs root and /dev/fuse)
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./frontend/fuse/uring ./test/fuseceiling ./test/locks ./test/restore ./test/failover ./internal/testcolony
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./internal/csi
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run Mount -skip MountsOutliveKills ./node
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./test/inotify
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run Mounts ./gateway/s3
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run OnAMount ./gateway

fuse: mounts ## the same, and the FUSE front end at length over both transports
	$(TEST) -count=1 -timeout 15m ./frontend/fuse
	HONEYANT_INOTIFY_LONG=yes HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./test/inotify
	test ! -e /sys/module/fuse/parameters/enable_uring || HONEYANT_FUSE_TRANSPORT=uring $(TEST) -count=1 -timeout 15m ./frontend/fuse

KILLS ?= 100
kills: bin/honeyant ## kill the daemon KILLS times per transport under PostgreSQL, an editor and a long copy (needs root, /dev/fuse; apt-get install postgresql)
	HONEYANT_BIN=$(abspath bin/honeyant) HONEYANT_KILLS=$(KILLS) HONEYANT_POSTGRES=yes $(TEST) -count=1 -v -timeout 1h -run MountsOutliveKills ./node

.PHONY: nat
nat: bin/honeyant ## a colony with two machines behind routers that masquerade (needs root, /dev/fuse; apt-get install nftables)
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 10m -run BehindNAT ./test/namespaces

.PHONY: model
model: ## check the protocol of owners in all its states, and with each safeguard taken out (apt-get install spin gcc)
	test/model/check.sh

ENTRIES ?= 100000
entries: build ## a directory of ENTRIES names in a colony of three, listed while it changes (needs root)
	HONEYANT_ENTRIES=$(ENTRIES) $(TEST) -count=1 -v -timeout 2h -run ManyEntries ./test/namespaces

posix: build ## the POSIX suite and random I/O on the mounts of a three-node colony (needs root and /dev/fuse)
	test/on-colony.sh sh -c 'mkdir $$COLONY/m1/p $$COLONY/m1/x && \
	  HONEYANT_POSIX_DIR=$$COLONY/m1/p HONEYANT_POSIX_MOUNT=yes $(TEST) -count=1 -timeout 15m ./test/posix && \
	  HONEYANT_FSX_DIRS=$$COLONY/m1/x:$$COLONY/m2/x HONEYANT_FSX_OPS=3000 $(TEST) -count=1 -timeout 15m ./test/fsx'

PJDFSTEST ?= /usr/local/lib/pjdfstest
pjdfstest: build ## pjdfstest on a mount, if a built copy is in PJDFSTEST (needs root, /dev/fuse and prove)
	@if [ ! -x '$(PJDFSTEST)/pjdfstest' ]; then echo 'LEFT OUT: no pjdfstest in $(PJDFSTEST). Build it and set PJDFSTEST.'; exit; fi; \
	  HONEYANT_MOUNT_FLAGS='--suid --dev' test/on-colony.sh sh -c 'cd $$COLONY/m1 && prove -r "$$0/tests"' '$(abspath $(PJDFSTEST))'

DURATION ?= 3m
PROGRAM ?= bin/honeyant
TORTURE = -duration=$(DURATION) $(SEED:%=-seed=%) $(FAULTS:%=-faults=%) $(WORKLOADS:%=-workloads=%) $\
  $(MACHINES:%=-machines=%) $(VICTIMS:%=-victims=%) $(LENGTHS:%=-lengths=%) $(NAT:%=-nat=%) $(FAR:%=-far=%)
.PHONY: torture torture-kernel
torture: $(PROGRAM) ## checked programs on machines that fail at random, for DURATION; see doc/internals/testing.md (needs root, /dev/fuse)
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 0 -run Torture ./test/torture $(TORTURE)

STOPS ?= all
SAFEGUARDS ?= all
.PHONY: tour safeguards
tour: $(PROGRAM) ## each fault once, with the workloads that would show it; STOPS for some (needs what torture needs)
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 30m -run 'TestTour$$' ./test/torture -stops=$(STOPS)

safeguards: ## the tour must fail with each of SAFEGUARDS taken out of the program (needs what torture needs)
	unshare --mount $(TEST) -count=1 -v -timeout 1h -run WithoutSafeguards ./test/torture -safeguards=$(SAFEGUARDS)

FAILOVERS ?= 100
AT_ONCE ?= 3
.PHONY: failover
failover: $(PROGRAM) ## SQLite and PostgreSQL under honeyant run, through FAILOVERS cuts, pauses and kills (needs what torture needs)
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 0 -run FailOver ./test/torture \
	  -failovers=$(FAILOVERS) -at_once=$(AT_ONCE) $(SEED:%=-seed=%) $(FAULTS:%=-faults=%) $(VICTIMS:%=-victims=%)

torture-kernel: DURATION = 1m
torture-kernel: MACHINES = 2
torture-kernel: FAULTS = none,crash,restart,kill,pause,cut
torture-kernel: WORKLOADS = files,moves,growing,counters,rewrites,pages,services,names,sqlite
torture-kernel: LENGTHS = short
torture-kernel: $(PROGRAM) ## a part of it on Linux 6.1 (needs what kernels needs)
	$(GO) test -c -o bin/ ./test/torture
	test/kernels/boot.sh 6.1 'HONEYANT_BIN=$(abspath $(PROGRAM)) test/kernels/torture.sh $(TORTURE)'

DOCKER = $(abspath bin/docker)
.PHONY: docker
docker: bin/honeyant ## the volume driver with three real engines, Compose and Swarm (needs root, /dev/fuse; apt-get install docker-compose rsync attr libdevmapper1.02.1 libseccomp2 sqlite3 rsync attr)
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_TEST_DOCKER=$(DOCKER) HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -timeout 15m ./test/docker

KERNELS ?= 5.10 6.1
SUITES ?=
kernels: build ## the same with one node on older Linux: KERNELS, SUITES="OPS CASES..." for less (needs root; apt-get install e2fsprogs iproute2 kmod)
	$(GO) test -c -o bin/posix.test ./test/posix
	$(GO) test -c -o bin/fsx.test ./test/fsx
	$(GO) build -o bin/ ./test/on-colony
	for k in $(KERNELS); do LIMIT=3600 test/kernels/boot.sh $$k 'test/kernels/suites.sh $(SUITES)' || exit 1; done

NFS ?= -test.skip Speed
nfs: build ## exports with the NFS client of Linux 6.1 and smbclient; NFS=-test.short for less, NFS='-test.run Speed' for figures (needs what kernels needs)
	$(GO) test -c -o bin/ ./test/posix ./test/fsx ./test/nfs
	test -d bin/kernels/6.1 || CACHE= test/kernels/boot.sh 6.1 true
	HONEYANT_NFS=yes unshare --net --pid --kill-child --mount-proc bin/nfs.test -test.v -test.timeout 45m $(NFS)

gateway: ## the gateway at length: 20 reloads, 5 swaps, 1,000 killed downloads, all faults
	HONEYANT_GATEWAY_LONG=yes $(TEST) -count=1 -v -timeout 15m ./gateway/... ./test/gateway/...

# The modules of h2spec are newer than its go.mod says, so it is built apart from this one.
bin/h2spec:
	cd $$(mktemp -d) && GOFLAGS=-mod=mod GOBIN=$(CURDIR)/bin $(GO) install github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible

gateway-tools: bin/h2spec ## h2spec, sslscan, testssl and slowhttptest against the gateway (apt-get install sslscan testssl.sh slowhttptest)
	PATH=$(CURDIR)/bin:$$PATH HONEYANT_GATEWAY_TOOLS=yes $(TEST) -count=1 -v -timeout 40m -run 'H2spec|Sslscan|Testssl|Slowhttptest' ./test/gateway

systemd: build ## the units under a real systemd in a container, and a fleet of them over ssh: up, upgrade, down, the README's table (needs root; apt-get install systemd-container openssh-server curl needrestart nftables sudo samba samba-vfs-modules smbclient libnfs-utils postgresql sqlite3 dpkg-dev)
	HONEYANT_SYSTEMD=yes $(TEST) -count=1 -v -timeout 40m ./test/systemd

.PHONY: compose
compose: bin/honeyant ## three bare machines to a Compose application in five commands, a power cut, and a database through every command of Docker (needs what systemd and docker need, and postgresql)
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=compose HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 30m -run TestCompose ./test/systemd
	HONEYANT_DOCKER_TOUR=yes $(MAKE) docker

.PHONY: databases
databases: bin/honeyant ## the commands of doc/guides/databases.md, then two power cuts (needs what systemd needs)
	HONEYANT_SYSTEMD=databases $(TEST) -count=1 -v -timeout 40m -run TestDatabases ./test/systemd

# The Kubernetes project's own programs judge the CSI driver. They are built apart from this module.
bin/csi-sanity:
	GOBIN=$(CURDIR)/bin $(GO) install github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@v5.6.0

SNAPSHOTTER = github.com/kubernetes-csi/external-snapshotter
bin/snapshot-controller:
	work=$$(mktemp -d) && trap 'rm -r "$$work"' EXIT && cd "$$work" && $(GO) mod init tool && \
	  $(GO) get $(SNAPSHOTTER)/client/v8@v8.7.0 $(SNAPSHOTTER)/v8/cmd/snapshot-controller@v8.7.1 && \
	  install -D -m 0644 -t $(CURDIR)/bin/snapshot-crds "$$($(GO) list -m -f '{{.Dir}}' $(SNAPSHOTTER)/client/v8)"/config/crd/snapshot.* && \
	  GOGC=400 $(GO) build -gcflags 'all=-N -l -dwarf=false' -o $(CURDIR)/$@ $(SNAPSHOTTER)/v8/cmd/snapshot-controller

bin/kubernetes:
	micromamba create -qy -p $(CURDIR)/$@ --override-channels -c conda-forge kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd

.PHONY: csi-sanity kubernetes
csi-sanity: bin/honeyant bin/csi-sanity ## the conformance tests of CSI against the driver (needs root and /dev/fuse)
	HONEYANT_BIN=$(abspath bin/honeyant) HONEYANT_CSI_SANITY=$(abspath bin/csi-sanity) $(TEST) -count=1 -v -timeout 15m -run Sanity ./internal/csi

kubernetes: bin/honeyant bin/kubernetes bin/snapshot-controller ## the CSI driver's image and manifests with pods on two kubelets (needs root, /dev/fuse, micromamba; apt-get install containerd runc busybox-static iproute2)
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' ARCHS=$$($(GO) env GOHOSTARCH) dist/kubernetes/build.sh bin/csi
	$(GO) build -o bin/ ./internal/ociimage
	$(GO) test -c -o bin/ ./test/kubernetes
	PATH=$(CURDIR)/bin:$$PATH:$(CURDIR)/bin/kubernetes/bin HONEYANT_BIN=$(abspath bin/honeyant) test/kubernetes/box.sh bin/kubernetes.test -test.v -test.timeout 30m $(TESTFLAGS)

.PHONY: inotify-kernel
inotify-kernel: build ## inotify across machines on Linux 6.1 (needs what kernels needs, and inotify-tools)
	$(GO) test -c -o bin/ ./test/inotify
	test/kernels/boot.sh 6.1 'HONEYANT_INOTIFY_LONG=yes HONEYANT_BIN=$(abspath bin/honeyant) TMPDIR=/tmp bin/inotify.test -test.v'

.PHONY: recipes
recipes: bin/honeyant ## the commands of doc/guides/recipes.md (needs what systemd needs, minio in PATH, and apt-get install wireguard-tools wireguard-go glusterfs-server rsync rclone libnfs-utils attr acl)
	HONEYANT_SYSTEMD=recipes $(TEST) -count=1 -v -timeout 20m -run Recipes ./test/systemd

.PHONY: mixed
mixed: bin/honeyant ## a fleet of Debian, BusyBox with OpenRC, and emulated arm64 (needs what systemd needs, and qemu-user-static)
	GOARCH=arm64 $(GO) build -ldflags '$(LDFLAGS)' -o bin/honeyant-linux-arm64 ./cmd/honeyant
	HONEYANT_SYSTEMD=mixed $(TEST) -count=1 -v -timeout 20m -run MixedFleet ./test/systemd

SOAK ?= 5m
gateway-soak: ## aborts and stalls of every kind for SOAK: nothing may stay behind, memory must not grow
	HONEYANT_GATEWAY_SOAK=$(SOAK) $(TEST) -count=1 -v -timeout 25h -run Soak ./test/gateway

webdav: build ## the colony as a network drive: litmus, rclone, restic, cadaver and davfs2 (needs root, /dev/fuse; apt-get install litmus rclone restic cadaver davfs2)
	test/on-colony.sh test/webdav/run.sh

.PHONY: xterm xterm-check
xterm: ## rebuild the terminal's copy of xterm.js (needs npm)
	gateway/terminal/xterm/build.sh

xterm-check: ## compare that copy with npm's (needs npm)
	gateway/terminal/xterm/build.sh --check

.PHONY: doors doors-speed
doors: build ## S3 and SFTP clients and a browser against a colony (needs root, /dev/fuse; apt-get install awscli rclone restic s3cmd sshfs chromium)
	$(GO) test -c -o bin/doors.test ./test/doors
	test/on-colony.sh test/doors/clients.sh

doors-speed: build ## S3 beside versitygw, SFTP beside OpenSSH (needs root, /dev/fuse, rclone, versitygw, sshd)
	test/on-colony.sh test/doors/speed.sh

.PHONY: doors-limits
doors-limits: bin/honeyant-gateway ## the largest and deepest requests of each door, under a cap of 150 MiB (needs root and cgroups)
	HONEYANT_GATEWAY_BIN=$(abspath bin/honeyant-gateway) $(TEST) -timeout 30m -run '^$$' -bench . -benchtime 1x ./test/doors

buckets: bin/honeyant ## a colony on real S3 servers, with faults and a restore (needs root, /dev/fuse, versitygw or weed)
	HONEYANT_PROGRAM=$(CURDIR)/bin/honeyant $(GO) test -count=1 -v -run Faults ./test/buckets

buckets-speed: bin/honeyant ## a bucket store beside rclone mount and SeaweedFS (needs root, /dev/fuse, versitygw, rclone, weed)
	HONEYANT_PROGRAM=$(CURDIR)/bin/honeyant $(GO) test -count=1 -v -run Speed ./test/buckets

programs: build ## git, go build, npm ci, tar and SQLite on the mounts of a colony, beside a local disk (needs root and /dev/fuse)
	test/on-colony.sh test/programs/run.sh

FUZZTIME ?= 20s
fuzz: ## every decoder for FUZZTIME
	@set -e; for pkg in $$($(GO) list ./...); do \
	  for f in $$($(GO) test -list '^Fuzz' $$pkg 2>/dev/null | grep '^Fuzz' || true); do \
	    echo "$$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 0 $$pkg; done; done

bench: ## benchmarks of the hot paths
	$(TEST) -run '^$$' -bench . -benchtime 1s ./meta/... ./kv/... ./chunk/... ./rpc/... ./replica/... ./consensus/... ./volume/... ./clustertest

.PHONY: bench-scale
bench-scale: ## each cost at two sizes a factor of ten apart, up to ten million files, 4 TB and 30 machines
	HONEYANT_SCALE=full $(TEST) -count=1 -p 1 -v -timeout 4h -run '^TestScale' $$(git grep -l '^func TestScale' -- '*_test.go' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)

bench-check: ## honeyant bench against fio, sysbench, openssl and iperf3, on a quiet machine
	HONEYANT_BENCH_CHECK=yes $(TEST) -count=1 -v -timeout 40m -run AgainstOtherTools ./test/bench

browser: ## the report, dashboard, drive and terminal in headless Chromium, light and dark, phone and desk; a login through the gateway
	$(TEST) -count=1 -v -p 1 -run InABrowser ./advice/report ./cmd/honeyant ./gateway ./gateway/drive ./gateway/terminal

bench-colony: build ## measure a colony of three on this machine, all pairs, and look for the runs on every node (needs root and /dev/fuse)
	test/on-colony.sh $(TEST) -count=1 -v -timeout 30m -run 'Colony' ./test/bench

bench-sharing: build ## what two and three machines do in one tree, in a colony on this machine (needs root and /dev/fuse)
	$(GO) build -o bin/sharing ./test/sharing
	test/on-colony.sh sh -c 'bin/sharing $$COLONY/m1 $$COLONY/m2 $$COLONY/m3'

COSTS ?=
.PHONY: bench-costs
bench-costs: bin/honeyant ## idle cost, large trees, tar and PostgreSQL at 96 MiB; COSTS=--help lists the options (needs root, /dev/fuse, python3)
	HONEYANT_MOUNT_FLAGS= unshare --net sh -c 'ip link set lo up && test/on-colony.sh python3 -B test/lab/costs.py $(COSTS)'

LAB ?=
bench-peers: bin/honeyant ## the tables of doc/reference/benchmarks.md, with MooseFS, GlusterFS and SeaweedFS (needs root; see test/lab/README.md)
	$(GO) build -o bin/ ./test/sharing ./test/fuseceiling
	$(GO) build -o bin/labload ./test/lab/load
	$(GO) build -o bin/labfloor ./test/lab/floor
	python3 -B test/lab/lab.py $(LAB)

PAGE ?=
.PHONY: bench-page bench-programs
bench-page: ## measure, and rewrite the benchmarks in the manual; PAGE=--help lists the parts (needs root and make bench-programs)
	python3 -B test/lab/page.py $(PAGE)

bench-programs: build ## build what bench-page runs
	$(GO) build -o bin/ ./test/sharing ./test/fuseceiling ./test/on-colony github.com/caddyserver/caddy/v2/cmd/caddy
	$(GO) build -o bin/labload ./test/lab/load
	$(GO) build -o bin/labfloor ./test/lab/floor
	$(GO) test -c -o bin/ ./test/buckets ./test/nfs
	test -d bin/kernels/6.1 || CACHE= test/kernels/boot.sh 6.1 true

docs: ## generate the reference pages in doc/ from the help texts and config/schema.go
	HONEYANT_DOCS=write $(TEST) -count=1 -run GeneratedPage ./config ./cmd/honeyant ./cmd/honeyant-gateway

.PHONY: picture
picture: ## draw the README's picture of the dashboard (needs chromium)
	HONEYANT_DOCS=write $(TEST) -count=1 -v -run PictureInABrowser ./cmd/honeyant

lint: ## gofmt, vet, staticcheck
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo 'not gofmt-ed:'; gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(GO) vet ./...
	$(GO) build -tags demo -o /dev/null ./cmd/honeyant
	$(GO) tool staticcheck ./...

# The scripts of 0.2.0 are older than this check.
new-files = git diff -z --name-only --diff-filter=A 0854be5dac1f -- $(1)
# No rule on unused or undefined names: a page joins its scripts into one.
ESLINT = npx --yes eslint@10.17.0 --no-config-lookup --rule '{eqeqeq: [2, smart], no-var: 2, prefer-const: 2, no-eval: 2, $\
  no-unreachable: 2, no-fallthrough: 2, no-dupe-keys: 2, no-const-assign: 2, no-cond-assign: 2}'
lint-scripts: ## new shell, Python and JavaScript files (needs shellcheck; ruff and npx if there are such files)
	$(call new-files,'*.sh') | xargs -0 shellcheck .ci/run
	$(call new-files,'*.py') | xargs -0r ruff check --no-cache --extend-select ANN
	$(call new-files,'*.js' ':!*.min.js') | xargs -0r $(ESLINT)

ci: ## what a change must pass; installs the Debian packages that it needs
	.ci/run

ARCHS ?= amd64 arm64
KEY ?=
release: ## programs for ARCHS, packages, the CSI driver, install.sh and checksums in bin/release, signed with KEY=FILE (a key of ssh-keygen)
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' ARCHS='$(ARCHS)' KEY='$(KEY)' dist/packaging/release.sh

release-check: ## make a release and use it: install.sh, the .deb in a clean Debian, the demo from there (needs root, /dev/fuse; apt-get install debootstrap openssh-client iproute2)
	dist/packaging/check.sh

UNITS = honeyant.service honeyant-mount@.service honeyant-gateway.service honeyant-gateway.socket
install: ## install the programs in bin/ and the systemd units; run make build first
	@test -x bin/honeyant -a -x bin/honeyant-gateway || { echo "bin/ is empty; run make build first (without sudo)"; exit 1; }
	install -D -m 0755 bin/honeyant $(DESTDIR)$(PREFIX)/bin/honeyant
	install -D -m 0755 bin/honeyant-gateway $(DESTDIR)$(PREFIX)/bin/honeyant-gateway
	install -d $(DESTDIR)/etc/systemd/system
	for unit in $(UNITS); do sed 's|/usr/local/bin/|$(PREFIX)/bin/|' dist/$$unit > $(DESTDIR)/etc/systemd/system/$$unit; done
	install -D -m 0644 dist/honeyant-holder.conf $(DESTDIR)/etc/systemd/system/honeyant-holder-.service.d/honeyant.conf
	install -D -m 0644 dist/needrestart.conf $(DESTDIR)/etc/needrestart/conf.d/honeyant.conf
	test -n "$(DESTDIR)" -o ! -d /run/systemd/system || systemctl daemon-reload
	@echo "Next: honeyant init (or honeyant join ...), then: systemctl enable --now honeyant"

uninstall: ## remove what make install installed; keeps /var/lib/honeyant
	rm -f $(addprefix $(DESTDIR)$(PREFIX)/bin/,honeyant honeyant-gateway) $(addprefix $(DESTDIR)/etc/systemd/system/,$(UNITS))
	rm -rf $(DESTDIR)/etc/systemd/system/honeyant-holder-.service.d $(DESTDIR)/etc/needrestart/conf.d/honeyant.conf

clean: ## remove what was built
	rm -rf bin
