// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/election_keys.hpp"

#include <array>
#include <charconv>

namespace quorate::etcd {

bool is_transient(errc code) {
  return code == errc::no_quorum || code == errc::unknown_outcome || code == errc::overloaded;
}

contender_key::contender_key(std::string lock_name, std::int64_t lease_id)
    : name(std::move(lock_name)), lease(lease_id), key(contenders_begin(name)) {
  std::array<char, 20> digits{};
  key.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), lease, 16).ptr);
}

std::string contenders_begin(const std::string& name) {
  return name + "/";
}

std::string contenders_end(const std::string& name) {
  return name + static_cast<char>('/' + 1);
}

access_need need_of_contenders(const context& node, const std::string& name) {
  return {access_verb::read, node.service(), contenders_begin(name), contenders_end(name)};
}

void select_contender(kvs::msg::Range& range, const std::string& name, kvs::msg::Range::Order order) {
  range.set_key(contenders_begin(name));
  range.set_range_end(contenders_end(name));
  range.set_sort_target(kvs::msg::Range::CREATE);
  range.set_sort_order(order);
  range.set_limit(1);
}

kvs::msg::Txn& if_created_at(kvs::msg::Command& command, const std::string& key, std::int64_t revision) {
  auto& compare = *command.mutable_txn()->add_compare();
  compare.set_key(key);
  compare.set_target(kvs::msg::Compare::CREATE);
  compare.set_create_revision(revision);
  return *command.mutable_txn();
}

kvs::msg::Txn& if_written_at(kvs::msg::Command& command, const std::string& key, std::int64_t revision) {
  auto& compare = *command.mutable_txn()->add_compare();
  compare.set_key(key);
  compare.set_target(kvs::msg::Compare::MOD);
  compare.set_mod_revision(revision);
  return *command.mutable_txn();
}

kvs::msg::Put& set_rewrite(kvs::msg::Op& op, const contender_key& own) {
  auto& put = *op.mutable_put();
  put.set_key(own.key);
  put.set_lease(own.lease);
  put.set_ignore_value(true);
  return put;
}

kvs::msg::Query queue_place::query(const contender_key& key, std::int64_t created) {
  kvs::msg::Query out;
  auto& entry = *out.mutable_txn()->add_success()->mutable_range();
  entry.set_key(key.key);
  entry.set_keys_only(true);
  auto& older = *out.mutable_txn()->add_success()->mutable_range();
  select_contender(older, key.name, kvs::msg::Range::DESCEND);
  older.set_max_create_revision(created - 1);
  older.set_keys_only(true);
  return out;
}

std::optional<queue_place> queue_place::parse(std::string_view answer, std::int64_t created) {
  kvs::msg::TxnAnswer txn;
  if (!txn.ParseFromArray(answer.data(), static_cast<int>(answer.size())) || txn.responses_size() != 2)
    return std::nullopt;
  queue_place place;
  place.revision = txn.revision();
  if (const auto& found = txn.responses(0).range().entries();
      !found.empty() && found[0].create_revision() == created)
    place.own = found[0];
  if (const auto& older = txn.responses(1).range().entries(); !older.empty())
    place.predecessor = older[0];
  return place;
}

}  // namespace quorate::etcd
