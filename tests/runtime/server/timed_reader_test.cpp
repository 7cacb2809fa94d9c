// SPDX-License-Identifier: BSD-3-Clause
// Status pages do not wait for a disk that hangs.
#include "runtime/server/timed_reader.hpp"

#include <doctest/doctest.h>

#include <thread>

namespace quorate::testing {

TEST_CASE("reads for status pages are skipped while one hangs") {
  timed_reader reader;
  std::promise<int> disk;
  CHECK(!reader.read([result = disk.get_future().share()] { return result.get(); }));
  CHECK(!reader.read([] { return 2; }));
  disk.set_value(1);
  while (reader.read([] { return 3; }) != 3)
    std::this_thread::yield();
}

TEST_CASE("a failed read for a status page is reported on the caller's thread") {
  std::string reported;
  const storage_failure_scope scope{[&](const std::string& why) { reported = why; }};
  timed_reader reader;
  const auto read_until_done = [&] {
    while (!reader.read([]() -> int { fatal_storage_error("unreadable"); }))
      std::this_thread::yield();
  };
  CHECK_THROWS_AS(read_until_done(), storage_failure);
  CHECK(reported == "unreadable");
}

}  // namespace quorate::testing
