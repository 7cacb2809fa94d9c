# SPDX-License-Identifier: BSD-3-Clause
# Sourced: leaves the path of clang's tool $1 (clang-format) in $tool; nothing is built with it, so
# cmake/setup.sh installs it only for tests. Version 14 only: another one wants other line breaks. Where there is none it is
# downloaded and unpacked into the cache folder (QUORATE_CACHE), and not installed. Fails where it cannot be had.
find_tool() {
  local name=$1
  if tool=$(command -v "$name-14"); then return 0; fi
  if tool=$(command -v "$name") && [[ $("$tool" --version) == *"version 14."* ]]; then return 0; fi
  local cache=${QUORATE_CACHE:-${XDG_CACHE_HOME:-${HOME:-/var/tmp}/.cache}/quorate}
  local place=$cache/clang-tools-14
  tool=$place/usr/bin/$name-14
  if [[ ! -d $place ]]; then
    echo "tidy: fetching Debian's clang-format-14 into $cache" >&2
    local scratch
    scratch=$(mktemp -d)
    mkdir -p "$cache"
    # Unpacked beside and moved into place: another run may do the same. What the tools need comes along.
    if (cd "$scratch" && timeout 300 apt-get -q download clang-format-14 libclang-cpp14 libllvm14 \
        libclang-common-14-dev libz3-4 libedit2 libbsd0 libmd0 libxml2 libicu72 &&
        for package in *.deb; do dpkg-deb -x "$package" tools || exit 1; done) >"$scratch/log" 2>&1 </dev/null; then
      mv -T "$scratch/tools" "$place" 2>/dev/null || true
    else
      echo "tidy: $(grep -m1 '^E:' "$scratch/log" || tail -n 1 "$scratch/log")" >&2
    fi
    rm -rf "$scratch"
  fi
  [[ -x $tool ]] || return 1
  local libraries
  libraries=$(find "$place/usr/lib" -name '*.so*' -printf '%h\n' | sort -u | paste -sd:)
  export LD_LIBRARY_PATH="$libraries${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
  "$tool" --version >/dev/null 2>&1
}

# Tells CTest that a test was left out (SKIP_RETURN_CODE).
leave_out() { echo "SKIPPED: $1: $2"; exit 77; }
