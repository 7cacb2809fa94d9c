// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/courier.hpp"

#include "actors/ensure.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t letters_read_max = 4'096;  // in one step of the replica
constexpr std::int64_t deliver_letters_min = 16;
constexpr std::size_t deliver_letters_max = 1'024;
constexpr std::size_t deliver_bytes_max = std::size_t{256} << 10;  // the last letter may exceed it
constexpr std::size_t ack_numbers_max = 8'192;
// Each Ack costs a batch, so one that is not full follows the last by at least this time. No letter waits for an Ack.
constexpr duration ack_pause = std::chrono::milliseconds{100};
constexpr duration deliver_pause_min = std::chrono::milliseconds{20};
constexpr duration deliver_pause_max = std::chrono::seconds{2};

}  // namespace

std::uint32_t courier::shards_of(const std::string& keyspace) const {
  const auto known = shards_.find(keyspace);
  return known == shards_.end() ? 1 : known->second;
}

bool courier::learn_shards(std::string keyspace, std::uint32_t shards) {
  if (shards == shards_of(keyspace))
    return false;
  shards_[std::move(keyspace)] = shards;
  lanes_.clear();
  read_from_ = 0;
  return true;
}

void courier::stop() {
  lanes_.clear();
  read_from_ = 0;
  executed_.clear();
  acknowledging_.clear();
}

effect_wire::Letter courier::letter_in(std::string_view row) const {
  auto letter = effect_rows::parse<effect_wire::Letter>(row);
  if (letter.within_keyspace())
    letter.mutable_to()->set_keyspace(own_keyspace_);
  return letter;
}

void courier::read_outbox(const store_view& rows, const effect_wire::Head& head) {
  read_from_ = std::max(read_from_, head.outbox_first());
  std::size_t count = 0;
  const auto take = [&](std::string_view, std::string_view row) {
    const auto letter = letter_in(row);
    ENSURE(letter.number() >= read_from_, "a letter is stored under the number of a later one");
    const auto& keyspace = letter.to().keyspace();
    lanes_[{keyspace, shard_of(qualified_key(letter.to()), shards_of(keyspace))}].numbers.push_back(
        letter.number());
    read_from_ = letter.number() + 1;
    return ++count < letters_read_max;
  };
  // New letters have consecutive numbers. A scan would first make the store write out the rows that it gathers.
  while (read_from_ < head.outbox_next() && count < letters_read_max) {
    const auto key = effect_rows::key(effect_rows::outbox, read_from_);
    if (const auto row = rows.get(key)) {
      take(key, *row);
      continue;
    }
    rows.scan(key, store_keys::end_of(effect_rows::outbox), take);
    if (count < letters_read_max)
      read_from_ = head.outbox_next();
  }
}

void courier::send_next(const store_view& rows, const target& to, lane& waiting, const sender& send,
                        time_point now) {
  effect_wire::Request request;
  auto& deliver = *request.mutable_deliver();
  deliver.set_shards(shards_of(to.first));
  *request.mutable_pace() = paces_[to].at(now);
  waiting.sent = 0;
  for (std::size_t bytes = 0;
       waiting.sent < std::min({waiting.numbers.size(), waiting.sent_max, deliver_letters_max}) &&
       bytes < deliver_bytes_max;) {
    const auto row = rows.get(effect_rows::key(effect_rows::outbox, waiting.numbers[waiting.sent]));
    if (!row) {
      // Another courier has delivered it.
      waiting.numbers.erase(waiting.numbers.begin() + static_cast<std::ptrdiff_t>(waiting.sent));
      continue;
    }
    waiting.source = (*deliver.add_letters() = letter_in(*row)).source();
    bytes += row->size();
    ++waiting.sent;
  }
  if (waiting.numbers.empty())
    return;
  waiting.request = send(to.first, to.second, std::move(request));
  waiting.send_at = now + reply_timeout;
}

time_point courier::deliver(const store_view& rows, const effect_wire::Head& head, const sender& send,
                            time_point now) {
  read_outbox(rows, head);
  auto again_at = read_from_ < head.outbox_next() ? now : time_point::max();
  if (!executed_.empty() && now < gather_until_)
    again_at = std::min(again_at, gather_until_);
  for (auto one = lanes_.begin(); one != lanes_.end();) {
    auto& [to, waiting] = *one;
    if (head.is_isolated() && to.first != own_keyspace_) {
      ++one;
      continue;
    }
    if (waiting.send_at <= now)
      send_next(rows, to, waiting, send, now);
    if (!waiting.numbers.empty())
      again_at = std::min(again_at, waiting.send_at);
    one = waiting.numbers.empty() ? lanes_.erase(one) : std::next(one);
  }
  return again_at;
}

void courier::on(const client_reply& reply, time_point now) {
  const auto found =
      std::ranges::find_if(lanes_, [&](const auto& one) { return one.second.request == reply.id; });
  if (found == lanes_.end())
    return;
  auto& [to, waiting] = *found;
  effect_wire::Receipt receipt;
  if (reply.code != errc::ok || !receipt.ParseFromString(std::string{reply.body.view()}))
    receipt.Clear();
  // The router reports a shard that does not exist as invalid_command.
  if ((receipt.shards() != 0 && learn_shards(to.first, receipt.shards())) ||
      (reply.code == errc::invalid_command && to.second > 0 && learn_shards(to.first, 1)))
    return;
  waiting.request = {};
  const auto sent_end = waiting.numbers.begin() + static_cast<std::ptrdiff_t>(waiting.sent);
  const auto last =
      receipt.has_last() ? std::find(waiting.numbers.begin(), sent_end, receipt.last()) : sent_end;
  // IDs of requests can repeat after a restart of the replica, so the receipt itself must name these letters.
  if (last == sent_end || receipt.source() != waiting.source) {
    waiting.pause = std::clamp(2 * waiting.pause, deliver_pause_min, deliver_pause_max);
    // A refusal has no receipt, and the letters may be for other shards. An empty Deliver asks for the number of shards.
    if (waiting.sent == 0)
      waiting.sent_max = SIZE_MAX;
    else if (reply.code == errc::not_spoken && !to.first.empty() && !shards_.contains(to.first))
      waiting.sent_max = 0;
  } else {
    const auto is_paced = paces_[to].hear(reply, now);
    const auto fitting = handler_pace::growth_max * (std::next(last) - waiting.numbers.begin());
    waiting.sent_max = is_paced ? static_cast<std::size_t>(std::max(fitting, deliver_letters_min)) : SIZE_MAX;
    executed_.insert(executed_.end(), waiting.numbers.begin(), std::next(last));
    waiting.numbers.erase(waiting.numbers.begin(), std::next(last));
    waiting.pause = {};
  }
  waiting.send_at = now + waiting.pause;
}

std::vector<std::uint64_t> courier::take_acknowledgements(const store_view& rows, duration patience,
                                                          time_point now) {
  while (!acknowledging_.empty() && !rows.get(effect_rows::key(effect_rows::outbox, acknowledging_.back())))
    acknowledging_.pop_back();
  if (!acknowledging_.empty() && now < acknowledge_again_at_)
    return {};
  const auto gathers = executed_.size() < ack_numbers_max && now < gather_until_;
  if (acknowledging_.empty() && (executed_.empty() || gathers))
    return {};
  const auto end =
      executed_.begin() +
      static_cast<std::ptrdiff_t>(std::min(executed_.size(), ack_numbers_max - acknowledging_.size()));
  acknowledging_.insert(acknowledging_.end(), executed_.begin(), end);
  executed_.erase(executed_.begin(), end);
  gather_until_ = now + ack_pause;
  acknowledge_again_at_ = now + patience;
  return acknowledging_;
}

}  // namespace quorate
