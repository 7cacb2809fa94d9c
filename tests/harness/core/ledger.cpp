// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/core/ledger.hpp"
#include "protocols/messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/shards/shard_scope.hpp"

#include "tests/harness/core/transcript.hpp"

#include <algorithm>

namespace quorate::testing {

void ledger::start_with(const wire::Epoch& first) {
  record_ = first;
  entry in_backup;
  in_backup.epoch = epoch_id{first.number() - 1};
  list_.assign(first.start(), in_backup);
}

void ledger::begin(const wire::Epoch& record) {
  if (record.number() <= record_.number())
    return;
  record_ = record;
  // What the epoch before has ordered behind its end counts for nobody.
  while (list_.size() > record.start()) {
    const log_index index{list_.size() - 1};
    for (const auto& c : list_.back().commands)
      if (const auto known = places_.find(c.sum); known != places_.end() && known->second == index)
        places_.erase(known);
    list_.pop_back();
  }
}

void ledger::sent(const role_start& from, const std::vector<node_id>&, const box& message) {
  if (const auto* began = message.get<epoch_began>()) {
    begin(began->record);
    return;
  }
  // Who dies right after the first save of an epoch has not said that it began, and starts in it.
  if (const auto* figures = message.get<replica_stats>(); figures != nullptr && figures->epoch)
    begin(*figures->epoch);
  const auto* m = message.get<delivered>();
  // A batch that comes late, where nobody had one, is not taken in: there is a check that says so.
  if (m == nullptr || from.epoch < epoch() ||
      (!list_.empty() && list_.back().epoch == from.epoch && m->at <= list_.back().at))
    return;
  entry e{from.epoch, m->at, m->value, {}, from};
  const log_index index{list_.size()};
  if (const auto commands = decode_commands(e.value.body.view()))
    for (const auto& c : *commands) {
      // Clients and machines know a shard's command without its scope.
      const auto scoped =
          from.group != group_id{0} && c.kind == command_kind::machine ? split_scope(c.body) : std::nullopt;
      e.commands.push_back({digest_of(scoped ? scoped->body : c.body), c});
      if (c.kind == command_kind::machine)
        places_.emplace(e.commands.back().sum, index);
    }
  list_.push_back(std::move(e));
}

std::optional<log_index> ledger::find(epoch_id epoch, cursor at) const {
  const auto behind = upto(epoch, at);
  if (behind == log_index{0} || list_[behind.value - 1].epoch != epoch || list_[behind.value - 1].at != at)
    return std::nullopt;
  return log_index{behind.value - 1};
}

log_index ledger::upto(epoch_id epoch, cursor at) const {
  const std::pair wanted{epoch, at};
  if (!list_.empty() && std::pair{list_.back().epoch, list_.back().at} <= wanted)
    return log_index{list_.size()};
  const auto end =
      std::upper_bound(list_.begin(), list_.end(), wanted, [](const auto& value, const entry& e) {
        return value < std::pair{e.epoch, e.at};
      });
  return log_index{static_cast<std::uint64_t>(end - list_.begin())};
}

std::optional<log_index> ledger::place_of(std::string_view body) const {
  const auto found = places_.find(digest_of(body));
  return found == places_.end() ? std::nullopt : std::optional{found->second};
}

}  // namespace quorate::testing
