// SPDX-License-Identifier: BSD-3-Clause
// Random commands for replicated actors in group 0 and two shards, with their timers, messages, consumers and repairs.
#include "actors/hash.hpp"
#include "runtime/access/access.pb.h"
#include "runtime/replica/program_state.hpp"
#include "tests/compatibility/actors_group.hpp"
#include "tests/compatibility/actors_requests.hpp"
#include "tests/compatibility/draws.hpp"

#include <deque>

namespace quorate::testing {

namespace {

class actors_workload {
public:
  actors_workload(prng& random, transcript& run) : random_(random) {
    actors_group::setup setup;
    setup.level = random_.chance(50) ? recorded_level : pick(random_, 5, recorded_level - 1);
    setup.has_users = random_.chance(40);
    setup.has_earlier_program = random_.chance(30);
    groups_.emplace_back(setup, run);
    if (std::exchange(setup.has_users, false))
      add_user(groups_.front());
    setup.keyspace = "bank";
    for (setup.shard = 0; setup.shard < actors_group::shard_count; ++setup.shard)
      groups_.emplace_back(setup, run);
  }

  void step() {
    now_ms_ += random_.below(random_.chance(3) ? 15'000 : 300);
    auto& group = groups_[random_.below(groups_.size())];
    if (random_.chance(0.7))
      return restore(group);
    std::vector<command> batch;
    for (auto left = pick(random_, 1, 8); left > 0; --left)
      batch.push_back(!batch.empty() && random_.chance(3) ? pick(random_, batch) : next_command(group));
    if (random_.chance(group.level() < actor_effects_level ? 10 : 3)) {
      const auto changes = group.upgrade();
      const auto place = static_cast<std::ptrdiff_t>(random_.below(batch.size()));
      batch.insert(batch.begin() + place, changes.begin(), changes.end());
    }
    group.apply(batch);
    if (random_.chance(10) && shard_of("rover/a", group.shards()) == group.shard())
      group.query(encode_request<rover>("rover", actors_program::Read{"a"}).body.view());
  }

private:
  using rover = actors_program::rover;
  using Selection = effect_wire::Selection;

  /// The user may use all keys of one actor, and write one key of another.
  static void add_user(actors_group& group) {
    access::Change role;
    role.mutable_set_role()->set_name("clerk");
    for (const auto is_whole : {true, false}) {
      auto& grant = *role.mutable_set_role()->mutable_role()->add_grants();
      if (is_whole)
        grant.add_verbs(static_cast<std::uint32_t>(access_verb::read));
      grant.add_verbs(static_cast<std::uint32_t>(access_verb::write));
      grant.set_from(is_whole ? "rover/" : "office/a");
      grant.set_to(is_whole ? "rover0" : "office/b");
    }
    access::Change user;
    user.mutable_set_user()->set_name("ann");
    user.mutable_set_user()->add_roles("clerk");
    user.mutable_set_user()->set_set_roles(true);
    for (const auto& change : {role, user}) {
      auto made = group.from_client(change.SerializeAsString(), {});
      made.kind = command_kind::access;
      made.who = group.user("user/admin");
      REQUIRE(group.apply({made}).front().code == errc::ok);
    }
  }

  void restore(actors_group& group) {
    if (!group.is_shard() || random_.chance(60))
      return group.restore(group.keyspace());
    const std::string name = group.keyspace() == "bank" ? "copy" : "bank";
    for (auto& one : groups_)
      if (one.is_shard())
        one.restore(name);
  }

  command next_command(actors_group& group) {
    if (random_.chance(0.5))
      return program_command();
    const auto draw = random_.below(100);
    const auto has_effects = group.level() >= actor_effects_level;
    auto made = draw < 48 || !has_effects ? call(group)
                : draw < 50               ? invalid_call(group)
                : draw < 62               ? from_node(group, tick())
                : draw < 74               ? from_node(group, deliver(group))
                : draw < 80               ? from_node(group, acknowledge(group))
                : draw < 91               ? from_client(group, actors_requests{random_, group}.consume())
                                          : from_client(group, actors_requests{random_, group}.repair());
    // A command has no time if it was proposed just before the level was raised. A clock may be far ahead.
    if (has_effects && !random_.chance(0.5))
      made.time_ms = random_.chance(0.1) ? now_ms_ + 60'000 : now_ms_ - random_.below(100);
    return made;
  }

  /// A member announces its program, or reports a dispute or a crash. Below level 9 this has no effect.
  command program_command() {
    wire::ProgramCommand request;
    wire::HandlerCall call;
    call.set_actor(pick(random_, actors_program::actor_names));
    call.set_message("Named");
    call.set_index(random_.below(100));
    const auto node = pick(random_, 1, 2);
    const auto program = random_.between(1, 2);
    if (const auto draw = random_.below(100); draw < 60) {
      request.mutable_announce()->set_node(node);
      request.mutable_announce()->set_program(program);
      request.mutable_announce()->set_confirms(random_.chance(30));
    } else if (draw < 70) {
      *request.mutable_dispute() = call;
    } else if (draw < 85) {
      request.mutable_crash()->set_node(node);
      request.mutable_crash()->set_program(program);
      *request.mutable_crash()->mutable_call() = call;
    } else {
      request.set_clear_below(call.index());
    }
    command made;
    made.id.session = no_session;
    made.kind = command_kind::program;
    made.body = payload{request.SerializeAsString()};
    return made;
  }

  // --- clients -----------------------------------------------------------------------------------

  command from_client(actors_group& group, std::string_view body, const std::optional<std::string>& key) {
    auto made = group.from_client(body, key);
    made.who = group.user(random_.chance(70) ? "user/admin" : "user/ann");
    // Once group 0 has level 8, these generations mark a shard's command, whatever the level of the shard.
    if (group.is_shard() && random_.chance(10))
      made.who.generation = UINT64_MAX - random_.below(2);
    if (random_.chance(10))
      made.idempotency = "once" + std::to_string(random_.below(200));
    return made;
  }

  command from_client(actors_group& group, const effect_wire::Request& request) {
    return from_client(group, encode_effects_request(request).view(), {});
  }

  actor_request new_request(const actors_group& group) {
    const auto* actor = group.choose_actor(random_);
    const auto depth = pick(random_, 0, 3);
    // The seeds repeat, so that an idempotency key sometimes meets its own command again.
    const actors_program::Script script{random_.chance(10) ? 1 : random_.next(), depth};
    const auto draw = random_.below(100);
    if (draw < 60)
      return encode_request<rover>(
          actor, actors_program::Named{pick(random_, actors_program::entity_names), script});
    if (draw < 80)
      return encode_request<rover>(actor, actors_program::Numbered{static_cast<int>(draw % 3) - 1, script});
    return encode_request<rover>(actor, script);
  }

  command call(actors_group& group) {
    auto request = new_request(group);
    while (shard_of(request.key, group.shards()) != group.shard())
      request = new_request(group);
    if (random_.chance(10))
      request.body = awaiting_event(request.body);
    if (random_.chance(10))
      request.body = with_trace(request.body, sample_trace());
    if (random_.chance(3) && retried_.first == &group) {
      auto again = from_client(group, retried_.second.body.view(), retried_.second.key);
      again.idempotency = retried_.second.idempotency;
      return again;
    }
    auto made = from_client(group, request.body.view(), request.key);
    request.idempotency = made.idempotency;
    if (!request.idempotency.empty())
      retried_ = {&group, std::move(request)};
    return made;
  }

  /// Includes the messages for a workflow, which a later client may send to any actor.
  command invalid_call(actors_group& group) {
    static constexpr std::array types{"Wake",
                                      "unknown",
                                      "Read",
                                      "Named",
                                      "quorate.workflow.Retry",
                                      "quorate.workflow.Terminate",
                                      "quorate.workflow.TaskDone"};
    if (random_.chance(10))
      return from_client(group, random_.chance(50) ? "\2\x81" : "\2\x80\xff", {});
    const auto* actor = random_.chance(85) ? group.choose_actor(random_) : "nobody";
    const auto request = make_actor_request({actor, pick(random_, types), "a", "malformed"}, false);
    return from_client(group, request.body.view(), request.key);
  }

  // --- timers and messages -----------------------------------------------------------------------

  command from_node(const actors_group& group, effect_wire::Request request) {
    request.set_node(pick(random_, 1, 2));
    if (!request.has_ack() && random_.chance(group.level() < actor_lifecycle_level ? 10 : 50))
      for (const auto* actor : actors_program::actor_names) {
        auto& allowance = *request.mutable_pace()->add_allowances();
        allowance.set_kind(hash_bytes(hash_bytes(0, actor), "Named"));
        allowance.set_count(pick(random_, 1, 5));
      }
    command made;
    made.id.session = no_session;
    made.kind = command_kind::node;
    made.body = encode_effects_request(request);
    return made;
  }

  static effect_wire::Request tick() {
    effect_wire::Request request;
    request.mutable_tick();
    return request;
  }

  actors_group& target_of(const effect_wire::Letter& letter) {
    const auto& to = letter.to();
    return groups_[to.keyspace().empty() ? 0 : 1 + shard_of(qualified_key(to), actors_group::shard_count)];
  }

  /// Letters stay in the outbox until an Ack, so many are delivered more than once.
  effect_wire::Request deliver(const actors_group& target) {
    auto* source = &groups_[random_.below(groups_.size())];
    if (source == &target)
      source = target.is_shard() ? &groups_.front() : &groups_.back();
    effect_wire::Request request;
    auto& delivery = *request.mutable_deliver();
    delivery.set_shards(random_.chance(97) ? target.shards() : 3);
    const auto outbox = source->list(Selection::OUTBOX);
    for (auto letter : outbox.letters()) {
      if (&target_of(letter) != &target)
        continue;
      if (letter.within_keyspace())
        letter.mutable_to()->set_keyspace(source->keyspace());
      // Letter.from, of a source that has reached level 8 before the target.
      if (!letter.has_sender() && random_.chance(20))
        REQUIRE(letter.MergeFromString("\x72\x07\x0a\x05rover"));
      *delivery.add_letters() = std::move(letter);
    }
    return request;
  }

  effect_wire::Request acknowledge(actors_group& source) {
    effect_wire::Request request;
    auto& ack = *request.mutable_ack();
    const auto outbox = source.list(Selection::OUTBOX);
    for (const auto& letter : outbox.letters()) {
      const auto mark = target_of(letter).rows().get(effect_rows::key(effect_rows::mark, letter.source()));
      if (letter.number() < effect_rows::number_in(mark.value_or("")) && random_.chance(90))
        ack.add_numbers(letter.number());
    }
    return request;
  }

  prng& random_;
  std::deque<actors_group> groups_;  ///< group 0, and then the shards
  std::uint64_t now_ms_ = 1'700'000'000'000;
  std::pair<const actors_group*, actor_request> retried_;  ///< the last call with an idempotency key
};

}  // namespace

TEST_CASE("replicated actors and their effects write what the last release wrote") {
  check_against_release("actors", 40, [](prng& random, transcript& run) {
    actors_workload workload{random, run};
    for (int i = 0; i < 200; ++i)
      workload.step();
  });
}

TEST_CASE("a repair's field 60 is opaque to all but a correction") {
  using effect_wire::Repair;
  for (const auto level : {entity_admin_level - 1, entity_admin_level}) {
    transcript run;
    actors_group::setup setup;
    setup.level = level;
    actors_group group{setup, run};
    const auto send = [&](Repair::Action action) {
      effect_wire::Request request;
      request.mutable_repair()->set_action(action);
      request.mutable_repair()->mutable_of()->set_actor("office");
      request.mutable_repair()->mutable_of()->set_key("a");
      // A second occurrence of the repair is merged into the first. Its field 60 is not a valid message.
      auto made = group.from_client(
          std::string{encode_effects_request(request).view()} + "\x32\x04\xe2\x03\x01\xff", {});
      made.time_ms = 1'000;
      return group.apply({made}).front().code;
    };
    CHECK(send(Repair::PAUSE) == errc::ok);
    CHECK(read_effects_head(group.rows()).paused());
    CHECK(send(Repair::CORRECT) == (level < entity_admin_level ? errc::ok : errc::invalid_command));
  }
}

}  // namespace quorate::testing
