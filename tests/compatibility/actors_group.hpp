// SPDX-License-Identifier: BSD-3-Clause
// One replica of a group that runs the actors of actors_program.hpp, and adds all that it does to a transcript.
#pragma once

#include "actors/memory/memory_store.hpp"
#include "actors/shard_aware.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/shards/scoped_machine.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/compatibility/actors_program.hpp"
#include "tests/compatibility/draws.hpp"
#include "tests/compatibility/transcript.hpp"

#include <doctest/doctest.h>

namespace quorate::testing {

/// Returns a trace_link with fixed IDs, and no handler before it.
inline std::string sample_trace() {
  return std::string(24, 't') + std::string(2, '\0');
}

class actors_store final : public memory_store {
public:
  explicit actors_store(transcript& run) : run_(run) {}

  [[nodiscard]] status write(const store_batch& changes, log_index index) override {
    run_.add(changes);
    return memory_store::write(changes, index);
  }

private:
  transcript& run_;
};

class actors_group {
public:
  static constexpr std::uint32_t shard_count = 2;

  struct setup {
    std::string keyspace = {};  ///< empty: group 0
    std::uint32_t shard = 0;
    std::uint32_t level = recorded_level;
    bool has_users = false;
    bool has_earlier_program = false;  ///< one member lacks some features until `upgrade`
    std::vector<replicated_actor> (*program)() = actors_program::all_actors;
  };

  actors_group(setup given, transcript& run) : setup_(std::move(given)), run_(run), store_(run) {
    machine_ = make_machine();
    wire::Epoch record;
    record.set_level(setup_.level);
    record.set_protocol("mencius");
    record.set_users(setup_.has_users);
    record.set_plan(is_shard() ? 1 : 0);
    *record.add_members() = member_with(1, false);
    *record.add_members() = member_with(2, setup_.has_earlier_program);
    start(record);
  }

  [[nodiscard]] bool is_shard() const { return !setup_.keyspace.empty(); }
  [[nodiscard]] const std::string& keyspace() const { return setup_.keyspace; }
  [[nodiscard]] std::uint32_t shard() const { return setup_.shard; }
  [[nodiscard]] std::uint32_t shards() const { return is_shard() ? shard_count : 1; }
  [[nodiscard]] std::uint32_t level() const { return executor_->record().level(); }
  [[nodiscard]] actor_service_rows rows() const { return actor_service_rows{store_}; }

  [[nodiscard]] principal user(const std::string& name) const {
    return executor_->access()->recognize(name).value_or(principal{name});
  }

  /// Returns an actor that usually runs in this group.
  [[nodiscard]] const char* choose_actor(prng& random) const {
    if (random.chance(8))
      return pick(random, actors_program::actor_names);
    if (random.chance(50))
      return "rover";
    return is_shard() ? "teller" : "office";
  }

  /// Returns the next command of the group's one session. `key` is the routing key, if there is one.
  command from_client(std::string_view body, const std::optional<std::string>& key) {
    command made;
    made.id.session = session_;
    made.id.number.value = ++number_;
    made.done_below = number_ - std::min<std::uint64_t>(number_, 12);
    made.key = key.value_or("");
    // A message without a key concerns all keys of its actor.
    const auto scope = key && !key->ends_with('/') ? shard_scope{*key} : shard_scope{};
    made.body = is_shard() ? with_scope(scope, body) : payload{std::string{body}};
    return made;
  }

  std::vector<outcome> apply(const std::vector<command>& commands) {
    run_.add("batch in " + setup_.keyspace, setup_.shard);
    const auto at = cursor{executor_->point().next.value};
    auto outcomes =
        executor_->apply(encode_commands(commands).view(), epoch_id{executor_->record().number()}, at);
    // `shown` is left out, because it has the handlers' durations and lines for the log.
    for (const auto& result : outcomes)
      run_.add("outcome " + std::string{to_string(result.code)}, result.body.view());
    return outcomes;
  }

  std::string query(std::string_view request) { return ask(request).body; }

  /// Returns the first rows of a table, as an administrator sees them.
  effect_wire::Listing list(effect_wire::Selection::Table table) {
    effect_wire::Inspection wanted;
    wanted.mutable_of()->set_table(table);
    wanted.set_limit(12);
    const auto request = static_cast<char>(actor_service) + std::string{inspection_query};
    return effect_rows::parse<effect_wire::Listing>(query(request + wanted.SerializeAsString()));
  }

  /// Returns the first rows of an entity, or none if it belongs to another group.
  std::vector<effect_wire::EntityRow> entity_rows(const effect_wire::Selection& entity) {
    effect_wire::Inspection wanted;
    *wanted.mutable_of() = entity;
    wanted.set_limit(12);
    const auto request = static_cast<char>(actor_service) + std::string{entity_query};
    effect_wire::Entity page;
    if (const auto answer = ask(request + wanted.SerializeAsString()); answer.code == errc::ok)
      REQUIRE(page.ParseFromString(answer.body));
    return {page.rows().begin(), page.rows().end()};
  }

  /// Returns the commands after which all members have the current program, and the level is one higher.
  [[nodiscard]] std::vector<command> upgrade() const {
    const auto& record = executor_->record();
    wire::Change renewal;
    renewal.set_kind(wire::Change::RENEW);
    *renewal.mutable_node()->mutable_node() = member_with(2, false);
    wire::Change next;
    next.set_kind(wire::Change::RECONFIGURE);
    next.set_expect(record.number());
    next.set_protocol(record.protocol());
    next.set_level(std::min(record.level() + 1, recorded_level));
    next.set_plan(is_shard() ? record.plan() + 1 : 0);
    for (const auto id : {1U, 2U}) {
      next.add_seats()->set_id(id);
      if (is_shard())
        *next.add_nodes() = member_with(id, false);
    }
    if (is_shard())
      return {as_command(next)};
    return {as_command(renewal), as_command(next)};
  }

  /// Continues from the present state as after a restore, which may give a keyspace another name.
  void restore(std::string keyspace) {
    auto record = executor_->record();
    record.set_sessions_from(record.sessions_from() + 1'000'000);
    record.set_numbers_from(record.numbers_from() + 1'000'000);
    executor_.reset();
    setup_.keyspace = std::move(keyspace);
    machine_ = make_machine();
    start(record, true);
  }

private:
  machine_answer ask(std::string_view request) {
    const auto body = is_shard() ? with_scope({}, request) : payload{std::string{request}};
    auto answer = machine_->query(body.view(), machine_view{store_});
    run_.add("query " + std::string{to_string(answer.code)}, answer.body);
    return answer;
  }

  static command as_command(const wire::Change& change) {
    command made;
    made.kind = command_kind::change_cluster;
    made.body = payload{change.SerializeAsString()};
    return made;
  }

  [[nodiscard]] std::unique_ptr<state_machine> make_machine() const {
    auto machine = actor_machine(setup_.program())();
    if (!is_shard())
      return machine;
    dynamic_cast<shard_aware&>(*machine).set_shard(setup_.keyspace, setup_.shard);
    return make_scoped_machine(std::move(machine), setup_.shard, shard_count);
  }

  [[nodiscard]] wire::Member member_with(std::uint32_t id, bool has_earlier_program) const {
    auto features = program_features::of(*machine_)->features();
    if (has_earlier_program) {
      features.at("rover") = 1;
      features.at("office/Numbered") = 1;  // without a key
      features.erase("rover/Numbered");
      features.erase("teller@bank");
    }
    // A program for a later release also advertises its split rules and the queries that actors may ask.
    if (id == 1)
      features.insert({{"teller@split_by_key:names", 1}, {"teller//Read", 2}});
    wire::Member node;
    node.set_id(id);
    node.set_name("n" + std::to_string(id));
    node.set_disk(100 + id);
    for (auto& entry : feature_entries(features))
      node.add_protocols(std::move(entry));
    return node;
  }

  void start(const wire::Epoch& record, bool is_forced = false) {
    executor_.emplace(*machine_, store_, session_limits{}, record);
    if (is_shard())
      executor_->run_as_shard();
    REQUIRE(!executor_->load());
    if (is_forced)
      REQUIRE(!executor_->force(record));
    command opening;
    opening.kind = command_kind::open_session;
    session_ = session_id{byte_reader{apply({opening}).front().body.view()}.little<std::uint64_t>()};
    number_ = 0;
  }

  setup setup_;
  transcript& run_;
  actors_store store_;
  std::unique_ptr<state_machine> machine_;
  std::optional<executor> executor_;
  session_id session_;
  std::uint64_t number_ = 0;
};

}  // namespace quorate::testing
