# Honeyant: make help lists the targets. Start with test, test-root and test-all.
SHELL := /bin/bash
GO ?= go
export CGO_ENABLED ?= 0
# No program keeps debug information, and packages compile side by side anyway: a fifth less work.
export GOFLAGS ?= -buildvcs=false -trimpath '-gcflags=all=-dwarf=false -c=1'
# Before version 4.3, as on macOS, make takes this sign for a comment even inside a function.
hash := \#
SYSTEM ?= $(shell uname -s)
# The tag of a release, such as v0.2.0, without its letter; else the last release and what came since.
VERSION ?= $(or $(patsubst v%,%,$(shell git describe --tags --exact-match --match 'v[0-9]*' --dirty=.dirty 2>/dev/null)),$\
  $(shell sed -n 's/^$(hash)$(hash) \([0-9.]*\) .*/\1/p' CHANGELOG.md | head -n 1)+$(shell git rev-list --count HEAD 2>/dev/null || echo 0).$(shell git describe --always --exclude '*' --dirty=.dirty 2>/dev/null || echo unknown))
COMMIT ?= $(shell git rev-parse HEAD 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X github.com/honeyant/honeyant/internal/version.linked=$(VERSION) -X github.com/honeyant/honeyant/internal/version.commit=$(COMMIT)
PREFIX ?= /usr/local
# Where releases are published. The installer, packages, manifests, Compose file and links follow.
REPOSITORY = https://github.com/honeyant/honeyant
REGISTRY = registry.example/honeyant
# One package after another where tests share the machine's disk and clock.
TEST ?= $(GO) test
# The program that torture and its relatives test.
PROGRAM ?= bin/honeyant
# CI puts a stopwatch before each part of test-root.
TIMED ?=

# How to describe a target; makefile_test.go checks it:
#   ##@ TITLE             begins a group of make help
#   NAME: ## TIME | TEXT  is its line there. TIME is measured, or else seconds, minutes or hours
#   NAME.needs            root, git-history, files in /dev or /proc, and programs
#   NAME.packages         Debian packages; a program of the same name in PATH will do
# make help-NAME prints both lists, and the comments and defaults in the target's paragraph.
targets := $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' $(MAKEFILE_LIST))
known = $(if $(filter $1,$(targets)),,$(error There is no target $1; make help lists them))
needs-of = $(sort $(foreach t,$1,$($t.needs)))
packages-of = $(sort $(foreach t,$1,$($t.packages)))
mounting = root /dev/fuse

.DEFAULT_GOAL := help
.PHONY: $(targets)

help-%:
	@$(call known,$*)awk -F ' ## ' '/^$$/ { above = "" } sub(/^# /, "") || /^[A-Z_]+ \?=/ { above = above $$0 "\n" } \
	  /^$*:.* ## / { split($$2, part, / \| /); printf "make $*: %s\nTime: %s\n%s", part[2], part[1], above }' $(MAKEFILE_LIST)
	@{ $(if $(call needs-of,$*),echo 'Needs: $(call needs-of,$*)';) \
	  $(if $(call packages-of,$*),echo 'Packages: $(call packages-of,$*)';) true; } | fold -s -w 100

packages-%:
	@$(call known,$*)echo $(call packages-of,$*)

needs-%:
	@$(call known,$*)missing= packages=; \
	for need in $(call needs-of,$*); do case $$need in \
	  root) [ "$$(id -u)" = 0 ] ;; \
	  git-history) git cat-file -e a257747 ;; \
	  /dev/* | /proc/*) [ -e $$need ] ;; \
	  *) command -v $$need ;; \
	esac &>/dev/null || missing+=" $$need"; done; \
	for p in $(call packages-of,$*); do \
	  { command -v $$p || dpkg-query -Wf '$${db:Status-Status}\n' $$p | grep -x installed; } &>/dev/null || packages+=" $$p"; done; \
	[ -n "$$missing$$packages" ] || exit 0; \
	{ echo 'make $* needs what this machine lacks:'; \
	  for need in $$missing; do echo "  $$need"; done; \
	  [ -z "$$packages" ] || echo "  apt-get install$$packages"; } >&2; exit 1

##@ Begin here

help: ## seconds | list the targets
	@awk -F ' ## ' 'sub(/^##@ /, "") { printf "%s%s\n", gap, $$0; gap = "\n" } /^[a-z-]+:.* ## / { \
	  sub(/:.*/, "", $$1); split($$2, part, / \| /); printf "  %-14s  %7s  %s\n", $$1, part[1], part[2] }' $(MAKEFILE_LIST)
	@echo
	@echo 'Numbers hold for two shared 2 GHz Xeon cores and a warm build cache. Other times are estimates.'
	@echo 'Parts of make ci were measured beside its other lanes; doc/internals/testing.md has each.'
	@echo 'make help-TARGET prints what a target needs, and its variables.'
	@echo 'make needs-TARGET says what this machine lacks for it.'

build: bin/honeyant $(if $(filter Linux,$(SYSTEM)),bin/honeyant-gateway,linux-programs) ## minutes | both programs in bin/, static

# The compiler knows what has changed: always ask it.
.PHONY: bin/honeyant bin/honeyant-gateway
bin/honeyant bin/honeyant-gateway:
	@echo "Building $@ (the first time downloads modules and takes some minutes)" >&2
	@$(GO) build -ldflags '$(LDFLAGS)' -o $@ ./cmd/$(@F)

# make build calls it on a Mac.
linux-programs: ## minutes | both programs for Linux on ARCHS in bin/, where honeyant up finds them
	@rm -f bin/honeyant-linux-* bin/honeyant-gateway-linux-*
	@for arch in $(ARCHS); do for name in honeyant honeyant-gateway; do echo "Building bin/$$name-linux-$$arch" >&2; \
	  GOOS=linux GOARCH=$$arch $(GO) build -ldflags '$(LDFLAGS)' -o bin/$$name-linux-$$arch ./cmd/$$name || exit; done; done

# Quick to compile rather than to run: no inlining, no debug information, fewer dependencies.
.PHONY: bin/honeyant-demo
bin/honeyant-demo:
	@echo "Building $@ (the first time downloads modules and takes a minute or two)" >&2
	@GOGC=200 $(GO) build -tags demo -gcflags 'all=-l -dwarf=false -c=1' -ldflags '$(LDFLAGS)' -o $@ ./cmd/honeyant

demo: bin/honeyant-demo ## minutes | a colony of three here: copy files in, kill nodes, verify every file
	bin/honeyant-demo demo

##@ Tests: what to run when

# make test runs these. With an empty build cache it must stay within 9 minutes of processor time,
# most of which is compiling. make test-more runs all other packages.
core-packages = . ./storage/chunk ./meta/raft ./filesystem/fuse/kernelcache ./meta ./meta/acl ./meta/filelock \
  ./meta/lease ./meta/shadow ./storage/replica ./filesystem/vfs ./filesystem/vfs/extents ./filesystem/vfs/locks \
  ./test/sim/years ./test/roundtrips

# make test-more also runs these slow tests of the core.
slow-tests = $(addprefix Test,AMillionEntries AppendsInTurns AttrsAreKeptOverCommits ChainsInACircle \
  ClosedBytesAreWaitedFor CountingUnderLocks CrashAmidConcurrentWork CrashAmidUpkeep \
  CurrentFilesShowTheLastHoldersWrites EachRowOfThePosixTableHolds \
  EvictionLosesNoChange LargeDirectoryIsTakenInParts \
  LeasesAreHeldWhereTheyAreCounted LocksHoldNoFlushUp ManyFilesLeaveNoLeases ManyFilesOverASlowLink ManyTinyChunks \
  NodeLostInTheMiddle RelayBetweenEncodings RenameReplacesWholeFiles SlowLinksAreKeptBusy SuiteOnLocalDisk \
  SuiteOneVolume SyncPassesAnEviction UnfinishedNeighbourHidesNothing WalkOverWhatWasLetGo)
slow = ($(subst $() ,|,$(slow-tests)))
# make lint runs the checks of form.
form = ($(subst $() ,|,$(shell sed -n 's/^func \(Test[A-Za-z]*\).*/\1/p' arch*_test.go manual_test.go)))
SHORT = $(TEST) -short -timeout $(PATIENCE)

# TESTFLAGS go to go test. PATIENCE limits one package: the slowest takes minutes of processor
# time, which may be half an hour on a machine that has other work.
PACKAGES ?= ./...
PATIENCE ?= 45m
test: PACKAGES = $(core-packages)
test: ## 2 min | after every change: the file system, its stores and a few simulated years
	@$(SHORT) -skip '^($(slow)|$(form))$$' $(TESTFLAGS) $(PACKAGES)

# The packages of $1 that are not in $2, and those of $1 with a test that matches $2.
except = $$($(GO) list $1 $(if $(strip $2),| grep -vxFf <($(GO) list $2)))
with-test = $$($(GO) list -f '{{.Dir}}' $1 | while read -r dir; do grep -qsE '^func $2' "$$dir"/*_test.go && echo "$$dir"; done)

# It takes PATIENCE and TESTFLAGS. CI names packages in WITHOUT that it runs in another way.
WITHOUT ?=
test-more: ## minutes | before a merge: daemon, front ends, gateway, commands, slow tests
	@$(SHORT) -skip '^$(slow)$$' $(TESTFLAGS) $(call except,./...,$(core-packages) $(WITHOUT))
	@slow=$(call with-test,$(call except,./...,$(WITHOUT)),$(slow)\b); \
	  [ -z "$$slow" ] || $(SHORT) -run '^$(slow)$$' $(TESTFLAGS) $$slow

# make lint vets. A compiler that collects less garbage needs a quarter less time.
test test-more test-bulk: GOFLAGS += -vet=off '-toolexec=env GOGC=400'
test test-more test-bulk race race-core: export RAPID_SEED ?= 1

# With the packages in .ci/run, it runs the same tests as in CI. It takes WITHOUT as test-more does.
# RESTING names those of edges, kills, kernels, cgroups, nfs and tour that wait for their turn.
RESTING ?=
in-turn = $(if $(filter $1,$(RESTING)),@:,$(TIMED))
root-tests = mounts posix differential order upgrade edges nat docker kills kernels cgroups tour
test-root.needs = $(call needs-of,$(root-tests))
test-root.packages = $(call packages-of,$(root-tests)) libnfs-utils
test-root: ## 35 min | before a merge: mounts, kills, upgrades, Docker, Linux 6.1, NFS, faults
	$(if $(filter ./filesystem/fuse/...,$(WITHOUT)),,$(MAKE) test PACKAGES=./filesystem/fuse)
	$(TIMED) $(MAKE) mounts HONEYANT_SEED=1
	$(TIMED) $(MAKE) posix HONEYANT_SEED=1
	$(TIMED) $(MAKE) upgrade RELEASES=ends HONEYANT_SEED=1
	$(call in-turn,edges) $(MAKE) edges HONEYANT_SEED=1
	$(TIMED) $(MAKE) differential DURATION=0 TESTFLAGS=-without=crash,exec
	$(TIMED) $(MAKE) order DURATION=0 SEED=1
	$(TIMED) $(MAKE) nat
	$(TIMED) $(MAKE) docker
	$(call in-turn,kills) $(MAKE) kills KILLS=3
	$(call in-turn,kernels) $(MAKE) kernels KERNELS=6.1 SUITES='100 mmap xattr/file' HONEYANT_SEED=1
	$(call in-turn,cgroups) $(MAKE) cgroups
	$(call in-turn,nfs) $(MAKE) nfs NFS='-test.short -test.skip Speed' HONEYANT_SEED=1
	$(call in-turn,tour) $(MAKE) tour

# It installs the Debian packages that it needs. TURN=all also runs what would wait for its turn.
ci.needs = $(mounting) git-history
ci: ## 50 min | what a change must pass: lint, desk, race-core and the three above
	.ci/run

# It first checks that this machine has all that the tests need.
all-tests = lint desk lint-scripts lint-workflows xterm-check test test-more test-bulk race-core race test-root test-long upgrade shuffle crash cluster fuzz \
  fuse promises jobs mix entries kills kernels nfs programs pjdfstest model safeguards years \
  differential order torture-kernel hiccups failover refill systemd mixed recipes compose container container-lifetime databases survival week deploys greed walls tutorial guides lifetime buckets object-lock \
  gateway gateway-tools gateway-soak applications webdav doors minio doors-limits browser drive release-check \
  memory-limits inotify-kernel csi-sanity kubernetes
test-all.needs = $(call needs-of,$(all-tests) torture)
test-all.packages = $(call packages-of,$(all-tests) torture)
test-all: needs-test-all ## hours | before a release: all the tests above and below
	$(MAKE) -j1 $(all-tests)
	HONEYANT_ENTRIES=$(ENTRIES) $(MAKE) test-long PACKAGES=./drive/s3 TESTFLAGS='-run ManyEntries'
	$(MAKE) edges LONG=true
	$(MAKE) torture DURATION=20m NAT=2
	$(MAKE) torture DURATION=20m DELAY=20ms
	$(MAKE) torture DURATION=20m FAR=true WORKLOADS=mixed
	$(MAKE) torture DURATION=2h
	$(MAKE) bench-scale

##@ Tests of the source

lint: ## 30 s | gofmt, vet, staticcheck, and the form of the source and the manual
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo 'not gofmt-ed:'; gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(TEST) -timeout $(PATIENCE) -run '^$(form)$$' .
	$(GO) vet ./...
	$(GO) build -tags demo -o /dev/null ./cmd/honeyant
	$(GO) tool staticcheck ./...

# The build tag desk selects on Linux the files that a Mac gets. Nobody runs what is compiled for
# macOS here, so it is not optimised.
FOR_MAC = GOOS=darwin GOARCH=arm64 GOGC=400 $(GO) $1 -gcflags 'all=-N -l -dwarf=false -c=1'
desk: ## 3 min | compile and vet the program for macOS, and test its files on Linux
	$(call FOR_MAC,build) -o /dev/null ./cmd/honeyant
	$(call FOR_MAC,vet) ./cmd/honeyant ./cmd/internal/rent ./cmd/internal/console ./cmd/internal/costs ./cmd/internal/status
	$(TEST) -timeout $(PATIENCE) -tags desk ./cmd/honeyant

# The scripts of 0.2.0 are older than this check. So is words.js, whose move git cannot follow.
new-files = git diff -z --name-only --diff-filter=A 0854be5dac1f -- $(1)
# No rule on unused or undefined names: a page joins its scripts into one.
ESLINT_VERSION ?= 10.17.0
ESLINT = npx --yes eslint@$(ESLINT_VERSION) --no-config-lookup --rule '{eqeqeq: [2, smart], no-var: 2, prefer-const: 2, no-eval: 2, $\
  no-unreachable: 2, no-fallthrough: 2, no-dupe-keys: 2, no-const-assign: 2, no-cond-assign: 2}'

# ruff and npx are called only if there are files for them. conda-forge has ruff.
PYTHON_LINT ?= ruff check --no-cache --extend-select ANN
lint-scripts.needs = git-history ruff npx
lint-scripts.packages = shellcheck
lint-scripts: ## 6 s | new shell, Python and JavaScript files
	$(call new-files,'*.sh') | xargs -0 shellcheck .ci/run .ci/tools
	$(call new-files,'*.py') | xargs -0r $(PYTHON_LINT)
	$(call new-files,'*.js' ':!*.min.js' ':!drive/web/words.js') | xargs -0r $(ESLINT)

# conda-forge has actionlint.
lint-workflows.needs = actionlint
lint-workflows.packages = shellcheck
lint-workflows: ## seconds | the GitHub workflows
	actionlint

xterm-check.needs = npm
xterm-check: ## seconds | compare the terminal's copy of xterm.js with npm's
	gateway/terminal/xterm/build.sh --check

model.packages = spin gcc
model: ## minutes | owners and leases in all states, and without each safeguard
	test/model/check.sh

##@ Tests of packages and simulated colonies

# It takes PACKAGES and TESTFLAGS. A test that lacks one of these needs is skipped.
test-long.needs = $(mounting) /dev/loop-control git-history
test-long.packages = btrfs-progs chromium curl e2fsprogs fuse3 haproxy inotify-tools iproute2 nftables \
  nginx openssh-client openssh-server python3-watchdog samba-common-bin systemd
test-long: build ## hours | the tests that make test and test-more leave out or shorten
	$(TEST) -count=1 -p 1 -timeout 2h $(TESTFLAGS) $(PACKAGES)

# It takes PACKAGES, PATIENCE and TESTFLAGS.
race.packages = gcc libc6-dev
race: PATIENCE = 3h
race: ## hours | make test and test-more under the race detector
	CGO_ENABLED=1 $(TEST) -race -short -timeout $(PATIENCE) $(TESTFLAGS) $(PACKAGES)

# A process under the race detector sleeps a second at its exit, and the tests start hundreds.
race race-core: export GORACE ?= atexit_sleep_ms=50

# These take minutes under the race detector. `make test`, `test-more` and `race` run them.
BULK_TESTS := Test(Suite|LargeDirectory|ManyFiles|SmallFiles|Walk|SlowLinks|ClosedBytes|LeasesAreHeld|$\
  LocksHoldNo|WhatIsSynced|AttrsAreKept|RenameReplaces|AcceptedWrites|LetGoOf|NumbersDoNot|ChangesSurvive|$\
  UnknownReplicas|RepairUsesTheWhole|DefragCrash|RepackCrash|CrashAfterEveryRecord|EachRowOfThePosix)

# It takes PACKAGES, PATIENCE and TESTFLAGS.
race-core.packages = $(race.packages)
raced = ./api/... ./cluster/... ./cmd/internal/... ./daemon/... ./filesystem/fence ./filesystem/fuse/... ./filesystem/handover ./filesystem/nfs ./filesystem/vfs ./gateway/graceful ./gateway/httpserver ./gateway/upstream ./hosting/... ./internal/... ./meta ./meta/metaclient ./meta/raft ./meta/setting ./meta/timeouts ./provision/bootstrap ./provision/container ./provision/csi ./provision/drain ./provision/kubeapi ./provision/localcluster ./provision/noderestore ./provision/supply ./storage/chunk ./storage/holdings ./storage/maintenance ./storage/replica ./storage/retention
race-core test-bulk: PACKAGES = $(raced)
race-core: ## 27 min | the part of it for CI: packages whose goroutines share state
	CGO_ENABLED=1 $(TEST) -race -short -skip '^$(BULK_TESTS)' -timeout $(PATIENCE) $(TESTFLAGS) $(call except,$(PACKAGES),$(WITHOUT))

# With race-core, it does the work of test-more for those packages. It takes PATIENCE and TESTFLAGS.
test-bulk: ## 2 min | the tests that race-core leaves out, without the race detector
	@bulk=$(call with-test,$(PACKAGES),$(BULK_TESTS)); \
	  [ -z "$$bulk" ] || $(SHORT) -run '^$(BULK_TESTS)' $(TESTFLAGS) $$bulk

# Chance decides which goroutine runs next, and where one is preempted in meta/raft and its library.
# It makes SHUFFLES runs, with the seeds from SEED on, or from a new one. It takes TESTFLAGS.
SHUFFLES ?= 300
preempted = -l -dwarf=false -c=1 -d=maymorestack=runtime.shufflePreempt
shuffle: GOFLAGS += -vet=off '-toolexec=env GOGC=400' '-gcflags=all=-l -dwarf=false -c=1'
shuffle: ## minutes | the tests of consensus under a scheduler that shuffles goroutines
	$(GO) run ./test/tools/shuffle bin/shuffle
	$(GO) test -c -o bin/shuffle/consensus -overlay bin/shuffle/overlay.json -ldflags=-s \
	  -gcflags 'github.com/hashicorp/raft=$(preempted)' -gcflags './meta/raft=$(preempted)' ./meta/raft
	@cd meta/raft; first=$(or $(SEED),$$((RANDOM * 32768 + RANDOM))); \
	for ((seed = first; seed < first + $(SHUFFLES); seed++)); do echo "seed $$seed"; \
	  GOMAXPROCS=1 HONEYANT_SEED=$$seed ../../bin/shuffle/consensus -test.short -test.timeout $(PATIENCE) $(TESTFLAGS) || \
	    { echo "Seed $$seed has failed. doc/internals/testing.md says how to repeat that." >&2; exit 1; }; done

crash: ## minutes | power cuts: drop what was not synced, reopen, check; many seeds
	$(TEST) -run 'Crash|Power|Recover' ./...

FUZZTIME ?= 20s
fuzz: ## minutes | every fuzzer, each for FUZZTIME
	@set -e; for pkg in $$(grep -rl --include '*_test.go' '^func Fuzz' . | sed 's|/[^/]*$$||' | sort -u); do \
	  for f in $$(sed -n 's/^func \(Fuzz[^(]*\)(.*/\1/p' $$pkg/*_test.go); do \
	    echo "$$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 0 $$pkg; done; done

COLONIES ?= 100
promises: ## minutes | random colonies that lose as many machines as status says they may
	$(TEST) -count=1 -v -timeout 2h -run Promises ./test/sim/promises -rapid.checks=$(COLONIES)

jobs: ## minutes | each call of each background job fails once, and the job must catch up
	$(TEST) -count=1 -timeout 2h -run JobsCatchUp ./test/sim -every-call

# Ten colonies take STEPS steps each, or 1,000. The lifetime targets read STEPS too.
mix: ## minutes | random copies, links, policies, restores and snapshots against a model
	HONEYANT_STEPS=$(or $(STEPS),1000) $(TEST) -count=10 -v -timeout 2h -run FeaturesMixed ./test/sim

# Space, metadata, memory, starts and idle hours must stay flat.
YEARS ?= 10
years: ## 20 min | a small business for ten simulated years: no cost may grow
	$(TEST) -count=1 -v -timeout 2h ./test/sim/years -years=$(YEARS)

# Each cost is measured at two sizes a factor of ten apart, and fails if it grows too fast.
bench-scale: ## hours | costs at full size: up to ten million files, 4 TB and 30 machines
	HONEYANT_SCALE=full $(TEST) -count=1 -p 1 -v -timeout 4h -run '^TestScale' $$(git grep -l '^func TestScale' -- '*_test.go' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)

##@ Tests on real mounts (root)

mounts.needs = $(mounting)
mounts.packages = bind9 bind9-dnsutils chromium curl ffmpeg fuse3 inotify-tools iproute2 libvips-tools nftables openssh-client pebble php-fpm postgresql python3-watchdog sqlite3
mounts: build ## 6 min | the tests on real mounts that are too long for make test-more
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./filesystem/fuse/uring ./test/fuseceiling ./test/locks ./test/restore ./test/failover ./provision/localcluster
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./provision/csi
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run Mount -skip MountsOutliveKills ./daemon
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./test/inotify
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run Mounts ./drive/s3
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run OnAMount ./gateway ./drive/web ./drive/sftp
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m -run FirstDay ./test/drive
	$(TEST) -count=1 -timeout 15m -run 'OfAColony|UploadByPHP|RecordsFollow|RealGateways|CutOffGateway' ./test/gateway

fuse.needs = $(mounts.needs)
fuse.packages = $(mounts.packages)
fuse: mounts ## minutes | the same, and the FUSE front end at length over both transports
	$(TEST) -count=1 -timeout 15m ./filesystem/fuse
	HONEYANT_INOTIFY_LONG=yes HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 15m ./test/inotify
	test ! -e /sys/module/fuse/parameters/enable_uring || HONEYANT_FUSE_TRANSPORT=uring $(TEST) -count=1 -timeout 15m ./filesystem/fuse

posix.needs = $(mounting)
posix: build ## 1 min | the POSIX suite and random I/O on a colony of three
	test/on-colony.sh sh -c 'mkdir $$COLONY/m1/p $$COLONY/m1/x && \
	  HONEYANT_POSIX_DIR=$$COLONY/m1/p HONEYANT_POSIX_MOUNT=yes $(TEST) -count=1 -timeout 15m ./test/posix && \
	  HONEYANT_FSX_DIRS=$$COLONY/m1/x:$$COLONY/m2/x HONEYANT_FSX_OPS=3000 $(TEST) -count=1 -timeout 15m ./test/fsx'

# Build github.com/pjd/pjdfstest in PJDFSTEST. Without it this target says so and succeeds,
# but make test-all fails.
PJDFSTEST ?= /usr/local/lib/pjdfstest
pjdfstest.needs = $(mounting) prove $(PJDFSTEST)/pjdfstest
pjdfstest: build ## minutes | pjdfstest on a mount
	@if [ ! -x '$(PJDFSTEST)/pjdfstest' ]; then echo 'LEFT OUT: no pjdfstest in $(PJDFSTEST). Build it and set PJDFSTEST.'; exit; fi; \
	  HONEYANT_MOUNT_FLAGS='--suid --dev' test/on-colony.sh sh -c 'cd $$COLONY/m1 && prove -r "$$0/tests"' '$(abspath $(PJDFSTEST))'

programs.needs = $(mounting) node npm python3
programs: build ## minutes | git, go build, npm ci, tar and SQLite on mounts, beside a local disk
	test/on-colony.sh test/programs/run.sh

ENTRIES ?= 100000
entries.needs = $(cluster.needs)
entries.packages = $(cluster.packages)
entries: build ## minutes | a directory of ENTRIES names, listed while it changes
	HONEYANT_ENTRIES=$(ENTRIES) $(TEST) -count=1 -v -timeout 2h -run ManyEntries ./test/namespaces

# The kernels are Debian's user-mode-linux, which test/kernels/boot.sh downloads. They need x86-64.
# SUITES="OPS CASES..." runs less.
KERNELS ?= 5.10 6.1
SUITES ?=
kernels.needs = root
kernels.packages = e2fsprogs iproute2 kmod
kernels: build ## minutes | the POSIX suite and random I/O with one node on older Linux
	$(GO) test -c -o bin/posix.test ./test/posix
	$(GO) test -c -o bin/fsx.test ./test/fsx
	$(GO) test -c -o bin/differential.test ./test/differential
	$(GO) build -o bin/ ./test/on-colony
	for k in $(KERNELS); do LIMIT=3600 test/kernels/boot.sh $$k 'test/kernels/suites.sh $(SUITES)' || exit 1; done
	$(if $(filter 6.1,$(KERNELS)),LIMIT=3600 test/kernels/boot.sh 6.1 test/kernels/differential.sh)

# Most hosts have only version 2, and so have GitHub's runners.
cgroups.needs = $(kernels.needs)
cgroups.packages = $(kernels.packages)
cgroups: ## 12 s | the limits of cheap machines under cgroup v2, on Linux 6.1
	$(GO) test -c -o bin/ ./test/internal/cheap
	test/kernels/boot.sh 6.1 'test/kernels/cgroup2.sh bin/cheap.test -test.v'

memory-limits.needs = $(kernels.needs)
memory-limits.packages = $(kernels.packages) procps systemd
memory-limits: build ## minutes | the memory limits of applications under cgroup v2
	MEMORY=768M test/kernels/boot.sh 6.1 'test/kernels/systemd.sh test/kernels/memory.sh'

inotify-kernel.needs = $(kernels.needs)
inotify-kernel.packages = $(kernels.packages) inotify-tools python3-watchdog
inotify-kernel: build ## minutes | inotify across machines on Linux 6.1
	$(GO) test -c -o bin/ ./test/inotify
	test/kernels/boot.sh 6.1 'HONEYANT_INOTIFY_LONG=yes HONEYANT_BIN=$(abspath bin/honeyant) TMPDIR=/tmp bin/inotify.test -test.v'

# NFS=-test.short runs less, and NFS='-test.run Speed' measures.
NFS ?= -test.skip Speed
nfs.needs = $(kernels.needs)
nfs.packages = $(kernels.packages) acl curl gcc libnfs-utils nfs-common nfs4-acl-tools openssh-client \
  samba samba-vfs-modules smbclient sqlite3
nfs: build ## minutes | exports with the NFS client of Linux 6.1, libnfs and smbclient
	$(GO) test -c -o bin/ ./test/posix ./test/fsx ./test/nfs
	test -d bin/kernels/6.1 || CACHE= test/kernels/boot.sh 6.1 true
	HONEYANT_NFS=yes unshare --net --pid --kill-child --mount-proc bin/nfs.test -test.v -test.timeout 45m $(NFS)

# The servers are versitygw and SeaweedFS (weed). test/lab/README.md says how to get them.
buckets.needs = $(mounting) versitygw weed
buckets: bin/honeyant ## minutes | a colony on real S3 servers, with faults and a restore
	HONEYANT_PROGRAM=$(CURDIR)/bin/honeyant $(GO) test -count=1 -v -run Faults ./test/buckets

# conda-forge has MinIO's two programs, as minio-server and minio-client.
object-lock.needs = $(mounting) minio mc
object-lock: bin/honeyant ## minutes | restore from a wiped bucket with Object Lock, on MinIO
	HONEYANT_PROGRAM=$(CURDIR)/bin/honeyant $(GO) test -count=1 -v -run ObjectLock ./test/buckets

##@ Tests of faults and upgrades (root)

cluster.needs = $(mounting) /dev/loop-control
cluster.packages = e2fsprogs iproute2 nftables
cluster: build ## minutes | daemons in network namespaces: kill, partition, full disk, restart
	$(TEST) -count=1 -timeout 45m ./test/sim/... ./test/namespaces/...

nat.needs = $(mounting)
nat.packages = iproute2 nftables
nat: bin/honeyant ## 20 s | a colony with two machines behind routers that masquerade
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -timeout 10m -run BehindNAT ./test/namespaces

# KILLS is for each transport.
KILLS ?= 100
kills.needs = $(mounting)
kills.packages = postgresql
kills: bin/honeyant ## minutes | kill the daemon KILLS times under PostgreSQL, an editor and a long copy
	HONEYANT_BIN=$(abspath bin/honeyant) HONEYANT_KILLS=$(KILLS) HONEYANT_POSTGRES=yes $(TEST) -count=1 -v -timeout 1h -run MountsOutliveKills ./daemon

# doc/internals/torture.md explains SEED, FAULTS, WORKLOADS, MACHINES, VICTIMS, LENGTHS, NAT, FAR,
# DELAY and PROGRAM.
DURATION ?= 3m
TORTURE = -duration=$(DURATION) $(SEED:%=-seed=%) $(FAULTS:%=-faults=%) $(WORKLOADS:%=-workloads=%) $\
  $(MACHINES:%=-machines=%) $(VICTIMS:%=-victims=%) $(LENGTHS:%=-lengths=%) $(NAT:%=-nat=%) $\
  $(FAR:%=-far=%) $(DELAY:%=-delay=%)
torture.needs = $(cluster.needs)
torture.packages = $(cluster.packages) postgresql sqlite3
torture: $(PROGRAM) ## minutes | checked programs on machines that fail at random, for DURATION
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 0 -run Torture ./test/torture $(TORTURE)

# It takes DURATION, SEED and PROGRAM, and further flags of the test in TESTFLAGS. DURATION=0 runs
# only fixed programs.
differential.needs = $(mounting)
differential.packages = e2fsprogs
differential: $(PROGRAM) ## minutes | random programs must do the same on ext4 and on three mounts
	HONEYANT_BIN=$(abspath $(PROGRAM)) $(TEST) -count=1 -v -timeout 0 -run AgainstExt4 ./test/differential \
	  -duration=$(DURATION) $(SEED:%=-seed=%) $(TESTFLAGS)

# It takes DURATION, SEED, PROGRAM and TESTFLAGS. DURATION=0 runs only the fixed rounds, and
# ROUNDS='sqlite|kill' only those with such a name.
order.needs = $(mounting)
order.packages = iproute2 sqlite3 util-linux
order: $(PROGRAM) ## minutes | no lock or name may overtake its bytes while machines fail
	HONEYANT_BIN=$(abspath $(PROGRAM)) $(SEED:%=HONEYANT_SEED=%) unshare --mount $(TEST) -count=1 -v -timeout 0 -run 'TestOrder$$' ./test/order \
	  -duration=$(DURATION) -rounds='$(ROUNDS)' $(TESTFLAGS)

# It takes the variables of torture, with defaults of its own.
torture-kernel.needs = $(kernels.needs)
torture-kernel.packages = $(kernels.packages) sqlite3
torture-kernel: DURATION = 1m
torture-kernel: MACHINES = 2
torture-kernel: FAULTS = none,crash,restart,kill,pause,cut
torture-kernel: WORKLOADS = files,moves,growing,counters,rewrites,pages,services,names,sqlite
torture-kernel: LENGTHS = short
torture-kernel: $(PROGRAM) ## minutes | a part of it on Linux 6.1
	$(GO) test -c -o bin/ ./test/torture
	test/kernels/boot.sh 6.1 'HONEYANT_BIN=$(abspath $(PROGRAM)) test/kernels/torture.sh $(TORTURE)'

# doc/internals/torture.md explains DURATION, SEED, FAULTS, VICTIMS, LASTS and PROGRAM.
# TREE=DIR moves a copy of that tree into a colony instead, and compares every byte.
hiccups.needs = $(cluster.needs) /dev/net/tun
hiccups.packages = e2fsprogs iproute2 rsync
hiccups: DURATION = 10m
hiccups: $(PROGRAM) ## minutes | cp, mv, tar and rsync lose nothing on cheap machines that pause and stall
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 0 -run 'TestHiccups$$' ./test/torture \
	  -duration=$(DURATION) $(SEED:%=-seed=%) $(FAULTS:%=-faults=%) $(VICTIMS:%=-victims=%) $(LASTS:%=-lasts=%) \
	  $(if $(TREE),-tree="$$(realpath -m -- '$(TREE)')")

# STOPS=cut,kill-all runs some. It takes PROGRAM too.
STOPS ?= all
tour.needs = $(torture.needs) $(hiccups.needs)
tour.packages = $(torture.packages) $(hiccups.packages)
tour: $(PROGRAM) ## 6 min | each fault once, with the workloads that would show it
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 30m -run 'TestTour$$' ./test/torture -stops=$(STOPS)

# SAFEGUARDS=fence,checksum runs some.
SAFEGUARDS ?= all
safeguards.needs = $(torture.needs)
safeguards.packages = $(tour.packages)
safeguards: ## minutes | the tour must fail with each safeguard taken out of the program
	unshare --mount $(TEST) -count=1 -v -timeout 1h -run WithoutSafeguards ./test/torture -safeguards=$(SAFEGUARDS)

# AT_ONCE colonies share the rounds. It takes SEED, FAULTS, VICTIMS and PROGRAM too.
FAILOVERS ?= 100
AT_ONCE ?= 3
failover.needs = $(torture.needs)
failover.packages = $(torture.packages)
failover: $(PROGRAM) ## minutes | SQLite and PostgreSQL under honeyant run, through cuts, pauses and kills
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -count=1 -v -timeout 0 -run FailOver ./test/torture \
	  -failovers=$(FAILOVERS) -at_once=$(AT_ONCE) $(SEED:%=-seed=%) $(FAULTS:%=-faults=%) $(VICTIMS:%=-victims=%)

# RELEASES=ends upgrades live colonies of the first and the last release only. Stored data of all
# releases is opened in any case.
RELEASES ?= all
upgrade.needs = $(cluster.needs) git-history
upgrade.packages = e2fsprogs iproute2
upgrade: ## minutes | colonies of each release upgrade under load, go back, and upgrade again
	$(TEST) -count=1 -v -timeout 25m -run 'RollingUpgrade|OldProgram|^TestStoredFeatures' ./test/upgrade -releases=$(RELEASES)

# LONG=true adds the slow limits and more values, and draws a new seed. LIMITS is a regular
# expression that selects some. It takes SEED too.
LONG ?= false
LIMITS ?=
edges.needs = $(mounting) git-history
edges: build ## 2 min | values at each limit through the trash, snapshots, doors and an upgrade
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -timeout 3h ./test/edges -long=$(LONG) -limits='$(LIMITS)' $(SEED:%=-seed=%)

refill.needs = git-history
refill: ## minutes | a machine loses its store or metadata in the middle of an upgrade
	$(TEST) -count=1 -v -timeout 30m -run RefillAmongVersions ./test/upgrade

##@ Tests of installations and containers (root)

# The units run under a real systemd in containers. The fleet follows the manual's common tasks.
systemd.needs = $(mounting)
systemd.packages = curl dpkg-dev libnfs-utils needrestart nftables openssh-server postgresql samba \
  samba-vfs-modules smbclient sqlite3 sudo systemd-container
systemd: build ## minutes | the systemd units, and a fleet over ssh: up, upgrade, down
	HONEYANT_SYSTEMD=yes $(TEST) -count=1 -v -timeout 40m ./test/systemd

# qemu-user-static must have registered itself with binfmt_misc.
mixed.needs = $(systemd.needs) /proc/sys/fs/binfmt_misc/qemu-aarch64
mixed.packages = $(systemd.packages) qemu-user-static
mixed: bin/honeyant ## minutes | a fleet of Debian, BusyBox with OpenRC, and emulated arm64
	GOARCH=arm64 $(GO) build -ldflags '$(LDFLAGS)' -o bin/honeyant-linux-arm64 ./cmd/honeyant
	HONEYANT_SYSTEMD=mixed $(TEST) -count=1 -v -timeout 20m -run MixedFleet ./test/systemd

recipes.needs = $(systemd.needs) minio
recipes.packages = $(systemd.packages) acl attr glusterfs-server rclone rsync wireguard-go wireguard-tools
recipes: bin/honeyant ## minutes | the manual's commands for clouds, tunnels, cloud-init and moving in
	HONEYANT_SYSTEMD=recipes $(TEST) -count=1 -v -timeout 20m -run Recipes ./test/systemd

databases.needs = $(systemd.needs)
databases.packages = $(systemd.packages) debootstrap jq mariadb-server postgresql postgresql-15-postgis-3 redis-server
databases: bin/honeyant ## 15 min | the commands of the pages on databases, with power cuts and Debian 13
	test/systemd/next-debian.sh $(CURDIR)/bin/debian13
	HONEYANT_SYSTEMD=databases HONEYANT_TEST_NEXT_DEBIAN=$(CURDIR)/bin/debian13 $(TEST) -count=1 -v -timeout 60m -run TestDatabases ./test/systemd
	$(TEST) -count=1 ./hosting/database

# It takes SEED. ROUNDS='power|home' selects rounds, and APPS='compose|redis' applications.
# PROGRAM must have its gateway beside it.
survival.needs = $(mounting)
survival.packages = $(docker.packages) bind9 mariadb-server nftables openssh-server pebble \
  postgresql redis-server systemd-container
survival: build ## minutes | sites and services must survive what status says they would
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=survival HONEYANT_TEST_DOCKER=$(DOCKER) $(SEED:%=HONEYANT_SEED=%) $(TEST) -count=1 -v -timeout 2h -run TestSurvival \
	  ./test/systemd -rounds='$(ROUNDS)' -apps='$(APPS)' -programs=$(abspath $(dir $(PROGRAM)))

# APPS='static|notes|wordpress|node-red|gitea' selects programs, and ROUNDS='bad|cut-trial' rounds.
# The programs are downloaded once, and not installed. TESTFLAGS=-keep=10m keeps failed machines.
deploys.needs = $(mounting) apt-get micromamba npm
deploys.packages = $(survival.packages) nodejs php-fpm procps
deploys: build ## minutes | Gitea, Node-RED and WordPress: deploys, rollbacks and power cuts
	test/docker/unpack.sh $(DOCKER)
	test/systemd/programs.sh $(CURDIR)/bin/deploys
	HONEYANT_SYSTEMD=deploys HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 3h -run TestDeploys \
	  ./test/systemd -rounds='$(ROUNDS)' -apps='$(APPS)' $(TESTFLAGS)

# ROUNDS='writers|life' selects rounds, and STEPS says how long they are. It takes SEED and PROGRAM.
week.needs = $(mounting)
week.packages = $(survival.packages) git php-fpm python3
week: build ## minutes | a developer's deploys and rollbacks must cost a visitor nothing
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=week HONEYANT_TEST_DOCKER=$(DOCKER) $(SEED:%=HONEYANT_SEED=%) $(TEST) -count=1 -v -timeout 2h -run 'TestWeek|TestStoredApplications' \
	  ./test/systemd -rounds='$(ROUNDS)' -steps=$(or $(STEPS),12) -programs=$(abspath $(dir $(PROGRAM)))

# TESTFLAGS=-short leaves out deployed Compose projects, opened ports, and upgrades from old releases.
walls.needs = $(mounting) git-history
walls.packages = $(survival.packages) git php-fpm procps
walls: build ## minutes | each cell of the table in SECURITY.md, and no planted secret may leak
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=walls HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 1h $(TESTFLAGS) -run TestWalls ./test/systemd

# ROUNDS='space|trash|app-job' selects rounds. The limit on memory needs cgroup v1.
greed.needs = $(mounting)
greed.packages = mariadb-server openssh-server php-fpm postgresql procps redis-server systemd-container
greed: build ## 25 min | each party takes all that it can, beside a site and its database
	HONEYANT_SYSTEMD=greed $(TEST) -count=1 -v -timeout 1h -run TestGreed ./test/systemd -rounds='$(ROUNDS)'

# MEMORY is that of each machine, in MiB. The limit needs cgroup v1; 0 sets none.
# RECORDS=1m makes the address records come sooner than after ten minutes.
tutorial.needs = $(systemd.needs)
tutorial.packages = $(systemd.packages) bind9 bind9-dnsutils pebble wordpress wordpress-theme-twentytwentythree
tutorial: build ## 25 min | the tutorial, with a visitor, while each machine is replaced
	HONEYANT_SYSTEMD=tutorial $(TEST) -count=1 -v -timeout 60m -run 'TestTutorial$$' ./test/systemd $(MEMORY:%=-memory=%) $(RECORDS:%=-records=%)

# PAGES='trash|quotas' selects among the pages in test/systemd/testdata/runs.
# RECORDS=1m makes the address records of the README come sooner than after ten minutes.
guides.needs = $(systemd.needs)
guides.packages = $(systemd.packages) $(docker.packages) bind9 bind9-dnsutils pebble rclone restic
guides: build ## minutes | the manual's commands and their output, on new colonies
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=guides HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 90m -run 'TestGuide$(if $(PAGES),Runs/($(PAGES)))' ./test/systemd $(RECORDS:%=-records=%)

# STEPS selects among upgrade, reboot-one, reboot-all, add, replace, quorum, restore and uninstall.
lifetime.needs = $(mounting) git-history
lifetime.packages = curl needrestart openssh-server python3 systemd-container
lifetime: bin/honeyant ## 13 min | a colony under systemd, from its installation to its removal
	HONEYANT_SYSTEMD=lifetime $(TEST) -count=1 -v -timeout 60m -run TestLifetime ./test/systemd

# It unpacks Debian's Docker into bin/docker, and starts no engine on the host.
DOCKER = $(abspath bin/docker)
docker.needs = $(mounting)
docker.packages = attr curl docker-compose iproute2 libdevmapper1.02.1 libseccomp2 rsync sqlite3
docker: bin/honeyant ## minutes | the volume driver with three real engines, Compose and Swarm
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_TEST_DOCKER=$(DOCKER) HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -timeout 15m ./test/docker

# The program behind `docker compose`. Debian has only the older docker-compose.
COMPOSE = $(abspath bin/compose/bin/docker-compose)
bin/compose:
	micromamba create -qy -p $(CURDIR)/$@ --override-channels -c conda-forge docker-compose=5

# Then it takes a database through every command of Docker, and of both kinds of Compose.
compose.needs = $(systemd.needs) micromamba
compose.packages = $(systemd.packages) $(docker.packages)
compose: bin/honeyant bin/compose ## minutes | from three bare machines to a Compose application, and a power cut
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=compose HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 30m -run TestCompose ./test/systemd
	HONEYANT_DOCKER_TOUR=yes HONEYANT_TEST_COMPOSE=$(COMPOSE) $(MAKE) docker

container.needs = $(mounting) micromamba
container.packages = $(docker.packages)
container: image bin/compose ## minutes | the image and the manual's Compose file on three real engines
	test/docker/unpack.sh $(DOCKER)
	for plugin in '' $(COMPOSE); do HONEYANT_TEST_COMPOSE=$$plugin HONEYANT_TEST_IMAGE=$(abspath bin/image) HONEYANT_TEST_DOCKER=$(DOCKER) \
	  HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -timeout 30m -run TestImage ./test/docker || exit; done

# STEPS selects some, such as reboot-one,quorum.
container-lifetime.needs = $(container.needs)
container-lifetime.packages = $(docker.packages) postgresql
container-lifetime: image bin/compose ## minutes | PostgreSQL under Compose through reboots, upgrades and disasters
	test/docker/unpack.sh $(DOCKER)
	STEPS='$(STEPS)' HONEYANT_TEST_COMPOSE=$(COMPOSE) HONEYANT_TEST_IMAGE=$(abspath bin/image) HONEYANT_TEST_DOCKER=$(DOCKER) \
	  HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -timeout 60m -run TestLifetime ./test/docker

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

csi-sanity.needs = $(mounting)
csi-sanity: bin/honeyant bin/csi-sanity ## minutes | the conformance tests of CSI against the driver
	HONEYANT_BIN=$(abspath bin/honeyant) HONEYANT_CSI_SANITY=$(abspath bin/csi-sanity) $(TEST) -count=1 -v -timeout 15m -run Sanity ./provision/csi

bin/csi-0.4.0:
	work=$$(mktemp -d) && trap 'rm -r "$$work"' EXIT && git archive 4231448e | tar -x -C "$$work" && cd "$$work" && \
	  export VERSION=0.4.0 LDFLAGS='-s -w -X github.com/honeyant/honeyant/internal/util/version.linked=0.4.0' ARCHS=$$($(GO) env GOHOSTARCH) && \
	  $(GO) build -ldflags "$$LDFLAGS" -o bin/ ./cmd/honeyant && dist/kubernetes/build.sh out && \
	  dist/container/build.sh out "$$ARCHS" bin/honeyant && mv out $(CURDIR)/$@

# TESTFLAGS go to the test program, such as -test.run=Pods/Install.
# STEPS selects those of Lifetime, such as replace.
kubernetes.needs = $(mounting) micromamba git-history
kubernetes.packages = busybox-static containerd e2fsprogs iproute2 runc sqlite3
kubernetes: kubernetes-images bin/csi-0.4.0 bin/kubernetes bin/snapshot-controller ## minutes | the images and manifests, with pods on real kubelets
	$(GO) build -o bin/ ./dist/tools/ociimage
	$(GO) test -c -o bin/ ./test/kubernetes
	PATH=$(CURDIR)/bin:$$PATH:$(CURDIR)/bin/kubernetes/bin HONEYANT_BIN=$(abspath bin/honeyant) test/kubernetes/box.sh bin/kubernetes.test -test.v -test.timeout 120m $(TESTFLAGS)

# It tags and publishes a copy of this checkout, to a web server and a registry of its own.
# WAYS selects the parts. The part kubernetes needs cgroup v1.
WAYS ?= packages machines docker kubernetes upgrade
release-check.needs = $(mounting) $(stored.needs) micromamba
release-check.packages = $(stored.packages) $(docker.packages) $(kubernetes.packages) debootstrap docker-registry \
  openssh-client rpm skopeo
release-check: ## minutes | publish a trial release here, and store a file by each way in
	test/release/check.sh $(WAYS)

##@ Tests of the gateway and the web pages

gateway.packages = chromium curl haproxy nginx systemd
gateway: ## minutes | at length: 20 reloads, 5 swaps, 1,000 killed downloads, all faults
	HONEYANT_GATEWAY_LONG=yes $(TEST) -count=1 -v -timeout 15m ./gateway/... ./test/gateway/...

# The modules of h2spec are newer than its go.mod says, so it is built apart from this one.
bin/h2spec:
	cd $$(mktemp -d) && GOFLAGS=-mod=mod GOBIN=$(CURDIR)/bin $(GO) install github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible

gateway-tools.packages = slowhttptest sslscan testssl.sh
gateway-tools: bin/h2spec ## minutes | h2spec, sslscan, testssl and slowhttptest against the gateway
	PATH=$(CURDIR)/bin:$$PATH HONEYANT_GATEWAY_TOOLS=yes $(TEST) -count=1 -v -timeout 40m -run 'H2spec|Sslscan|Testssl|Slowhttptest' ./test/gateway

# APPS='dokuwiki|django' selects applications. Debian's packages of them are downloaded once, and
# not installed. PROGRAM must have its gateway beside it.
applications.needs = $(mounting) apt-get
applications.packages = iproute2 mariadb-server openssl php-fpm python3 util-linux
applications: build ## 8 min | the same requests to applications in a colony and behind Apache
	HONEYANT_BIN=$(abspath $(PROGRAM)) test/applications/with-packages.sh $(CURDIR)/bin/applications \
	  $(TEST) -count=1 -v -timeout 1h ./test/applications -apps='$(APPS)'

SOAK ?= 5m
gateway-soak: ## minutes | aborts and stalls for SOAK: nothing may stay behind, nor memory grow
	HONEYANT_GATEWAY_SOAK=$(SOAK) $(TEST) -count=1 -v -timeout 25h -run Soak ./test/gateway

webdav.needs = $(mounting) python3
webdav.packages = cadaver curl davfs2 litmus rclone restic
webdav: build ## minutes | the colony as a network drive: litmus, rclone, restic, cadaver, davfs2
	test/on-colony.sh test/webdav/run.sh

doors.needs = $(mounting)
doors.packages = awscli chromium curl openssh-client python3-boto3 rclone restic s3cmd sshfs
doors: build ## minutes | S3 and SFTP clients and a browser against a colony
	$(GO) test -c -o bin/doors.test ./test/doors
	HONEYANT_MOUNT_FLAGS=--once test/on-colony.sh test/doors/clients.sh

# conda-forge has MinIO's two programs. MINIO='-seed 7 -requests 5000' repeats or lengthens a run.
minio.needs = $(mounting) minio mc
minio: build ## minutes | the same S3 requests to the gateway and to MinIO; moving a bucket over
	HONEYANT_BIN=$(abspath bin/honeyant) HONEYANT_GATEWAY_BIN=$(abspath bin/honeyant-gateway) $(TEST) -count=1 -timeout 30m -v ./test/minio -args $(MINIO)

# The cap is a cgroup.
doors-limits.needs = root
doors-limits: bin/honeyant-gateway ## minutes | the largest and deepest requests of each door, under a cap of 150 MiB
	HONEYANT_GATEWAY_BIN=$(abspath bin/honeyant-gateway) $(TEST) -timeout 30m -run '^$$' -bench . -benchtime 1x ./test/doors

# Light and dark, phone and desk, and a login through the gateway.
browser.packages = chromium
browser: ## minutes | the report, dashboard, drive and terminal in headless Chromium
	$(TEST) -count=1 -v -p 1 -run InABrowser ./capacity/report ./cmd/honeyant ./gateway ./drive/web ./drive/visitpage ./gateway/terminal

# HONEYANT_PICTURES=DIR saves a picture of each page. TESTFLAGS go to go test.
drive.needs = $(mounting)
drive.packages = chromium curl ffmpeg firefox-esr fonts-vlgothic iproute2 libvips-tools
drive: build ## minutes | all of the drive in Chromium and Firefox, on a colony, with a power cut
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -timeout 60m -run 'FirstDay|WholeDrive' $(TESTFLAGS) ./test/drive

##@ Benchmarks

bench: ## minutes | the hot paths
	$(TEST) -run '^$$' -bench . -benchtime 1s ./meta/... ./internal/kv/... ./storage/chunk/... ./internal/rpc/... ./storage/replica/... ./meta/raft/... ./filesystem/vfs/... ./test/sim

# Run it on a quiet machine.
bench-check.packages = fio iperf3 openssl sysbench
bench-check: ## minutes | honeyant bench against fio, sysbench, openssl and iperf3
	HONEYANT_BENCH_CHECK=yes $(TEST) -count=1 -v -timeout 40m -run AgainstOtherTools ./test/bench

bench-colony.needs = $(mounting)
bench-colony: build ## minutes | honeyant bench in a colony of three: all pairs, runs on every node
	test/on-colony.sh $(TEST) -count=1 -v -timeout 30m -run 'Colony' ./test/bench

bench-photos.needs = $(mounting)
bench-photos.packages = chromium
bench-photos: bin/honeyant ## 2 min | the first screen of a folder of 2,000 photos in a browser
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -timeout 30m -run '^$$' -bench FirstScreenOfPhotos -benchtime 5x ./gateway

bench-forwarding.needs = $(mounting)
bench-forwarding.packages = haproxy iproute2 openssl redis-server
bench-forwarding: bin/honeyant ## 1 min | a forwarded query against a direct one, and one through HAProxy
	HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -run '^$$' -bench Forwarding -benchtime 2s ./test/failover

# Run it on a quiet machine. nginx and WordPress are downloaded, and installed only in containers.
bench-site.needs = $(systemd.needs) apt-get
bench-site.packages = curl dpkg-dev iproute2 mariadb-server openssh-server openssl php-fpm postgresql systemd-container
bench-site: build ## minutes | the tutorial's WordPress beside one plain machine, and the cost at rest
	HONEYANT_SYSTEMD=speed $(TEST) -count=1 -v -timeout 30m -run TestSiteSpeed ./test/systemd

# It takes PROGRAM, and TESTFLAGS=-mbit=50 for another line than 12 Mbit/s.
bench-bystander.needs = $(mounting)
bench-bystander.packages = iproute2 postgresql util-linux
bench-bystander: $(PROGRAM) ## 1 min | PostgreSQL alone, and beside a slow copy into a bucket
	HONEYANT_BIN=$(abspath $(PROGRAM)) unshare --mount $(TEST) -run '^$$' -bench BesideASlowCopy -benchtime 1x ./test/order $(TESTFLAGS)

bench-deploy.needs = $(mounting)
bench-deploy.packages = $(survival.packages) php-fpm rsync
bench-deploy: build ## minutes | a deploy of one changed file and of 10,000, beside rsync and a restart
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_SYSTEMD=bench-deploy HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 30m -run TestSpeedOfDeploys ./test/systemd $(TESTFLAGS)

bench-sharing.needs = $(mounting)
bench-sharing: build ## minutes | what two and three machines do in one tree
	$(GO) build -o bin/sharing ./test/sharing
	test/on-colony.sh sh -c 'bin/sharing $$COLONY/m1 $$COLONY/m2 $$COLONY/m3'

# COSTS=--help lists the options.
COSTS ?=
bench-costs.needs = $(mounting) python3
bench-costs: bin/honeyant ## minutes | idle cost, large trees, tar and PostgreSQL at 96 MiB
	unshare --net sh -c 'ip link set lo up && test/on-colony.sh python3 -B test/lab/costs.py $(COSTS)'

# test/lab/README.md says how to get the peers. LAB=--help lists the options.
LAB ?=
bench-peers.needs = $(mounting) python3
bench-peers: bin/honeyant ## minutes | the manual's comparison with MooseFS, GlusterFS and SeaweedFS
	$(GO) build -o bin/ ./test/sharing ./test/fuseceiling
	$(GO) build -o bin/labload ./test/lab/load
	$(GO) build -o bin/labfloor ./test/lab/floor
	python3 -B test/lab/lab.py $(LAB)

buckets-speed.needs = $(buckets.needs)
buckets-speed.packages = rclone
buckets-speed: bin/honeyant ## minutes | a bucket store beside rclone mount and SeaweedFS
	HONEYANT_PROGRAM=$(CURDIR)/bin/honeyant $(GO) test -count=1 -v -run Speed ./test/buckets

doors-speed.needs = $(mounting) versitygw
doors-speed.packages = openssh-server rclone
doors-speed: build ## minutes | S3 beside versitygw, SFTP beside OpenSSH
	test/on-colony.sh test/doors/speed.sh

bench-programs: build ## minutes | build what bench-page runs
	$(GO) build -o bin/ ./test/sharing ./test/fuseceiling ./test/on-colony github.com/caddyserver/caddy/v2/cmd/caddy
	$(GO) build -o bin/labload ./test/lab/load
	$(GO) build -o bin/labfloor ./test/lab/floor
	$(GO) test -c -o bin/ ./test/buckets ./test/nfs
	test -d bin/kernels/6.1 || CACHE= test/kernels/boot.sh 6.1 true

# Run make bench-programs first, and see test/lab/README.md. PAGE=--help lists the parts.
PAGE ?=
bench-page.needs = $(mounting) python3
bench-page: ## hours | measure, and rewrite the benchmarks in the manual
	python3 -B test/lab/page.py $(PAGE)

##@ Generated files

docs: ## minutes | the reference pages in doc/, from the help texts and the settings
	HONEYANT_DOCS=write $(TEST) -count=1 -run GeneratedPage ./internal/config ./cmd/honeyant ./cmd/honeyant-gateway

picture.needs = $(mounting)
picture.packages = chromium curl iproute2
picture: build ## minutes | the README's pictures of the dashboard and the drive
	HONEYANT_DOCS=write HONEYANT_BIN=$(abspath bin/honeyant) $(TEST) -count=1 -v -p 1 -run PictureInABrowser ./cmd/honeyant ./test/drive

xterm.needs = npm
xterm: ## seconds | the terminal's copy of xterm.js
	gateway/terminal/xterm/build.sh

# STORED=LEVEL=COMMIT names the format level and the release.
stored.needs = $(upgrade.needs) $(week.needs)
stored.packages = $(upgrade.packages) $(week.packages)
stored: build ## minutes | a directory stored by a released program, for the tests of later ones
	HONEYANT_STORED=$(STORED) $(TEST) -count=1 -v -timeout 45m -run MakeStored ./test/upgrade
	test/docker/unpack.sh $(DOCKER)
	HONEYANT_STORED=$(STORED) HONEYANT_SYSTEMD=week HONEYANT_TEST_DOCKER=$(DOCKER) $(TEST) -count=1 -v -timeout 45m -run MakeStored ./test/systemd

##@ Releasing and installing

# It downloads Go's list of advisories. It takes PACKAGES, and VULNFLAGS for govulncheck.
vulncheck: ## minutes | known weaknesses in Go and in the modules that the code calls
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(VULNFLAGS) $(PACKAGES)

# NEXT is the new version, such as 1.2.0. It makes two commits and a tag, and pushes nothing.
# After a failure, run it again.
prepare-release.needs = $(stored.needs)
prepare-release.packages = $(stored.packages)
prepare-release: needs-prepare-release ## minutes | changelog, format level, tag, and the data for upgrade tests
	REPOSITORY='$(REPOSITORY)' dist/packaging/tag.sh '$(NEXT)'
	dist/packaging/record.sh '$(NEXT)'

published-as = VERSION='$(VERSION)' REPOSITORY='$(REPOSITORY)' REGISTRY='$(REGISTRY)'

# KEY is the file of a private key from ssh-keygen, which signs the checksums.
ARCHS ?= amd64 arm64
KEY ?=
release: ## minutes | programs, packages, images, install.sh and checksums in bin/release
	$(published-as) LDFLAGS='$(LDFLAGS)' ARCHS='$(ARCHS)' KEY='$(KEY)' dist/packaging/release.sh

# Run make release first, and log in with skopeo login and gh auth login.
# WEBROOT is the directory that a web server shows at REPOSITORY. Without it, GitHub gets the files.
WEBROOT ?=
publish.packages = gh skopeo
publish: ## minutes | push the images in bin/release to REGISTRY, and its files to REPOSITORY
	$(published-as) WEBROOT='$(WEBROOT)' dist/packaging/publish.sh

image: build ## minutes | the image for this processor, and its Compose file, in bin/image
	VERSION='$(VERSION)' REGISTRY=localhost dist/container/build.sh bin/image $$($(GO) env GOARCH) bin/honeyant bin/honeyant-gateway

kubernetes-images: bin/honeyant ## minutes | images without the gateway, and manifests, in bin/csi
	VERSION='$(VERSION)' REGISTRY=localhost LDFLAGS='$(LDFLAGS)' ARCHS=$$($(GO) env GOHOSTARCH) dist/kubernetes/build.sh bin/csi
	VERSION='$(VERSION)' REGISTRY=localhost dist/container/build.sh bin/csi $$($(GO) env GOHOSTARCH) bin/honeyant

UNITS = honeyant.service honeyant-mount@.service honeyant-gateway.service honeyant-gateway.socket

# Run make build first. It takes PREFIX (/usr/local) and DESTDIR.
install: ## seconds | install the programs in bin/ and the systemd units
	@test -x bin/honeyant -a -x bin/honeyant-gateway || { echo "bin/ is empty; run make build first (without sudo)"; exit 1; }
	install -D -m 0755 bin/honeyant $(DESTDIR)$(PREFIX)/bin/honeyant
	install -D -m 0755 bin/honeyant-gateway $(DESTDIR)$(PREFIX)/bin/honeyant-gateway
	install -d $(DESTDIR)/etc/systemd/system
	for unit in $(UNITS); do sed 's|/usr/local/bin/|$(PREFIX)/bin/|' dist/$$unit > $(DESTDIR)/etc/systemd/system/$$unit; done
	install -D -m 0644 dist/honeyant-holder.conf $(DESTDIR)/etc/systemd/system/honeyant-holder-.service.d/honeyant.conf
	install -D -m 0644 dist/needrestart.conf $(DESTDIR)/etc/needrestart/conf.d/honeyant.conf
	test -n "$(DESTDIR)" -o ! -d /run/systemd/system || systemctl daemon-reload
	@echo "Next: honeyant init (or honeyant join ...), then: systemctl enable --now honeyant"

# It takes PREFIX and DESTDIR, as make install does.
uninstall: ## seconds | remove what make install installed; keeps /var/lib/honeyant
	rm -f $(addprefix $(DESTDIR)$(PREFIX)/bin/,honeyant honeyant-gateway) $(addprefix $(DESTDIR)/etc/systemd/system/,$(UNITS))
	rm -rf $(DESTDIR)/etc/systemd/system/honeyant-holder-.service.d $(DESTDIR)/etc/needrestart/conf.d/honeyant.conf

clean: ## seconds | remove what was built
	rm -rf bin
