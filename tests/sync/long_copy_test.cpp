// SPDX-License-Identifier: BSD-3-Clause
// Snapshots that take far longer than sync's timeouts and the peers' logs last.
#include "actors/role.hpp"
#include "sync/registry.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/harness/sim/metered_view.hpp"
#include "tests/sync/toy_journal.hpp"
#include "tests/sync/toy_replica.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::long_copy_test {

namespace {

namespace wire = sync::wire;
using namespace std::chrono_literals;
using part = with_payload<wire::SnapshotPart>;

constexpr std::size_t row_bytes = 2'000;
constexpr std::uint64_t first_rows = 200;
constexpr std::uint64_t state_bytes = first_rows * row_bytes * 3 / 4;
constexpr duration step_time = 10ms;

/// n1 is behind, and n2 and n3 keep only the last twenty batches. A role does nothing else while it reads its state.
struct timed_cluster {
  struct node {
    std::unique_ptr<any_role> role;
    toy_replica replica{row_bytes};
    toy_journal journal;
    std::map<timer_tag, time_point> timers;
    std::multimap<time_point, std::function<void()>> inbox;
    std::shared_ptr<std::uint64_t> read = std::make_shared<std::uint64_t>();
    duration read_per_kib{};
    time_point busy_until{};
    bool down = false;
  };

  explicit timed_cluster(const sync::strategy& how = *sync::find_strategy("push-pull"), bool votes = true,
                         std::size_t part_bytes_max = 0) {
    epoch_view all{epoch_id{1}, {}, {}};
    for (std::uint32_t i = 1; i <= 3; ++i)
      (i > 1 || votes ? all.members : all.observers)
          .push_back({node_id{i}, "n" + std::to_string(i), disk_id{i}});
    for (std::uint32_t i = 1; i <= 3; ++i) {
      auto& n = at(i);
      sync::sync_setup setup{all.members, node_id{i}, boot_id{1}, 300ms};
      if (part_bytes_max > 0)
        setup.memory.set("sync.part_bytes_max", part_bytes_max);
      n.role = how.make(setup);
      n.role->out().set_prng(random);
      call(i, [&] { n.role->start(); });
      call(i, [&] { n.role->adopt(all); });
      n.read_per_kib = i > 1 ? 20ms : 0ms;
    }
    grow(first_rows);
  }

  node& at(std::uint32_t id) { return nodes[id - 1]; }
  void grow(std::uint64_t batches) {
    for (const std::uint32_t i : {2, 3}) {
      at(i).replica.grow_to(at(i).replica.next().value + batches);
      at(i).replica.cut_to(at(i).replica.next().value - 20);
    }
  }

  void post(std::uint32_t from, std::uint32_t to, box message, time_point when) {
    at(to).inbox.emplace(when, [this, from, to, message = std::move(message)] {
      REQUIRE(at(to).role->on(node_id{from}, message));
    });
  }

  /// Plays the replica of node `i`.
  void answer(std::uint32_t i, const box& message) {
    auto& n = at(i);
    const auto metered = [&](std::shared_ptr<const store_view>& view) {
      view = std::make_shared<metered_view>(view, n.read);
    };
    std::optional<box> result;
    if (const auto* fetch = message.get<fetch_log>())
      result = n.replica.on(*fetch);
    else if (const auto* entries = message.get<apply_entries>())
      result = n.replica.on(*entries);
    else if (const auto* begin = message.get<begin_other>())
      result = n.replica.on(*begin);
    else if (const auto* whole = message.get<other_whole>())
      result = n.replica.on(*whole);
    if (!result)
      return;
    if (result->get<log_gone>() != nullptr) {
      auto gone = *result->get<log_gone>();
      metered(gone.view);
      ++views;
      result = box::of(std::move(gone));
    } else if (result->get<other_begun>() != nullptr) {
      auto begun = *result->get<other_begun>();
      metered(begun.own);
      begun.missing_bytes = missing_bytes;
      begun.obstacle = missing_bytes > 0 ? "no room" : "";
      result = box::of(std::move(begun));
    }
    post(i, i, std::move(*result),
         n.busy_until + (message.get<fetch_log>() != nullptr ? log_read_time : 0ms));
  }

  void call(std::uint32_t i, const std::function<void()>& step) {
    auto& n = at(i);
    n.role->out().set_now(now);
    *n.read = 0;
    step();
    n.role->verify();
    n.busy_until = now + n.read_per_kib * static_cast<std::int64_t>(*n.read) / 1024;
    for (const auto& e : std::exchange(n.role->out().list(), {}))
      if (const auto* send = std::get_if<send_effect>(&e)) {
        if (send->message.to() == role_kind::replica)
          answer(i, send->message);
        else if (send->message.to() == role_kind::sync && loses && loses(send->message))
          continue;
        else if (send->message.to() == role_kind::sync)
          post(i, send->to.front().value, send->message, n.busy_until + delay);
        else if (i == 1)
          reports.push_back(*send->message.get<sync_stats>());
      } else if (const auto* timer = std::get_if<timer_effect>(&e)) {
        n.timers[timer->tag] = now + timer->after;
      } else if (const auto* note = std::get_if<note_effect>(&e)) {
        (note->level == severity::warning ? warnings : lines) += note->text + "\n";
      } else if (std::holds_alternative<save_effect>(e) && write_time > 0ms) {
        n.inbox.emplace(now + write_time, [&n, e] { n.journal.run(e); });
      } else if (auto rows = n.journal.run(e)) {
        n.inbox.emplace(n.busy_until, [&n, rows = std::move(*rows)] { n.role->on_rows(rows); });
      }
  }

  void step() {
    now += step_time;
    if (writes && now % 100ms == 0ms)
      grow(1);
    if (now % 1s == 0ms && at(1).replica.next() < at(3).replica.next()) {
      catch_up behind{at(1).replica.next(), {node_id{2}, node_id{3}}, at(3).replica.next()};
      behind.alive.emplace();
      for (const std::uint32_t i : {2, 3})
        if (!at(i).down)
          behind.alive->emplace_back(i);
      post(1, 1, box::of(std::move(behind)), now);
    }
    for (std::uint32_t i = 1; i <= 3; ++i) {
      auto& n = at(i);
      if (auto news = n.replica.news())
        post(i, i, std::move(*news), now);
      for (const auto& [tag, due] : std::map{n.timers})
        if (due <= now) {
          n.timers.erase(tag);
          n.inbox.emplace(due, [&n, fired = tag] { n.role->on_timer(fired); });
        }
      while (!n.down && n.busy_until <= now && !n.inbox.empty() && n.inbox.begin()->first <= now)
        call(i, n.inbox.extract(n.inbox.begin()).mapped());
    }
  }

  void run_for(duration time) {
    for (const auto until = now + time; now < until;)
      step();
  }
  [[nodiscard]] bool catches_up(duration within) {
    for (const auto until = now + within; now < until && at(1).replica.next() < at(3).replica.next();)
      step();
    at(1).replica.check();
    return at(1).replica.next() == at(3).replica.next();
  }

  prng random{1};
  time_point now{};
  std::array<node, 3> nodes;
  duration delay = 1ms;
  duration log_read_time{};
  duration write_time{};  ///< until a saved row can be read
  bool writes = false;    ///< ten batches a second
  std::function<bool(const box&)> loses;
  std::uint64_t missing_bytes = 0;
  std::uint64_t views = 0;
  std::vector<sync_stats> reports;
  std::string warnings;
  std::string lines;
};

}  // namespace

TEST_CASE("one snapshot is enough under steady writes, although the copy takes five times as long as the log "
          "lasts") {
  for (const auto& strategy : sync::all_strategies())
    for (const auto votes : {true, false}) {
      CAPTURE(strategy.name);
      CAPTURE(votes);
      timed_cluster c{strategy, votes};
      c.writes = true;
      REQUIRE(c.catches_up(40s));
      CHECK(c.now > 10s);
      CHECK(c.views == 1);
      CHECK(c.at(1).replica.snapshots() == 1);
      CHECK(c.warnings.empty());
      c.run_for(1s);
      CHECK(c.at(1).journal.empty());
    }
}

TEST_CASE("one snapshot is enough when the spool is read before the journal has written it") {
  timed_cluster c;
  c.writes = true;
  c.write_time = 5s;
  while (c.at(1).replica.snapshots() == 0)
    c.step();
  c.writes = false;  // these peers hold no log
  REQUIRE(c.catches_up(60s));
  CHECK(c.views == 1);
}

TEST_CASE("no second snapshot is copied once the protocol has brought the replica up to date") {
  timed_cluster c;
  while (c.at(1).replica.snapshots() == 0)
    c.step();
  c.grow(50);
  c.at(1).replica.grow_to(c.at(2).replica.next().value - 1);
  c.run_for(20s);
  CHECK(c.views == 2);
  CHECK(c.at(1).replica.next() == c.at(2).replica.next());
  CHECK(c.at(1).replica.snapshots() == 1);
  CHECK(c.warnings.empty());
}

TEST_CASE("after a snapshot, its source is not left for a short silence") {
  timed_cluster c;
  c.writes = true;
  while (c.at(1).replica.snapshots() == 0)
    c.step();
  c.at(2).busy_until = c.now + 3s;
  c.grow(50);
  c.run_for(2900ms);
  CHECK(c.views == 1);
}

TEST_CASE("a copy is not abandoned, whichever part of it is slow") {
  timed_cluster c;
  SUBCASE("one row takes the sender five times the timeout") {
    c.at(2).read_per_kib = c.at(3).read_per_kib = 750ms;
  }
  SUBCASE("the receiver compares its own rows for longer than a view is kept without a message") {
    c.at(1).replica.grow_to(first_rows - 30);
    c.at(1).read_per_kib = 1s;
  }
  SUBCASE("a round trip takes longer than the interval between progress reports") {
    c.delay = 120ms;
  }
  REQUIRE(c.catches_up(30min));
  CHECK(c.views == 1);
}

TEST_CASE("a copy continues when repeated credits have made the source discard a lost part") {
  // With more credits the source reaches the end of its answer, and has nothing more to send.
  for (auto credits : {20, 1'000}) {
    CAPTURE(credits);
    timed_cluster c{*sync::find_strategy("push-pull"), true, 1'000};
    c.at(2).read_per_kib = 0ms;
    c.loses = [&](const box& message) {
      const auto* lost = message.get<part>();
      if (lost == nullptr || lost->head.part() < 2 || credits == 0 || c.now > 2s)
        return false;
      --credits;
      wire::Credit repeated;
      repeated.set_token(lost->head.token());
      repeated.set_chunks(1);
      c.post(1, 2, box::of(std::move(repeated)), c.now);
      return true;
    };
    CHECK(c.catches_up(20s));
    CHECK(c.views == 1);
  }
}

TEST_CASE("log entries arrive from peers whose journals take longer than the timeout") {
  timed_cluster c;
  c.at(1).replica.grow_to(first_rows - 9);
  c.log_read_time = 5s;
  CHECK(c.catches_up(5min));
}

TEST_CASE("when the source dies, another one continues, and the rows are not sent again") {
  for (const auto writes : {false, true}) {
    CAPTURE(writes);
    timed_cluster c;
    c.writes = writes;
    c.run_for(9s);
    REQUIRE(c.reports.back().snapshot.done_bytes > state_bytes / 3);
    c.at(2).down = true;
    REQUIRE(c.catches_up(60s));
    c.run_for(1s);
    CHECK(c.at(1).replica.snapshots() == 1);
    CHECK(c.reports.back().received_bytes <
          c.at(1).replica.next().value * row_bytes * 3 / 4 + state_bytes * 2 / 3);
    CHECK(has(c.lines, "catch-up restart 1: the snapshot transfer was interrupted"));
  }
}

TEST_CASE("repeated interruptions are warnings") {
  timed_cluster c;
  c.run_for(3s);
  c.at(2).down = true;
  c.run_for(4s);
  CHECK(c.warnings.empty());
  c.at(2).down = false;
  c.at(3).down = true;
  REQUIRE(c.catches_up(60s));
  CHECK(has(c.warnings, "catch-up restart 2: "));
}

TEST_CASE("the progress only grows, and the estimate is close") {
  timed_cluster c;
  c.run_for(7s);
  const auto halfway = c.reports.back().snapshot;
  const auto estimated_at = c.now;
  REQUIRE(c.catches_up(60s));
  REQUIRE(halfway.left);
  CHECK(halfway.total_bytes == doctest::Approx(state_bytes).epsilon(0.05));
  CHECK(std::chrono::abs(c.now - estimated_at - *halfway.left) < 4s);
  CHECK(std::ranges::is_sorted(c.reports, {}, [](const sync_stats& s) { return s.snapshot.done_bytes; }));
  CHECK(has(c.lines, "copying a snapshot from n2: "));
  c.run_for(1s);
  CHECK(!c.reports.back().snapshot.active);
}

TEST_CASE("a snapshot that does not fit is reported once, not copied, and fetched when there is room") {
  timed_cluster c;
  c.missing_bytes = 1'000;
  c.run_for(30s);
  CHECK(c.warnings == "cannot catch up: no room\n");
  CHECK(c.reports.back().snapshot.missing_bytes == 1'000);
  CHECK(c.reports.back().received_bytes == 0);
  c.missing_bytes = 0;
  CHECK(c.catches_up(30s));
}

}  // namespace quorate::testing::long_copy_test
