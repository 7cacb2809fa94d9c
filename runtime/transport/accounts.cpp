// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/accounts.hpp"

#include <chrono>

namespace quorate {

time_point account_now() {
  return std::chrono::duration_cast<time_point>(std::chrono::steady_clock::now().time_since_epoch());
}

void transport_accounts::connect(node_id node, std::shared_ptr<const connection_account> connection) {
  const std::lock_guard lock{mutex_};
  auto& current = connections_[node];
  if (current && current != connection) {
    auto& before = earlier_[node];
    before.first += current->sent;
    before.second += current->received;
  }
  current = std::move(connection);
}

std::pair<std::uint64_t, std::uint64_t> transport_accounts::bytes(node_id node) const {
  const std::lock_guard lock{mutex_};
  const auto before = earlier_.find(node);
  auto out = before == earlier_.end() ? std::pair<std::uint64_t, std::uint64_t>{} : before->second;
  if (const auto found = connections_.find(node); found != connections_.end() && found->second) {
    out.first += found->second->sent;
    out.second += found->second->received;
  }
  return out;
}

std::shared_ptr<const connection_account> transport_accounts::find(node_id node) const {
  const std::lock_guard lock{mutex_};
  const auto found = connections_.find(node);
  return found == connections_.end() ? nullptr : found->second;
}

link_account::mark transport_accounts::handed(node_id to) const {
  const auto c = find(to);
  return c ? mark{c->number, c->handed} : mark{};
}

bool transport_accounts::taken(node_id to, const mark& upto) const {
  const auto c = find(to);
  return !c || c->number != upto.connection || c->taken >= upto.bytes;
}

bool transport_accounts::arriving(node_id from) const {
  const auto c = find(from);
  return c && c->bulk.going_on(account_now());
}

duration transport_accounts::transfer(node_id from) const {
  const auto c = find(from);
  return c ? c->bulk.took() : duration{};
}

duration transport_accounts::transfer_in_background(node_id from) const {
  const auto c = find(from);
  return c ? c->background.took() : duration{};
}

bool transport_accounts::background_on_its_way(node_id to) const {
  const auto c = find(to);
  return c && c->background_on_its_way;
}

duration transport_accounts::round_trip(node_id to) const {
  const std::lock_guard lock{mutex_};
  const auto found = round_trips_.find(to);
  return found == round_trips_.end() ? duration{} : found->second.minimum();
}

void transport_accounts::record_round_trip(node_id to, duration sample) const {
  const auto now = account_now();
  const std::lock_guard lock{mutex_};
  round_trips_[to].add(sample, now);
}

bool transport_accounts::arriving_in_background(node_id from) const {
  const auto c = find(from);
  return c && c->background.going_on(account_now());
}

}  // namespace quorate
