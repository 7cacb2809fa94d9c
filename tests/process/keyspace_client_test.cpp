// SPDX-License-Identifier: BSD-3-Clause
// The C++ client in a keyspace, with TLS and access control.
#include "runtime/client/kv.hpp"
#include "runtime/client/kv_lease.hpp"
#include "runtime/client/kv_txn.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/process/certificates.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <condition_variable>
#include <fstream>
#include <mutex>
#include <set>

namespace keyspace_client_test {

namespace {

using namespace quorate;
using namespace std::chrono_literals;

/// Collects what callbacks report.
class reports {
public:
  void add(std::string line) {
    const std::lock_guard lock{mutex_};
    lines_.push_back(std::move(line));
    changed_.notify_all();
  }
  [[nodiscard]] std::vector<std::string> await(std::size_t count) {
    std::unique_lock lock{mutex_};
    changed_.wait_for(lock, 60s, [&] { return lines_.size() >= count; });
    return lines_;
  }
  [[nodiscard]] kv_watch::callback of_watch() {
    return [this](const kv_watch::events& events) {
      for (const auto& event : events.list)
        add(event.kv().value());
    };
  }
  [[nodiscard]] kv_watch::end_callback of_end() {
    return [this](const failure& why) { add(std::string{to_string(why.code)}); };
  }
  /// Reports "key=value" for each change, and keeps the newest cursor.
  [[nodiscard]] keyspace_watch::callback of_keyspace_watch() {
    return [this](const kv_watch::events& events, const keyspace_cursor& cursor) {
      {
        const std::lock_guard lock{mutex_};
        cursor_ = cursor;
        changed_.notify_all();
      }
      for (const auto& event : events.list)
        add(event.kv().key() + "=" + event.kv().value());
    };
  }
  [[nodiscard]] bool await_cursor(const keyspace_cursor& wanted) {
    std::unique_lock lock{mutex_};
    return changed_.wait_for(lock, 60s, [&] { return cursor_ == wanted; });
  }

private:
  keyspace_cursor cursor_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::string> lines_;
};

/// Returns the first line that a watch of all shards reports.
std::string first_report(kv& store, std::string_view prefix, const keyspace_cursor& from) {
  reports seen;
  const auto watch = store.watch_all(prefix, seen.of_keyspace_watch(), seen.of_end(), from);
  return seen.await(1).at(0);
}

/// `bobs` has a grant for the prefix {bob}/. No key with that prefix changes.
void check_leases(const keyspace_client& admins, const keyspace_client& bobs) {
  kv admin{admins};
  kv bob{bobs};
  CHECK(bob.grant(1h, "{alice}/").code == errc::forbidden);
  const kv_lease own{bobs, "{bob}/", 1h};
  const kv_lease others{admins, "bob", 1h};
  CHECK(bob.revoke(others.id(), "{bob}/").code == errc::no_such_lease);
  CHECK(admin.put("{alice}/a", "1", {.lease = own.id()}).code == errc::no_such_lease);
  CHECK(admin.put("bob", "1", {.lease = own.id()}).ok());
  CHECK(admin.revoke(own.id(), "bob").value().delete_range().deleted() == 1);

  std::int64_t token = 0;
  for (int holder = 0; holder < 2; ++holder) {
    const kv_lock lock{admins, "{alice}/lock", 1h};
    CHECK(lock.token() > token);
    token = lock.token();
    CHECK_THROWS_AS((kv_lock{admins, "{alice}/lock", {.timeout = 0ms}}), kv_lock_timeout);
  }
}

}  // namespace

TEST_CASE("a C++ client uses keys, transactions, scans and watches of a keyspace while a node is killed") {
  const testing::certificates certs{testing::cli_program()};
  testing::process_cluster nodes{{.more_spec = certs.spec(true, "  audit { writes = true }\n")}};
  REQUIRE_MESSAGE(certs.start(nodes), nodes.report());
  const auto put = [&](const std::string& path, const std::string& body) {
    const auto response = certs.curl(nodes, 2, path, {"-X", "PUT", "-d", body});
    REQUIRE_MESSAGE(response.find("\"error\"") == std::string::npos, response);
  };
  const auto options_of = [&](const std::string& user) {
    auto options =
        client_options::to("processes", "127.0.0.1:" + std::to_string(nodes.peer_port(2)), certs.file(user));
    options.limits.deadline = 60s;
    return options;
  };
  reports changes;
  reports results;
  reports ends;
  client cluster{options_of("admin")};
  const auto users = cluster.keyspace("users");
  kv store{users};
  CHECK(store.get("a").code == errc::no_such_keyspace);
  put("/keyspaces/users?timeout_ms=9000", R"({"shards":3})");

  CHECK(store.put("{alice}/cart", "3").ok());
  CHECK(store.commit(kv_txn{}.equals("{alice}/cart", "3").put("{alice}/paid", "yes")).succeeded());
  CHECK(store.values("{alice}/") == std::map<std::string, std::string>{{"cart", "3"}, {"paid", "yes"}});
  CHECK(store.txn(kv_txn{}.put("{alice}/cart", "0").put("{bob}/cart", "3")).code == errc::cross_shard);
  CHECK(store.grant(1s).code == errc::cross_shard);
  CHECK(kv{users.shard(shard_of("alice", 3))}.list("").value().entries_size() == 2);
  CHECK(store.watch("count", ends.of_watch(), ends.of_end()) != nullptr);
  CHECK(ends.await(1) == std::vector<std::string>{"cross_shard"});

  // Each of the three shards has another first member, so the killed node serves one of them.
  std::vector<std::unique_ptr<kv_watch>> watches;
  std::map<std::string, std::string> counters;
  for (std::set<std::uint32_t> shards; shards.size() < 3;) {
    const auto tag = "{" + std::to_string(counters.size()) + "}";
    counters[tag] = "20";
    shards.insert(shard_of(tag, 3));
    watches.push_back(store.watch("count" + tag, changes.of_watch(), changes.of_end()));
  }
  std::multiset<std::string> expected;
  for (int round = 1; round <= 20; ++round) {
    if (round == 10)
      nodes.kill9(1);
    for (const auto& [tag, total] : counters) {
      kvs::msg::Command add;
      add.mutable_increment()->set_key("count" + tag);
      add.mutable_increment()->set_by(1);
      store.execute(add, [&](const auto& result) { results.add(std::string{to_string(result.code)}); });
      expected.insert(std::to_string(round));
    }
    if (round == 5)
      static_cast<void>(results.await(expected.size()));
  }
  CHECK(results.await(expected.size()) == std::vector<std::string>(expected.size(), "ok"));
  CHECK(store.values("count") == counters);
  const auto seen = changes.await(expected.size());
  CHECK(std::multiset<std::string>{seen.begin(), seen.end()} == expected);

  put("/access/roles/carts",
      R"({"grants":[{"verbs":["read","write"],"keyspace":"users","prefix":"{bob}/"}]})");
  put("/access/users/bob", R"({"roles":["carts"]})");
  REQUIRE(certs.change({"user", "processes", "bob"}));
  client bobs{options_of("bob")};
  kv own{bobs.keyspace("users")};
  const auto watch = own.watch("{bob}/", ends.of_watch(), ends.of_end());
  CHECK(own.put("{bob}/cart", "1").ok());
  CHECK(own.put("{alice}/cart", "1").code == errc::forbidden);
  CHECK(kv{bobs}.put("{bob}/cart", "1").code == errc::forbidden);
  CHECK(ends.await(2).back() == "1");
  check_leases(users, bobs.keyspace("users"));
  CHECK(first_report(own, "", store.cursor("").value()) == "forbidden");
  CHECK(own.cursor("{bob}/").ok());
  put("/access/users/bob", R"({"roles":[]})");
  CHECK(ends.await(3).back() == "forbidden");

  auto audited = false;
  for (const std::size_t node : {2U, 3U}) {
    std::ifstream log{nodes.data(node) / "audit.log"};
    for (std::string line; std::getline(log, line);)
      audited = audited || (line.find("user/bob") != std::string::npos &&
                            line.find(R"("keyspace":"users")") != std::string::npos);
  }
  CHECK(audited);
  CHECK(nodes.trouble() == "");
}

TEST_CASE("a C++ client watches a whole keyspace while a node is killed, and resumes from a cursor") {
  const testing::certificates certs{testing::cli_program()};
  testing::process_cluster nodes{{.more_spec = certs.spec(true, "")}};
  REQUIRE_MESSAGE(certs.start(nodes), nodes.report());
  const auto send = [&](const std::string& method, const std::string& path, const std::string& body) {
    const auto response = certs.curl(nodes, 2, path, {"-X", method, "-d", body});
    REQUIRE_MESSAGE(response.find("\"error\"") == std::string::npos, response);
  };
  send("PUT", "/keyspaces/users?timeout_ms=9000", R"({"shards":4})");
  auto options =
      client_options::to("processes", "127.0.0.1:" + std::to_string(nodes.peer_port(2)), certs.file("admin"));
  options.limits.deadline = 60s;
  reports live;
  reports resumed;
  client cluster{options};
  kv store{cluster.keyspace("users")};
  const auto start = store.cursor("k").value();
  REQUIRE(start.shards() == 4);
  const auto id = start.keyspace_id();
  const auto watch = store.watch_all("k", live.of_keyspace_watch(), live.of_end());

  std::vector<std::string> expected;
  for (const std::string value : {"1", "2", "3"}) {
    if (value == "2")
      nodes.kill9(1);
    for (const std::string key : {"ka", "kb", "kc", "kd", "ke", "kf", "kg", "kh"}) {
      REQUIRE(store.put(key, value).ok());
      REQUIRE(store.put("other" + key, value).ok());
      expected.push_back(key + "=" + value);
    }
  }
  const auto by_key = [](std::vector<std::string> lines) {
    std::ranges::stable_sort(lines, {}, [](const std::string& line) { return line.substr(0, 2); });
    return lines;
  };
  const auto newest = store.cursor("k").value();
  CHECK(live.await_cursor(newest));
  CHECK(by_key(live.await(0)) == by_key(expected));
  // All shards began at the same revision, so this is the start as it would have been with two.
  const keyspace_cursor halved{id, {start.revision(0), start.revision(2)}};
  const auto again = store.watch_all("k", resumed.of_keyspace_watch(), resumed.of_end(),
                                     keyspace_cursor::parse(halved.text()));
  CHECK(resumed.await_cursor(newest));
  CHECK(by_key(resumed.await(0)) == by_key(expected));

  const auto shard = shard_of("ka", 4);
  send("POST", "/keyspaces/users/compact?timeout_ms=9000&shard=" + std::to_string(shard),
       R"({"revision":)" + std::to_string(newest.revision(shard)) + "}");
  REQUIRE(store.put("ka", "4").ok());
  CHECK(first_report(store, "k", newest) == "ka=4");
  CHECK(first_report(store, "k", keyspace_cursor{id + 1, {1, 1, 1, 1}}) == "no_such_keyspace");
  CHECK(first_report(store, "k", keyspace_cursor{id, {1'000'000}}) == "compacted");
  kv outside{cluster};
  CHECK(first_report(outside, "k", newest) == "invalid_command");
  CHECK(live.await(expected.size() + 1).back() == "ka=4");
  send("DELETE", "/keyspaces/users?timeout_ms=9000", "");
  CHECK(live.await(expected.size() + 2).back() == "no_such_keyspace");
  CHECK(nodes.trouble() == "");
}

}  // namespace keyspace_client_test
