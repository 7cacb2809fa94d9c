// SPDX-License-Identifier: BSD-3-Clause
// The parts of a replica, each without the others.
#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/prng.hpp"
#include "runtime/replica/flush_schedule.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/replica/log_server.hpp"
#include "runtime/replica/peer_progress.hpp"
#include "runtime/replica/waiters.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>

namespace quorate::testing::replica_parts_test {

namespace {

using namespace std::chrono_literals;

command_id id_of(std::uint64_t number, std::uint64_t session = 1) {
  return {session_id{session}, sequence{number}};
}

const std::vector<node_id> three{node_id{1}, node_id{2}, node_id{3}};

log_index at(std::uint64_t index) {
  return log_index{index};
}

}  // namespace

// --- waiters ---------------------------------------------------------------------------------------------------

TEST_CASE("an outcome goes to whoever asked last, once, and to nobody who has not asked") {
  waiters w;
  CHECK(w.add(id_of(1), {node_id{1}}));
  CHECK(w.add(id_of(2), {node_id{2}}));
  CHECK_FALSE(w.add(id_of(1), {node_id{3}}));
  CHECK(w.add(id_of(3), {node_id{1}, true, 10}));
  auto first = w.take({{id_of(1), errc::ok, {}}, {id_of(3), errc::ok, {}}, {id_of(9), errc::ok, {}}});
  REQUIRE(first.edges.size() == 1);
  CHECK(first.edges.at(node_id{3}).list.size() == 1);
  CHECK(first.clients.list.size() == 1);
  CHECK(w.size() == 1);
  auto again = w.take({{id_of(1), errc::ok, {}}});
  CHECK(again.edges.empty());
  CHECK(again.clients.list.empty());
  auto rest = w.take_all(errc::unknown_outcome, payload{"why"});
  CHECK(rest.edges.at(node_id{2}).list.at(0).code == errc::unknown_outcome);
  CHECK(w.size() == 0);
}

TEST_CASE("external clients' commands and bytes are bounded, whatever becomes of them") {
  waiters w;
  for (std::uint64_t i = 0; i < limits::client_commands_max; ++i) {
    REQUIRE_FALSE(w.full_of_external());
    w.add(id_of(i), {node_id{1}, true, 1});
  }
  CHECK(w.full_of_external());
  w.drop(id_of(0));
  CHECK_FALSE(w.full_of_external());
  w.add(id_of(0), {node_id{1}, true, limits::client_bytes_max});
  CHECK(w.full_of_external());
  static_cast<void>(w.take_all(errc::ok, {}));
  CHECK_FALSE(w.full_of_external());
  w.add(id_of(1), {node_id{1}, true, limits::client_bytes_max});
  CHECK(w.full_of_external());
}

TEST_CASE("waiters do as a plain map does, over a thousand seeds") {
  for (std::uint64_t seed = 1; seed <= 1'000; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    waiters w;
    std::map<command_id, waiters::waiter> twin;
    for (int step = 0; step < 40; ++step) {
      const auto id = id_of(random.below(6), 1 + random.below(2));
      switch (random.below(4)) {
      case 0:
      case 1: {
        const waiters::waiter who{node_id{static_cast<std::uint32_t>(1 + random.below(3))},
                                  random.below(2) == 0, random.below(100)};
        const auto known = twin.contains(id);
        REQUIRE(w.add(id, waiters::waiter{who}) == !known);
        if (known)
          twin[id].node = who.node;
        else
          twin[id] = who;
        break;
      }
      case 2:
        w.drop(id);
        twin.erase(id);
        break;
      default: {
        auto got = w.take({{id, errc::ok, {}}});
        const auto known = twin.find(id);
        REQUIRE(got.clients.list.size() == (known != twin.end() && known->second.external ? 1 : 0));
        REQUIRE(got.edges.size() == (known != twin.end() && !known->second.external ? 1 : 0));
        if (!got.edges.empty())
          REQUIRE(got.edges.begin()->first == known->second.node);
        twin.erase(id);
      }
      }
      REQUIRE(w.size() == twin.size());
      w.verify();
    }
  }
}

// --- peers -----------------------------------------------------------------------------------------------------

TEST_CASE("what is durable goes back only for a member in quarantine, which nobody syncs from") {
  peer_progress p{node_id{1}, three};
  p.heard(node_id{2}, at(20), at(15), false);
  p.heard(node_id{3}, at(30), at(10), false);
  p.heard(node_id{2}, at(21), at(12), false);
  CHECK(p.durable().at(node_id{2}) == at(15));
  CHECK(p.ahead_of(at(5)) == std::vector{node_id{3}, node_id{2}});
  CHECK(p.ahead_of(at(25)) == std::vector{node_id{3}});
  p.heard(node_id{3}, at(31), at(4), true);
  CHECK(p.durable().at(node_id{3}) == at(4));
  CHECK(p.quarantined() == std::set{node_id{3}});
  CHECK(p.ahead_of(at(5)) == std::vector{node_id{2}});
  p.heard(node_id{3}, at(31), at(31), false);
  CHECK(p.quarantined().empty());
  // Itself is neither ahead nor in its own list.
  p.heard(node_id{1}, at(99), at(99), true);
  CHECK(p.quarantined().empty());
  CHECK(p.ahead_of(at(5)).size() == 2);
}

TEST_CASE(
    "a replica is stuck a second after it last moved while others have more, and says so once a second") {
  peer_progress p{node_id{1}, three};
  p.begin(at(5), 0s);
  CHECK_FALSE(p.stuck(at(5), false, 10s));  // nobody has more
  p.heard(node_id{2}, at(6), at(6), false);
  CHECK_FALSE(p.stuck(at(5), false, 10'900ms));
  CHECK(p.stuck(at(5), false, 11s));
  CHECK_FALSE(p.stuck(at(5), false, 11'500ms));
  CHECK(p.stuck(at(5), false, 12s));
  // It moves, if not far enough.
  p.heard(node_id{2}, at(9), at(9), false);
  CHECK_FALSE(p.stuck(at(6), false, 13s));
  CHECK(p.stands_at(at(6)));
  CHECK(p.stuck(at(6), false, 14s));
}

TEST_CASE("while a long batch comes in a replica is not stuck, for ten seconds at most") {
  peer_progress p{node_id{1}, three};
  p.begin(at(5), 0s);
  p.heard(node_id{2}, at(6), at(6), false);
  auto first = 0ms;
  for (auto now = 100ms; now <= 20s && first == 0ms; now += 100ms)
    if (p.stuck(at(5), true, now))
      first = std::chrono::duration_cast<std::chrono::milliseconds>(now);
  CHECK(first == 11s);
}

// --- flushes ---------------------------------------------------------------------------------------------------

TEST_CASE("a flush is due after many batches, many bytes or a while, one at a time") {
  log_limits limits;
  limits.entries_max = 100;
  limits.bytes_max = 1'000;
  flush_schedule f{10s, limits};
  f.begin(at(0), 0s);
  CHECK_FALSE(f.due(at(99), at(0), 1s));
  CHECK(f.due(at(100), at(0), 1s));
  CHECK_FALSE(f.due(at(300), at(0), 2s));  // it has not come back
  CHECK(f.due(at(300), at(0), 11s));       // for long
  CHECK_FALSE(f.due(at(301), at(300), 12s));
  f.wrote(999);
  CHECK_FALSE(f.due(at(301), at(300), 12s));
  f.wrote(1);
  CHECK(f.due(at(301), at(300), 12s));
  f.wrote(1'000);
  f.replaced();
  CHECK_FALSE(f.due(at(301), at(301), 13s));
  CHECK_FALSE(f.due(at(301), at(301), 1h));  // nothing to flush
  CHECK(f.due(at(302), at(301), 1h));
}

// --- the log's server ------------------------------------------------------------------------------------------

namespace {

journal_row row_at(std::uint64_t index) {
  const batch_id id{node_id{1}, boot_id{1}, index};
  return {log_rows::key(at(index)), log_rows::value(epoch_id{0}, cursor{index}),
          batch_ref{id, payload{"body " + std::to_string(index)}}};
}

replica_log log_of(std::uint64_t first, std::uint64_t next) {
  replica_log log;
  log.restart(at(first));
  for (auto i = first; i < next; ++i)
    log.append({epoch_id{0}, cursor{i}, 6});
  return log;
}

}  // namespace

TEST_CASE("the log's server reads what is there, says where the log ends and where it is cut") {
  role_limits memory;
  memory.set("sync.chunk_bytes_max", 1'000);
  log_server s{memory};
  const auto log = log_of(10, 20);
  const auto end = s.asked({node_id{2}, token{7}, at(20), 500}, log, at(20));
  REQUIRE(std::holds_alternative<log_part>(end));
  CHECK(std::get<log_part>(end).entries.empty());
  CHECK(std::get<log_part>(end).end == at(20));
  CHECK(std::holds_alternative<log_server::cut>(s.asked({node_id{2}, token{7}, at(9), 500}, log, at(20))));

  const auto answer = s.asked({node_id{2}, token{7}, at(12), 5'000}, log, at(20));
  REQUIRE(std::holds_alternative<log_server::read>(answer));
  const auto& read = std::get<log_server::read>(answer);
  CHECK(read.bytes_max == 1'000);
  CHECK(read.from == log_rows::key(at(12)));
  const auto found = s.rows({read.id, {row_at(12), row_at(13)}, false}, at(21));
  REQUIRE(found);
  CHECK(found->part.peer == node_id{2});
  CHECK(found->part.transfer == token{7});
  CHECK(found->part.from == at(12));
  CHECK(found->part.end == at(21));
  CHECK(found->part.entries.size() == 2);
  CHECK_FALSE(found->cut_since);
  // Once.
  CHECK_FALSE(s.rows({read.id, {row_at(12)}, true}, at(21)));
}

TEST_CASE("what was read ends where the log was cut meanwhile") {
  role_limits memory;
  memory.set("sync.chunk_bytes_max", 1'000);
  log_server s{memory};
  const auto log = log_of(10, 20);
  for (const auto& [rows, entries] : std::vector<std::pair<std::vector<journal_row>, std::size_t>>{
           {{row_at(14), row_at(15)}, 0}, {{row_at(12), row_at(14)}, 1}}) {
    const auto answer = s.asked({node_id{3}, token{1}, at(12), 500}, log, at(20));
    const auto found = s.rows({std::get<log_server::read>(answer).id, rows, true}, at(20));
    REQUIRE(found);
    CHECK(found->cut_since);
    CHECK(found->part.entries.size() == entries);
  }
}

}  // namespace quorate::testing::replica_parts_test
