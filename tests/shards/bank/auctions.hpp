// SPDX-License-Identifier: BSD-3-Clause
// The bank's workflow with steps side by side, signals with a response, and a task with heartbeats.
#pragma once

#include "tests/shards/bank/payments.hpp"

namespace quorate::testing::bank::payments {

inline constexpr std::string_view auction_name = "auction";
/// A second workflow of the class `review`.
inline constexpr std::string_view appraisal_name = "appraisal";
inline constexpr std::chrono::milliseconds heartbeat_timeout{60};

/// The started steps of an auction, by their position in its journal.
enum class lot_step : std::uint8_t { task = 1, quote, appraisal, timer };

struct Lot {
  std::string key, account;
  std::int64_t id = 0, open_ms = 0, pause_ms = 0;
  QUORATE_FIELDS(Lot, key, account, id, open_ms, pause_ms)
};
/// Its ID decides whether the run responds at once, rejects it, or responds at the next such bid.
struct Bid {
  std::string key;
  std::int64_t id = 0;
  QUORATE_FIELDS(Bid, key, id)
};

}  // namespace quorate::testing::bank::payments

QUORATE_MESSAGE_BLOCK(2, quorate::testing::bank::payments::Lot, quorate::testing::bank::payments::Bid)

namespace quorate::testing::bank::payments {

using awaited_bid = awaited_signal<Bid, std::int64_t>;

/// One execution of an auction's function. It takes bids until all its steps have ended.
class auction_round {
public:
  auction_round(const Lot& lot, flow& steps) : lot_(lot), steps_(steps) {}

  void run() {
    steps_.set_retention(retention);
    steps_.publish(Note{fact::began, lot_.id});
    const std::chrono::milliseconds timeout{lot_.id / ids_per_operation % 5 == 0 ? 40 : 800};
    const task_options options{task_attempts, std::chrono::milliseconds{10}, timeout, heartbeat_timeout};
    const Question subject{lot_.account, lot_.id, std::string{auction_name}, lot_.key};
    open_ = {{lot_step::task, steps_.start_perform<std::int64_t>(Screen{lot_.id}, options)},
             {lot_step::quote, steps_.start_ask<ledger<true>>(actor_name(true), Quote{subject})},
             {lot_step::appraisal, steps_.start_call<review>(appraisal_name, subject)}};
    timer_ = steps_.start_sleep(std::chrono::milliseconds{lot_.open_ms});
    while (timer_ || !open_.empty())
      take_next();
  }

private:
  void take_next() {
    // Several steps and bids arrive meanwhile, so the wait has to choose.
    if (lot_.pause_ms > 0)
      steps_.sleep(std::chrono::milliseconds{lot_.pause_ms});
    std::vector<awaitable> candidates;
    candidates.reserve(open_.size() + 2);
    for (const auto& [which, step] : open_)
      candidates.push_back(step);
    candidates.push_back(flow::signal<awaited_bid>());
    if (timer_)
      candidates.push_back(*timer_);
    const auto winner = steps_.wait_first(candidates);
    if (winner < open_.size())
      note_result(winner);
    else if (winner == open_.size())
      take_bid();
    else
      close();
  }

  void note_result(std::size_t index) {
    const auto entry = std::next(open_.begin(), static_cast<std::ptrdiff_t>(index));
    const auto result = steps_.wait(entry->second);
    const auto failure = result.cancelled()   ? outcome::cancelled
                         : result.timed_out() ? outcome::timed_out
                                              : outcome::rejected;
    steps_.publish(Note{.what = fact::won,
                        .how = result ? outcome::ok : failure,
                        .value = result ? *result : 0,
                        .number = static_cast<std::int64_t>(entry->first)});
    open_.erase(entry);
  }

  void take_bid() {
    auto bid = steps_.receive<awaited_bid>();
    steps_.publish(Note{fact::received, bid->id});
    if (bid->id / ids_per_operation % 3 == 0) {
      respond(bid);
    } else if (bid->id / ids_per_operation % 3 == 1) {
      steps_.publish(Note{fact::responded, bid->id, outcome::rejected});
      steps_.reject(bid, "too low");
    } else if (const auto outbid = std::exchange(held_, std::move(bid))) {
      respond(*outbid);
    }
  }

  void respond(const awaited_bid& bid) {
    const auto value = bid->id + ++responses_;
    steps_.publish(Note{fact::responded, bid->id, outcome::ok, value});
    steps_.respond(bid, value);
  }

  void close() {
    timer_.reset();
    steps_.publish(Note{fact::closed});
    for (const auto& [which, step] : open_)
      steps_.cancel(step);
  }

  const Lot& lot_;
  flow& steps_;
  std::map<lot_step, started_step<std::int64_t>> open_;
  std::optional<started_step<void>> timer_;
  std::optional<awaited_bid> held_;
  std::int64_t responses_ = 0;
};

struct auction {
  static constexpr std::string_view keyspace = bank_keyspace;
  using signals = messages<awaited_bid>;
  static std::string key(const Lot& m) { return m.key; }
  static std::string key(const Bid& m) { return m.key; }

  void run(const Lot& lot, flow& steps) const { auction_round{lot, steps}.run(); }
};

}  // namespace quorate::testing::bank::payments
