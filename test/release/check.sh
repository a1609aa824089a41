#!/usr/bin/env bash
# check.sh WAY...: tags a copy of this checkout, publishes it under another name to a web server and a registry of its own,
# and follows the ways in that the copy's README then gives. Run it by make suite NAME=release-check.
# HONEYANT_KEEP=yes keeps the directory, and HONEYANT_TEST_RELEASE=DIRECTORY tries ways on one that was kept.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=99.0.0
names=(REPOSITORY=http://127.0.0.1:8000/someone/ants REGISTRY=127.0.0.1:5000/someone)
arch=$(go env GOHOSTARCH)
unset MAKEFLAGS VERSION COMMIT # the copy is named by its own tag

for way in "$@"; do
  [[ $way =~ ^(packages|machines|docker|kubernetes|upgrade)$ ]] || { echo "There is no way $way: see make help NAME=release-check" >&2 && exit 1; }
done

# The copy has the history, for the old releases, and the changes that are not committed yet.
copy() {
  git clone -q --shared . "$work/source"
  git diff --binary HEAD | git -C "$work/source" apply --index --allow-empty
  git ls-files -z --others --exclude-standard | xargs -0r cp --parents -t "$work/source"
}

release() (
  cd "$work/source"
  git config user.name Someone
  git config user.email someone@example.org
  mkdir -p changelog/unreleased
  echo 'This release is a trial.' >changelog/unreleased/new-trial.md
  git add --all
  git commit -qm 'changelog: note the trial'
  env "${names[@]}" dist/packaging/tag.sh $version # the slow rest of make prepare-release is in upgrade
  ssh-keygen -q -t ed25519 -N '' -C "the publisher's key" -f "$work/key"
  make release ARCHS="$arch" KEY=../key "${names[@]}"
  "bin/release/honeyant-linux-$arch" --version | grep -F " $version"
)

# A new release must not break the tests that it is added to.
upgrade() (
  cd "$work/source"
  # The tests keep each release's program in the user's cache. This one does not belong there.
  GOCACHE=$(go env GOCACHE)
  export GOCACHE XDG_CACHE_HOME=$work/cache
  make prepare-release NEXT=$version "${names[@]}"
  test -z "$(git status --porcelain)"
  git show --stat
  go test -count=1 -v -timeout 30m -run "^Test(RollingUpgrade|Stored.*)$/^($version|stored-.*|features-.*)$" ./test/upgrade
)

# publish ARGUMENT...: runs make publish where only the two servers can be reached.
publish() {
  GOCACHE=$(go env GOCACHE) GOMODCACHE=$(go env GOMODCACHE) HOME=$work unshare --net test/release/serve.sh "$work" \
    make -C "$work/source" --no-print-directory publish "${names[@]}" WEBROOT="$work/www/someone/ants" "$@"
}

# refused WORDS ARGUMENT...
refused() {
  if publish "${@:2}" &>"$work/log" || ! grep -F "$1" "$work/log"; then
    cat "$work/log"
    echo "make publish ${*:2} did not fail with: $1" && exit 1
  fi
}

# commands NUMBER WAY: saves a block of the README as WAY.sh.
commands() {
  dist/packaging/block.sh sh "$1" "$work/source/README.md" | tee "$work/$2.sh"
  [ "$(wc -l <"$work/$2.sh")" -le 3 ] || { echo "The way $2 has more than three commands" && exit 1; }
}

if [ -n "${HONEYANT_TEST_RELEASE:-}" ]; then
  work=$HONEYANT_TEST_RELEASE
else
  work=$(mktemp -d)
  trap 'if [ -n "${HONEYANT_KEEP:-}" ]; then echo "The release is in $work"; else rm -rf --one-file-system "$work"; fi' EXIT
  echo "=== tag and build"
  copy
  release
fi
files=$work/www/someone/ants/releases/latest/download
if [ ! -e "$files" ]; then
  echo "=== publish"
  mkdir -p "$work"/{www,registry,.config/containers}
  printf '[[registry]]\nlocation = "127.0.0.1:5000"\ninsecure = true\n' >"$work/.config/containers/registries.conf" # for skopeo
  refused 'not the highest tag' VERSION=0.4.0
  refused 'was made for another' REGISTRY=127.0.0.1:5000/other
  publish
  refused 'published already'
fi
export HONEYANT_TEST_RELEASE=$work

debian() {
  [ -e "$work/debian/usr/sbin/sshd" ] ||
    debootstrap --variant=minbase --include=curl,openssh-server,sudo "${SUITE:-bookworm}" "$work/debian" &>"$work/log" ||
    { tail -n 20 "$work/log" && exit 1; }
}

# Mounts, processes and the network of its own end with it.
apart=(unshare --mount --pid --net --fork --kill-child --mount-proc --propagation private)

for way in "$@"; do
  echo "=== $way"
  case $way in
  packages)
    debian
    "${apart[@]}" test/release/packages.sh "$work" "$files"
    ;;
  machines)
    commands 1 machines
    debian
    "${apart[@]}" test/release/serve.sh "$work" test/release/machines.sh "$work"
    ;;
  docker)
    commands 2 docker
    test/docker/unpack.sh "$PWD/bin/docker"
    test/tools/provide.sh bin/compose
    HONEYANT_TEST_DOCKER=$PWD/bin/docker HONEYANT_TEST_COMPOSE=$PWD/bin/compose/bin/docker-compose HONEYANT_BIN=$files/honeyant-linux-$arch \
      go test -count=1 -v -timeout 15m -run TestRelease ./test/docker
    ;;
  kubernetes)
    commands 3 kubernetes
    # The test's cluster has no pod network.
    grep -q hostNetwork "$files/example.yaml" || sed -i 's/^      containers:/      hostNetwork: true\n&/' "$files/example.yaml"
    test/tools/provide.sh bin/kubernetes
    go build -o bin/ ./dist/tools/ociimage
    go test -c -o bin/ ./test/kubernetes
    PATH=$PWD/bin:$PATH:$PWD/bin/kubernetes/bin HONEYANT_BIN=$files/honeyant-linux-$arch \
      test/kubernetes/box.sh bin/kubernetes.test -test.v -test.timeout 30m -test.run TestRelease
    ;;
  upgrade) upgrade ;;
  esac
done
echo "=== passed: $*"
