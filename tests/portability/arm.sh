#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: arm.sh BUILD_DIR
# Cross-compiles the tests of the codec and the hashes, which expect x86's bytes, and runs them under qemu. Needs Debian.
set -euo pipefail
build=$(realpath "${1:?usage: arm.sh BUILD_DIR}")
cd "$(dirname "$0")/../.."
cxx=aarch64-linux-gnu-g++
for tool in $cxx qemu-aarch64; do
  command -v "$tool" >/dev/null || { echo "SKIPPED: Arm: $tool is not installed"; exit 77; }
done
libraries=$(cmake/setup.sh --cache-dir)/arm64-$(dpkg-query -W -f '${Version}' libprotobuf-dev libsodium-dev)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Private package lists leave the machine's architectures unchanged.
fetch_libraries() {
  local apt=(apt-get -qq -o APT::Architectures=arm64 -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work/apt"
    -o APT::Sandbox::User="$(id -un)")
  mkdir -p "$work/lists/partial" "$work/apt"
  # Other sources may lack this architecture.
  "${apt[@]}" update || true
  (cd "$work" && "${apt[@]}" download libprotobuf-dev:arm64 libsodium-dev:arm64)
  for package in "$work"/*.deb; do
    dpkg-deb --extract "$package" "$libraries"
  done
}

build_caf() {
  cmake/setup.sh --caf-source "$work/caf"
  cmake -S "$work/caf" -B "$work/caf/build" -G Ninja -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_CXX_COMPILER=$cxx \
    -DCMAKE_INSTALL_PREFIX="$libraries/usr" -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=48 -DBUILD_SHARED_LIBS=OFF \
    -DCAF_ENABLE_{EXAMPLES,TESTING,TOOLS,IO_MODULE,OPENSSL_MODULE}=OFF
  cmake --build "$work/caf/build" --parallel "$(nproc)" --target install
}

if [[ ! -e $libraries/complete ]]; then
  fetch_libraries
  build_caf | tail -n 5
  touch "$libraries/complete"
fi

# compile NAME FLAGS SOURCE...: compiles the sources as one unit. The host provides the libraries that have only headers.
compile() {
  local flags
  read -ra flags <<<"$2"
  printf '#include "%s"\n' "${@:3}" |
    $cxx -std=c++23 -O2 -Wno-subobject-linkage "${flags[@]}" -I . -isystem "$libraries/usr/include" -idirafter /usr/include \
      -DDOCTEST_CONFIG_SUPER_FAST_ASSERTS -x c++ -c - -o "$work/$1.o"
}

run() {
  $cxx "$work"/{"$1",product,main}.o "$libraries"/usr/lib/{libcaf_core.a,aarch64-linux-gnu/lib{protobuf,sodium}.a} -o "$work/$1"
  qemu-aarch64 -L /usr/aarch64-linux-gnu -d in_asm -D "$work/instructions" "$work/$1"
}

exported_flags=$(<"$build/exported_flags")
compile main "-O0 -DDOCTEST_CONFIG_IMPLEMENT_WITH_MAIN" doctest/doctest.h
compile product "$exported_flags" runtime/framework/replicated/codec/*.cpp runtime/encoding/{base64,hex,utf8}.cpp \
  actors/{ensure,protobuf_versions,wording}.cpp
compile tests "$exported_flags" tests/runtime/replicated/{codec,portable_state}_test.cpp tests/actors/{bytes,hash,key_less,prng}_test.cpp
run tests
grep -q crc32cx "$work/instructions" || { echo "the CRC instruction was not executed"; exit 1; }

# Without those flags, the tests must notice the sign of char and the fused multiplication.
compile mutant "" tests/runtime/replicated/portable_state_test.cpp
run mutant >"$work/mutant.log" || true
grep 'test cases: .* 2 failed' "$work/mutant.log" >/dev/null || { cat "$work/mutant.log"; exit 1; }
