// SPDX-License-Identifier: BSD-3-Clause
#include "actors/memory/memory_store.hpp"
#include "runtime/replica/brief_view.hpp"
#include "runtime/replica/command_runner.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::brief_view_test {

namespace {

std::shared_ptr<const store_view> rows(std::size_t count, std::size_t bytes) {
  memory_store state;
  store_batch writes;
  for (std::size_t i = 0; i < count; ++i)
    writes.put("k" + std::to_string(1'000 + i), std::string(bytes, 'v'));
  CHECK(!state.write(writes, log_index{1}));
  return state.view();
}

/// Reads as long as it may, and takes whatever comes for an error of its own.
class stubborn : public tally {
public:
  [[nodiscard]] machine_answer query(std::string_view, const store_view& view) const override {
    try {
      view.scan({}, {}, [](auto, auto) { return true; });
    } catch (...) {
      return {errc::corrupt, "something is wrong"};
    }
    return {errc::ok, "all"};
  }
};

}  // namespace

TEST_CASE("a brief view shows what the view below has, and gives up beyond its bytes") {
  const auto few = rows(100, 100);
  const brief_view view{few};
  std::size_t seen = 0;
  view.scan({}, {}, [&](std::string_view, std::string_view value) { return ++seen, value.size() == 100; });
  CHECK(seen == 100);
  CHECK(view.get("k1003") == few->get("k1003"));
  CHECK(view.last("k", "k1050") == few->last("k", "k1050"));
  CHECK(!view.get("nothing"));
  CHECK(!view.gave_up());
  // Short reads cost, too.
  CHECK_THROWS_AS(
      [&] {
        for (std::size_t i = 0; i < brief_view::bytes_max; ++i)
          static_cast<void>(view.get("nothing"));
      }(),
      not_now);
  CHECK(view.gave_up());

  const brief_view large{rows(1, brief_view::bytes_max + 1)};
  CHECK_THROWS_AS(static_cast<void>(large.get("k1000")), not_now);
  const brief_view again{rows(1, brief_view::bytes_max + 1)};
  CHECK_THROWS_AS(static_cast<void>(again.last("k", "l")), not_now);
}

TEST_CASE("what a query makes of a view that gave up is known to count for nothing") {
  const auto many = rows(1'000, 100);
  const brief_view passed{many};
  // Not the state machine's fault: not an answer of its own.
  CHECK_THROWS_AS(static_cast<void>(run_query(tally{}, "k1000", brief_view{rows(1, 100'000)})), not_now);
  const brief_view view{many};
  CHECK(run_query(stubborn{}, {}, view).code == errc::corrupt);
  CHECK(view.gave_up());
  CHECK(run_query(stubborn{}, {}, *many).body == "all");
}

}  // namespace quorate::testing::brief_view_test
