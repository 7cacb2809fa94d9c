// SPDX-License-Identifier: BSD-3-Clause
// How the feed avoids stale starts and missed rows, and how it expands rows.
#include "runtime/replica/feed_backlog.hpp"

#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/replica/feed.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::feed_backlog_test {

namespace {

/// A stored event is the key of a row with its value.
std::optional<std::string> follow_reference(std::string_view /*prefix*/, std::string_view row,
                                            const store_view& state, const event_filter& wanted) {
  if (wanted && wanted(row) == event_detail::metadata)
    return "-";
  return state.get(row).value_or("missing");
}

struct referring_machine : tally, machine_extensions {
  [[nodiscard]] std::optional<event_window> retained_events(service_id, const store_view&) const override {
    return window;
  }

  event_window window{0, 1};
};

struct referring_feed {
  void write(const std::string& value) {
    const auto position = machine->window.next++;
    store_batch changes;
    changes.put("me" + ordered_key(position), "v" + std::to_string(position));
    changes.put("mv" + std::to_string(position), value);
    REQUIRE(!state.write(changes, log_index{++index}));
  }
  void compact(std::uint64_t first) {
    store_batch changes;
    changes.erase_range("me", "me" + ordered_key(first));
    changes.erase_range("mv", "mv" + std::to_string(first));
    machine->window.first = first;
    REQUIRE(!state.write(changes, log_index{++index}));
  }
  void subscribe(feed_subscribe request) {
    request.credits = std::max<std::size_t>(request.credits, 1'000);
    role.on(node_id{1}, request);
  }
  void show(std::uint64_t barrier = 0, feed_backlog::view_list backlog = {}) {
    role.on(node_id{1},
            state_moved{state.view(), log_index{index}, errc::ok, {}, barrier, std::move(backlog)});
    role.role.verify();
  }
  /// The rows that the last call has sent to a subscriber, each followed by a space.
  [[nodiscard]] std::string rows(std::uint64_t id) const {
    std::string out;
    for (const auto& parts : role.sent<feed_parts>())
      for (const auto& part : parts.list)
        if (part.id == token{id})
          for (const auto& row : part.rows)
            out.append(row.bytes.view()).append(" ");
    return out;
  }

  memory_store state;
  std::uint64_t index = 0;
  std::shared_ptr<referring_machine> machine = std::make_shared<referring_machine>();
  lone_role<feed> role{node_id{1},    "toy", std::vector<event_rows>{{0, "e", follow_reference}},
                       role_limits{}, false, machine};
};

}  // namespace

TEST_CASE("a stream of new events begins after a write that the feed has not seen yet") {
  referring_feed f;
  f.write("a");
  f.subscribe({.id = token{1}});
  f.show();
  f.write("b");
  f.subscribe({.id = token{2}, .only_new = true});
  CHECK(f.role.sent<feed_parts>().empty());
  const auto barrier = f.role.sent<watch_state>().back().barrier;
  REQUIRE(barrier != 0);
  SUBCASE("with a majority") {
    f.show(barrier);
  }
  SUBCASE("without a majority") {
    const auto overdue = f.role.wanted<timer_effect>().front();
    f.show();
    CHECK(f.rows(2).empty());
    f.role.pass(overdue.after);
    f.role.tick(overdue.tag.value);
  }
  const auto first = f.role.sent<feed_parts>().back().list.back();
  CHECK((first.id == token{2} && first.begins_before && first.window && first.window->next == 3));
}

TEST_CASE("the feed finds rows that were erased between two of its views in the backlog") {
  referring_feed f;
  f.subscribe({.id = token{1}, .from = 1, .trusted = true});
  feed_backlog backlog;
  backlog.set_wanted(f.role.sent<watch_state>().at(0).wants_backlog);
  f.show(0, backlog.take({}));
  for (const auto* value : {"a", "b", "c"}) {
    f.write(value);
    backlog.add(f.state, {});
    f.compact(f.machine->window.next - 1);
  }
  f.show(0, backlog.take({}));
  CHECK(f.rows(1) == "a b c ");
}

TEST_CASE("a subscriber whose remaining rows were all erased learns of it, and the feed rests") {
  referring_feed f;
  for (int i = 0; i < 3; ++i)
    f.write(std::string(999, 'x'));
  f.subscribe({.id = token{1}});
  f.show();
  REQUIRE(f.rows(1).size() == 1'000);
  f.compact(f.machine->window.next);
  f.show();
  f.role.on(node_id{1}, feed_credit{token{1}, 2'000});
  CHECK(f.role.wanted<timer_effect>().empty());
  const auto sent = f.role.sent<feed_parts>();
  REQUIRE(sent.size() == 1);
  const auto window = sent[0].list.at(0).window;
  CHECK((window && window->first == 4));
}

TEST_CASE("a backlog keeps no views for a feed that has stopped asking") {
  const memory_store state;
  feed_backlog backlog;
  backlog.set_wanted(true);
  static_cast<void>(backlog.take({}));
  backlog.add(state, {});
  backlog.add(state, feed_backlog::kept_for);
  CHECK(backlog.take(feed_backlog::kept_for).empty());
}

TEST_CASE("one subscriber's filter does not change the rows of others") {
  referring_feed f;
  const auto only_first = [](std::string_view key) {
    return key == "v1" ? event_detail::value : event_detail::metadata;
  };
  f.subscribe({.id = token{1}, .filter = only_first});
  f.show();
  f.write("a");
  f.write("b");
  f.show();
  CHECK(f.rows(1) == "a - ");
  f.subscribe({.id = token{2}});
  CHECK(f.rows(2) == "a b ");
  f.write("c");
  f.show();
  CHECK(f.rows(1) == "- ");
  CHECK(f.rows(2) == "c ");
}

TEST_CASE("credits count the expanded size of rows") {
  referring_feed f;
  for (int i = 0; i < 3; ++i)
    f.write(std::string(999, 'x'));
  f.subscribe({.id = token{1}, .credits = 1'500});
  f.show();
  CHECK(f.rows(1).size() == 2'000);
}

}  // namespace quorate::testing::feed_backlog_test
