#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: compile.sh STAGE COMPILER [LAUNCHER...] COMPILER ARGUMENT...
# The compiler launcher of both stages of cmake/optimize.sh. It runs in the build folder.
set -euo pipefail
stage=$1
compiler=$2
shift 2

level=
object=
previous=
for word in "$@"; do
  [[ $word != -O* ]] || level=$word
  [[ $previous != -o ]] || object=$word
  previous=$word
done
# Lightly optimized code is off the request path. Its command stays that of a release build, so that ccache has the object.
[[ $level =~ ^-O(2|3|fast)$ ]] || exec "$@"

# The other launchers are dropped, because ccache rewrites the paths of only those commands that it can cache.
while [[ $1 != "$compiler" ]]; do
  shift
done
# GCC finds the profile of a file-local function by the paths of its source, which must thus be equal in both build folders.
command=()
for word in "$@"; do
  case $word in
    "$PWD"/*) word=${word#"$PWD"/} ;;
    -I"$PWD"/*) word=-I${word#-I"$PWD"/} ;;
    "$PWD") word=. ;;
    -I"$PWD") word=-I. ;;
  esac
  command+=("$word")
done
# A unity file names its sources by absolute paths, and FetchContent puts sources into the build folder.
source_file=${command[-1]}
if [[ $source_file == */Unity/unity_* ]] && grep -qF "\"$PWD/" "$source_file"; then
  includes=$(<"$source_file")
  command[-1]=${source_file%.*}_relative.cxx
  printf '%s\n' "${includes//"$PWD/"/}" >"${command[-1]}"
  touch --reference="$source_file" "${command[-1]}"
  command+=(-I.)
fi
# With a fixed seed, equal sources give equal objects, and so need no new training.
command+=("-frandom-seed=$object" -Wno-error)

if [[ $stage == instrumented ]]; then
  # These passes run after the counters are placed, so the profile still fits. Without them, code generation takes half the time.
  command+=(--param=inline-unit-growth=0 -fno-tree-{pre,vectorize,dominator-opts} -fno-{code-hoisting,gcse,crossjumping}
    -fno-{cse-follow-jumps,rerun-cse-after-loop,peephole2,schedule-insns2})
  # Atomic counters would slow a node so much that it would form other batches. The few lost counts are corrected below.
  exec "${command[@]}" -g0 -fprofile-generate -fprofile-update=single
fi
# The header changes with the profile, and so makes Ninja compile again.
command+=(-flto -include profile_stamp.h)
# An object that no trained program contains has no profile.
if [[ -e ${object%.o}.gcda ]]; then
  # Code that the training did not reach is optimized as usual, and not for size.
  command+=(-fprofile-use -fprofile-correction -fprofile-partial-training -Wno-error=coverage-mismatch)
fi
exec "${command[@]}"
