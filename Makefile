# Honeyant: make help lists the targets, and make suite the long tests and benchmarks.
SHELL := /bin/bash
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
ARCHS ?= amd64 arm64

.DEFAULT_GOAL := help
TARGETS := $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' $(MAKEFILE_LIST))
.PHONY: $(TARGETS)

help: ## list the targets; NAME=torture shows that suite, and what it lacks here
ifeq ($(origin NAME),command line)
	@test/suite.sh --show $(NAME)
else
	@awk -F ':.* ## ' '/^[a-z-]+:.* ## / { printf "%-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
endif

# Building

build: bin/honeyant $(if $(filter Linux,$(SYSTEM)),bin/honeyant-gateway,linux-programs) ## both programs in bin/, static

# The compiler knows what has changed: always ask it.
.PHONY: bin/honeyant bin/honeyant-gateway bin/honeyant-demo bin/honeyant-linux-arm64
bin/honeyant bin/honeyant-gateway:
	@echo "Building $@ (the first time downloads modules and takes some minutes)" >&2
	@go build -ldflags '$(LDFLAGS)' -o $@ ./cmd/$(@F)

bin/honeyant-linux-arm64:
	GOOS=linux GOARCH=arm64 go build -ldflags '$(LDFLAGS)' -o $@ ./cmd/honeyant

linux-programs: ## both programs for Linux on ARCHS in bin/, where honeyant up finds them
	@rm -f bin/honeyant-linux-* bin/honeyant-gateway-linux-*
	@for arch in $(ARCHS); do for name in honeyant honeyant-gateway; do echo "Building bin/$$name-linux-$$arch" >&2; \
	  GOOS=linux GOARCH=$$arch go build -ldflags '$(LDFLAGS)' -o bin/$$name-linux-$$arch ./cmd/$$name || exit; done; done

# Quick to compile rather than to run: no inlining, no debug information, fewer dependencies.
.PHONY: bin/honeyant-demo
bin/honeyant-demo:
	@echo "Building $@ (the first time downloads modules and takes a minute or two)" >&2
	@GOGC=200 go build -tags demo -gcflags 'all=-l -dwarf=false -c=1' -ldflags '$(LDFLAGS)' -o $@ ./cmd/honeyant

demo: bin/honeyant-demo ## a colony of three here: copy files in, kill nodes, verify every file
	bin/honeyant-demo demo

# Testing

# CI puts test/tools/strict here.
TEST ?= go test
# make lint vets. A compiler that collects less garbage needs a quarter less time.
test suite lint: GOFLAGS += -vet=off '-toolexec=env GOGC=400'

# With an empty build cache, make test must stay within 9 minutes of processor time.
CORE = ./filesystem/vfs ./filesystem/vfs/extents ./filesystem/vfs/locks ./filesystem/fuse/kernelcache
CORE += ./meta ./meta/acl ./meta/filelock ./meta/lease ./meta/raft ./meta/shadow
CORE += ./storage/chunk ./storage/replica ./test/roundtrips ./test/sim/years

test: export RAPID_SEED ?= 1
test: ## the short tests of the file system and its stores, or those of PACKAGES
	@$(TEST) -short -timeout 45m $(or $(PACKAGES),$(CORE)) $(TESTFLAGS)

# The other variables of the command line reach the suite through its environment.
unexport NAME
suite: ## list the long suites; NAME=torture runs one, and NAME=all each test
	@test/suite.sh $(if $(filter command,$(origin NAME)),$(NAME))

SUITES := $(filter-out $(TARGETS),all nightly $(shell sed -n '/^.. Tests/,$$s/^\([a-z][^:]*\):.*/\1/p' test/suites.txt 2>/dev/null))
.PHONY: $(SUITES)
$(SUITES):
	@echo "$@ is a suite. To run it: make suite NAME=$@" >&2; exit 1

lint: ## gofmt, vet, staticcheck, and the form of the source and the manual
	@test/suite.sh lint

docs: ## regenerate the reference pages in doc/ from the help texts and the settings
	HONEYANT_DOCS=write $(TEST) -count=1 -run GeneratedPage ./internal/config ./cmd/honeyant ./cmd/honeyant-gateway

# Releasing: see doc/internals/releasing.md

published-as = VERSION='$(VERSION)' REPOSITORY='$(REPOSITORY)' REGISTRY='$(REGISTRY)'

# It makes two commits and a tag, and pushes nothing. After a failure, run it again.
prepare-release: ## changelog, format level, tag and stored data for the version NEXT
	@test/suite.sh --check stored
	REPOSITORY='$(REPOSITORY)' dist/packaging/tag.sh '$(NEXT)'
	dist/packaging/record.sh '$(NEXT)'

# KEY is the file of a private key from ssh-keygen, which signs the checksums.
release: ## programs, packages, images, install.sh and checksums in bin/release
	$(published-as) LDFLAGS='$(LDFLAGS)' ARCHS='$(ARCHS)' KEY='$(KEY)' dist/packaging/release.sh

# Log in with skopeo login and gh auth login first. WEBROOT is the directory that a web server
# shows at REPOSITORY. Without it, GitHub gets the files.
publish: ## push the images in bin/release to REGISTRY, and its files to REPOSITORY
	$(published-as) WEBROOT='$(WEBROOT)' dist/packaging/publish.sh

image: build ## the image for this processor, and its Compose file, in bin/image
	VERSION='$(VERSION)' REGISTRY=localhost dist/container/build.sh bin/image $$(go env GOARCH) bin/honeyant bin/honeyant-gateway

kubernetes-images: bin/honeyant ## images without the gateway, and manifests, in bin/csi
	VERSION='$(VERSION)' REGISTRY=localhost LDFLAGS='$(LDFLAGS)' ARCHS=$$(go env GOHOSTARCH) dist/kubernetes/build.sh bin/csi
	VERSION='$(VERSION)' REGISTRY=localhost dist/container/build.sh bin/csi $$(go env GOHOSTARCH) bin/honeyant

# Installing

UNITS = honeyant.service honeyant-mount@.service honeyant-gateway.service honeyant-gateway.socket

# Run make build first. It takes PREFIX (/usr/local) and DESTDIR.
install: ## install the programs in bin/ and the systemd units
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
uninstall: ## remove what make install installed; keeps /var/lib/honeyant
	rm -f $(addprefix $(DESTDIR)$(PREFIX)/bin/,honeyant honeyant-gateway) $(addprefix $(DESTDIR)/etc/systemd/system/,$(UNITS))
	rm -rf $(DESTDIR)/etc/systemd/system/honeyant-holder-.service.d $(DESTDIR)/etc/needrestart/conf.d/honeyant.conf

clean: ## remove what was built
	rm -rf bin
