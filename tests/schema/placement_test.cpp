// SPDX-License-Identifier: BSD-3-Clause
// An actor has one instance, and its own maps follow their rules, in a test_cluster.
#include "tests/schema/releases.hpp"

namespace schema_test::placement {

struct total : by_id {
  void on(const Touch& message, state& rows) const {
    auto sum = rows.entity().value<std::int64_t>("sum");
    sum.put(sum.get_or() + message.amount);
  }
  [[nodiscard]] std::string on(const Show&, const state& rows) const {
    return std::to_string(rows.entity().value<std::int64_t>("sum").get_or());
  }
};
struct local_total : total {
  static constexpr bool in_every_keyspace = true;
};
struct sharded_total : total {
  static constexpr std::string_view keyspace = "k";
};

struct forwarder : by_id {
  static constexpr std::string_view keyspace = "k";
  void on(const Touch& message, state& rows) const {
    rows.send<total>("total", message);
    rows.send<local_total>("local", message);
  }
};

TEST_CASE("a class without a keyspace runs in group 0 for all senders, unless it runs in every keyspace") {
  test_cluster cluster{
      {}, replicate<total>("total"), replicate<local_total>("local"), replicate<forwarder>("forwarder")};
  CHECK(outcome<forwarder>(cluster, Touch{"ada", 5}, "forwarder") == "ok");
  cluster.run_until_idle();
  CHECK(outcome<total>(cluster, Show{"ada"}, "total") == "5");
  CHECK(outcome<local_total>(cluster, Show{"ada"}, "local") == "0");
  CHECK(cluster.call(cluster.actor<local_total>("local", "k"), Show{"ada"}) == std::string{"5"});
  const auto misplaced = cluster.actor<total>("total", "k");
  CHECK_CONTAINS(to_string(cluster.call(misplaced, Touch{"ada", 1}).error()), "runs outside keyspaces");
  CHECK_CONTAINS(to_string(cluster.call(misplaced, Show{"ada"}).error()), "in_every_keyspace");
}

TEST_CASE("an actor gets a keyspace only while group 0 has none of its data") {
  for (const auto has_data : {true, false}) {
    test_cluster cluster{{.nodes = 1}, replicate<total>("total"), replicate<forwarder>("forwarder")};
    CHECK((has_data ? outcome<total>(cluster, Touch{"ada", 5}, "total")
                    : outcome<total>(cluster, Show{"ada"}, "total")) == (has_data ? "ok" : "0"));
    const auto refusal =
        refusal_of(cluster, {replicate<sharded_total>("total"), replicate<forwarder>("forwarder")});
    CHECK(refusal.contains("quorate actor move total k") == has_data);
    if (!has_data)
      CHECK(outcome<sharded_total>(cluster, Touch{"ada", 5}, "total") == "ok");
  }
}

/// A negative amount goes to the account "bob".
struct bank : by_id {
  static constexpr std::string_view keyspace = "k";
  void on(const Touch& message, state& rows) const {
    rows.map<std::string, std::int64_t>("balances")
        .put(message.amount < 0 ? "bob" : message.id, message.amount);
  }
  [[nodiscard]] std::string on(const Show& message, const state& rows) const {
    return std::to_string(
        rows.map<std::string, std::int64_t>("balances").get_or(message.id == "spy" ? "ada" : message.id));
  }
};
struct ruled_bank : bank {
  using split = split_rules<split_by_key<"balances">>;
};

TEST_CASE("a map in a keyspace needs a rule, and a handler uses only the entries of its key") {
  test_cluster cluster{{}, release<bank>()};
  CHECK_CONTAINS(outcome<bank>(cluster, Touch{"ada", 5}), "give it a rule");
  cluster.roll_out(release<ruled_bank>());
  CHECK(outcome<bank>(cluster, Touch{"ada", 5}) == "ok");
  CHECK(outcome<bank>(cluster, Show{"ada"}) == "5");
  CHECK_CONTAINS(outcome<bank>(cluster, Touch{"ada", -5}), R"(cannot use the entries of "bob")");
  CHECK_CONTAINS(outcome<bank>(cluster, Show{"spy"}), R"(cannot use the entries of "ada")");
}

}  // namespace schema_test::placement
