#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: run.sh BUILD TYPE [--build]
# Tests the installed package with projects that know nothing of this tree. --build only builds them (see build.sh).
# QUORATE_FULL=1 adds three samples and a FetchContent project.
set -euo pipefail
if (($# < 2 || $# > 3)) || [[ ${3:---build} != --build ]]; then
  echo "usage: $0 BUILD TYPE [--build]" >&2
  exit 2
fi
build=$(realpath "$1")
here=$(cd "$(dirname "$0")" && pwd)
work=$build/package
"$here/build.sh" "$build" "$2"
[[ ${3:-} != --build ]] || exit 0

place=$(mktemp -d)
nodes=()
trap 'kill "${nodes[@]}" 2>/dev/null || true; wait; rm -rf "$place"' EXIT
trap 'echo "$0:$LINENO: failed: $BASH_COMMAND"' ERR

# ccache keeps no failed compilation, so these run beside the other checks.
for script in wrong_message.sh wrong_types.sh; do
  "$here/$script" -isystem "$work/moved/include/quorate" \
    -isystem "$(sed -n 's/^CAF_DIR:[A-Z]*=//p' "$build/CMakeCache.txt")/../../../include"
done &
diagnostics=$!

# Another user can start a moved copy of the installed program, without the builder's home.
chmod 755 "$place"
mkdir -m 755 "$place/moved"
tar -c -C "$work/moved" --exclude='*.a' --exclude='libquorate-client.*' --exclude=include . | tar -xp -C "$place/moved"
program=$place/moved/bin/node_runtime
as_another=()
if ((EUID == 0)); then as_another=(setpriv --reuid=nobody --regid=nogroup --clear-groups); fi
(cd / && env -i "${as_another[@]}" "$program" --version) || { echo "another user cannot start $program"; exit 1; }
paths=$(readelf -d "$program" | grep -E 'R(UN)?PATH' || true)
[[ -z $paths || $paths == *'[$ORIGIN/../lib/quorate]'* ]] || { echo "the installed program looks for libraries in: $paths"; exit 1; }
if readelf -d "$build"/runtime/{node_runtime,quorate} | grep -E 'R(UN)?PATH.*(\[:|::|:\])'; then
  echo "a built program looks for libraries in the working directory"
  exit 1
fi
source=$(sed -n 's/^CMAKE_HOME_DIRECTORY:[A-Z]*=//p' "$build/CMakeCache.txt")
home=${HOME:-$(getent passwd "$EUID" | cut -d: -f6)}
((${#home} > 1)) || home=$source
found=$(strings -a "$program" | grep -F -e "$source/" -e "$home/" -e "$(realpath "$build")" | head -3) || true
[[ -z $found ]] || { echo "the installed program names folders of the machine that built it:"; echo "$found"; exit 1; }

# Only the supported headers and what they include are installed. own_headers shows that none of these is missing.
[[ ! -e $work/moved/include/quorate/runtime/replica/replica.hpp ]]
headers=$(find "$work/moved/include" -name '*.hpp' -o -name '*.h' | wc -l)
((headers <= 300)) || { echo "$headers headers are installed"; exit 1; }

"$work/outside/outside_test"
if [[ ${QUORATE_FULL:-} == 1 ]]; then
  # The suites with these names run the long searches, in an optimized build.
  env -u QUORATE_FULL "$work/testing_kit/testing_kit"
  env -u QUORATE_FULL "$work/afternoon/afternoon_test"
  "$work/afternoon/plugins_test"
  "$work/map_reduce/map_reduce" --help
fi

# The core needs none of a durable node's libraries; build.sh has hidden RocksDB from the counter.
[[ ! -e $work/counter/durable_counter ]]
for program in counter/counter counter/counter_test tutorial/mailer tutorial/hall_test; do
  needed=$(readelf -d "$work/$program" | grep NEEDED)
  if grep -E 'rocksdb|nghttp2|wslay|yaml-cpp' <<<"$needed"; then
    echo "$program needs the libraries of a durable node"
    exit 1
  fi
done
"$work/counter/counter"
"$work/counter/counter_test"
# A project that is copied from a sample asks for the version that the sample was tested with.
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:[A-Z]*=\(.*\)\..*/\1/p' "$build/CMakeCache.txt")
if grep -r 'find_package(quorate [0-9]' "$source"/samples/*/CMakeLists.txt "$source"/docs/{operations,guides,tutorial}/*.md |
  grep -v "quorate $version "; then
  echo "these do not ask for version $version"
  exit 1
fi

# The tutorial.
"$work/tutorial/hall_test"
(cd "$place" && exec "$work/moved/bin/quorate" --json dev --program="$work/tutorial/hall" >dev.json) &
nodes+=($!)
until [[ -s $place/dev.json ]]; do
  kill -0 "${nodes[0]}"
  sleep 0.1
done
endpoints=$(jq --raw-output .endpoints "$place/dev.json")
env -i QUORATE_ENDPOINTS="$endpoints" "$work/tutorial/mailer" >"$place/mails" &
nodes+=($!)
env -i PATH="$work/moved/bin:$PATH" QUORATE_ENDPOINTS="$endpoints" "$here/tutorial.py" run "$place"
curl -fsS -d '{"cents":5}' "${endpoints%%,*}/actors/refunds/Refund"
grep -qx "seat B2 for bob" "$place/mails"
QUORATE_ENDPOINTS=$endpoints "$here/shared_client.sh" "$work"

# The manual's embedded node, on free ports.
ports=($(python3 - <<'END'
import socket
open_ones = [socket.socket() for _ in range(2)]
for s in open_ones:
    s.bind(("127.0.0.1", 0))
print(*(s.getsockname()[1] for s in open_ones))
END
))
cat >"$place/hall.conf" <<END
cluster {
  name = "hall"
  nodes = [{ name = "n1", host = "127.0.0.1", port = ${ports[0]}, http = "127.0.0.1:${ports[1]}" }]
  keyspaces = [{ name = "seats", shards = 1, replicas = 1, machine = "services" }]
}
END
"$work/tutorial/hall_node" "$place/hall.conf" n1 "$place/data-n1" 2>"$place/n1.log" &
nodes+=($!)
curl -fsS --retry 60 --retry-delay 1 --retry-all-errors -d '{"seat":"A1"}' \
  "http://127.0.0.1:${ports[1]}/keyspaces/seats/actors/seats/Owner" 2>/dev/null | grep nobody
kill "${nodes[-1]}"
wait "${nodes[-1]}"

# What is missing of a message type is one sentence, which names the type.
nameless() {
  cat >"$place/nameless.cpp" <<END
#include "actors/outbox.hpp"
namespace mine {
struct Vote {
  static constexpr std::string_view name = "Vote";
};
}  // namespace mine
$1
quorate::box box = quorate::box::of(mine::Vote{});
END
  ! "${CXX:-c++}" -std=c++23 -fsyntax-only -I"$work/moved/include/quorate" "$place/nameless.cpp" 2>"$place/said" &&
    grep -qF "M = mine::Vote" "$place/said" && grep -qF "$2" "$place/said" ||
    { echo "not said: $2"; cat "$place/said"; exit 1; }
}
nameless "" "is for no role: say"
nameless "QUORATE_MESSAGE_FOR(mine::Vote, learner)" "has no std::string text(const M&)"

# As part of another project, Quorate adds neither -Werror nor install rules.
if grep -q -e -Werror "$work/subproject/compile_commands.json"; then
  echo "add_subdirectory compiles with -Werror"
  exit 1
fi
cmake --install "$work/subproject" --prefix "$place/subproject"
[[ ! -e $place/subproject ]]
# The core is configured without RocksDB.
cmake -S "$here/subproject" -B "$place/without-rocksdb" -G Ninja -DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON \
  -DCMAKE_PREFIX_PATH="$(sed -n 's/^CAF_DIR:[A-Z]*=//p' "$build/CMakeCache.txt")" >"$place/configure.log" 2>&1 ||
  { cat "$place/configure.log"; exit 1; }
grep -q "RocksDB was not found" "$place/configure.log"
# If CAF is missing and may not be fetched, the message names the script that gets it.
if env -u CMAKE_PREFIX_PATH cmake -S "$here/subproject" -B "$work/without-caf" -G Ninja -DQUORATE_FETCH_CAF=OFF \
  >"$place/configure.log" 2>&1; then
  echo "the project was configured without CAF"
  exit 1
fi
grep -q "cmake/setup.sh" "$place/configure.log" || { cat "$place/configure.log"; exit 1; }
wait "$diagnostics"

[[ ${QUORATE_FULL:-} == 1 ]] || exit 0

if [[ ! -d $work/fetched ]]; then
  echo "SKIPPED: FetchContent: this is not a git repository"
  exit 77
fi
"$work/fetched/compose" | grep "n1 is back and counts 31"
"$work/fetched_new/shop_test"
"$work/fetched_new/shop" --version
