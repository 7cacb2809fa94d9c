// SPDX-License-Identifier: BSD-3-Clause
// Random commands for the key-value store.
#pragma once

#include "actors/prng.hpp"
#include "runtime/encoding/protobuf_wire.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/rows.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace quorate::testing {

/// Makes commands on a few keys, so that they often meet. All keys of one command have the same tag.
class services_data {
public:
  using message = kvs::msg::Command;

  services_data(prng& random, bool is_shard) : random_(random), is_shard_(is_shard) {}

  /// Sets the state to which the next commands refer.
  void observe(const kvs::head& head) { head_ = head; }
  [[nodiscard]] const std::string& tag() const { return tag_; }

  void choose_tag() { tag_ = random_.chance(is_shard_ ? 95 : 75) ? "{a}/" : "{b}/"; }
  std::string key() { return tag_ + std::to_string(number(0, 8)); }

  /// Short, or on either side of the length from which a value has its own row.
  std::string value() {
    if (random_.chance(70))
      return std::to_string(number(0, 9));
    const auto bytes = random_.chance(90) ? random_.between(254, 260) : random_.between(1'000, 3'000);
    std::string text(bytes, static_cast<char>('a' + number(0, 25)));
    return text;
  }

  std::string client_command() {
    message command;
    const auto draw = random_.below(is_shard_ && random_.chance(85) ? 75 : 100);
    if (draw < 32)
      put(*command.mutable_put(), key());
    else if (draw < 42)
      erase(*command.mutable_delete_range(), random_.chance(50));
    else if (draw < 64)
      transact(*command.mutable_txn(), 0, 8);
    else if (draw < 69)
      increment(*command.mutable_increment());
    else if (draw < 73)
      command.mutable_compact()->set_revision(recent_revision());
    else if (draw < 75)
      command.mutable_keep_history()->set_revisions(number(3, 40));
    else
      return lease_command();
    return command.SerializeAsString();
  }

  /// What a node proposes: mostly a step of the clock.
  std::string node_command() {
    message command;
    const auto draw = random_.below(100);
    if (draw < 85)
      advance(*command.mutable_advance());
    else if (draw < 92)
      command.mutable_compact()->set_revision(recent_revision());
    else
      command.mutable_keep_history()->set_quota_bytes(random_.chance(30) ? head_.used_bytes() + 2'000 : 0);
    return command.SerializeAsString();
  }

  /// Enough keys for the count index, and more with one deadline than one command removes.
  std::vector<message> many_keys() {
    std::vector<message> commands(36);
    commands.front().mutable_grant()->set_id(1);
    commands.front().mutable_grant()->set_ttl(8);
    for (std::size_t i = 1; i < commands.size(); ++i)
      for (int j = 0; j < 128; ++j) {
        auto& one = *commands[i].mutable_txn()->add_success()->mutable_put();
        one.set_key("{a}/" + std::to_string(j % 9) + "/" + std::to_string(i) + "/" + std::to_string(j));
        one.set_value(std::to_string(j));
        one.set_lease(i <= 10 && !is_shard_ ? 1 : 0);
        one.set_ttl_ms(i > 25 ? 4'000 : 0);
      }
    return commands;
  }

  /// The steps of an import into an empty store.
  std::vector<message> import_steps() {
    std::vector<message> commands(5);
    const auto step = [&](std::size_t position) {
      commands[position].mutable_import_step()->set_step(position);
      return commands[position].mutable_import_step();
    };
    const auto revision = number(5, 50);
    step(0)->mutable_begin()->set_revision(revision);
    auto& copy = *step(1)->mutable_copy();
    copy.set_last(true);
    auto& replay = *step(2)->mutable_replay();
    for (int i = 0; i < 4; ++i) {
      imported(*copy.add_entries(), i, number(2, revision));
      auto& event = *replay.add_events();
      event.set_type(random_.chance(30) ? kvs::msg::Event::DELETE : kvs::msg::Event::PUT);
      imported(*event.mutable_kv(), i, revision + 1 + i / 2);
    }
    auto& lease = *step(3)->mutable_leases()->add_list();
    lease.set_id(1);
    lease.set_ttl(number(2, 20));
    if (random_.chance(80))
      step(4)->set_finish(true);
    else
      step(4)->set_abandon(true);
    return commands;
  }

private:
  static constexpr std::uint32_t lease_key_field = 100;  ///< of Command, from level 8 on

  std::int64_t number(std::int64_t low, std::int64_t high) {
    return low + static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(high - low + 1)));
  }
  std::int64_t recent_revision() {
    return std::max<std::int64_t>(static_cast<std::int64_t>(head_.revision) - number(0, 6), 1);
  }
  std::int64_t recent_lease() { return std::max<std::int64_t>(last_lease_ - number(0, 2), 1); }

  void imported(kvs::msg::KeyValue& entry, int position, std::int64_t revision) {
    entry.set_key("{a}/" + std::to_string(position));
    entry.set_value(value());
    entry.set_create_revision(2);
    entry.set_mod_revision(revision);
    entry.set_version(number(1, 3));
    entry.set_lease(number(0, 1));
  }

  void put(kvs::msg::Put& command, const std::string& name) {
    command.set_key(name);
    if (random_.chance(4))
      command.set_ignore_value(true);
    else
      command.set_value(value());
    if (random_.chance(45))
      return;
    if (random_.chance(is_shard_ || head_.leases == 0 ? 3 : 45))
      command.set_lease(recent_lease());
    else if (random_.chance(45))
      command.set_ttl_ms(number(1, 3'000));
    else
      command.set_ignore_lease(random_.chance(10));
    command.set_prev_kv(random_.chance(40));
    command.set_content_type(random_.chance(15) ? "text/plain" : "");
    command.set_large(random_.chance(5));
  }

  template <class Request>
  void choose_keys(Request& request, bool is_range) {
    const auto first = number(0, 8);
    request.set_key(tag_ + std::to_string(first));
    if (is_range)
      request.set_range_end(random_.chance(5) ? std::string(1, '\0')
                                              : tag_ + std::to_string(number(first + 1, 9)));
  }

  void erase(kvs::msg::DeleteRange& command, bool is_range) {
    choose_keys(command, is_range);
    command.set_prev_kv(random_.chance(30));
    command.set_parts(static_cast<kvs::msg::DeleteRange::Parts>(number(0, 2)));
    command.set_max_mod_revision(random_.chance(40) ? recent_revision() : 0);
  }

  void increment(kvs::msg::Increment& command) {
    command.set_key(key());
    command.set_by(number(-5, 5));
  }

  void read(kvs::msg::Range& range) {
    choose_keys(range, random_.chance(70));
    range.set_limit(number(0, 3));
    range.set_revision(random_.chance(30) ? recent_revision() : 0);
    range.set_sort_order(static_cast<kvs::msg::Range::Order>(number(0, 2)));
    range.set_sort_target(static_cast<kvs::msg::Range::Target>(number(0, 4)));
    range.set_keys_only(random_.chance(20));
    range.set_count_only(random_.chance(20));
    range.set_min_mod_revision(random_.chance(15) ? recent_revision() : 0);
  }

  void compare(kvs::msg::Compare& condition) {
    choose_keys(condition, random_.chance(25));
    condition.set_result(static_cast<kvs::msg::Compare::Result>(number(0, 3)));
    condition.set_target(static_cast<kvs::msg::Compare::Target>(number(0, 4)));
    if (condition.target() == kvs::msg::Compare::VERSION)
      condition.set_version(number(0, 2));
    else if (condition.target() == kvs::msg::Compare::CREATE)
      condition.set_create_revision(recent_revision());
    else if (condition.target() == kvs::msg::Compare::MOD)
      condition.set_mod_revision(recent_revision());
    else if (condition.target() == kvs::msg::Compare::VALUE)
      condition.set_value(value());
    else
      condition.set_lease(recent_lease());
  }

  /// Puts only keys from `first` to `last`, so that few transactions write a key twice.
  void transact(kvs::msg::Txn& txn, std::int64_t first, std::int64_t last) {
    txn.set_large(random_.chance(5));
    for (auto left = number(0, 2); left > 0; --left)
      compare(*txn.add_compare());
    for (auto* branch : {txn.mutable_success(), txn.mutable_failure()})
      for (auto next = number(first, last); next <= last; next += number(2, 5)) {
        auto& op = *branch->Add();
        const auto draw = random_.below(100);
        if (draw < 45)
          put(*op.mutable_put(), tag_ + std::to_string(next));
        else if (draw < 75)
          read(*op.mutable_range());
        else if (draw < 90)
          erase(*op.mutable_delete_range(), random_.chance(25));
        else
          transact(*op.mutable_txn(), next, std::min(next + 1, last));
      }
  }

  std::string lease_command() {
    message command;
    const auto draw = random_.below(100);
    if (draw < 45) {
      command.mutable_grant()->set_id(random_.chance(90) ? ++last_lease_ : number(-2, 2));
      if (random_.chance(50))
        command.mutable_grant()->set_ttl(number(1, 5));
      else
        command.mutable_grant()->set_ttl_ms(number(1, 4'000));
    } else if (draw < 65) {
      command.mutable_revoke()->set_id(recent_lease());
    } else {
      for (auto left = number(1, 3); left > 0; --left)
        command.mutable_keep_alive()->add_ids(recent_lease());
    }
    auto bytes = command.SerializeAsString();
    // Nodes pass on a client's command as it is, so this field can reach the log at any level.
    if (random_.chance(40))
      encoding::append_bytes(bytes, lease_key_field, key());
    return bytes;
  }

  void advance(kvs::msg::Advance& step) {
    step.set_by(random_.between(1, 3));
    if (head_.leases == 0 && random_.chance(30)) {
      step.set_at_revision(head_.revision);
      step.set_to_ms(head_.clock_ms + random_.below(2'000));
      step.set_rest_until_ms(random_.chance(50) ? step.to_ms() + 1'000 : 0);
      return;
    }
    step.set_from_ms(head_.clock_ms);
    step.set_to_ms(random_.between(head_.clock_ms, kvs::horizon_of(head_)));
    step.set_horizon_ms(random_.chance(70) ? step.to_ms() + random_.below(3'000) : 0);
  }

  prng& random_;
  bool is_shard_;
  kvs::head head_;
  std::string tag_;
  std::int64_t last_lease_ = 1;
};

}  // namespace quorate::testing
