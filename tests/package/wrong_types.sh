#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: wrong_types.sh COMPILER_FLAG...
# Each common mistake in a message type must give one error, which names the remedy.
set -euo pipefail

output=$(LC_ALL=C "${CXX:-c++}" -std=c++23 -fsyntax-only "$@" -x c++ - 2>&1 <<'END'
#include <quorate/codec.hpp>
#include <quorate/messages.hpp>
struct Omits {
  std::string page;
  std::optional<int> amount;
  QUORATE_FIELDS(Omits, page)
};
struct HasSet {
  std::vector<std::unordered_set<int>> tags;
  QUORATE_FIELDS(HasSet, tags)
};
enum class colour { red };
struct HasEnum {
  std::optional<colour> paint;
  QUORATE_FIELDS(HasEnum, paint)
};
auto bytes = quorate::encode_value(Omits{}) + quorate::encode_value(HasSet{}) + quorate::encode_value(HasEnum{}) +
             quorate::encode_value(std::map<int, std::unordered_set<std::string>>{});
END
) || true
errors=$(grep 'error:' <<<"$output" | grep -oE 'omits a member|use std::set|write QUORATE_ENUM' | sort | paste -sd,) || true
if [[ $errors != "omits a member,use std::set,use std::set,write QUORATE_ENUM" ]] || (($(grep -c 'error:' <<<"$output") != 4)); then
  echo "the diagnostics for wrong message types are missing or unclear:"
  echo "$output"
  exit 1
fi
