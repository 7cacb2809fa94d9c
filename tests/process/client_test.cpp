// SPDX-License-Identifier: BSD-3-Clause
#include "actors/service.hpp"
#include "runtime/client/client.hpp"
#include "runtime/client/kv.hpp"

#include "tests/harness/process/process_cluster.hpp"
#include "tests/process/waiting.hpp"

#include "actors/bytes.hpp"
#include "runtime/machines/append_log_format.hpp"

#include <doctest/doctest.h>

#include <condition_variable>
#include <future>
#include <mutex>
#include <set>

using namespace quorate;
using namespace quorate::testing;
using namespace std::chrono_literals;

namespace client_test {

namespace {

client_options options_for(const process_cluster& cluster, const std::string& name = "processes") {
  client_options out{.cluster = name, .nodes = {}, .limits = {}};
  for (std::size_t n = 1; n <= cluster.size(); ++n)
    out.nodes.push_back({"127.0.0.1", cluster.peer_port(n)});
  return out;
}

/// Takes answers from any thread.
struct answers {
  void take(const client::answer& a) {
    const std::lock_guard lock{mutex};
    ++count;
    ++codes[a.code];
    if (a.code == errc::ok) {
      byte_reader in{a.body.view()};
      places.insert(in.little<std::uint64_t>());
    }
    changed.notify_all();
  }
  [[nodiscard]] bool wait(std::size_t wanted) {
    std::unique_lock lock{mutex};
    return changed.wait_for(lock, 30s, [&] { return count >= wanted; });
  }
  client::callback callback() {
    return [this](const client::answer& a) { take(a); };
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::size_t count = 0;
  std::map<errc, std::size_t> codes;
  std::set<std::uint64_t> places;  ///< in the log
};

}  // namespace

TEST_CASE("a client of another process has every command executed once while each node is killed in turn") {
  process_cluster cluster;
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  answers seen;
  client c{options_for(cluster)};
  constexpr std::size_t per_round = 3'000;
  for (std::size_t n = 1; n <= 3; ++n) {
    for (std::size_t i = 0; i < per_round; ++i) {
      c.submit("k" + std::to_string(i % 7), to_service(append_log_service, "\"v\""), seen.callback());
      if (i == per_round / 2)
        cluster.kill9(n);
    }
    REQUIRE_MESSAGE(seen.wait(n * per_round), cluster.report());
    cluster.launch(n);
    REQUIRE_MESSAGE(cluster.wait_healthy(n), cluster.report());
  }
  CHECK(seen.codes[errc::ok] == 3 * per_round);
  // Two commands at one place, or a place that nobody was told, would be one executed twice.
  CHECK(seen.places.size() == 3 * per_round);
  CHECK(*seen.places.rbegin() == 3 * per_round - 1);
  CHECK_MESSAGE(cluster.trouble().empty(), cluster.report());
}

TEST_CASE("a client of another cluster is refused and says that nothing was executed") {
  process_cluster cluster;
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  answers seen;
  auto options = options_for(cluster, "another");
  options.limits.deadline = 500ms;
  {
    client c{options};
    c.submit("k", to_service(append_log_service, "\"v\""), seen.callback());
    REQUIRE(seen.wait(1));
    CHECK(seen.codes[errc::no_quorum] == 1);
    c.close();
    c.submit("k", to_service(append_log_service, "\"v\""), seen.callback());
    CHECK(seen.codes[errc::shutting_down] == 1);
  }
  const auto log = cluster.client(1).get("/log");
  REQUIRE(log);
  CHECK_MESSAGE(log->body.find("\"v\"") == log->body.npos, log->body);
}

TEST_CASE("a client reads what it has written, while a node is killed") {
  process_cluster cluster;
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  client c{options_for(cluster)};
  const auto ask = [&](client::consistency wanted) {
    std::promise<client::answer> told;
    c.query(
        std::string{to_service(append_log_service, encode(log_query{})).view()},
        [&](const client::answer& a) { told.set_value(a); }, wanted);
    return told.get_future().get();
  };
  for (std::uint64_t written = 1; written <= 20; ++written) {
    answers seen;
    c.submit("k", to_service(append_log_service, std::to_string(written)), seen.callback());
    REQUIRE(seen.wait(1));
    REQUIRE(seen.codes[errc::ok] == 1);
    if (written == 10)
      cluster.kill9(1 + written % 3);
    const auto answer = ask(client::consistency::linearizable);
    REQUIRE_MESSAGE(answer.code == errc::ok, answer.body.view());
    const auto page = decode_log_page(answer.body.view());
    REQUIRE(page);
    CHECK(page->end == written);
    CHECK(page->entries.back().value == std::to_string(written));
  }
  CHECK(ask(client::consistency::local).code == errc::ok);
  // A query that the machine cannot read is its own to refuse.
  std::promise<client::answer> told;
  c.query("nonsense", [&](const client::answer& a) { told.set_value(a); });
  CHECK(told.get_future().get().code == errc::invalid_command);
}

TEST_CASE("a client follows the log and the keys, each change once, while each node is killed in turn") {
  process_cluster cluster;
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  client c{options_for(cluster)};
  kv store{c};
  std::mutex mutex;
  std::vector<std::uint64_t> entries;
  std::vector<std::int64_t> revisions;
  std::string wrong;
  const auto stream = c.follow(append_log_service, 0, [&](const feed_part& part) {
    const std::lock_guard lock{mutex};
    if (part.code != errc::ok)
      wrong = part.why.view();
    for (const auto& row : part.rows)
      for (const auto& entry : entries_in(row.position(), row.bytes.view()))
        entries.push_back(entry.index);
  });
  auto everything = kv::under("");
  everything.set_revision(1);
  const auto watch = store.watch(
      everything,
      [&](const kv_watch::events& now) {
        const std::lock_guard lock{mutex};
        revisions.push_back(now.revision);
      },
      [&](const failure& why) {
        const std::lock_guard lock{mutex};
        wrong = why.message;
      });
  answers seen;
  std::size_t asked = 0;
  for (std::size_t n = 1; n <= 3; ++n) {
    cluster.kill9(n);
    for (int i = 0; i < 500; ++i, ++asked)
      c.submit("k", to_service(append_log_service, "\"v\""), seen.callback());
    for (int i = 0; i < 100; ++i)
      REQUIRE(store.put("k" + std::to_string(i % 3), std::to_string(i)).ok());
    REQUIRE(seen.wait(asked));
    cluster.launch(n);
    REQUIRE_MESSAGE(cluster.wait_healthy(n), cluster.report());
  }
  const auto count = [&](const auto& list) {
    const std::lock_guard lock{mutex};
    return list.size();
  };
  // Rows that are much longer than what may wait for a client: an old value stands beside the new one.
  for (int i = 0; i < 8; ++i)
    REQUIRE(store.put("long", std::string(1'500'000, static_cast<char>('a' + i))).ok());
  REQUIRE(soon([&] { return count(entries) >= seen.places.size() && count(revisions) >= 308; }));
  c.unfollow(stream);
  const std::lock_guard lock{mutex};
  CHECK(wrong == "");
  for (std::size_t i = 0; i < entries.size(); ++i)
    REQUIRE(entries[i] == i);
  CHECK(entries.size() == 1'500);
  for (std::size_t i = 0; i < revisions.size(); ++i)
    REQUIRE(revisions[i] == static_cast<std::int64_t>(i + 2));
  CHECK(revisions.size() == 308);
}

TEST_CASE("a client that no node will ever serve says why, at once" * doctest::test_suite("timed")) {
  process_cluster cluster{{.nodes = 1}};
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  const auto dead = free_ports(1).front();
  struct mistake {
    std::string cluster;
    std::uint16_t port;
    std::string words;
  };
  for (const auto& m : {mistake{"other", cluster.peer_port(1), "this node belongs to cluster \"processes\""},
                        mistake{"processes", cluster.http_port(1), "is not a peer port"},
                        mistake{"processes", dead, "no response from 127.0.0.1:" + std::to_string(dead)}}) {
    client c{{.cluster = m.cluster, .nodes = {{"127.0.0.1", m.port}}, .limits = {.deadline = wait_limit}}};
    const auto began = std::chrono::steady_clock::now();
    for (const auto reads : {false, true}) {
      std::promise<client::answer> told;
      const auto done = [&](const client::answer& a) { told.set_value(a); };
      reads ? c.query("q", done) : c.submit("k", payload{"v"}, done);
      const auto answer = told.get_future().get();
      CHECK(answer.code == errc::no_quorum);
      CHECK_MESSAGE(answer.body.view().find(m.words) != std::string_view::npos, answer.body.view());
    }
    CHECK(std::chrono::steady_clock::now() - began < 15s);
  }
  REQUIRE(cluster.wait_log(1, "rejected a client of cluster \"other\""));
  CHECK(cluster.log_lines(1, "rejected a client of cluster \"other\"").size() == 1);
}

TEST_CASE("without a majority a client says what it does not know, by the deadline" *
          doctest::test_suite("timed")) {
  process_cluster cluster{{.product_timeouts = true}};
  REQUIRE_MESSAGE(cluster.start(), cluster.report());
  answers seen;
  auto options = options_for(cluster);
  options.limits.deadline = 1s;
  client c{options};
  c.submit("k", to_service(append_log_service, "\"v\""), seen.callback());
  REQUIRE(seen.wait(1));
  REQUIRE(seen.codes[errc::ok] == 1);
  cluster.kill9(2);
  cluster.kill9(3);
  c.submit("k", payload{"\"w\""}, seen.callback());
  REQUIRE(seen.wait(2));
  CHECK(seen.codes[errc::unknown_outcome] == 1);
  // Once the last node knows that nobody else is there, it takes nothing that it would have to be unsure of.
  REQUIRE(soon([&] { return !cluster.log_lines(1, "no majority is reachable").empty(); }));
  c.submit("k", payload{"\"x\""}, seen.callback());
  REQUIRE(seen.wait(3));
  CHECK(seen.codes[errc::no_quorum] == 1);
  CHECK_MESSAGE(cluster.trouble().empty(), cluster.report());
}

}  // namespace client_test
