// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/epoch_lifecycle.hpp"

#include "actors/bytes.hpp"
#include "actors/fatal_storage_error.hpp"
#include "protocols/quorum.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::string_view own_epochs_end = "f";  // the first key after the replica_rows::own_epoch rows

std::string own_epoch_key(epoch_id epoch) {
  std::string out{replica_rows::own_epoch};
  put_big(out, epoch.value);
  return out;
}

std::string own_epoch_row(const epoch_lifecycle::own_epoch& own) {
  std::string out;
  put_little(out, own.at.value);
  return out + own.record.SerializeAsString();
}

std::string retired_row(epoch_id below) {
  std::string out;
  put_little(out, below.value);
  return out;
}

/// The cursor of the epoch's last entry that is still in the log.
std::optional<cursor> last_cursor_in(epoch_id epoch, const replica_log& log) {
  for (auto index = log.next(); index > log.first();) {
    index = log_index{index.value - 1};
    const auto& entry = log.at(index);
    if (entry.epoch == epoch)
      return entry.at;
    if (entry.epoch < epoch)
      break;
  }
  return std::nullopt;
}

}  // namespace

bool may_vote(node_id node, const wire::Epoch& record, epoch_id retired_below) {
  return record.number() >= retired_below.value && is_member(record, node);
}

epoch_lifecycle::epoch_lifecycle(node_id self, wire::Epoch first)
    : self_(self), first_(std::move(first)), begun_(epoch_id{first_.number()}),
      closed_below_(first_.number()), retired_below_(first_.number()) {}

void epoch_lifecycle::bar_below(epoch_id below) {
  retired_below_ = std::max(retired_below_, below);
  closed_below_ = std::max(closed_below_, below);
}

std::map<std::string, std::string> epoch_lifecycle::forced_rows(const wire::Epoch& record) {
  return {{std::string{replica_rows::forced}, record.SerializeAsString()},
          {std::string{replica_rows::retired}, retired_row(epoch_id{record.number()})}};
}

std::optional<wire::Epoch> epoch_lifecycle::forced_epoch_in(const journal_view& saved) {
  const auto row = saved.get(replica_rows::forced);
  if (!row)
    return std::nullopt;
  wire::Epoch record;
  if (!record.ParseFromString(*row))
    fatal_storage_error("the record of a forced epoch cannot be read");
  return record;
}

void epoch_lifecycle::recover(const journal_view& saved, epoch_id newest, cursor here,
                              const replica_log& log) {
  if (const auto row = saved.get(replica_rows::retired)) {
    byte_reader in{*row};
    bar_below(epoch_id{in.little<std::uint64_t>()});
    if (!in.ok())
      fatal_storage_error("the record of retired epochs cannot be read");
  }
  saved.scan(replica_rows::own_epoch, own_epochs_end, [&](journal_row&& row) {
    byte_reader key{std::string_view{row.key}.substr(replica_rows::own_epoch.size())};
    byte_reader in{row.value};
    own_epoch own;
    own.at = cursor{in.little<std::uint64_t>()};
    const auto number = epoch_id{key.big<std::uint64_t>()};
    const auto record = in.take(in.left());
    if (!in.ok() || !own.record.ParseFromArray(record.data(), static_cast<int>(record.size())))
      fatal_storage_error("the record of epoch " + std::to_string(number.value) + " cannot be read");
    if (number >= retired_below_)
      own_.emplace(number, std::move(own));
    return true;
  });
  const epoch_id first{first_.number()};
  if (votes_in(first_))
    own_.try_emplace(first, own_epoch{first_, {}});
  for (auto& [number, own] : own_)
    own.at = number == newest ? here : last_cursor_in(number, log).value_or(own.at);
  open_ = own_.contains(newest);
  begun_ = open_ || newest == first ? std::optional{newest} : std::nullopt;
}

void epoch_lifecycle::begin(const wire::Epoch& newest, epoch_id previous, cursor here, const replica_log& log,
                            effects& o) {
  const epoch_id number{newest.number()};
  begun_ = number;
  began_at_ = o.now();
  open_ = false;
  if (const auto last = own_.find(previous); last != own_.end() && previous != number) {
    last->second.at = last_cursor_in(previous, log).value_or(last->second.at);
    o.save(own_epoch_key(previous), own_epoch_row(last->second));
  }
  if (votes_in(newest)) {
    auto& own = own_[number];
    own = {newest, here};
    o.save(own_epoch_key(number), own_epoch_row(own));
  }
  if (previous == number)
    return;
  o.count("epochs_begun");
  o.note(severity::info, "epoch " + std::to_string(previous.value) + " ends before index " +
                             std::to_string(newest.start()) + "; epoch " + std::to_string(number.value) +
                             " has " + names_of(newest) + " and protocol " + newest.protocol());
}

bool epoch_lifecycle::open(epoch_id started, const wire::Epoch& newest) {
  if (started.value != newest.number() || open_ || !votes_in(newest))
    return false;
  open_ = true;
  return true;
}

void epoch_lifecycle::heard(const wire::Applied& msg) {
  // Epoch E is ordered in E - 1, whose roles run only on nodes that have durably applied all earlier epochs.
  const epoch_id reported{std::max(msg.closed(), msg.epoch() > 0 ? msg.epoch() - 1 : 0)};
  closed_below_ = std::max(closed_below_, reported);
}

bool epoch_lifecycle::retire(const wire::Epoch& newest, const peer_progress& peers, effects& o) {
  const epoch_id number{newest.number()};
  const log_index start{newest.start()};
  std::size_t passed = 0;
  for (const auto& [node, durable] : peers.durable())
    passed += durable >= start ? 1 : 0;
  if (majority{peers.durable().size()}.reached(passed))
    closed_below_ = std::max(closed_below_, number);
  // The epoch must be durable here too. Otherwise a restart would return to it after its votes were erased.
  const auto below = std::min(closed_below_, number);
  if (below <= retired_below_ || peers.durable_of(self_) < start)
    return false;
  retired_below_ = below;
  o.save(std::string{replica_rows::retired}, retired_row(below));
  o.erase(own_epoch_key(epoch_id{0}), own_epoch_key(below));
  own_.erase(own_.begin(), own_.lower_bound(below));
  // A joining node also replays the epochs before its admission.
  const auto stays = is_member(newest, self_) || observer_with_id(newest, self_) != nullptr ||
                     self_.value >= newest.next_node();
  // Whether a node can be shut down is for group 0 to say.
  o.note(newest.plan() == 0 ? severity::info : severity::debug,
         "the epochs before " + std::to_string(below.value) + " are closed" +
             (stays ? "" : ": this node is no longer a member and can be shut down"));
  return true;
}

void epoch_lifecycle::verify(const wire::Epoch& newest) const {
  const auto who = [&] { return "replica " + text(self_) + ": "; };
  const epoch_id number{newest.number()};
  ENSURE(has_begun(number), who() + "has executed the end of an epoch, and the node was not told");
  ENSURE(!open_ || (is_member(newest, self_) && own_.contains(number)),
         who() + "orders commands in an epoch that is not its own");
  ENSURE(own_.empty() || own_.begin()->first >= retired_below_, who() + "has an epoch that is retired");
  ENSURE(retired_below_ <= closed_below_, who() + "has retired an epoch that is not closed");
  for (const auto& entry : own_)
    ENSURE(entry.first.value == entry.second.record.number(), who() + "has a record under the wrong epoch");
}

}  // namespace quorate
