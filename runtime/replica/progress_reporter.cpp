// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/progress_reporter.hpp"

#include "actors/bytes.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>

namespace quorate {

std::vector<node_id> progress_reporter::take_due(const replica_view& group, bool working, time_point now) {
  // While the disk hangs, further reports would only pile up.
  if (unsynced_for(now) > 1min)
    return {};
  const auto& record = group.state.record();
  // Until the previous epoch is closed, some node needs to hear of its end, and nothing else may say so.
  const auto is_before = [&](const member& m) { return group.peers.applied(m.id).value < record.start(); };
  const auto begins = group.epoch() > group.setup.epoch && now - group.epochs.began_at() < 10s &&
                      std::ranges::any_of(group.roster.members, is_before);
  const auto news = group.next() > marked_ || told_ != group.next() ||
                    group.epochs.closed_below() < group.epoch() || begins || working || wants_sync_;
  const auto* observer = observer_with_id(record, group.self());
  const auto only_follows = observer != nullptr && observer->purpose() != wire::Observer::JOINING;
  if ((!news || only_follows) && now - told_at_ < 1s)
    return {};
  // Observers are sent the batches themselves, and need to know only that there are any.
  if (now - told_observers_at_ >= 1s) {
    told_observers_at_ = now;
    return take_all(group, now);
  }
  return take(group.roster.prompt_recipients, group, now);
}

std::vector<node_id> progress_reporter::take_all(const replica_view& group, time_point now) {
  return take(group.roster.recipients, group, now);
}

std::vector<node_id> progress_reporter::take(std::vector<node_id> to, const replica_view& group,
                                             time_point now) {
  told_ = group.next();
  told_at_ = now;
  unsynced_since_ = unsynced_since_.value_or(now);
  to.push_back(group.self());
  return to;
}

void progress_reporter::send(const std::vector<node_id>& to, wire::Applied msg, replica_out& o) {
  // The save makes every lazy save before it durable. If commands wait without progress, it shows whether the disk hangs.
  if (std::exchange(wants_sync_, false) || msg.next() > marked_.value || msg.busy() > 0)
    o.save(std::string{replica_rows::mark}, ordered_key(msg.next()));
  marked_ = log_index{msg.next()};
  o.send(to, std::move(msg));
}

void progress_reporter::verify(const replica_view& group) const {
  const auto at = [](log_index index) { return std::to_string(index.value); };
  const auto durable = group.peers.durable_of(group.self());
  ENSURE(durable <= marked_ && told_ <= marked_ && marked_ <= group.next(),
         "a replica has applied up to index " + at(group.next()) + ", saved up to " + at(marked_) +
             ", and told " + at(told_) + " as applied, " + at(durable) + " as durable");
}

}  // namespace quorate
