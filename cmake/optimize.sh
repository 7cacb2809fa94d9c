#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds with profile-guided and link-time optimization. The compiler's options are in cmake/optimize/.
set -euo pipefail
root=$(realpath "$(dirname "$0")/..")

usage() {
  cat <<'END'
Usage: cmake/optimize.sh [--test | --target NAME...] [OPTION...] [-- CMAKE_ARGUMENT...]
       cmake/optimize.sh --source DIR --target NAME... --train COMMAND [OPTION...] [-- CMAKE_ARGUMENT...]

Build Quorate's Debian package and image archive, or your own program, with profile-guided and link-time
optimization. It needs GCC, and installs what is missing. It compiles instrumented programs in build/instrumented,
trains them, and compiles again with their profile in build/optimized. A later run repeats only what is out of date.

  --source DIR     Build this CMake project instead of Quorate
  --target NAME    Build this CMake target, and no package; may be repeated
  --train COMMAND  The shell command that runs a typical load; by default tests/training/run.py. It finds the
                   instrumented programs below $QUORATE_BUILD, and must stop them with SIGTERM and wait for them
  --retrain        Train again, although the code, the command and the files that it names are unchanged
  --build DIR      Put both build folders here; by default into build/ of the project
  --test           Then run the system tests on Quorate's optimized programs, also mixed with those of build/release
  --help           Print this text

CXX selects the compiler, and CMAKE_BUILD_PARALLEL_LEVEL sets how many run at once.
END
}

refuse() {
  echo "cmake/optimize.sh: $1 (see --help)" >&2
  exit 2
}

fail() {
  echo "cmake/optimize.sh: $1" >&2
  exit 1
}

source=$root
builds=
training=
retrain=
run_tests=
targets=()
cmake_arguments=()
while (($#)); do
  case $1 in
    --source=* | --target=* | --train=* | --build=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
  esac
  case $1 in
    --source | --target | --train | --build) [[ -n ${2:-} && $2 != --* ]] || refuse "$1 needs a value" ;;&
    --source) source=$(realpath -m -- "$2") ;;&
    --target) targets+=("$2") ;;&
    --train) training=$2 ;;&
    --build) builds=$2 ;;&
    --source | --target | --train | --build) shift ;;
    --retrain) retrain=1 ;;
    --test) run_tests=1 ;;
    --help | -h)
      usage
      exit
      ;;
    --)
      cmake_arguments=("${@:2}")
      break
      ;;
    *) refuse "unknown option $1" ;;
  esac
  shift
done

[[ -f $source/CMakeLists.txt ]] || refuse "--source needs a CMake project, and $source has no CMakeLists.txt"
[[ $source == "$root" || (-n $training && ${#targets[@]} != 0) ]] || refuse "--source needs --target and --train"
[[ ${cmake_arguments[*]} != *CMAKE_PROJECT_INCLUDE[:=]* ]] ||
  refuse "the script sets CMAKE_PROJECT_INCLUDE itself; use CMAKE_PROJECT_INCLUDE_BEFORE"
[[ -z $run_tests || ${#targets[@]} == 0 ]] || refuse "--test is for Quorate's package, so it takes no --target or --source"

builds=$(realpath -m -- "${builds:-$source/build}")
instrumented=$builds/instrumented
optimized=$builds/optimized
# It exists only beside a complete profile, and says what was trained. Every optimized object depends on it.
stamp=$optimized/profile_stamp.h
cxx=${CXX:-c++}
tools=(cmake ninja make flock)
trained_targets=("${targets[@]}")
training_files=()
package=
if [[ $source == "$root" ]]; then
  trained_targets+=(node_runtime quorate_command actor_node)
fi
if ((${#targets[@]} == 0)); then
  package=1
  targets=(node_runtime quorate_command)
  tools+=(cpack dpkg-shlibdeps file)
fi
if [[ -z $training ]]; then
  training_files=("$root"/tests/training/*.py)
  training=$(printf %q "$root/tests/training/run.py")
  tools+=(python3)
else
  # This splits the command as a shell does, without running it. A file after `>` is an output, which every training changes.
  word_pattern=$'(>[[:space:]]*)?("[^"]*"|\'[^\']*\'|\\\\.|[^[:space:];&|<>()"\'\\])+'
  rest=$training
  while [[ $rest =~ $word_pattern ]]; do
    word=${BASH_REMATCH[0]}
    rest=${rest#*"$word"}
    [[ $word != '>'* ]] || continue
    plain=${word//[\"\'\\]/}
    for name in "$plain" "${plain#*=}"; do
      if [[ -f $name ]]; then
        training_files+=("$name")
        continue 2
      fi
    done
    # A quoted text may be a command itself, as after `sh -c`.
    [[ $plain == "$word" ]] || rest="$plain $rest"
  done
fi

check_compiler() {
  [[ $cxx != *' '* || -x $cxx ]] || fail "CXX must name only the compiler, but is '$cxx'; put a launcher into \
CMAKE_CXX_COMPILER_LAUNCHER, and options into CXXFLAGS"
  if [[ $("$cxx" --version 2>/dev/null) == *clang* ]]; then
    fail "the optimized build needs GCC, but $cxx is Clang; run it with CXX=g++"
  fi
}

# Also sets `gcov_dump`, which must be of the compiler's version.
check_tools() {
  local tool version
  for tool in "$cxx" "${tools[@]}"; do
    command -v "$tool" >/dev/null || fail "$tool is missing; install it${package:+, or build no package with --target node_runtime}"
  done
  version=$("$cxx" -dumpversion)
  gcov_dump=$(command -v "gcov-dump-$version" "$("$cxx" -dumpmachine)-gcov-dump" gcov-dump | sed -n 1p) || true
  [[ -n $gcov_dump ]] || fail "gcov-dump is missing; install the one of GCC $version"
}

set_up() {
  check_compiler
  # Where setup installs nothing, a missing tool is reported before CAF is built.
  if [[ -n ${QUORATE_SKIP_PACKAGES:-} ]] || ! command -v apt-get >/dev/null; then
    check_tools
  fi
  # shellcheck source=/dev/null
  QUORATE_TEST_TOOLS=${run_tests:+system} . "$root/cmake/setup.sh" || exit 1
  check_tools
  mkdir -p "$instrumented" "$optimized" || fail "$builds cannot be written; choose another folder with --build"
  exec 9>"$builds/optimize.lock"
  flock --nonblock 9 || fail "another run is using $builds; wait for it, or choose another folder with --build"
}

configure() {
  local folder=$1
  cmake -S "$source" -B "$folder" -G Ninja -DCMAKE_BUILD_TYPE=Release "${cmake_arguments[@]}" \
    -DCMAKE_PROJECT_INCLUDE="$root/cmake/optimize/stage.cmake" -DQUORATE_OPTIMIZE_STAGE="${folder##*/}" \
    --log-level=WARNING >/dev/null || fail "CMake could not configure $folder; its error is above"
}

# A resumed build does not repeat the warnings of the objects that are done, so they are kept.
keep_warnings() {
  local folder=$1
  if grep -qs 'warning: ' "$folder/build.log"; then
    grep -v '^\[[0-9]*/[0-9]*\] ' "$folder/build.log" >>"$folder/warnings.log"
  fi
  rm -f "$folder/build.log"
}

# build FOLDER TARGET...
build() {
  local folder=$1
  keep_warnings "$folder"
  configure "$folder"
  # Instrumentation makes a compiler need more memory than usual.
  LC_ALL=C QUORATE_COMPILER_BYTES=4000000000 "$root/cmake/build.sh" "$@"
  keep_warnings "$folder"
  if [[ -s $folder/warnings.log ]]; then
    echo "The compiler has warned; the details are in $folder/warnings.log:"
    grep 'warning: ' "$folder/warnings.log" | sort -u | cut -c 1-300
  fi >&2
}

# Prints the objects with counters, relative to their build folder. Each ends with a zero byte.
instrumented_objects() {
  { env -C "$instrumented" grep -rlZF --include='*.o' __gcov_init . || true; } | LC_ALL=C sort -z
}

# Refuses a project that would get no profile, or whose optimized program would behave differently.
check_objects() {
  local objects wrapped symbol
  mapfile -d '' objects < <(instrumented_objects)
  ((${#objects[@]} != 0)) || fail "no C++ source of ${targets[*]} is compiled with -O2 or more and without QUORATE_NO_PROFILE, \
so there is nothing to optimize; use the build type Release"
  # GCC joins a call with its definition before the linker can wrap it (GCC bug 88643). Only the training wraps end_after.
  wrapped=$(ninja -C "$instrumented" -t commands "${targets[@]}" | { grep -oE -e '--wrap[=, ][[:alnum:]_]+' || true; } |
    sed -e 's/^--wrap.//' -e '/^_ZN7quorate9end_after/d')
  [[ -n $wrapped ]] || return 0
  symbol=$(cd "$instrumented" && nm --extern-only --defined-only "${objects[@]}" | awk '{ print $3 }' | grep -xF "$wrapped") || true
  [[ -z $symbol ]] || fail "link-time optimization would ignore --wrap=${symbol%%$'\n'*}; set the property QUORATE_NO_PROFILE on the \
target that defines this symbol"
}

# check_stopped CAUSE: a program that exits later would miss this profile, and add its counts to the next one.
check_stopped() {
  local processes
  processes=$(find /proc/[0-9]*/exe -printf '%h %l\n' 2>/dev/null | grep -F " $instrumented/" | cut -d ' ' -f 1 | cut -d / -f 3) || true
  [[ -z $processes ]] || fail "$1 instrumented programs running (process ${processes//$'\n'/, }). Stop them; a training must \
stop its programs with SIGTERM, and wait for them to exit"
}

# Prints a hash of everything that the profile depends on.
training_inputs() {
  {
    echo "$training"
    cat /dev/null "${training_files[@]}"
    cd "$instrumented"
    instrumented_objects | xargs -0r sha256sum
  } | sha256sum
}

# A program that only starts and exits, such as a client beside killed nodes, also writes a profile.
check_profile() {
  local -r count_min=1000
  local place=$instrumented code="the program" replica count
  replica=$(find "$instrumented" -regex '.*/quorate_\(unit\|runtime\)_replica[.]dir/.*[.]o' -print -quit)
  if [[ -n $replica ]]; then
    place=${replica%_replica.dir/*}_replica.dir
    code="Quorate's request path"
  fi
  count=$(find "$place" -name '*.gcda' -exec "$gcov_dump" -l {} + | awk '
    /COUNTERS|FUNCTION/ { in_arcs = /COUNTERS arcs/; next }
    in_arcs { sub(/.*:/, ""); for (i = 1; i <= NF; ++i) if ($i + 0 > most) most = $i + 0 }
    END { printf "%.0f", most }')
  ((count >= count_min)) || fail "the training left no profile of $code: its busiest code ran $count times, and $count_min \
are needed. Run the programs below \$QUORATE_BUILD under load, stop them with SIGTERM, and wait for them to exit"
}

train() {
  local inputs
  check_objects
  inputs="// $(training_inputs)"
  if [[ -z $retrain && $(cat "$stamp" 2>/dev/null) == "$inputs" ]]; then
    echo "   The profile is up to date."
    return
  fi
  check_stopped "an earlier run has left"
  rm -f "$stamp" "$optimized"/{build.log,warnings.log,quorate_*.deb,quorate-image.tar}
  find "$instrumented" "$optimized" -name '*.gcda' -delete
  QUORATE_BUILD=$instrumented env -u GCOV_PREFIX -u GCOV_PREFIX_STRIP bash -c "$training" </dev/null 9>&- ||
    fail "the training has failed with status $?: $training. Fix it and run this again; the instrumented build is kept"
  check_stopped "the training has left"
  check_profile
  # GCC looks for a profile beside its object.
  (cd "$instrumented" && find . -name '*.gcda' -exec cp --parents --target-directory="$optimized" {} +)
  rm -f "$instrumented/warnings.log"
  echo "$inputs" >"$stamp"
}

pack() {
  rm -f "$optimized"/{quorate_*.deb,quorate-image.tar}
  if ! (cd "$optimized" && cpack) >"$optimized/cpack.log" 2>&1 || [[ ! -f $optimized/quorate-image.tar ]]; then
    tail -n 20 "$optimized/cpack.log" >&2
    fail "cpack could not write the package and the image archive; its log is $optimized/cpack.log"
  fi
  printf '   %s\n' "$optimized"/{quorate_*.deb,quorate-image.tar}
}

test_programs() {
  # The tests of actors and of a cluster's life cycle run this program. The others come from the ordinary build.
  build "$optimized" actor_node
  (cd "$root" && cmake --preset release --log-level=WARNING >/dev/null)
  "$root/tests/optimized.sh" "$root/build/release" "$optimized" 9>&-
}

# stage TITLE COMMAND...
stage() {
  local start=$SECONDS
  echo "$1"
  "${@:2}"
  echo "   $1 took $(((SECONDS - start) / 60)) min $(((SECONDS - start) % 60)) s."
}

set_up
stage "The instrumented build" build "$instrumented" "${trained_targets[@]}"
stage "The training" train
stage "The optimized build" build "$optimized" "${targets[@]}"
[[ -z $package ]] || stage "Packaging" pack
[[ -z $run_tests ]] || stage "Testing" test_programs
echo "Done after $((SECONDS / 60)) min $((SECONDS % 60)) s. The programs are below $optimized."
