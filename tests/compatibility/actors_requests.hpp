// SPDX-License-Identifier: BSD-3-Clause
// Random requests of consumers and administrators, most of which refer to rows that the group has.
#pragma once

#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/entity_requests.hpp"
#include "tests/compatibility/actors_group.hpp"
#include "tests/compatibility/draws.hpp"

namespace quorate::testing {

class actors_requests {
public:
  actors_requests(prng& random, actors_group& group) : random_(random), group_(group) {}

  effect_wire::Request consume() {
    effect_wire::Request request;
    auto& claim = *request.mutable_consume();
    const auto known = group_.list(Selection::CONSUMERS);
    const auto last = read_effects_head(group_.rows()).event_last();
    claim.set_holder(random_.between(1, 3));
    if (!known.consumers().empty() && random_.chance(75)) {
      const auto& one = pick(random_, known.consumers());
      claim.set_actor(one.actor());
      claim.set_name(one.name().substr(0, one.name().find('#')));
      *claim.mutable_types() = one.state().types();
      claim.set_epoch(random_.chance(85) ? one.state().epoch() : 0);
      claim.set_done(random_.chance(50) ? one.waiting_position() : last);
      if (random_.chance(70))
        claim.set_holder(one.state().holder());
    } else {
      claim.set_actor(random_.chance(95) ? group_.choose_actor(random_) : "nobody");
      claim.set_name(random_.chance(70) ? "mail" : "audit");
      claim.set_start_after(random_.chance(30) ? last : 0);
      for (const auto& type : {message_name<wire::Option>(), message_name<actors_program::Record>()})
        if (random_.chance(50))
          claim.add_types(type);
    }
    claim.set_release(random_.chance(15));
    claim.set_remove(random_.chance(4));
    claim.set_take_over(random_.chance(30));
    // The fields of level 8, in the order of their numbers: reports_jobs, jobs, set_aside, recorded_types and shards.
    for (const auto* field :
         {"\x58\x01", "\x62\x04\x08\x07\x10\x01", "\x6a\x03why", "\x72\x06Option", "\x78\x02"})
      if (random_.chance(20))
        REQUIRE(claim.MergeFromString(field));
    return request;
  }

  effect_wire::Request repair() {
    static constexpr std::array tables{Selection::TIMERS, Selection::OUTBOX, Selection::INBOX,
                                       Selection::DEAD_LETTERS};
    constexpr auto reset_fences = static_cast<Repair::Action>(20);  // of level 8
    effect_wire::Request request;
    auto& change = *request.mutable_repair();
    const auto draw = random_.below(100);
    if (read_effects_head(group_.rows()).paused() && random_.chance(70)) {
      change.set_action(Repair::RESUME);
    } else if (random_.chance(20)) {
      correct_entity(change);
    } else if (draw < 30) {
      select_letters(change, pick(random_, tables));
    } else if (draw < 52) {
      change.set_action(Repair::RETRY);
      select_letters(change, Selection::DEAD_LETTERS);
    } else if (draw < 66) {
      change.set_action(draw < 55 ? Repair::ERASE : Repair::SKIP);
      select_consumer(change);
    } else if (draw < 88) {
      change.set_action(draw < 74 ? Repair::SET_RETENTION : Repair::TRIM_EVENTS);
      choose_retention(*change.mutable_retention());
    } else {
      change.set_action(draw < 93 ? Repair::PAUSE : draw < 98 ? Repair::RESET_TIME : reset_fences);
    }
    return request;
  }

private:
  using Selection = effect_wire::Selection;
  using Repair = effect_wire::Repair;

  void select_letters(Repair& change, Selection::Table table) {
    change.mutable_of()->set_table(table);
    const auto page = group_.list(table);
    if (page.letters().empty() || (table == Selection::DEAD_LETTERS && random_.chance(20)))
      return;
    const auto& letter = pick(random_, page.letters());
    if (table == Selection::TIMERS || random_.chance(50)) {
      change.mutable_of()->set_actor(letter.to().actor());
      if (letter.to().has_key())
        change.mutable_of()->set_key(letter.to().key());
    }
    change.set_name(letter.timer());
    change.set_from(letter.number());
    if (random_.chance(70))
      change.set_before(letter.number() + random_.between(1, 3));
  }

  /// Rewrites or erases one of an entity's rows, or adds a value.
  void correct_entity(Repair& change) {
    change.set_action(Repair::CORRECT);
    change.mutable_of()->set_actor(group_.choose_actor(random_));
    change.mutable_of()->set_key(pick(random_, actors_program::entity_names));
    effect_wire::EntityRow row;
    row.set_name("note");
    if (const auto rows = group_.entity_rows(change.of()); !rows.empty()) {
      row = pick(random_, rows);
      change.set_version(random_.chance(85) ? row_version(row.value()) : 1);
    }
    if (random_.chance(30))
      row.clear_value();
    else if (!row.has_value())
      row.set_value("corrected");
    change.set_row(row.SerializeAsString());
  }

  void select_consumer(Repair& change) {
    change.mutable_of()->set_table(Selection::CONSUMERS);
    const auto page = group_.list(Selection::CONSUMERS);
    if (page.consumers().empty())
      return;
    const auto& one = pick(random_, page.consumers());
    change.mutable_of()->set_actor(one.actor());
    change.set_name(one.name());
    change.set_from(one.waiting_position());
  }

  void choose_retention(effect_wire::Retention& retention) {
    if (random_.chance(60))
      retention.set_events_max(random_.between(0, 20));
    if (random_.chance(30))
      retention.set_bytes_max(random_.between(0, 3'000));
    if (random_.chance(30))
      retention.set_age_max_ms(random_.between(0, 10'000));
  }

  prng& random_;
  actors_group& group_;
};

}  // namespace quorate::testing
