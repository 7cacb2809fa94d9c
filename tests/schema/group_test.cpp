// SPDX-License-Identifier: BSD-3-Clause
// Moves, splits, consumers and repairs, in groups without replication.
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/replicated/collection.hpp"
#include "tests/runtime/machines/split_group.hpp"
#include "tests/schema/releases.hpp"

#include <deque>

namespace schema_test::groups {

using effect_wire::Repair;
using testing::actor_split::program_of;

/// Touch adds its amount to the entity and to a map, and again a second later.
struct account : by_id {
  using split = split_rules<split_by_key<"copies">>;
  void on(const Touch& message, state& rows) const {
    auto sum = rows.entity().value<std::int64_t>("sum");
    sum.put(sum.get_or() + std::abs(message.amount));
    rows.map<std::string, std::int64_t>("copies").put(message.id, sum.get_or());
    if (message.amount > 0)
      rows.schedule(std::to_string(sum.get_or()), 1s, Touch{message.id, -message.amount});
  }
  [[nodiscard]] std::string on(const Show& message, const state& rows) const {
    return std::to_string(rows.entity().value<std::int64_t>("sum").get_or()) + " " +
           std::to_string(rows.map<std::string, std::int64_t>("copies").get_or(message.id));
  }
};
struct teller : by_id {
  void on(const Touch& message, state& rows) const {
    rows.send<account>("account", message);
    if (message.amount % 2 == 0)
      rows.publish(message);
    else
      rows.publish(Show{message.id});
  }
};

struct group : testing::actor_split::split_group {
  explicit group(const std::string& name = "", std::uint32_t number = 0, std::uint32_t count = 1)
      : split_group(program_of({replicate<account>("account"), replicate<teller>("teller")}), name, number,
                    count, schema_level) {
    enable_features();
  }

  template <class Class>
  errc call(std::string_view actor, const Touch& message) {
    return apply(encode_request<Class>(actor, message).body, command_kind::machine, now_ms).code;
  }
  machine_answer repair(Repair::Action action, const std::string& name = "k",
                        const std::string& actor = "account") {
    effect_wire::Request request;
    request.mutable_repair()->set_action(action);
    request.mutable_repair()->mutable_of()->set_actor(actor);
    request.mutable_repair()->set_name(name);
    return apply(request, now_ms);
  }
  void tick() {
    effect_wire::Request request;
    request.mutable_tick();
    apply(request, now_ms += 100);
  }

  std::uint64_t now_ms = 1'000'000;
};

/// Delivers the oldest letters for one shard. Unless it `acknowledges` them, they are delivered again.
void deliver(group& from, group& to, bool acknowledges) {
  effect_wire::Request request;
  request.mutable_deliver()->set_shards(to.shards);
  for (const auto outbox = from.list(effect_wire::Selection::OUTBOX); const auto& letter : outbox.letters())
    if (to.holds(letter.to().actor(), letter.to().key()))
      *request.mutable_deliver()->add_letters() = letter;
  const auto receipt = effect_rows::parse<effect_wire::Receipt>(to.apply(request, to.now_ms).body);
  effect_wire::Request ack;
  for (const auto& letter : request.deliver().letters())
    if (acknowledges && receipt.has_last() && letter.number() <= receipt.last())
      ack.mutable_ack()->add_numbers(letter.number());
  if (ack.has_ack())
    from.apply(ack, from.now_ms);
}

TEST_CASE("a move keeps every acknowledged command, timer and message, whatever runs meanwhile") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    group root;
    std::deque<group> shards;
    for (std::uint32_t shard = 0; shard < 3; ++shard)
      shards.emplace_back("k", shard, 3);
    const auto keys = seed == 1 ? 1'200U : 30U;
    std::map<std::string, std::int64_t> expected;
    const auto touch = [&](std::uint64_t number, bool directly) {
      const Touch message{std::to_string(number % keys), 1};
      auto& shard = shards[shard_of("account/" + message.id, 3)];
      const auto accepted = !directly ? root.call<teller>("teller", message) == errc::ok
                                      : root.call<account>("account", message) == errc::ok ||
                                            shard.call<account>("account", message) == errc::ok;
      expected[message.id] += accepted ? 2 : 0;
    };
    for (std::uint64_t number = 0; number < keys; ++number)
      touch(number, true);
    auto is_moved = false;
    for (auto steps_after = 60; steps_after > 0; steps_after -= is_moved ? 1 : 0) {
      auto& shard = shards[random.next() % 3];
      if (const auto choice = random.next() % 8; choice < 3)
        touch(random.next(), choice == 0);
      else if (choice == 3)
        root.tick(), shard.tick();
      else if (choice < 7)
        deliver(root, shard, choice != 4);
      else if (!effect_rows::parse<effect_wire::Repaired>(root.repair(Repair::MOVE).body).has_next())
        is_moved =
            std::ranges::all_of(shards, [](group& one) { return one.repair(Repair::OPEN).code == errc::ok; });
    }
    for (auto round = 0; round < 40; ++round)
      for (auto& shard : shards)
        root.tick(), deliver(root, shard, true), shard.tick();
    CHECK(!has_actor_data(root.rows, "account"));
    for (const auto& [key, sum] : expected)
      REQUIRE(shards[shard_of("account/" + key, 3)].ask<account>("account", Show{key}) ==
              std::to_string(sum) + " " + std::to_string(sum));
    CHECK(root.repair(Repair::MOVE, "other").code == errc::precondition_failed);
  }
}

TEST_CASE("a move refuses data that belongs to no key, and overwrites nothing") {
  group root;
  group shard{"k"};
  REQUIRE(root.call<account>("account", {"ada", 1}) == errc::ok);
  shard.copy_rows_of(root);
  const auto setting = detail::collection::prefix_of("account", detail::collection::kind::value, "rate");
  root.rows.put(setting, "1");
  CHECK_CONTAINS(root.repair(Repair::MOVE).body, R"("rate" belongs to no key)");
  root.rows.erase(setting);
  REQUIRE(shard.call<account>("account", {"ada", -4}) == errc::ok);
  REQUIRE(root.repair(Repair::MOVE).code == errc::ok);
  deliver(root, shard, true);
  REQUIRE(shard.repair(Repair::OPEN).code == errc::ok);
  CHECK(shard.ask<account>("account", Show{"ada"}) == "5 5");
  CHECK(shard.list(effect_wire::Selection::DEAD_LETTERS).letters_size() == 1);
}

TEST_CASE("a split keeps the entries that were in the wrong shard before, and lists them") {
  group parent{"k", 0, 2};
  const auto copies = detail::collection::prefix_of("account", detail::collection::kind::map, "copies");
  std::size_t misplaced = 0;
  for (auto number = 0; number < 40; ++number) {
    auto row = copies;
    detail::append_key_string(row, std::to_string(number));
    parent.rows.put(row, encode_value(number));
    misplaced += parent.holds("account", std::to_string(number)) ? 0 : 1;
  }
  effect_wire::Inspection wanted;
  wanted.mutable_of()->set_actor("account");
  wanted.set_limit(100);
  const auto listed =
      parent.host.query(std::string{misplaced_query} + wanted.SerializeAsString(), parent.rows);
  CHECK(std::cmp_equal(effect_rows::parse<effect_wire::Entity>(listed.body).rows_size(), misplaced));
  std::size_t kept = 0;
  for (std::uint32_t number = 0; number < 2; ++number) {
    group child{"k", number, 4};
    child.copy_rows_of(parent);
    for (child.host.inherit(child.rows, 2); child.host.needs_pruning(child.rows);)
      child.host.prune(child.rows);
    kept += child.count_rows(copies);
  }
  CHECK(misplaced > 0);
  CHECK(kept == 40);
}

machine_answer consume(group& root, const std::vector<std::string>& types, std::uint64_t epoch = 0,
                       std::uint64_t start_after = 0) {
  effect_wire::Request request;
  auto& wanted = *request.mutable_consume();
  wanted.set_actor("teller");
  wanted.set_name("worker");
  wanted.set_holder(1);
  wanted.mutable_types()->Add(types.begin(), types.end());
  wanted.set_epoch(epoch);
  wanted.set_done(root.head().event_last());
  wanted.set_start_after(start_after);
  wanted.set_reports_jobs(true);
  return root.apply(request, root.now_ms);
}

TEST_CASE("a consumer that gains a type is offered the events of it that its cursor has passed") {
  for (const auto starts_at_newest : {false, true}) {
    group root;
    for (auto amount = 0; amount < 2'100; ++amount)
      REQUIRE(root.call<teller>("teller", {std::to_string(amount), amount}) == errc::ok);
    const auto touch = message_name<Touch>();
    consume(root, {touch}, effect_rows::parse<effect_wire::Grant>(consume(root, {touch}).body).epoch());
    const auto passed = root.head().event_last();
    for (auto renewal = 0; renewal < 3; ++renewal)
      REQUIRE(consume(root, {touch, message_name<Show>()}, 0, starts_at_newest ? passed : 0).code ==
              errc::ok);
    const auto again = root.events(passed, SIZE_MAX);
    CHECK(again.size() == (starts_at_newest ? 0 : 1'050));
    CHECK(std::ranges::all_of(
        again, [](const auto& event) { return event.retried().type() == message_name<Show>(); }));
  }
}

TEST_CASE("a worker for a renamed event is refused while events with the old name wait") {
  group root;
  const auto epoch = effect_rows::parse<effect_wire::Grant>(consume(root, {"OldName"}).body).epoch();
  effect_tables tables{root.rows};
  effect_wire::Event event;
  event.mutable_from()->set_actor("teller");
  event.set_type("OldName");
  event_table{root.rows, tables.head()}.append(event);
  tables.save();
  CHECK_CONTAINS(consume(root, {message_name<Show>()}).body, "keep its `message_name`");
  consume(root, {"OldName"}, epoch);
  CHECK(consume(root, {message_name<Show>()}).code == errc::ok);
}

struct retyped_account : by_id {
  using stored = stored_types<stored_value<"sum", double>>;
  void on(const Touch&, state& rows) const { stored::get<"sum">(rows).put(0.5); }
  [[nodiscard]] double on(const Show&, const state& rows) const { return stored::get<"sum">(rows).get_or(); }
};

TEST_CASE(
    "a shard records its actors' types for a restore, and an administrator can replace a wrong record") {
  group shard{"k"};
  REQUIRE(shard.repair(Repair::OPEN).code == errc::ok);
  REQUIRE(shard.call<account>("account", {"ada", 1}) == errc::ok);
  const auto other = program_of({replicate<retyped_account>("account")});
  actor_host next{other};
  next.set_shard("k", 0);
  CHECK(!shard.host.check_schema(shard.rows, false));
  CHECK_CONTAINS(next.check_schema(shard.rows, false).value_or(failure{}).message, "the response to");
  CHECK(replace_schema(shard.rows, next.schema().parts()) == 1);
  CHECK(!next.check_schema(shard.rows, false));
  CHECK(shard.host.check_schema(shard.rows, false));
  const auto show = encode_request<retyped_account>("account", Show{"bob"}).body;
  CHECK_THROWS_WITH(static_cast<void>(next.query(show.view().substr(1), shard.rows)),
                    doctest::Contains("schema forget"));
  CHECK(effect_rows::parse<effect_wire::Repaired>(shard.repair(Repair::FORGET_TYPE, "sum").body).count() ==
        1);
  CHECK(next.query(show.view().substr(1), shard.rows).code == errc::ok);
}

}  // namespace schema_test::groups
