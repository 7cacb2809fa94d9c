// SPDX-License-Identifier: BSD-3-Clause
// Virtual actors in a test_cluster, and their budget by itself.
#include "runtime/framework/effects/singleton_leases.hpp"
#include "runtime/framework/pools/key_group.hpp"
#include "tests/pools/workers.hpp"

#include <doctest/doctest.h>

namespace pools_test {

namespace {

struct keyed {
  using handle = caf::typed_actor<caf::result<Done>(Lookup), caf::result<void>(Bill)>;
  static std::string key(const Lookup& m) { return m.key; }
  static std::string key(const Bill& m) { return m.account; }
};

/// One entity, to which all keys write.
struct journal_of_keys {
  void on(const Billed& m, quorate::state& state) const { state.fence("keyed", m.account, m.token); }
};

/// A Lookup's response has the number of this instance's calls. Negative times make it fail or quit.
auto keyed_function(const std::shared_ptr<work_log>& log) {
  return [log](keyed::handle::pointer self, const instance_context& context) -> keyed::handle::behavior_type {
    if (context.key() == "broken")
      throw std::runtime_error{"no such device"};
    log->instances.push_back(context);
    if (context.key() == "quits")
      self->quit();
    const auto calls = std::make_shared<int>(0);
    return {[=](const Lookup& m) -> caf::result<Done> {
              Done done{context.node(), context.index(), context.token(), std::to_string(++*calls)};
              if (m.ms == -1)
                throw std::runtime_error{"a bug"};
              if (m.ms == -2)
                self->quit();
              if (m.ms <= 0)
                return done;
              auto promise = self->make_response_promise<Done>();
              self->run_delayed(std::chrono::milliseconds{m.ms},
                                [promise, done]() mutable { promise.deliver(done); });
              return promise;
            },
            [=](const Bill& m) {
              return self->delegate(context.cluster().actor<journal_of_keys>("journal"),
                                    Billed{m.account, m.day, context.token()});
            }};
  };
}

struct keyed_fixture {
  explicit keyed_fixture(const pool_options& options = {}, const test_options& settings = {})
      : cluster{settings, replicate<journal_of_keys, Billed>("journal"),
                make_virtual_actors<keyed>("keyed", keyed_function(log), options)} {
    cluster.run_for(4s);
  }

  Done look(const std::string& key) { return value_of(cluster.call(keys, Lookup{key})); }
  [[nodiscard]] std::ptrdiff_t valid_instances() const {
    return std::ranges::count_if(log->instances, &instance_context::lease_valid);
  }
  std::vector<std::string> nodes_of_keys(int count) {
    std::vector<std::string> nodes;
    nodes.reserve(static_cast<std::size_t>(count));
    for (auto key = 0; key < count; ++key)
      nodes.push_back(look("key" + std::to_string(key)).node);
    return nodes;
  }

  std::shared_ptr<work_log> log = std::make_shared<work_log>();
  test_cluster cluster;
  keyed::handle keys = cluster.pool<keyed>("keyed");
};

/// Plays the supervisor for one partition, whose instances respond and exit at once.
struct lone_partition {
  explicit lone_partition(std::uint32_t keys_max)
      : pool{"keyed", false, true, {.concurrency = 1, .keys_max = keys_max}, {}, true} {}

  errc call(const std::string& user, const std::string& key) {
    group.add({++calls, time_point::max(), key, user}, {});
    for (;;) {
      const auto todo = group.take({});
      group.verify();
      for (const auto& ending : todo.endings)
        if (instances_exit)
          group.exited(ending.instance, "has quit", {}, {});
      for (const auto& start : todo.starts) {
        starts.push_back(start);
        group.started(start.instance, {});
      }
      for (const auto& delivery : todo.deliveries)
        group.finished(delivery.call, errc::ok, {}, {});
      if (!todo.results.empty())
        return todo.results[0].fate == call_fate::finished ? todo.results[0].code : errc::moved;
    }
  }

  known_pool pool;
  key_group group{pool, std::make_shared<key_budget>(pool), time_point::max()};
  std::vector<instance_set::start> starts;
  std::uint64_t calls = 0;
  bool instances_exit = true;
};

}  // namespace

TEST_CASE("a key's instance starts with its first call, keeps its memory, and ends when it is idle") {
  keyed_fixture f{{.idle = 10s}};
  CHECK(f.log->instances.empty());
  const auto first = f.look("ada");
  CHECK(f.log->instances.at(0).key() == "ada");
  CHECK(f.cluster.node_of("keyed", "ada") == number_of(first.node));
  CHECK(f.look("bob").text == "1");
  for (const auto* count : {"2", "3"}) {
    f.cluster.run_for(8s);
    CHECK(f.look("ada").text == count);
  }
  CHECK(f.valid_instances() == 1);
  f.cluster.run_for(11s);
  CHECK(f.valid_instances() == 0);
  const auto again = f.look("ada");
  CHECK(again.text == "1");
  CHECK(again.token > first.token);
}

TEST_CASE("a key follows its node's crash, partition and stop, with a higher token") {
  for (const std::string protocol : {"mencius", "paxos", "raft"}) {
    CAPTURE(protocol);
    keyed_fixture f{{}, {.protocol = protocol}};
    auto last = f.look("ada");
    const auto check_moves_within = [&](std::chrono::milliseconds most) {
      const auto began = f.cluster.now();
      auto next = f.cluster.call(f.keys, Lookup{"ada"});
      // A call may have been sent to the lost node.
      next = next ? next : f.cluster.call(f.keys, Lookup{"ada"});
      CHECK(f.cluster.now() - began <= most);
      CHECK(value_of(next).token > std::exchange(last, value_of(next)).token);
      CHECK(f.valid_instances() == 1);
    };
    const auto crashed = number_of(last.node);
    f.cluster.crash(crashed);
    check_moves_within(7s);
    f.cluster.restart(crashed);
    f.cluster.run_for(5s);

    f.cluster.partition({number_of((last = f.look("ada")).node)});
    f.cluster.run_for(4s);
    check_moves_within(3s);
    f.cluster.heal();
    f.cluster.run_for(5s);

    f.cluster.stop(number_of((last = f.look("ada")).node));
    check_moves_within(700ms);
  }
}

TEST_CASE("keys spread evenly, and a fourth node takes about a quarter of them") {
  keyed_fixture f;
  const auto before = f.nodes_of_keys(600);
  for (const auto* node : {"n1", "n2", "n3"})
    CHECK(std::ranges::count(before, node) > 150);
  f.cluster.add_node();
  f.cluster.run_for(10s);
  const auto after = f.nodes_of_keys(600);
  auto moved = 0;
  for (std::size_t key = 0; key < before.size(); ++key)
    moved += before[key] != after[key] ? 1 : 0;
  CHECK(std::ranges::count(after, "n4") == moved);
  CHECK((moved > 110 && moved < 190));
}

TEST_CASE("a key handles one call at a time in order, and a slow one delays no other key") {
  keyed_fixture f{{}, {.nodes = 1}};
  const auto slow = f.cluster.request(f.keys, Lookup{"ada", 5'000});
  const auto behind = f.cluster.request(f.keys, Lookup{"ada"});
  f.nodes_of_keys(100);
  CHECK(!behind.ready());
  CHECK(value_of(slow.get()).text == "1");
  CHECK(value_of(behind.get()).text == "2");
}

TEST_CASE("a failed, ended or stuck instance costs only its own calls") {
  keyed_fixture f{{.handler_timeout = 3s}};
  const auto other = f.look("bob");
  auto token = f.look("ada").token;
  for (const auto ms : {-1, -2, 60'000}) {
    CAPTURE(ms);
    CHECK(outcome_of(f.cluster.call(f.keys, Lookup{"ada", ms})) ==
          (ms == -2 ? "ok" : "unknown_outcome unknown_outcome"));
    const auto next = f.look("ada");
    CHECK(next.text == "1");
    CHECK(next.token > std::exchange(token, next.token));
  }
  const auto began = f.cluster.now();
  CHECK(outcome_of(f.cluster.call(f.keys, Lookup{"broken"})) == "not_executed no_instance");
  CHECK(f.cluster.now() - began < 1s);
  const auto starts = f.log->instances.size();
  CHECK(!f.cluster.call(f.keys, Lookup{"quits"}));
  CHECK(f.log->instances.size() == starts + 1);
  CHECK(f.look("bob").token == other.token);
}

TEST_CASE("each key has its own fence") {
  keyed_fixture f{{.idle = 1s}};
  const auto journal = f.cluster.actor<journal_of_keys>("journal");
  const auto stale = f.look("ada").token;
  f.cluster.run_for(2s);
  CHECK(outcome_of(f.cluster.call(f.keys, Bill{"ada", 1})) == "ok");
  CHECK(outcome_of(f.cluster.call(journal, Billed{"ada", 2, stale})) == "rejected precondition_failed");
  CHECK(outcome_of(f.cluster.call(journal, Billed{"bob", 2, stale})) == "ok");
}

TEST_CASE("a new key evicts an idle instance, and is refused if all are busy") {
  keyed_fixture f{{.keys_max = 2}, {.nodes = 1}};
  f.nodes_of_keys(10);
  f.cluster.run_for(100ms);
  CHECK(f.valid_instances() == 2);
  const auto first = f.cluster.request(f.keys, Lookup{"ada", 1'000});
  const auto second = f.cluster.request(f.keys, Lookup{"bob", 1'000});
  f.cluster.run_for(500ms);
  const auto refused = f.cluster.call(f.keys, Lookup{"cy"});
  REQUIRE(outcome_of(refused) == "not_executed overloaded");
  CHECK(error_message(refused.error()).find("keys-max") != std::string::npos);
  CHECK((first.get() && second.get()));
  CHECK(outcome_of(f.cluster.call(f.keys, Lookup{std::string(513, 'k')})) == "rejected invalid_command");
  CHECK(f.look("").text == "1");
}

TEST_CASE("one user's keys evict another's only down to an equal share") {
  lone_partition node{10};
  const auto use_keys = [&node](const std::string& user, int count) {
    const auto before = node.starts.size();
    for (auto key = 0; key < count; ++key)
      REQUIRE(node.call(user, user + std::to_string(key)) == errc::ok);
    return node.starts.size() - before;
  };
  CHECK(use_keys("ada", 4) == 4);
  CHECK(use_keys("eve", 1'000) == 1'000);
  CHECK(use_keys("ada", 4) == 0);
  CHECK(use_keys("bob", 3) == 3);
  use_keys("eve", 1'000);
  CHECK(use_keys("bob", 3) == 0);
}

TEST_CASE("instances that never exit limit further ones") {
  lone_partition node{100};
  node.instances_exit = false;
  for (auto key = 0; key < 300; ++key)
    CHECK(node.call("ada", std::to_string(key)) == (key < 200 ? errc::ok : errc::overloaded));
  CHECK(node.group.counts().is_stuck);
}

TEST_CASE("an instance that ends before its first call is not started again for that call") {
  lone_partition node{1};
  node.group.add({1, time_point::max(), "ada"}, {});
  const auto instance = node.group.take({}).starts.at(0).instance;
  node.group.started(instance, {});
  node.group.exited(instance, "has quit", {}, {});
  const auto todo = node.group.take({});
  CHECK(todo.starts.empty());
  CHECK(todo.results.at(0).code == errc::no_instance);
  CHECK(node.group.counts().failures_in_a_row == 1);
}

TEST_CASE("a partition's lease is handed over before its tokens run out") {
  lone_partition node{1};
  std::map<std::string, std::uint64_t> next_tokens;
  for (auto round = 0; round < 100'000 && node.call("ada", std::to_string(round % 2)) == errc::ok; ++round) {
    const auto& start = node.starts.back();
    REQUIRE(start.token_offset >= std::exchange(next_tokens[start.key], start.token_offset + 1));
  }
  CHECK(node.group.counts().is_closed);
  CHECK(node.starts.back().token_offset == limits::partition_tokens - 1);
}

TEST_CASE("the partition of a key never changes") {
  CHECK(partition_of_key("ada") == 29);
  CHECK(partition_of_key("a key of more than eight bytes") == 20);
}

}  // namespace pools_test
