// SPDX-License-Identifier: BSD-3-Clause
// The rules by which actors are divided among more shards, one at a time.
#include "actors/wording.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "tests/runtime/machines/split_group.hpp"

#include <doctest/doctest.h>

#include <set>

namespace quorate::testing::actor_split::rules {

constexpr std::uint64_t start_ms = 1'000'000;

struct Visit {
  static constexpr std::string_view message_name = "split.Visit";
  std::int64_t user = 0;
  QUORATE_FIELDS(Visit, user)
};
struct Remind {
  static constexpr std::string_view message_name = "split.Remind";
  QUORATE_FIELDS(Remind)
};
struct CountVisits {
  static constexpr std::string_view message_name = "split.CountVisits";
  QUORATE_FIELDS(CountVisits)
};

struct visits {
  static std::int64_t key(const Visit& visit) { return visit.user; }

  void on(const Visit& visit, state& rows) const {
    rows.fence("crawler", 5);
    rows.map<std::pair<std::int64_t, std::string>, bool>("pages/seen").put({visit.user, "home"}, true);
    rows.value<std::int64_t>("total").put(rows.value<std::int64_t>("total").get_or() + 1);
    rows.schedule("reminder", std::chrono::hours{1}, Remind{});
    rows.publish(visit);
  }
  void on(const Remind&, state&) const {}
  [[nodiscard]] std::uint64_t on(const CountVisits&, const state& rows) const {
    return rows.map<std::pair<std::int64_t, std::string>, bool>("pages/seen").scan().size();
  }
};

template <class... Rules>
struct visits_with : visits {
  using split = split_rules<Rules...>;
};
using declared_visits = visits_with<split_by_key<"pages/seen", std::int64_t>, split_first<"total">>;

template <class Class>
actor_host::actor_list visits_program() {
  return program_of({replicate<Class, Visit, Remind, CountVisits>("visits")});
}

/// The only shard of the keyspace "site", whose program declares no rules.
std::unique_ptr<split_group> visited_group(std::int64_t users) {
  auto group = std::make_unique<split_group>(visits_program<visits>(), "site", 0, 1);
  group->enable_features();
  for (auto user = -users / 2; user < users / 2; ++user)
    group->apply(encode_request<visits>("visits", Visit{user}).body, command_kind::machine, start_ms);
  return group;
}

std::unique_ptr<split_group> child_of(const split_group& parent, const actor_host::actor_list& program,
                                      std::uint32_t shard, std::uint32_t shards, std::string name = "site") {
  auto child = std::make_unique<split_group>(program, std::move(name), shard, shards);
  child->copy_rows_of(parent);
  REQUIRE(!child->host.check_split(child->rows));
  child->host.inherit(child->rows, parent.shards);
  return child;
}

std::string refusal_of(const actor_host::actor_list& program, const split_group& group) {
  const auto refusal = actor_host{program}.check_split(group.rows);
  REQUIRE(refusal);
  CHECK(refusal->code == errc::precondition_failed);
  return refusal->message;
}

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("split rules: data that cannot be divided is refused by name") {
  const auto group = visited_group(4);
  const auto undeclared = refusal_of(visits_program<visits>(), *group);
  CHECK(mentions(undeclared, "the map " + quoted("pages/seen") + " of the actor " + quoted("visits")));
  CHECK(mentions(undeclared, "the value " + quoted("total")));
  const auto mistyped =
      refusal_of(visits_program<visits_with<split_by_key<"pages/seen">, split_by_key<"total">>>(), *group);
  CHECK((mentions(mistyped, "pages/seen") && mentions(mistyped, "total") &&
         mentions(mistyped, "split_by_key")));
  CHECK(mentions(refusal_of(program_of({}), *group), "visits"));
  CHECK(!visited_group(0)->host.check_split(visited_group(0)->rows));
}

TEST_CASE("split rules: a rule is a program feature, and is stated once") {
  const auto group = visited_group(4);
  const actor_host declaring{visits_program<declared_visits>()};
  declaring.enable(declaring.features(), group->rows);
  CHECK(!declaring.check_enabled(group->rows));
  CHECK(mentions(group->host.check_enabled(group->rows).value().message, "split_by_key:pages%2fseen"));
  CHECK(check_actors(*visits_program<visits_with<split_first<"total">, split_copied<"total">>>()));
}

struct splits_text : visits {
  static void split() {}
};
struct has_split_type : visits {
  enum class split : std::uint8_t { even, odd };
};
class hides_its_members : public visits {
  struct split {};
};

TEST_CASE("split rules: a member named split that is something else is ignored") {
  CHECK(visits_program<splits_text>()->front().splits.empty());
  CHECK(visits_program<has_split_type>()->front().splits.empty());
  CHECK(visits_program<hides_its_members>()->front().splits.empty());
}

TEST_CASE("split rules: data from before the declaration is hidden at once, and pruned in steps") {
  constexpr std::int64_t users = 3'000;
  const auto parent = visited_group(users);
  const auto program = visits_program<declared_visits>();
  std::uint64_t all = 0;
  for (std::uint32_t shard = 0; shard < 2; ++shard) {
    const auto child = child_of(*parent, program, shard, 2);
    child->host.enable({{"visits", 2}}, child->rows);
    std::uint64_t own = 0;
    for (auto user = -users / 2; user < users / 2; ++user)
      own += child->holds("visits", std::to_string(user)) ? 1 : 0;
    auto steps = 0;
    for (; child->host.needs_pruning(child->rows); ++steps) {
      REQUIRE(child->ask<visits>("visits", CountVisits{}) == own);
      child->host.prune(child->rows);
    }
    CHECK(steps > 5);
    CHECK(child->ask<visits>("visits", CountVisits{}) == own);
    CHECK(child->count_rows("visits") == own + (shard == 0 ? 1 : 0));
    CHECK(child->count_rows(std::string{effect_rows::fence}) == own);
    CHECK(child->count_rows(std::string{effect_rows::timer_name}) == own);
    CHECK(child->head().timers() == own);
    std::uint64_t bytes = 0;
    for (const auto& event : child->events(0, SIZE_MAX, false))
      bytes += event.ByteSizeLong();
    CHECK(child->head().event_bytes() == bytes);
    CHECK(bytes < parent->head().event_bytes());
    CHECK(!actor_features::read(child->rows, "visits").has_foreign_rows);
    all += own;
  }
  CHECK(all == users);
}

TEST_CASE("split rules: a copy under another name is paused, keeps its timers, and has a source per shard") {
  const auto parent = visited_group(40);
  effect_tables tables{parent->rows};
  tables.head().set_source(1);
  tables.save();
  std::set<std::uint64_t> sources{1};
  auto timers = 0;
  for (std::uint32_t shard = 0; shard < 4; ++shard) {
    const auto child = child_of(*parent, visits_program<declared_visits>(), shard, 4, "copy");
    child->host.skip_past(child->rows, 9);
    while (child->host.needs_pruning(child->rows))
      child->host.prune(child->rows);
    CHECK(child->head().paused());
    sources.insert(child->head().source());
    timers += child->list(effect_wire::Selection::TIMERS).letters_size();
  }
  CHECK(sources.size() == 5);
  CHECK(timers == 40);
}

TEST_CASE("split rules: a worker must state the number of shards once the keyspace has been split") {
  const auto whole = visited_group(0);
  const auto child = child_of(*whole, visits_program<visits>(), 1, 4);
  const auto consume = [](split_group& group, std::optional<std::uint32_t> shards) {
    effect_wire::Request request;
    request.mutable_consume()->set_actor("visits");
    request.mutable_consume()->set_name("mailer");
    if (shards)
      request.mutable_consume()->set_shards(*shards);
    return group.apply(request, start_ms);
  };
  const auto grant = [&](split_group& group, std::optional<std::uint32_t> shards) {
    return effect_rows::parse<effect_wire::Grant>(consume(group, shards).body);
  };
  CHECK((grant(*whole, std::nullopt).epoch() != 0 && grant(*whole, 0).epoch() != 0 &&
         grant(*whole, 1).epoch() != 0));
  CHECK(!whole->host.check_clients_for_split(whole->rows));
  CHECK(grant(*whole, std::nullopt).epoch() != 0);
  CHECK(mentions(whole->host.check_clients_for_split(whole->rows).value().message, "--force"));
  CHECK(grant(*whole, 2).other_shards());
  CHECK(consume(*child, std::nullopt).code == errc::precondition_failed);
  CHECK(mentions(consume(*child, std::nullopt).body, "4 shards"));
  for (const auto stated : {0U, 1U, 8U})
    CHECK((grant(*child, stated).other_shards() && grant(*child, stated).shards() == 4));
  CHECK(child->list(effect_wire::Selection::CONSUMERS).consumers().empty());
  CHECK(grant(*child, 4).epoch() != 0);
}

TEST_CASE("split rules: a live split uses the enabled rules, whatever a member's program has") {
  const auto group = visited_group(40);
  const auto declaring = visits_program<declared_visits>();
  const actor_host upgraded{declaring};
  CHECK(mentions(upgraded.prepare_split(group->rows).value().message, quoted("pages/seen")));
  CHECK(!group->rows.get(effect_rows::prepared));
  upgraded.enable(upgraded.features(), group->rows);
  REQUIRE(!group->host.prepare_split(group->rows));
  std::vector<std::size_t> left;
  for (const auto& program : {visits_program<visits>(), declaring}) {
    split_group child{program, "site", 1, 2};
    child.copy_rows_of(*group);
    child.host.inherit(child.rows, 1);
    CHECK(!child.rows.get(effect_rows::prepared));
    while (child.host.needs_pruning(child.rows))
      child.host.prune(child.rows);
    left.push_back(child.count_rows("visits"));
  }
  CHECK(left.front() == left.back());
  CHECK((left.front() > 0 && left.front() < 40));
}

struct defers_visits {
  static std::int64_t key(const Visit& visit) { return visit.user; }
  static std::int64_t key(const Remind&) { return 0; }

  /// Has a timer or a letter count the visit.
  void on(const Visit& visit, state& rows) const {
    if (visit.user == 0)
      rows.schedule("count", std::chrono::seconds{1}, Remind{});
    else
      rows.send<defers_visits>("visits", Remind{});
  }
  void on(const Remind&, state& rows) const {
    rows.value<std::uint64_t>("total").put(rows.value<std::uint64_t>("total").get_or() + 1);
  }
  [[nodiscard]] std::uint64_t on(const CountVisits&, const state& rows) const {
    return rows.value<std::uint64_t>("total").get_or();
  }
};

TEST_CASE("split rules: a prepared shard gets no data without a rule, and loses no timer or letter for it") {
  const std::map<std::string, std::function<void(split_group&)>> endings{
      {"cancel", [](split_group& one) { one.host.cancel_split(one.rows); }},
      {"restore", [](split_group& one) { one.host.skip_past(one.rows, 1); }}};
  for (const auto& [name, end_split] : endings)
    for (const std::int64_t user : {0, 1}) {
      split_group group{visits_program<defers_visits>(), "site", 0, 1};
      REQUIRE(!group.host.prepare_split(group.rows));
      group.enable_features();  // after the preparation
      const auto send = [&](const auto& message) {
        return group.apply(encode_request<defers_visits>("visits", message).body, command_kind::machine,
                           start_ms);
      };
      const auto refused = send(Remind{});
      CHECK((refused.code == errc::overloaded && mentions(refused.body, quoted("total"))));
      REQUIRE(send(Visit{user}).code == errc::ok);
      effect_wire::Request tick;
      tick.mutable_tick();
      group.apply(tick, start_ms + 5'000);
      CHECK((group.head().awaits_split() && group.head().timers() + group.head().letters() == 1));
      CHECK(group.count_rows("visits") == 0);
      end_split(group);
      group.apply(tick, start_ms + 5'000);
      CHECK(group.ask<defers_visits>("visits", CountVisits{}) == 1);
      CHECK(group.head().timers() + group.head().letters() + group.head().dead_next() == 0);
    }
}

TEST_CASE("split rules: a Deliver that a prepared shard cannot take is executed once afterwards") {
  split_group group{visits_program<defers_visits>(), "site", 0, 1};
  group.enable_features();
  REQUIRE(!group.host.prepare_split(group.rows));
  effect_wire::Request request;
  request.mutable_deliver()->set_shards(1);
  auto& letter = *request.mutable_deliver()->add_letters();
  letter.mutable_to()->set_keyspace("site");
  letter.mutable_to()->set_actor("visits");
  letter.mutable_to()->set_key("0");
  letter.set_type(std::string{Remind::message_name});
  letter.set_body(encode_value(Remind{}));
  letter.set_source(9);
  const auto is_taken = [&] {
    return effect_rows::parse<effect_wire::Receipt>(group.apply(request, start_ms).body).has_last();
  };
  CHECK(!is_taken());
  group.host.cancel_split(group.rows);
  CHECK((is_taken() && is_taken()));
  CHECK(group.ask<defers_visits>("visits", CountVisits{}) == 1);
}

struct stops_at_wake {
  static std::int64_t key(const Visit& visit) { return visit.user; }
  void run(const Visit&, flow& steps) const {
    steps.sleep(std::chrono::seconds{1});
    throw std::runtime_error{"a bug"};
  }
};

TEST_CASE("split rules: each stopped run is listed by one shard") {
  const auto program = program_of({make_workflow<stops_at_wake>("tour")});
  split_group parent{program, "site", 0, 1};
  parent.enable_features();
  for (auto user = 0; user < 20; ++user)
    parent.apply(encode_request<workflow<stops_at_wake>>("tour", Visit{user}).body, command_kind::machine,
                 start_ms);
  effect_wire::Request tick;
  tick.mutable_tick();
  parent.apply(tick, start_ms + 5'000);
  workflow_wire::List stopped;
  stopped.add_statuses(workflow_wire::STOPPED);
  auto listed = 0;
  std::size_t rows = 0;
  for (std::uint32_t shard = 0; shard < 2; ++shard) {
    const auto child = child_of(parent, program, shard, 2);
    listed += child->runs("tour", stopped).runs_size();
    while (child->host.needs_pruning(child->rows))
      child->host.prune(child->rows);
    rows += child->count_rows("tour");
  }
  CHECK(listed == 20);
  CHECK(rows == parent.count_rows("tour"));
}

TEST_CASE("split rules: a stopped run needs no declared rule in a live split") {
  split_group group{program_of({make_workflow<stops_at_wake>("tour")}), "site", 0, 1};
  group.enable_features();
  group.apply(encode_request<workflow<stops_at_wake>>("tour", Visit{1}).body, command_kind::machine,
              start_ms);
  REQUIRE(!group.host.prepare_split(group.rows));
  effect_wire::Request tick;
  tick.mutable_tick();
  group.apply(tick, start_ms + 5'000);
  workflow_wire::List stopped;
  stopped.add_statuses(workflow_wire::STOPPED);
  CHECK(group.runs("tour", stopped).runs_size() == 1);
  CHECK(!group.host.prepare_split(group.rows));
}

}  // namespace quorate::testing::actor_split::rules
