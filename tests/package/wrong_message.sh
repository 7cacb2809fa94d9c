#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: wrong_message.sh COMPILER_FLAG...
# A message that a handle does not accept must not compile, nor a command without its key. The first error must say so.
set -euo pipefail
sample=$(cd "$(dirname "$0")/../../samples/counter" && pwd)

if output=$(LC_ALL=C "${CXX:-c++}" -std=c++23 -fsyntax-only -I"$sample" "$@" -x c++ - 2>&1 <<'END'
#include "counter.hpp"
void wrong(caf::event_based_actor* self, const quorate::actor_handle<counter>& visits) {
  self->request(visits, caf::infinite, quorate::kv_get{"home"}).then([](std::int64_t) {});
}
END
); then
  echo "a wrong message compiles"
  exit 1
fi
if [[ $(grep -m1 'error' <<<"$output") != *"receiver does not accept given message"* ]] ||
  (($(grep -c 'error:' <<<"$output") > 3 || ${#output} > 7000)); then
  echo "the diagnostic for a wrong message is unclear or too long:"
  echo "$output"
  exit 1
fi

# No macro or version turns this check on.
output=$(LC_ALL=C "${CXX:-c++}" -std=c++23 -fsyntax-only "$@" -x c++ - 2>&1 <<'END'
#include <quorate/codec.hpp>
#include <quorate/messages.hpp>
#include <quorate/replicate.hpp>
struct Sell {
  std::string seat;
  QUORATE_FIELDS(Sell, seat)
};
struct seats {
  static constexpr auto keyspace = "seats";
  void on(const Sell&, quorate::state&) const {}
};
auto actor = quorate::replicate<seats, Sell>("seats");
END
) || true
if [[ $(grep -m1 'error' <<<"$output") != *"this class has a keyspace, so define"* ]]; then
  echo "a command without a key compiles in a class with a keyspace, or its diagnostic is unclear:"
  echo "$output"
  exit 1
fi
