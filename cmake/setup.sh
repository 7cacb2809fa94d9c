#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Installs what Quorate is built with: Debian packages, CAF 0.18.7 built from source, and the web console's libraries.
# GCC, CMake and Node.js must be installed already: Debian's are too old.
#
#   run:      prefix=$(cmake/setup.sh)         prints CAF's prefix on stdout, all else on stderr
#   sourced:  . cmake/setup.sh || exit 1       exports QUORATE_CAF_PREFIX and CMAKE_PREFIX_PATH
#
#   --requirements      list what to install on systems other than Debian 12 and 13
#   --console           only fetch the console's libraries, and print their directory
#   --console-dir       only print that directory
#   --cache-dir         only print the directory that holds CAF and other downloads
#   --caf-source DIR    only unpack CAF's source into DIR
#   --debian-mirror     only print the Debian mirror that this machine uses
#
# CAF is built once per machine, compiler and architecture, outside the source tree.
#
#   QUORATE_CACHE=DIR   where it is kept (default: $XDG_CACHE_HOME/quorate or ~/.cache/quorate)
#   CAF_TARBALL=FILE    use this copy of the source instead of downloading it (same checksum)
#   CAF_URL=URL         download the source from here if the Debian mirror does not have it (same checksum)
#   QUORATE_SKIP_PACKAGES=1  install no system packages, and only warn of old or missing ones
#   CXX=COMPILER        the compiler (default: c++)
#   QUORATE_CLANG=1     install clang too, for tests/fuzz/run.sh
#   QUORATE_TEST_TOOLS=1  also install the tools of all tests; or some of the words system, ci, full and lint
#   QUORATE_TSAN=1      give a CAF that is built with ThreadSanitizer, kept beside the other one
#
# In an active conda environment made from environment.yml, no system package is installed or used.

quorate_uses_conda() { [[ -d ${CONDA_PREFIX:-/nonexistent}/include/rocksdb && -x $CONDA_PREFIX/bin/c++ ]]; }
if quorate_uses_conda && [[ :${CMAKE_PREFIX_PATH:-}: != *:"$CONDA_PREFIX":* ]]; then
  export CMAKE_PREFIX_PATH="${CMAKE_PREFIX_PATH:+$CMAKE_PREFIX_PATH:}$CONDA_PREFIX"
fi

# Sourced: run as a child, so that the caller keeps its own shell options and traps.
if [[ "${BASH_SOURCE[0]}" != "$0" ]]; then
  QUORATE_CAF_PREFIX=$(bash "${BASH_SOURCE[0]}" </dev/null) || return 1
  export QUORATE_CAF_PREFIX
  # CMake reads the environment variable as a colon-separated list.
  export CMAKE_PREFIX_PATH="$QUORATE_CAF_PREFIX${CMAKE_PREFIX_PATH:+:$CMAKE_PREFIX_PATH}"
  # ccache fails every compilation where it cannot write to a home.
  [[ -w "${HOME:-}" ]] || export CCACHE_DIR="${CCACHE_DIR:-$(dirname "$QUORATE_CAF_PREFIX")/ccache}"
  return 0
fi

set -euo pipefail
export LC_ALL=C DEBIAN_FRONTEND=noninteractive

readonly caf_version=0.18.7
readonly caf_source=actor-framework=0.18.7-1~exp1
readonly caf_url=${CAF_URL:-https://github.com/actor-framework/actor-framework/archive/$caf_version.tar.gz}
# Debian's source tarball is the upstream archive, byte for byte.
readonly caf_sha256=d5c3abe8fd67a729aab1baeece10367637d903ba335f4c79378bcadfbcd34552
# Marks a build that has all patches of unpack_caf; rename it when one is added. Other releases share the cache.
readonly caf_patches=.patches-1

here=$(dirname "$0")

# The compression libraries and gflags are what RocksDB's own CMake files ask for.
packages=(
  libc6-dev ninja-build make ccache curl procps ca-certificates xz-utils tar dpkg-dev file iproute2 python3
  protobuf-compiler libprotobuf-dev libspdlog-dev libfmt-dev doctest-dev nlohmann-json3-dev
  libssl-dev libsodium-dev libbenchmark-dev libcli11-dev prometheus-cpp-dev
  librocksdb-dev libsnappy-dev liblz4-dev libzstd-dev zlib1g-dev libbz2-dev libgflags-dev
  libjemalloc-dev libnghttp2-dev libwslay-dev libyaml-cpp-dev libcrypt-dev liburiparser-dev libsimdjson-dev
)

# Boost's versioned packages conflict with each other, so an installed version is kept.
[[ -e /usr/include/boost/version.hpp ]] || packages+=(libboost-dev)

# Clang is needed only for the fuzz targets.
[[ -z "${QUORATE_CLANG:-}" ]] || packages+=(clang-22 libclang-rt-22-dev)

tools=${QUORATE_TEST_TOOLS:-}
[[ $tools =~ ^(\ |quick|system|ci|full|lint)*$ ]] || tools="full lint"
if [[ $tools =~ system|ci|full ]]; then
  packages+=(openssl jq zsh python3-pip python3-setuptools python3-wheel python3-yaml python3-jsonschema
    python3-protobuf)
  command -v "${QUORATE_ETCDCTL:-etcdctl}" >/dev/null || packages+=(etcd-client)
fi
[[ ! $tools =~ ci|full|lint ]] || packages+=(git)
if [[ $tools =~ ci|full ]]; then
  packages+=(lld lintian buildah pkg-config)
  command -v systemd-sysusers >/dev/null || packages+=(systemd-standalone-sysusers)
  # runc and Chromium often come from other sources, whose packages conflict with Debian's.
  PATH=$PATH:/usr/sbin command -v runc >/dev/null || packages+=(runc)
  command -v "${QUORATE_CHROMIUM:-chromium}" chromium-browser google-chrome >/dev/null || packages+=(chromium)
fi
[[ ! $tools =~ full ]] || packages+=(valgrind clang-22 qemu-user g++-aarch64-linux-gnu)
if [[ $tools =~ lint ]]; then
  packages+=(flake8 mypy shellcheck)
  # Other versions format and lint differently, and later releases lack the first. Unlike older ones, clang-tidy 22 does not
  # spend most of its time in the libraries' headers.
  if grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then
    packages+=(clang-format-14 clang-tidy-22)
  fi
fi

say() { printf 'setup: %s\n' "$*" >&2; }
die() { say "$*"; exit 1; }

die_naming_conda() {
  say "$*"
  say "Or get all dependencies from conda-forge, without root (docs/operations/installing.md), and then run this again:"
  die "  conda env create -f environment.yml && conda activate quorate"
}

scratch=$(mktemp -d)
# Downloads and the CAF build live here; nothing of it outlives the run.
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

# --- packages ---------------------------------------------------------------------------------------

installed() { [[ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" == installed ]]; }

requirements() {
  cat <<'TEXT'
Quorate needs Linux and the following, with development files. Versions are the oldest tested.
  Tools:      GCC 16, CMake 4.4, Ninja, bash, curl, tar, gzip, flock
  Libraries:  Protobuf 3.21 with protoc, RocksDB 7.8 (shared, with LZ4 and its CMake files), OpenSSL 3.0,
              Boost 1.74 (headers), spdlog 1.10, nlohmann-json 3.11, simdjson 3.0, libsodium 1.0.18, CLI11 2.1,
              prometheus-cpp 1.0, nghttp2 1.52, yaml-cpp 0.7, libxcrypt 4.4, uriparser 0.9.7, doctest 2.4
  Optional:   jemalloc (faster nodes), Node.js 26 with npm (web console), ccache,
              wslay 1.1 (WebSockets on the etcd port), Python 3.9 (the quick start's workflows)
  For tests:  Google Benchmark 1.7, Python 3.11, iproute2, procps, etcdctl 3.4
cmake/setup.sh builds CAF 0.18.7. See docs/operations/installing.md, "Other systems".
TEXT
}

install_packages() {
  [[ -z "${QUORATE_SKIP_PACKAGES:-}" ]] || return 0
  ! quorate_uses_conda || return 0
  if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
    say "This system has no apt, so no packages are installed."
    requirements >&2
    return 0
  fi
  local missing=() package
  for package in "${packages[@]}"; do
    installed "$package" || missing+=("$package")
  done
  ((${#missing[@]})) || return 0

  local as_root=()
  if ((EUID != 0)); then
    command -v sudo >/dev/null ||
      die_naming_conda "These packages are missing, and installing them needs root or sudo: ${missing[*]}."
    # Never ask for a password where nobody can answer.
    as_root=(sudo)
    [[ -t 2 && -r /dev/tty ]] || as_root=(sudo -n)
    "${as_root[@]}" true 2>/dev/null ||
      die_naming_conda "These packages are missing, and sudo does not let this user install them: ${missing[*]}."
  fi
  local apt=("${as_root[@]}" env "DEBIAN_FRONTEND=$DEBIAN_FRONTEND" "LC_ALL=$LC_ALL" apt-get
    -o DPkg::Lock::Timeout=300 -o Acquire::Retries=2 -o Acquire::http::Timeout=30)

  say "Installing ${#missing[@]} Debian packages: ${missing[*]}."
  local log=$scratch/apt.log
  # A third-party source that fails must not stop us: only the install decides.
  "${apt[@]}" update </dev/null >"$log" 2>&1 || true
  if ! "${apt[@]}" install --yes --no-install-recommends "${missing[@]}" </dev/null >>"$log" 2>&1; then
    say "apt-get could not install the missing packages: $(grep -m1 '^E:' "$log" || echo 'no reason given')"
    requirements >&2
    die_naming_conda "Install these yourself, then run again with QUORATE_SKIP_PACKAGES=1."
  fi
}

check_versions() {
  local problems problem
  problems=$(bash "$here/check_versions.sh" "$cxx" "$tools")
  [[ -n $problems ]] || return 0
  while read -r problem; do say "$problem"; done <<<"$problems"
  [[ -n "${QUORATE_SKIP_PACKAGES:-}" ]] ||
    die_naming_conda "Install these, and add tools to PATH and the prefixes of libraries to CMAKE_PREFIX_PATH. QUORATE_SKIP_PACKAGES=1 tries anyway."
}

# --- where CAF goes ---------------------------------------------------------------------------------

cache_dir() {
  if [[ -n "${QUORATE_CACHE:-}" ]]; then
    realpath -m "$QUORATE_CACHE"
  elif [[ -n "${XDG_CACHE_HOME:-}" ]]; then
    realpath -m "$XDG_CACHE_HOME/quorate"
  else
    local home=${HOME:-$(getent passwd "$EUID" | cut -d: -f6)}
    # Build users often have a home that does not exist.
    if [[ -n "$home" && -w "$home" ]]; then
      echo "$home/.cache/quorate"
    else
      echo "/var/tmp/quorate-$EUID"
    fi
  fi
}

compiler_name() {
  if echo | "$cxx" -dM -E -x c++ - 2>/dev/null | grep -q __clang__; then
    echo "clang-$("$cxx" -dumpversion)"
  else
    echo "gcc-$("$cxx" -dumpfullversion)"
  fi
}

# --- CAF's source -----------------------------------------------------------------------------------

# The mirror that this machine already uses for Debian itself; the security archive has no experimental.
debian_mirror() {
  local codename
  codename=$(. /etc/os-release && echo "${VERSION_CODENAME:-bookworm}")
  # Labels are known only after the lists were fetched once; until then the suite's name has to do.
  apt-get indextargets --format '$(LABEL)|$(RELEASE)|$(REPO_URI)' 2>/dev/null |
    awk -F'|' -v suite="$codename" '
      $2 ~ /security/ || $1 ~ /[Ss]ecurity/ { next }
      $1 == "Debian" && $2 == suite         { print 1, $3 }
      $1 == "Debian"                        { print 2, $3 }
      $2 == suite || $2 == "stable"         { print ($3 ~ /debian\/?$/ ? 3 : 4), $3 }' |
    sort -s -n -k1,1 | awk 'NR == 1 { print $2 }'
}

# verify_caf FILE ORIGIN
verify_caf() {
  [[ $(sha256sum <"$1") != "$caf_sha256 "* ]] || return 0
  say "$2 is not CAF $caf_version: its sha256 is not $caf_sha256."
  return 1
}

fetch_caf_from_debian() {
  local mirror
  mirror=$(debian_mirror)
  [[ -n "$mirror" ]] || return 1

  # A private list and private folders: the machine's own apt settings stay as they are.
  local apt_dir=$scratch/apt keyring=/usr/share/keyrings/debian-archive-keyring.gpg option=
  mkdir -p "$apt_dir"/lists/partial "$apt_dir"/cache/archives/partial "$apt_dir"/source
  [[ ! -r $keyring ]] || option="[signed-by=$keyring] "
  echo "deb-src ${option}${mirror} experimental main" >"$apt_dir/sources.list"
  local apt=(apt-get -q
    -o Dir::Etc::sourcelist="$apt_dir/sources.list" -o Dir::Etc::sourceparts=/dev/null
    -o Dir::State::Lists="$apt_dir/lists" -o Dir::Cache="$apt_dir/cache"
    -o Acquire::Check-Valid-Until=false -o APT::Update::Error-Mode=any
    -o Acquire::Retries=2 -o Acquire::http::Timeout=30
    -o APT::Sandbox::User="$(id -un)")

  say "Fetching the source of CAF $caf_version from this machine's Debian mirror."
  if ! (
    cd "$apt_dir/source" && "${apt[@]}" update && "${apt[@]}" source --download-only --tar-only "$caf_source"
  ) </dev/null >"$apt_dir/log" 2>&1; then
    say "The mirror did not provide it: $(grep -m1 '^E:' "$apt_dir/log" || echo 'no reason given')"
    return 1
  fi
  tarball=$(find "$apt_dir/source" -name 'actor-framework_*.orig.tar.*' -type f | head -n 1)
  [[ -n "$tarball" ]] && verify_caf "$tarball" "The mirror's file"
}

fetch_caf_from_upstream() {
  say "Fetching the source of CAF $caf_version from $caf_url."
  tarball=$scratch/caf.tar.gz
  curl --fail --silent --show-error --location --retry 2 --connect-timeout 30 --speed-time 60 \
    --output "$tarball" --url "$caf_url" && verify_caf "$tarball" "$caf_url"
}

# Leaves the tarball's path in $tarball.
fetch_caf() {
  if [[ -n "${CAF_TARBALL:-}" ]]; then
    [[ -f "$CAF_TARBALL" && -r "$CAF_TARBALL" ]] || die "CAF_TARBALL names a file that cannot be read: $CAF_TARBALL."
    tarball=$(realpath "$CAF_TARBALL")
    verify_caf "$tarball" "$CAF_TARBALL" || exit 1
  else
    fetch_caf_from_debian || fetch_caf_from_upstream ||
      die "CAF $caf_version could not be fetched; set CAF_URL or CAF_TARBALL to a copy of its release archive."
  fi
}

# --- CAF's build ------------------------------------------------------------------------------------

# Passes a terminal through; elsewhere one line every ten seconds says how far the build is.
condense() {
  local line next=0
  while IFS= read -r line; do
    printf '%s\n' "$line"
    if [[ "$line" =~ ^\[([0-9]+)/([0-9]+)\] ]] && ((SECONDS >= next)); then
      say "CAF: step ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}, ${SECONDS} s."
      next=$((SECONDS + 10))
    fi
  done
}

# unpack_caf DIRECTORY
unpack_caf() {
  local source=$1 tarball
  fetch_caf
  mkdir -p "$source"
  tar -xf "$tarball" -C "$source" --strip-components=1

  # Many of its files in one compilation: a third of the time. These file-local names would collide.
  sed -i 's/\bmax_value\b/max_written_value/g' "$source/libcaf_core/src/binary_serializer.cpp"
  sed -i 's/\bport_of\b/local_port_of/g' "$source/libcaf_io/src/io/network/native_socket.cpp"
  # These headers rely on an indirect include that GCC 13 dropped.
  find "$source" \( -name network_order.hpp -o -name ripemd_160.hpp -o -name metric_type.hpp \) \
    -exec sed -i '/^#pragma once/a #include <cstdint>' {} +
  # In C++23, Clang instantiates the destructor of this unique_ptr before its type is complete.
  sed -i 's/unique_ptr<config_value>/shared_ptr<config_value>/' "$source/libcaf_core/caf/config_value_reader.hpp"
  # Every received message uses this cache. It must outlive a client that one of the program's globals holds.
  sed -i 's/^\(std::unordered_set<dyn_type_id_list>\) type_id_list_cache;/auto\& type_id_list_cache = *new \1;/' \
    "$source/libcaf_core/src/detail/type_id_list_builder.cpp"
}

build_caf() {
  local source=$scratch/caf build=$scratch/caf-build log=$scratch/caf.log
  unpack_caf "$source"
  say "Building CAF $caf_version with $compiler, once for this machine (some 2 minutes of one processor)."
  SECONDS=0
  # An interrupted install has no stamp and is started afresh.
  rm -rf "$prefix"
  {
    cmake -S "$source" -B "$build" -G Ninja -DCMAKE_CXX_COMPILER="$cxx" -DCMAKE_BUILD_TYPE=Release \
      -DCMAKE_CXX_FLAGS="-ffile-prefix-map=$source=caf -ffile-prefix-map=$build=caf $caf_flags" \
      -DCMAKE_CXX_FLAGS_RELEASE="$caf_optimization -DNDEBUG" -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=48 \
      -DCMAKE_INSTALL_PREFIX="$prefix" -DCMAKE_INSTALL_LIBDIR=lib -DCAF_ENABLE_EXAMPLES=OFF -DCAF_ENABLE_TESTING=OFF \
      -DCAF_ENABLE_TOOLS=OFF -DCAF_ENABLE_OPENSSL_MODULE=OFF -DBUILD_SHARED_LIBS=OFF &&
      NINJA_STATUS='[%f/%t] ' cmake --build "$build" &&
      cmake --install "$build"
  } </dev/null 2>&1 9>&- | condense >"$log" || {
    tail -n 30 "$log" >&2
    die "CAF $caf_version did not build; its last lines are above."
  }
  : >"$prefix/$caf_patches"
  echo "$caf_sha256" >"$prefix/.complete"
  say "CAF $caf_version was built in $SECONDS s and is kept in $prefix."
}

complete() {
  [[ "$(cat "$prefix/.complete" 2>/dev/null)" == "$caf_sha256" && -f $prefix/$caf_patches ]]
}

# ----------------------------------------------------------------------------------------------------

cache=$(cache_dir)
console=$cache/console-$(cat "$here/../runtime/console/package-lock.json" "$here/fetch_console.sh" | sha256sum | cut -c1-16)

fetch_console() { [[ -d $console ]] || bash "$here/fetch_console.sh" "$console" </dev/null >&2; }

case "$*" in
  "") ;;
  --requirements) requirements ;;
  --console)
    fetch_console
    echo "$console"
    ;;
  --console-dir) echo "$console" ;;
  "--caf-source "?*) unpack_caf "$2" ;;
  --cache-dir) echo "$cache" ;;
  --debian-mirror) debian_mirror ;;
  --help | -h) sed -n '3,/^$/s/^# \?//p' "$0" ;;
  *) die "Unknown arguments: $* (see --help)." ;;
esac
[[ -z "$*" ]] || exit 0

install_packages

cxx=$(command -v "${CXX:-c++}") || die_naming_conda "There is no compiler called ${CXX:-c++}."
check_versions
compiler=$(compiler_name)
# The same version of a compiler has another C library there.
! quorate_uses_conda || compiler+=-conda
# Static: a program that is built with it runs for every user of the machine, from wherever it is copied to.
prefix=$cache/caf-$caf_version-$compiler-$(uname -m)-static
caf_flags=
caf_optimization=-O2
if [[ -n "${QUORATE_TSAN:-}" ]]; then
  prefix+=-tsan
  caf_flags='-fsanitize=thread -g1'
  caf_optimization=-Og
fi
# See cmake/build_speed.cmake.
[[ $compiler != gcc-* ]] || caf_flags+=' --param=ggc-min-heapsize=524288'

# This mostly waits for the network, so it runs while CAF builds.
(fetch_console || say "Nodes will be built without the web console. To retry, run cmake/setup.sh --console.") >&2 &

if ! complete; then
  mkdir -p "$cache" 2>/dev/null && [[ -w "$cache" ]] ||
    die "The cache folder $cache cannot be written; set QUORATE_CACHE to one that can."
  # Two runs at once: the second waits, then finds the work done.
  exec 9>"$prefix.lock"
  if ! flock -n 9; then
    say "Another run is building CAF $caf_version; waiting for it."
    flock 9
  fi
  complete || build_caf
  exec 9>&-
fi

wait
echo "$prefix"
