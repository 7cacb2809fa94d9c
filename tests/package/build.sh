#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: build.sh BUILD TYPE
# Installs BUILD into BUILD/package and builds the projects that run.sh runs. Incremental.
set -euo pipefail
build=$(realpath "$1")
type=$2
here=$(cd "$(dirname "$0")" && pwd)
root=$(realpath "$here/../..")
work=$build/package
mkdir -p "$work/sources"

cached() { sed -n "s/^$1:[A-Z]*=//p" "$build/CMakeCache.txt"; }

log=$work/last.log
quietly() {
  if ! "$@" >"$log" 2>&1; then
    cat "$log"
    exit 1
  fi
}

options=(-G Ninja -DCMAKE_BUILD_TYPE="$type" -DCMAKE_CXX_COMPILER="$(cached CMAKE_CXX_COMPILER)"
  -DCMAKE_CXX_FLAGS="$(cached CMAKE_CXX_FLAGS) '-ffile-prefix-map=$work=.'"
  "-DCMAKE_CXX_FLAGS_${type^^}=-O0 -DNDEBUG" -DCMAKE_EXPORT_COMPILE_COMMANDS=ON)
# Copying the libraries' debug information is a large part of each link.
options+=("-DCMAKE_EXE_LINKER_FLAGS_${type^^}=-Wl,--strip-debug")
if command -v ccache >/dev/null; then
  options+=(-DCMAKE_CXX_COMPILER_LAUNCHER=ccache)
  # With relative paths, a clone in another folder finds the same objects. GCC still makes some paths of system headers
  # absolute, which the prefix map above keeps out of __FILE__.
  export CCACHE_BASEDIR=$work
fi
export CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}

# configure NAME SOURCE [OPTION...]: does nothing if the last call had the same arguments.
configure() {
  local command=(cmake -B "$work/$1" -S "$2" "${options[@]}" "${@:3}")
  local stamp=$work/$1/configured
  if [[ ! -f $stamp || $(<"$stamp") != "${command[*]}" ]]; then
    quietly "${command[@]}"
    echo "${command[*]}" >"$stamp"
  fi
}

# project NAME SOURCE [OPTION...]: builds a copy of SOURCE, so that it cannot reach our tree by a relative path.
project() {
  local copy=$work/sources/$1
  if ! diff -r "$2" "$copy" >/dev/null 2>&1; then
    rm -rf "$copy"
    cp -r "$2" "$copy"
  fi
  configure "$1" "$copy" -DCMAKE_PREFIX_PATH="$work/moved;$(cached CAF_DIR)" "${@:3}"
  quietly cmake --build "$work/$1"
}

# The installation is used under another path than it was installed to. Files from earlier runs must not hide a missing one.
install_and_move() {
  if [[ -d $work/moved ]]; then
    mv -T "$work/moved" "$work/prefix"
  fi
  quietly cmake --install "$build" --prefix "$work/prefix"
  comm -23 <(find "$work/prefix" -type f | sort) \
    <(sed -nE 's#/+#/#g; s/^-- (Installing|Up-to-date): //p' "$log" | sort) | xargs -r -d '\n' rm --
  mv -T "$work/prefix" "$work/moved"
}

# The project of `quorate new`, with the changes that the manual makes to it.
build_tutorial() {
  local blocks=$work/blocks
  rm -rf "$blocks"
  "$here/tutorial.py" write "$work/moved/bin/quorate" "$blocks"
  project tutorial "$blocks"
}

# Uses the last commit, not the working tree. CAF is hidden, so the project has to get it.
build_fetched() {
  CMAKE_PREFIX_PATH='' configure fetched "$here/fetched" -DURL="file://$root" -DCOMMIT="$(git -C "$root" rev-parse HEAD)"
  quietly cmake --build "$work/fetched" --target compose
  rm -rf "$work/new"
  "$work/moved/bin/quorate" new shop --dir="$work/new" >/dev/null
  CMAKE_PREFIX_PATH='' configure fetched_new "$work/new" -DQUORATE_GIT_REPOSITORY="file://$root" \
    -DQUORATE_GIT_TAG="$(git -C "$root" rev-parse HEAD)"
  quietly cmake --build "$work/fetched_new" --target shop shop_test
}

# Neither way to the shared client may need CAF.
build_shared_clients() {
  local flags
  project asio "$root/samples/asio" -DCMAKE_DISABLE_FIND_PACKAGE_CAF=ON
  # shellcheck disable=SC2162 # pkg-config escapes spaces with backslashes.
  read -a flags < <(PKG_CONFIG_PATH=$work/moved/lib/pkgconfig pkg-config --cflags --libs quorate-client)
  "$(cached CMAKE_CXX_COMPILER)" -std=c++23 -shared -fPIC "$here/shared_client/module.cpp" "${flags[@]}" \
    -Wl,--no-undefined,-rpath,"$work/moved/lib" -o "$work/pkg_config_module.so"
  project shared_client "$here/shared_client"
}

install_and_move
# Most projects have one or two files, so two sequences of them keep more cores busy than one.
(
  log=$work/other.log
  project own_headers "$here/own_headers"
  project outside "$here/outside"
) &
others=$!
trap wait EXIT
build_shared_clients
project counter "$root/samples/counter" -DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON
build_tutorial
configure components "$here/components" -DCMAKE_PREFIX_PATH="$work/moved;$(cached CAF_DIR)"
configure subproject "$here/subproject" -DCMAKE_PREFIX_PATH="$(cached CAF_DIR)"
quietly cmake --build "$work/subproject" --target build.ninja
wait "$others"
if [[ ${QUORATE_FULL:-} == 1 ]]; then
  for sample in testing_kit afternoon map_reduce; do
    project "$sample" "$root/samples/$sample"
  done
fi

if [[ ${QUORATE_FULL:-} == 1 && -e $root/.git ]]; then
  build_fetched
fi
