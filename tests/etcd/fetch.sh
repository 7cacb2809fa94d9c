#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Downloads a third-party program or test suite into the cache, and prints its directory. Nothing is installed.
#
#   usage: tests/etcd/fetch.sh NAME
#
#   etcd            etcd and etcdctl 3.5, from Debian unstable      (or QUORATE_ETCD_BIN=DIR)
#   kubernetes      kube-apiserver 1.34, from conda-forge           (or QUORATE_KUBERNETES_BIN=DIR)
#   etcd-tools      etcdutl, etcd's unit, alerts and dashboard, from Debian unstable; PyYAML
#   prometheus      from this system's release
#   kubeadm         kubeadm 1.34, from conda-forge                  (or QUORATE_KUBEADM_BIN=DIR)
#   helm            Helm 4 and Docker Compose, from conda-forge     (or QUORATE_HELM_BIN=DIR)
#   kubelet         the other programs of Kubernetes 1.34, likewise (or QUORATE_KUBELET_BIN=DIR)
#   rclone          as an S3 server, from conda-forge               (or QUORATE_RCLONE_BIN=DIR)
#   containerd      with iptables and the CNI plug-ins, from this system's release
#   storage-tests   Kubernetes' storage tests, from Debian unstable; compiling them takes 4 CPU minutes
#   patroni         Patroni from Debian unstable, with PostgreSQL and libraries from this system's release
#   python-etcd3    the library and its tests, from this system's release
#   npm-etcd3       the library, from npm
#   nats            the NATS server, from Debian unstable
#   zookeeper       its jars from this system's release, and a Java runtime unless PATH has one
#   restate         the server and its SDK for Node.js, from npm
#
# The cache is QUORATE_CACHE (default: ~/.cache/quorate). Delete a directory there to fetch it again.

set -euo pipefail
export LC_ALL=C

here=$(dirname "$(realpath "$0")")
setup=$here/../../cmake/setup.sh

say() { printf 'fetch: %s\n' "$*" >&2; }
die() { say "$*"; exit 1; }

# quietly COMMAND...: shows the command's output only if it fails.
quietly() {
  "$@" </dev/null >"$scratch/log" 2>&1 && return 0
  tail -n 15 "$scratch/log" >&2
  die "$name could not be fetched; the reason is above."
}

# use_suite SUITE: points the array `apt` at a private package list. The system's apt settings stay as they are.
use_suite() {
  local lists=$scratch/apt-$1 keyring=/usr/share/keyrings/debian-archive-keyring.gpg mirror
  command -v apt-get >/dev/null || die "$name comes from Debian, and this system has no apt-get."
  mirror=$(bash "$setup" --debian-mirror)
  [[ -n $mirror ]] || die "$name comes from Debian, and apt has no Debian mirror here. Run apt-get update."
  mkdir -p "$lists"/{lists,cache/archives}/partial
  echo "deb [signed-by=$keyring] $mirror $1 main" >"$lists/sources.list"
  [[ -z ${with_sources:-} ]] || echo "deb-src [signed-by=$keyring] $mirror $1 main" >>"$lists/sources.list"
  # An empty status file makes apt list all dependencies, whether or not they are installed.
  : >"$lists/status"
  apt=(apt-get -q -o Dir::Etc::sourcelist="$lists/sources.list" -o Dir::Etc::sourceparts=/dev/null
    -o Dir::State::Lists="$lists/lists" -o Dir::Cache="$lists/cache" -o Dir::State::status="$lists/status"
    -o Acquire::Languages=none -o Acquire::Check-Valid-Until=false -o APT::Update::Error-Mode=any
    -o Acquire::Retries=2 -o Acquire::http::Timeout=30 -o APT::Sandbox::User="$(id -un)")
  quietly "${apt[@]}" update
}

# shellcheck source=/dev/null
this_release() { (. /etc/os-release && echo "${VERSION_CODENAME:-stable}"); }

# dependencies PACKAGE...: prints the packages and all that they depend on.
dependencies() {
  "${apt[@]}" --simulate --no-install-recommends install "$@" | awk '$1 == "Inst" { print $2 }'
}

# unpack DIRECTORY PACKAGE...
unpack() {
  local directory=$1 archive
  shift
  (($#)) || return 0
  mkdir -p "$scratch/archives" "$directory"
  (cd "$scratch/archives" && quietly "${apt[@]}" download "$@")
  for archive in "$scratch"/archives/*.deb; do
    dpkg-deb --extract "$archive" "$directory"
    rm "$archive"
  done
}

# unpack_missing DIRECTORY PACKAGE...: unpacks the packages and their dependencies, unless they are installed.
unpack_missing() {
  local missing
  dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' |
    awk '$1 == "installed" { print $2 }' >"$scratch/installed"
  mapfile -t missing < <(dependencies "${@:2}" | grep -vxFf "$scratch/installed")
  unpack "$1" "${missing[@]}"
}

# Each of the following fills the directory $staging.

fetch_etcd() {
  use_suite sid
  unpack "$scratch/root" etcd-server etcd-client
  mv "$scratch"/root/usr/bin/{etcd,etcdctl} "$staging"
  quietly "$staging/etcd" --version
  grep -q '^etcd Version: 3\.5\.' "$scratch/log" ||
    say "Debian unstable now has $(head -n 1 "$scratch/log"). For 3.5, set QUORATE_ETCD_BIN to its directory."
}

fetch_etcd_tools() {
  with_sources=1 use_suite sid
  unpack "$scratch/root" etcd-server etcd-client
  find "$scratch/root" -type f \( -name etcdutl -o -name etcd.service \) -exec mv {} "$staging" \;
  (cd "$scratch" && quietly "${apt[@]}" source --download-only --tar-only etcd)
  tar -xf "$scratch"/etcd_*.orig.tar.* -C "$scratch" --strip-components=1 --wildcards '*/contrib/mixin'
  use_suite "$(this_release)"
  unpack "$scratch/root" jsonnet python3-yaml
  mv "$scratch/root/usr/lib/python3/dist-packages/yaml" "$staging"
  quietly "$scratch/root/usr/bin/jsonnet" -J "$scratch/contrib/mixin" -o "$staging/mixin.json" -e \
    'local m = import "mixin.libsonnet"; {alerts: m.prometheusAlerts, dashboards: m.grafanaDashboards}'
}

fetch_prometheus() {
  use_suite "$(this_release)"
  unpack "$scratch/root" prometheus
  mv "$scratch/root/usr/bin/prometheus" "$staging"
}

# from_conda_forge PROGRAMS PACKAGES VARIABLE: the first two are lists with spaces.
from_conda_forge() {
  local programs packages
  read -ra programs <<<"$1"
  read -ra packages <<<"$2"
  command -v micromamba >/dev/null ||
    die "$1 comes from conda-forge, and micromamba is not installed. Install it, or set" \
      "$3 to a directory that holds $1 ($2)."
  MAMBA_ROOT_PREFIX=$scratch/mamba quietly micromamba create --yes --prefix "$scratch/root" \
    --override-channels --channel conda-forge "${packages[@]}"
  (cd "$scratch/root/bin" && cp "${programs[@]}" "$staging")
}

fetch_kubernetes() { from_conda_forge kube-apiserver kubernetes-server=1.34 QUORATE_KUBERNETES_BIN; }

fetch_kubeadm() { from_conda_forge kubeadm kubernetes-node=1.34 QUORATE_KUBEADM_BIN; }

fetch_helm() { from_conda_forge "helm docker-compose" "kubernetes-helm=4 docker-compose" QUORATE_HELM_BIN; }

fetch_rclone() { from_conda_forge rclone "rclone>=1.65" QUORATE_RCLONE_BIN; }

fetch_kubelet() {
  from_conda_forge "kubelet kubectl kube-controller-manager kube-scheduler kube-proxy" \
    "kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34" QUORATE_KUBELET_BIN
}

# Installing containerd would start it as a service.
fetch_containerd() {
  use_suite "$(this_release)"
  unpack_missing "$staging" iptables
  unpack "$staging" containerd containernetworking-plugins iptables
}

fetch_storage_tests() {
  local packages root=$scratch/root go
  use_suite sid
  mapfile -t packages < <(dependencies golang-go golang-k8s-apiserver-dev | grep -E '^golang-.*-(dev|go|src)$')
  unpack "$root" "${packages[@]}"
  go=$(echo "$root"/usr/lib/go-*/bin/go)
  local suite=$root/usr/share/gocode/src/k8s.io/apiserver/pkg/storage/etcd3
  # This test reaches into an etcd that runs in the same process.
  rm "$suite/linearized_read_test.go"
  rm "$suite"/testserver/*.go
  cp "$here/testserver.go" "$suite/testserver"
  say "Compiling Kubernetes' storage tests (4 CPU minutes)."
  (cd "$suite" && quietly env GO111MODULE=off CGO_ENABLED=0 GOTOOLCHAIN=local GOPATH="$root/usr/share/gocode" \
    GOCACHE="${GOCACHE:-$scratch/go-cache}" "$go" test -c -vet=off -o "$staging/storage.test")
}

fetch_patroni() {
  use_suite "$(this_release)"
  unpack_missing "$staging" postgresql python3-{click,dateutil,etcd,idna,prettytable,psutil,psycopg2,urllib3,yaml}
  use_suite sid
  unpack "$staging" patroni
}

fetch_python_etcd3() {
  with_sources=1 use_suite "$(this_release)"
  unpack_missing "$staging" python3-{etcd3,hypothesis,mock,pytest,tenacity}
  (cd "$scratch" && quietly "${apt[@]}" source --download-only --tar-only python-etcd3)
  mkdir "$scratch/source"
  tar -xf "$scratch"/python-etcd3_*.orig.tar.* -C "$scratch/source" --strip-components=1
  mv "$scratch/source/tests" "$staging"
}

fetch_npm_etcd3() {
  command -v npm >/dev/null || die "etcd3 comes from npm, which is not installed. Install Node.js and npm."
  quietly npm install --prefix "$staging" --ignore-scripts --no-audit --no-fund etcd3@1.1.2
}

fetch_nats() {
  use_suite sid
  unpack "$scratch/root" nats-server
  find "$scratch/root" -type f -name nats-server -perm -u+x -exec mv {} "$staging" \;
  quietly "$staging/nats-server" --version
}

fetch_zookeeper() {
  local link
  use_suite "$(this_release)"
  unpack "$staging" lib{zookeeper,commons-cli,commons-io,dropwizard-metrics,slf4j,snappy}-java
  command -v java >/dev/null && return 0
  unpack_missing "$staging" default-jre-headless
  # The runtime's configuration files are absolute links into /etc.
  while read -r link; do
    ln -sfn "$target$(readlink "$link")" "$link"
  done < <(find "$staging/usr/lib/jvm" -lname '/etc/java-*')
}

# The package restate-server only adds a launcher and an install-time tracker to the one that holds the program.
fetch_restate() {
  command -v npm >/dev/null || die "Restate comes from npm, which is not installed. Install Node.js and npm."
  quietly npm install --prefix "$staging" --ignore-scripts --no-audit --no-fund \
    "@restatedev/restate-server-linux-$(node --print process.arch)@1.8.1" @restatedev/restate-sdk@1.18.4
  find "$staging/node_modules" -type f -name restate-server -exec mv {} "$staging" \;
  quietly "$staging/restate-server" --version
}

name=${1:-}
case $name in
  etcd) own=${QUORATE_ETCD_BIN:-} ;;
  kubernetes) own=${QUORATE_KUBERNETES_BIN:-} ;;
  kubeadm) own=${QUORATE_KUBEADM_BIN:-} ;;
  rclone) own=${QUORATE_RCLONE_BIN:-} ;;
  helm) own=${QUORATE_HELM_BIN:-} ;;
  kubelet) own=${QUORATE_KUBELET_BIN:-} ;;
  containerd | etcd-tools | prometheus | storage-tests | patroni | python-etcd3 | npm-etcd3) own= ;;
  nats | zookeeper | restate) own= ;;
  --help | -h) exec sed -n '3,/^$/s/^# \?//p' "$0" ;;
  *) die "Unknown name '$name' (see --help)." ;;
esac
[[ -z $own ]] || exec realpath -e "$own"

target=$(bash "$setup" --cache-dir)/etcd-clients/$name
# The storage tests contain a file of ours.
[[ $name != storage-tests ]] || target+=-$(sha256sum <"$here/testserver.go" | cut -c1-8)
mkdir -p "$(dirname "$target")"
exec 9>"$target.lock"
flock 9
if [[ ! -d $target ]]; then
  say "Fetching $name into $target."
  scratch=$(mktemp -d "$target.XXXXXX")
  trap 'rm -rf "$scratch"' EXIT
  trap 'exit 130' INT TERM HUP
  staging=$scratch/staging
  mkdir "$staging"
  "fetch_${name//-/_}"
  mv "$staging" "$target"
fi
echo "$target"
