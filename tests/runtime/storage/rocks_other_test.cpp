// SPDX-License-Identifier: BSD-3-Clause
// A staged snapshot is compressed, stops before the disk is full, and outlasts a restart.
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/core/temporary_directory.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::rocks_other_test {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t row_count = 4'000;
constexpr std::uint64_t all_bytes = row_count * 900;

struct staging {
  explicit staging(duration keeps_staged = 1h) { reopen(keeps_staged); }

  void reopen(duration keeps_staged) {
    state.reset();
    state = std::get<std::unique_ptr<rocks_store>>(
        rocks_store::open(directory / "state", database::may_be_new, {.keeps_staged = keeps_staged}));
  }
  [[nodiscard]] std::shared_ptr<other_state> resume(std::uint64_t floor = 0) const {
    return std::get<std::shared_ptr<other_state>>(state->resume_other(floor));
  }
  [[nodiscard]] static status fill(other_state& other) {
    store_batch rows;
    for (std::uint64_t i = 0; i < row_count; ++i)
      rows.put("k" + std::to_string(10'000 + i), std::string(900, 'v'));
    const auto failed = other.fill(rows);
    return failed ? failed : other.settle();
  }

  temporary_directory directory;
  std::unique_ptr<rocks_store> state;
};

}  // namespace

TEST_CASE("staged rows are compressed, and the estimate of their size is not") {
  const staging s;
  REQUIRE(!staging::fill(*s.resume()));
  CHECK(s.state->disk_bytes() < all_bytes / 5);
  CHECK(s.state->space().staged > s.state->space().state);
  REQUIRE(!s.state->take_other(log_index{1}));
  CHECK(s.state->size().row_bytes > all_bytes * 3 / 4);
  CHECK(s.state->size().row_bytes < all_bytes * 3 / 2);
}

TEST_CASE("staging stops at the floor with the rows so far, and the store goes on") {
  const staging s;
  const auto failed = staging::fill(*s.resume(UINT64_MAX / 2));
  REQUIRE(failed);
  CHECK(failed->code == errc::disk_full);
  CHECK(s.resume()->get("k10000"));
  CHECK(!s.resume()->get("k13999"));
  store_batch row;
  row.put("a", "1");
  CHECK(!s.state->write(row, log_index{1}));
  CHECK(!s.state->flush_and_wait());
}

TEST_CASE("staged rows outlast a restart, until they are abandoned or a new state is begun") {
  staging s;
  REQUIRE(!staging::fill(*s.resume()));
  s.reopen(1h);
  s.state->start_flush();
  CHECK(!s.state->get("k13999"));
  CHECK(s.resume()->get("k13999"));
  SUBCASE("abandoned") {
    s.reopen(1ms);
    s.state->start_flush();
    std::this_thread::sleep_for(2ms);
    s.state->start_flush();
    CHECK(!s.resume()->get("k13999"));
  }
  SUBCASE("begun anew") {
    CHECK(!std::get<std::shared_ptr<other_state>>(s.state->begin_other())->get("k13999"));
  }
}

}  // namespace quorate::testing::rocks_other_test
