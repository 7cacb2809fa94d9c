// SPDX-License-Identifier: BSD-3-Clause
// Random changes of the access rules and of the epoch record, and steps of cuts.
#pragma once

#include "actors/messages.pb.h"
#include "runtime/access/access.pb.h"
#include "runtime/encoding/protobuf_wire.hpp"
#include "runtime/shards/cuts.pb.h"
#include "tests/compatibility/draws.hpp"
#include "tests/compatibility/transcript.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace quorate::testing {

class services_administration {
public:
  explicit services_administration(prng& random) : random_(random) {}

  /// The node `id`, running either release.
  wire::Member node(std::uint32_t id) {
    wire::Member out;
    out.set_id(id);
    out.set_name("n" + std::to_string(id));
    out.set_disk(100 + id);
    out.set_address(out.name() + ":7000");
    out.set_level(pick(random_, recorded_level, recorded_level + 1));
    out.add_protocols("mencius");
    out.add_protocols("raft");
    out.set_zone(random_.chance(50) ? "east" : "west");
    return out;
  }

  /// Creates an administrator, a user who may write all keys, and one who may write some of them.
  static std::vector<access::Change> first_users() {
    std::vector<access::Change> changes(1);
    changes[0].mutable_set_role()->set_name("team");
    auto& grant = *changes[0].mutable_set_role()->mutable_role()->add_grants();
    grant.add_verbs(0);
    grant.add_verbs(1);
    grant.set_to("{a}/7");
    for (const auto& [name, role] : {std::pair{"admin", "admin"}, {"alice", "writer"}, {"bob", "team"}}) {
      auto& user = *changes.emplace_back().mutable_set_user();
      user.set_name(name);
      user.set_set_roles(true);
      user.add_roles(role);
    }
    return changes;
  }

  access::Change access_change() {
    access::Change change;
    const auto draw = random_.below(100);
    if (draw < 6) {
      change.set_judged(random_.chance(70));
    } else if (draw < 26) {
      set_user(*change.mutable_set_user());
    } else if (draw < 29) {
      change.set_delete_user(user_name());
    } else if (draw < 47) {
      change.mutable_set_role()->set_name(role_name());
      for (auto left = pick(random_, 1, 3); left > 0; --left)
        *change.mutable_set_role()->mutable_role()->add_grants() = grant();
    } else if (draw < 50) {
      change.set_delete_role(role_name());
    } else if (draw < 70) {
      add_token(*change.mutable_add_token());
      change.set_made_ms(pick(random_, 1, 2'000));
    } else if (draw < 75) {
      change.set_delete_token(recent_token());
    } else if (draw < 80) {
      change.mutable_renew_tokens()->add_tokens(recent_token());
      change.mutable_renew_tokens()->set_expires_ms(pick(random_, 1, 9'000));
    } else {
      edit(*change.mutable_edit());
    }
    return change;
  }

  std::uint64_t recent_token() { return last_token_ - std::min(last_token_, random_.below(3)); }

  wire::Change record_change(const wire::Epoch& record) {
    wire::Change change;
    const auto draw = random_.below(100);
    if (record.plan() != 0 && draw < 3) {
      change.set_kind(wire::Change::END);
    } else if (draw < (record.plan() != 0 ? 95U : 35U)) {
      reconfigure(change, record);
    } else {
      static constexpr std::array kinds{wire::Change::ADMIT,    wire::Change::ADMIT,  wire::Change::RENEW,
                                        wire::Change::DISMISS,  wire::Change::INVITE, wire::Change::ACCEPT,
                                        wire::Change::UNINVITE, wire::Change::RELIST, wire::Change::NOMINATE};
      change.set_kind(pick(random_, kinds));
      auto& subject = *change.mutable_node()->mutable_node() = node(pick(random_, 1, 6));
      change.mutable_node()->set_purpose(static_cast<wire::Observer::Purpose>(pick(random_, 0, 2)));
      const auto is_invitation = change.kind() <= wire::Change::UNINVITE;
      change.mutable_listing()->set_id(is_invitation ? pick(random_, 1, 2) : subject.disk());
      change.mutable_listing()->set_address("host:" + std::to_string(pick(random_, 1, 9)));
    }
    return change;
  }

  cuts::Command cut_step(const cuts::State& cut) {
    static constexpr std::array endings{cuts::Command::SEAL, cuts::Command::EXPIRE, cuts::Command::END};
    cuts::Command step;
    step.set_step(cut.phase() == cuts::State::HELD ? pick(random_, endings)
                                                   : static_cast<cuts::Command::Step>(pick(random_, 0, 7)));
    step.set_id(cut.id() + (cut.phase() == cuts::State::HELD ? 0 : pick(random_, 0, 2)));
    step.set_hold_ms(pick(random_, 1, 500));
    if (random_.chance(50))
      step.mutable_saved()->set_bytes(pick(random_, 1, 9'000));
    return step;
  }

private:
  const char* user_name() { return pick(random_, std::array{"alice", "bob", "bob", "carol", "Dave Smith"}); }
  const char* role_name() {
    return pick(random_, std::array{"team", "team", "other", "other", "backup", "writer"});
  }

  access::Grant grant() {
    access::Grant out;
    if (random_.chance(8)) {
      // A node that does not know the level yet can propose a grant of level 8, which has no `verbs`.
      std::string bytes;
      encoding::append_number(bytes, access::Grant::kServiceFieldNumber, 3);
      encoding::append_bytes(bytes, 6, "AddItem");  // messages
      encoding::append_bytes(bytes, 7, "\x01");     // message_verbs
      static_cast<void>(out.ParseFromString(bytes));
      return out;
    }
    out.add_verbs(random_.chance(80) ? 1 : pick(random_, 0, 4));
    if (random_.chance(70))
      out.add_verbs(0);
    out.set_service(random_.chance(70) ? 0 : pick(random_, 1, 3));
    if (random_.chance(60)) {
      out.set_from("{a}/" + std::to_string(pick(random_, 0, 2)));
      out.set_to("{a}/" + std::to_string(pick(random_, 5, 9)));
    }
    out.set_keyspace(random_.chance(85) ? "" : pick(random_, std::array{"*", "orders"}));
    return out;
  }

  void set_user(access::Change::SetUser& user) {
    user.set_name(user_name());
    if (random_.chance(40))
      user.set_password(random_.chance(80) ? "hash" : "");
    user.set_set_roles(random_.chance(60));
    for (auto left = user.set_roles() ? pick(random_, 1, 2) : 0; left > 0; --left)
      user.add_roles(random_.chance(50) ? role_name()
                                        : pick(random_, std::array{"writer", "reader", "admin"}));
    if (random_.chance(30))
      user.set_disabled(random_.chance(30));
    if (random_.chance(15))
      user.set_requests_per_second(pick(random_, 0, 100));
  }

  void add_token(access::Token& token) {
    token.set_user(user_name());
    token.set_number(++last_token_);
    token.set_hash(std::string(32, 'h'));
    token.set_expires_ms(pick(random_, 1, 5'000));
    token.set_login(random_.chance(50));
    token.set_label(token.login() ? "" : "label");
  }

  void edit(access::Edit& change) {
    change.set_kind(static_cast<access::Edit::Kind>(pick(random_, 1, 7)));
    change.set_user(user_name());
    change.set_role(role_name());
    change.set_password("hash");
    *change.mutable_grant() = grant();
  }

  void reconfigure(wire::Change& change, const wire::Epoch& record) {
    change.set_kind(wire::Change::RECONFIGURE);
    change.set_expect(record.number() + (random_.chance(90) ? 0 : 1));
    change.set_protocol(random_.chance(50) ? "mencius" : "raft");
    change.set_level(std::min(record.level() + pick(random_, 0, 1), recorded_level));
    if (random_.chance(20))
      change.add_options()->set_name("option");
    if (record.plan() != 0) {
      change.set_plan(record.plan() + pick(random_, 0, 5));
      for (auto id = pick(random_, 1, 3); change.seats_size() < 3; ++id) {
        change.add_seats()->set_id(id);
        *change.add_nodes() = node(id);
      }
      return;
    }
    for (const auto& member : record.members())
      if (random_.chance(85))
        change.add_seats()->set_id(member.id());
    for (const auto& observer : record.observers())
      if (random_.chance(50))
        change.add_seats()->set_id(observer.node().id());
  }

  prng& random_;
  std::uint64_t last_token_ = 0;
};

}  // namespace quorate::testing
