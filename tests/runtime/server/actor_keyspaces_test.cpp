// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/actor_keyspaces.hpp"

#include <doctest/doctest.h>

namespace quorate::actor_keyspaces_test {

namespace {

std::vector<replicated_actor> shop_actors() {
  return {{.name = "stock", .keyspace = "amounts"},
          {.name = "payments", .keyspace = "amounts"},
          {.name = "anywhere"},
          {.name = "outside", .keyspace = ""}};
}

/// `existing` and `configured` are the machines of the keyspace "amounts"; empty if it is not there.
std::vector<keyspace_fault> faults_with(const std::string& existing, const std::string& configured,
                                        bool is_dropping = false) {
  std::vector<keyspace_entry> entries;
  if (!existing.empty()) {
    auto& settings = entries.emplace_back().settings;
    settings.set_name("amounts");
    settings.set_machine(existing);
    settings.set_dropping(is_dropping);
  }
  std::vector<keyspace_spec> wanted;
  if (!configured.empty())
    wanted.push_back({.name = "amounts", .machine = configured});
  const auto map = shard_map::of(1, std::move(entries));
  return keyspace_faults(shop_actors(), wanted, &map, 3);
}

}  // namespace

TEST_CASE("a keyspace that exists overrides the config file") {
  CHECK(faults_with("services", "").empty());
  CHECK(faults_with("services", "key_value").empty());
  const auto faults = faults_with("key_value", "services");
  REQUIRE(faults.size() == 1);
  CHECK_FALSE(faults[0].is_missing);
  CHECK(faults[0].message ==
        "the keyspace amounts cannot run the actors stock, payments, because its machine is key_value");
}

TEST_CASE("a keyspace that does not exist is a fault, unless the config file will create it for actors") {
  CHECK(faults_with("", "services").empty());
  CHECK(faults_with("", "").at(0).is_missing);
  CHECK_FALSE(faults_with("", "key_value").at(0).is_missing);
  // The config file does not create a dropped keyspace again.
  CHECK(faults_with("services", "services", true).at(0).remedy ==
        "Run quorate keyspace create amounts --machine=services.");
}

TEST_CASE("a keyspace's fault is logged once it has lasted, and again only after it has ended") {
  const auto faults = faults_with("", "");
  constexpr auto grace = lasting_keyspace_faults::grace;
  const lasting_keyspace_faults::time_point start;
  lasting_keyspace_faults log;
  CHECK(log.update(faults, start).empty());
  CHECK(log.update(faults, start + grace / 2).empty());
  CHECK(log.update(faults, start + grace).size() == 1);
  CHECK(log.update(faults, start + 2 * grace).empty());
  CHECK(log.update({}, start + 3 * grace).empty());
  CHECK(log.update(faults, start + 4 * grace).empty());
  CHECK(log.update(faults, start + 5 * grace).size() == 1);
}

}  // namespace quorate::actor_keyspaces_test
