// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_reads.hpp"

#include "actors/prng.hpp"
#include "runtime/messages/query_notice.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <set>

using namespace quorate;
using namespace std::chrono_literals;

namespace client_reads_test {

TEST_CASE("a query that a node reports as running goes to no other node until that one is silent or lost") {
  client_reads reads{3, 100ms};
  time_point now{};
  for (std::size_t node = 0; node < 3; ++node)
    reads.connected(node, now);
  reads.submit(token{7}, true, payload{"q"}, now + 60s, now);
  const auto first = reads.take().asks.at(0);
  for (int notices = 0; notices < 10; ++notices) {
    reads.on(first.node, {query_notice::id_for(first.id), query_notice::code, {}}, now);
    reads.tick(now += query_notice::repeated_every);
    const auto todo = reads.take();
    CHECK((todo.asks.empty() && todo.results.empty()));
  }
  SUBCASE("silent") {
    reads.tick(now + query_notice::valid_for);
    CHECK(reads.take().asks.at(0).node != first.node);
  }
  SUBCASE("lost") {
    reads.lost(first.node, now);
    CHECK(reads.take().asks.at(0).node != first.node);
  }
  SUBCASE("the node's deadline is final") {
    const auto why = query_notice::deadline_error();
    reads.on(first.node, {first.id, query_notice::code, why}, now);
    CHECK(reads.take().results.at(0).code == errc::overloaded);
  }
}

TEST_CASE("every query has one result, by its deadline, whatever nodes answer, refuse, lose or repeat") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    prng random{seed};
    client_reads reads{3, 100ms};
    std::map<token, time_point> deadlines;
    std::set<token> answered;
    std::deque<client_reads::ask> asked;
    const auto healthy = random.chance(50);
    time_point now{};
    std::uint64_t asks = 0;
    const auto turn = [&] {
      auto todo = reads.take();
      for (auto& r : todo.results) {
        REQUIRE(answered.insert(r.id).second);
        CHECK(now <= deadlines.at(r.id) + 10ms);
        if (r.code == errc::ok)
          CHECK(r.body.view() == "answer to " + std::to_string(r.id.value));
      }
      for (auto& a : todo.asks) {
        ++asks;
        CHECK(a.timeout > 0ns);
        asked.push_back(std::move(a));
      }
    };
    for (std::size_t n = 0; healthy && n < 3; ++n)
      reads.connected(n, now);
    for (std::uint64_t step = 1; step <= 300; ++step) {
      now += 10ms;
      reads.tick(now);
      if (step <= 50) {
        deadlines[token{step}] = now + 500ms;
        reads.submit(token{step}, random.chance(50), payload{std::to_string(step)}, now + 500ms, now);
      }
      const auto node = static_cast<std::size_t>(random.below(3));
      if (!healthy && random.chance(20))
        random.chance(50) ? reads.connected(node, now) : reads.lost(node, now);
      turn();
      while (!asked.empty() && (healthy || random.chance(60))) {
        const auto a = asked.front();
        asked.pop_front();
        if (!healthy && random.chance(30))
          continue;
        const auto good = healthy || random.chance(50);
        const client_reads::result r{a.id, good ? errc::ok : errc::no_quorum,
                                     payload{good ? "answer to " + std::string{a.request.view()} : "no"}};
        reads.on(a.node, r, now);
        if (random.chance(10))
          reads.on(a.node, r, now);
        turn();
      }
    }
    CHECK(reads.unanswered() == 0);
    CHECK(answered.size() == 50);
    // Nobody is asked over and over.
    CHECK(asks <= (healthy ? 50 : 50 * 60));
  }
}

TEST_CASE("a late answer is nobody's, also where its caller's id names another query by now") {
  client_reads reads{2, 100ms};
  reads.connected(0, 0s);
  reads.connected(1, 0s);
  reads.submit(token{0}, true, payload{"alice"}, 1s, 0s);
  const auto first = reads.take().asks.at(0);
  reads.tick(100ms);
  const auto again = reads.take().asks.at(0);
  CHECK(again.node != first.node);
  reads.on(again.node, {again.id, errc::ok, payload{"alice's"}}, 110ms);
  CHECK(reads.take().results.at(0).id == token{0});
  reads.submit(token{0}, true, payload{"bob"}, 1s, 120ms);
  reads.on(first.node, {first.id, errc::ok, payload{"alice's"}}, 130ms);
  CHECK(reads.take().results.empty());
  CHECK(reads.unanswered() == 1);
}

TEST_CASE("what is open when the client closes is told why") {
  client_reads reads{1, 100ms};
  reads.submit(token{1}, true, payload{"q"}, 1s, 0s);
  CHECK(reads.take().asks.empty());
  reads.close(errc::no_quorum, payload{"nobody answers"});
  const auto todo = reads.take();
  REQUIRE(todo.results.size() == 1);
  CHECK(todo.results[0].body.view() == "nobody answers");
}

}  // namespace client_reads_test
