// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/subscriber.hpp"

#include "actors/hash.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/checks/shard_checks.hpp"

namespace quorate::testing {

namespace {

constexpr std::size_t credits = 500;  // bytes: it often has to wait for more

}  // namespace

subscriber::subscriber(sim_context& around, std::size_t places, way to, std::uint64_t number)
    : around_(around), places_(places), to_(std::move(to)), prng_(around.plan.seed * 5 + number),
      machine_(around.plan.machine), subscriptions_(number << 20) {}

void subscriber::follow(const keyspace_spec& keyspace, std::uint32_t shard,
                        std::function<principal(node_id place)> admin) {
  machine_ = keyspace.machine;
  shard_ = {keyspace.name, shard_selector::scope::shard, shard};
  admin_ = std::move(admin);
  if (!has_splits(around_.plan))
    return;
  shard_ = {keyspace.name};
  // The workloads write keys with these routing keys.
  const auto number = shard + prng_.below(4);
  key_ = machine_ == "key_value" ? "k{" + std::to_string(number % 2) + "}" : "k" + std::to_string(number % 4);
}

void subscriber::begin() {
  turn();
}

void subscriber::turn() {
  around_.events.after(std::chrono::milliseconds(prng_.between(20, 200)), [this] { turn(); });
  if (id_ == token{})
    subscribe();
  else if (prng_.chance(3) && !keeps_stream_)
    send(feed_credit{std::exchange(id_, {}), 0, true});
  else if (taken_ > 0)
    send(feed_credit{id_, std::exchange(taken_, 0), false});
}

void subscriber::subscribe() {
  if (!shard_.keyspace.empty() && !shard_is_live())
    return;
  at_ = node_id{static_cast<std::uint32_t>(prng_.between(1, places_))};
  // It may have lost the answers to the last entries that it was sent.
  next_ -= std::min(next_ - lowest_, prng_.chance(20) ? prng_.below(3) : 0);
  id_ = token{(std::uint64_t{1} << 41) | ++subscriptions_};
  first_ = true;
  answered_ = false;
  taken_ = 0;
  if (machine_ == "key_value") {
    // The first revision is the empty store.
    next_ = std::max<std::uint64_t>(next_, 2);
    place_ = kvs::place{next_, 0};
  }
  feed_subscribe request{id_, next_, credits};
  if (!shard_.keyspace.empty()) {
    request.shards = shard_;
    request.who = admin_(at_);
    request.needs = {key_.empty() ? access_need{access_verb::read}
                                  : access_need::key(access_verb::read, key_)};
    request.key = key_;
  }
  if (!to_(at_, shard_.keyspace.empty() ? box::of(std::move(request))
                                        : box::of(keyspace_subscribe{std::move(request)})))
    id_ = {};
}

void subscriber::send(feed_credit credit) {
  to_(at_, shard_.keyspace.empty() ? box::of(feed_credit{credit}) : box::of(keyspace_credit{credit}));
}

bool subscriber::shard_is_live() {
  const auto* keyspace = around_.shards->map()->find(shard_.keyspace);
  if (keyspace == nullptr || keyspace->settings.dropping())
    return false;
  const auto& rows = keyspace->shards;
  const auto& row =
      *rows.at(key_.empty() ? shard_.shard : shard_of(key_, static_cast<std::uint32_t>(rows.size())));
  const group_id now{around_.shards->shards().contains(group_id{row.group()}) ? row.group() : row.parent()};
  group_ = group_ == group_id{0} ? now : around_.shards->heir_of(group_, key_);
  return group_ == now;
}

void subscriber::disconnected(node_id place) {
  if (place == at_)
    id_ = {};
}

void subscriber::on(node_id place, const feed_parts& message) {
  for (const auto& part : message.list)
    if (place == at_ && part.id == id_)
      take(part);
}

void subscriber::take(const feed_part& part) {
  // A node that is still joining refuses a subscription, which breaks no stream.
  const auto refused = !answered_ && part.code == errc::moved;
  // A subscription that waited during a drop may be served by a new keyspace of that name.
  if (!std::exchange(answered_, true) && !shard_.keyspace.empty() && !shard_is_live())
    return send(feed_credit{std::exchange(id_, {}), 0, true});
  if (part.code != errc::ok)
    id_ = {};
  if (part.code != errc::ok && !refused && !shard_.keyspace.empty())
    ++around_.rare["shards: a stream ends with an error"];
  for (const auto& row : part.rows) {
    taken_ += row.bytes.size() + 16;
    const auto wrong = machine_ == "key_value" ? take_changes(row) : take_entries(row);
    if (!wrong.empty()) {
      if (!around_.without.contains("feed"))
        around_.result.fail("feed", "a subscriber at " + quorate::text(at_) + " " + wrong);
      return;
    }
    if (part.code == errc::ok && id_ == token{})
      return;  // it begins anew
    position_ = std::max(position_.value_or(0), row.position());
    if (around_.shards != nullptr) {
      group_ = around_.shards->heir_of(group_, key_);
      around_.shards->followed(group_, row);
    } else {
      around_.checks.tell(&check::followed, row);
    }
  }
  while (seen_.size() > 1'000)
    seen_.erase(seen_.begin());
}

std::string subscriber::see(std::string_view key, std::uint64_t number, std::uint64_t hash) {
  // A child hides what its parent has shown of the other child's keys.
  if (!key_.empty() && routing_key(key) != routing_key(key_))
    return {};
  const auto [known, fresh] = seen_.emplace(number, hash);
  return fresh || known->second == hash ? "" : "is sent another " + std::to_string(number) + " than before";
}

std::string subscriber::take_entries(const feed_row& row) {
  const auto entries = entries_in(row.position(), row.bytes.view());
  if (entries.empty() || row.position() > next_ || (row.position() < next_ && !first_))
    return "is sent the row of entry " + std::to_string(row.position()) + ", and needs entry " +
           std::to_string(next_);
  // What lies before the entry that it has asked for may come first.
  first_ = first_ && entries.back().index < next_;
  std::string wrong;
  for (const auto& entry : entries) {
    if (wrong.empty())
      wrong = see(entry.key, entry.index, hash_bytes(hash_bytes(1, entry.key), entry.value));
    next_ = std::max(next_, entry.index + 1);
  }
  return wrong;
}

std::string subscriber::take_changes(const feed_row& row) {
  const auto before = place_;
  std::string wrong;
  auto fresh = false;
  const auto failed = kvs::read_changes(row.bytes.view(), place_, [&](const kvs::change& c) {
    fresh = true;
    if (wrong.empty())
      wrong = see(c.key, c.at.main << 20 | c.at.sub, hash_bytes(hash_bytes(1, c.key), c.now));
  });
  // A cluster that goes on by force gives out none of the revisions that may be lost, and says that they are.
  if (failed && failed->code == errc::compacted && row.position() > next_ + kvs::lost_revisions / 2) {
    next_ = lowest_ = row.position();
    to_(at_, box::of(feed_credit{std::exchange(id_, {}), 0, true}));
    return "";
  }
  if (failed)
    return "needs revision " + std::to_string(before ? before->main : 0) + ": " + failed->message;
  // What lies before the revision that it has asked for may come first.
  if (!fresh && !first_)
    return "is sent again what it has had, at revision " + std::to_string(row.position());
  first_ = first_ && !fresh;
  next_ = place_ ? place_->main : next_;
  return wrong;
}

}  // namespace quorate::testing
