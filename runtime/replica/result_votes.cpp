// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/result_votes.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/fatal_storage_error.hpp"
#include "actors/limits.hpp"
#include "protocols/quorum.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/replica/replay_check.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// A ballot is a round and then its owner's ID.
constexpr unsigned ballot_owner_bits = 16;
static_assert(limits::node_numbers_max <= 1U << ballot_owner_bits);

// A replica that lags further fetches the results once it gets there.
constexpr std::uint64_t results_ahead_max = 4'096;
constexpr std::size_t results_ahead_bytes_max = std::size_t{64} << 20;

std::string vote_row_key(const result_key& key) {
  auto row = store_keys::of(replica_rows::vote, key.index.value);
  put_big(row, key.input);
  return row;
}

}  // namespace

void result_votes::recover(const journal_view& saved) {
  promised_ = highest_ = byte_reader{saved.get(replica_rows::promised).value_or("")}.little<std::uint64_t>();
  saved.scan(replica_rows::vote, store_keys::end_of(replica_rows::vote), [this](journal_row&& row) {
    byte_reader key{std::string_view{row.key}.substr(replica_rows::vote.size())};
    byte_reader value{row.value};
    const result_key id{log_index{key.big<std::uint64_t>()}, key.big<std::uint64_t>()};
    auto& one = instances_[id];
    one.own = {value.little<std::uint64_t>(), value.little<std::uint64_t>()};
    one.before = value.little<std::uint64_t>();
    one.epoch = epoch_id{value.little<std::uint64_t>()};
    one.needs_all = value.little<std::uint8_t>() != 0;
    if (!key.ok() || !value.ok() || !row.batch)
      fatal_storage_error("a vote on the result of a batch cannot be read");
    one.offer = one.votes[self_] = one.own;
    add_record(one, one.own.output, std::move(row.batch->body));
    first_row_ = first_row_.value_or(id.index);
    return true;
  });
}

void result_votes::advance(log_index next) {
  next_ = next;
  while (!instances_.empty() && instances_.begin()->first.index < next) {
    for (const auto& [output, record] : instances_.begin()->second.records)
      record_bytes_ -= record.size();
    instances_.erase(instances_.begin());
  }
}

void result_votes::erase_rows(effects& o) {
  if (!first_row_ || *first_row_ >= next_)
    return;
  o.erase(std::string{replica_rows::vote}, store_keys::of(replica_rows::vote, next_.value));
  first_row_ = own_votes().empty() ? std::nullopt : std::optional{next_};
}

node_id result_votes::leader() const {
  return node_id{static_cast<std::uint32_t>(highest_ % (1U << ballot_owner_bits))};
}

bool result_votes::promise(std::uint64_t ballot, effects& o) {
  if (ballot <= promised_)
    return ballot == promised_;
  promised_ = ballot;
  heard_ballot(ballot);
  std::string value;
  put_little(value, ballot);
  o.save(std::string{replica_rows::promised}, std::move(value));
  return true;
}

bool result_votes::continues_state(const result_key& key, const instance& one, const result_position& at,
                                   bool is_waiting) const {
  if (key.index == at.next)
    return one.before == at.hash && (is_waiting || !one.needs_all);
  const auto first = instances_.lower_bound({log_index{key.index.value - 1}, 0});
  return !one.needs_all &&
         std::any_of(first, instances_.lower_bound({key.index, 0}), [&](const auto& earlier) {
           return earlier.second.own.ballot != 0 && earlier.second.own.output == one.before;
         });
}

std::vector<result_key> result_votes::vote(const result_position& at, bool is_waiting, effects& o) {
  ENSURE(at.next == next_, "the votes on results have not followed the state");
  std::vector<result_key> cast;
  for (auto& [key, one] : instances_) {
    const auto record = one.records.find(one.offer.output);
    if (!at.votes || one.offer.ballot <= one.own.ballot || record == one.records.end() ||
        !continues_state(key, one, at, is_waiting) || !promise(one.offer.ballot, o))
      continue;
    one.own = one.offer;
    std::string value;
    put_little(value, one.own.ballot, one.own.output, one.before, one.epoch.value,
               static_cast<std::uint8_t>(one.needs_all));
    o.save(vote_row_key(key), std::move(value),
           replay_check::as_batch({key.index, {key.input, one.own.output}, record->second}));
    first_row_ = std::min(first_row_.value_or(key.index), key.index);
    cast.push_back(key);
  }
  return cast;
}

bool result_votes::has_voted_at(log_index index) const {
  return std::any_of(instances_.lower_bound({index, 0}), instances_.lower_bound({index.next(), 0}),
                     [](const auto& one) { return one.second.own.ballot != 0; });
}

payload result_votes::own_record(const result_key& key) const {
  const auto found = instances_.find(key);
  if (found == instances_.end() || found->second.own.ballot == 0)
    return {};
  return found->second.records.at(found->second.own.output);
}

std::vector<result_key> result_votes::own_votes() const {
  std::vector<result_key> keys;
  for (const auto& [key, one] : instances_)
    if (one.own.ballot != 0)
      keys.push_back(key);
  return keys;
}

wire::BatchResult result_votes::describe(const result_key& key, std::optional<node_id> for_peer) const {
  const auto& one = instances_.at(key);
  wire::BatchResult vote;
  vote.set_index(key.index.value);
  vote.set_input(key.input);
  vote.set_output(one.own.output);
  vote.set_ballot(one.own.ballot);
  vote.set_epoch(one.epoch.value);
  vote.set_before(one.before);
  vote.set_needs_all(one.needs_all);
  const auto theirs = one.votes.find(for_peer.value_or(self_));
  if (for_peer && (theirs == one.votes.end() || theirs->second.output != one.own.output))
    vote.set_record(std::string{one.records.at(one.own.output).view()});
  return vote;
}

result_votes::instance* result_votes::instance_of(const wire::BatchResult& result, bool at_any_distance) {
  const auto is_near = result.index() - next_.value < results_ahead_max &&
                       (result.index() == next_.value || record_bytes_ < results_ahead_bytes_max);
  const result_key key{log_index{result.index()}, result.input()};
  if (key.index < next_ || (!at_any_distance && !is_near && !instances_.contains(key)))
    return nullptr;
  auto& one = instances_[key];
  if (!result.record().empty() && !one.records.contains(result.output()))
    add_record(one, result.output(), payload{result.record()});
  return &one;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved into the map
void result_votes::add_record(instance& to, std::uint64_t output, payload record) {
  const auto bytes = record.size();
  if (to.records.try_emplace(output, std::move(record)).second)
    record_bytes_ += bytes;
}

void result_votes::learn_vote(node_id from, const wire::BatchResult& vote, bool is_in_promise) {
  heard_ballot(vote.ballot());
  auto* one = instance_of(vote, is_in_promise);
  if (one == nullptr)
    return;
  one->before = vote.before();
  one->epoch = epoch_id{vote.epoch()};
  one->needs_all = vote.needs_all();
  const ballot_vote cast{vote.ballot(), vote.output()};
  if (auto& known = one->votes[from]; cast.ballot > known.ballot)
    known = cast;
  // A leader must honour the votes of a promise. Any other vote may be ignored, and its record may be lost with its sender.
  if (cast.ballot > one->offer.ballot && (is_in_promise || one->records.contains(cast.output)))
    one->offer = cast;
}

void result_votes::learn_applied(const wire::BatchResult& result) {
  if (auto* one = instance_of(result, false);
      one != nullptr && !(one->applied && one->records.contains(*one->applied)))
    one->applied = result.output();
}

std::optional<result_votes::choice>
result_votes::chosen(const result_key& key, const std::vector<node_id>& members, std::size_t quorum) const {
  const auto found = instances_.find(key);
  if (found == instances_.end())
    return std::nullopt;
  const auto& one = found->second;
  auto output = one.applied;
  for (const auto& [node, cast] : one.votes) {
    const auto is_same = [&one, &cast = cast](node_id member) {
      const auto other = one.votes.find(member);
      return other != one.votes.end() && other->second == cast;
    };
    if (!output && static_cast<std::size_t>(std::ranges::count_if(members, is_same)) >= quorum)
      output = cast.output;
  }
  if (!output)
    return std::nullopt;
  const auto record = one.records.find(*output);
  return choice{record != one.records.end() ? record->second : payload{}, *output, one.applied.has_value(),
                one.is_tried};
}

bool result_votes::has_offer(const result_key& key) const {
  const auto found = instances_.find(key);
  return found != instances_.end() && found->second.offer.ballot != 0;
}

void result_votes::begin_ballot(epoch_id epoch, effects& o) {
  ballot_ = ((highest_ >> ballot_owner_bits) + 1) << ballot_owner_bits | self_.value;
  ballot_epoch_ = epoch;
  promises_.clear();
  for (auto& [key, one] : instances_)
    one.offer = one.own;
  const auto is_promised = promise(ballot_, o);
  ENSURE(is_promised, "a new ballot is below a promised one");
}

bool result_votes::has_ballot(epoch_id epoch) const {
  return ballot_ != 0 && ballot_ == highest_ && ballot_epoch_ == epoch;
}

void result_votes::learn_promise(node_id from, std::uint64_t ballot, log_index next) {
  if (ballot == ballot_)
    promises_.try_emplace(from, next);
}

bool result_votes::leads(const result_position& at) const {
  const auto has_promised = [&](node_id member) {
    const auto found = promises_.find(member);
    return found != promises_.end() && found->second <= at.next;
  };
  return at.votes && has_ballot(at.epoch) &&
         majority{at.members.size()}.reached(
             static_cast<std::size_t>(std::ranges::count_if(at.members, has_promised)));
}

void result_votes::propose_again(const result_position& at) {
  ENSURE(leads(at), "results are proposed without the promises of a majority");
  for (auto& [key, one] : instances_)
    if (one.offer.ballot != 0 && one.epoch == at.epoch)
      one.offer.ballot = ballot_;
}

void result_votes::add_tried(const tried_result& tried, const result_position& at) {
  if (tried.key.index < next_)
    return;
  auto& one = instances_[tried.key];
  one.is_tried = true;
  add_record(one, tried.output, tried.record);
  if (one.offer.ballot != 0 || tried.epoch != at.epoch || !leads(at))
    return;
  one.before = tried.before;
  one.epoch = tried.epoch;
  one.needs_all = tried.needs_all;
  one.offer = {ballot_, tried.output};
}

}  // namespace quorate
