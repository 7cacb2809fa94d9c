// SPDX-License-Identifier: BSD-3-Clause
// Compiles only if Quorate's headers find each other, and if the package accepts what release 0.2 accepted.
#define ENSURE(value) (value)

#include <quorate/quorate.hpp>
#include <quorate/test_cluster.hpp>

static_assert(ENSURE(true), "the program keeps its own macro");

struct Cached {
  std::string page;
  int scratch = 0;
  QUORATE_FIELDS(Cached, page)
};

std::string encoded(const Cached& cached) {
  return quorate::encode_value(cached);
}
