// SPDX-License-Identifier: BSD-3-Clause
// Reads that wait for what was acknowledged before them.
#pragma once

#include "actors/ensure.hpp"
#include "actors/link_account.hpp"
#include "protocols/messages.hpp"
#include "protocols/quorum.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

namespace quorate {

/// Open barriers of a learner: each asks a majority how far anybody may have come, and is reached once
/// everything below the highest answer has been delivered. What was acknowledged before has a majority of
/// votes, so one of those who answer has told of it.
/// Invariant: besides the learner's own question at its start, only the replica's newest barrier is open, or
/// at most `overlapping_max` if the replica keeps earlier ones. A replica that reads without a majority asks
/// for as long as it has clients; what it holds here, and the questions that it sends, must not grow with that.
class open_barriers {
public:
  static constexpr duration ask_after = std::chrono::milliseconds{20};
  static constexpr duration ask_every_max = std::chrono::milliseconds{160};
  static constexpr std::size_t overlapping_max = 32;

  /// With an `account`, no question is repeated before 1.5 round trips.
  explicit open_barriers(majority quorum, std::shared_ptr<const link_account> account = nullptr)
      : quorum_(quorum), account_(std::move(account)) {}

  [[nodiscard]] bool empty() const { return list_.empty(); }

  /// The replica asks: its newest question takes the place of an earlier one; a repeat of one that is open
  /// changes nothing, since answers that have come already count for it; the token 0 says that nobody waits.
  /// \returns its number, for the question to all members; none: there is nothing to ask
  std::optional<std::uint64_t> open(token asked, time_point now) { return open(asked, token{}, now); }
  /// The same, but the barriers from `keep_from` on stay open; see `barrier::keep_from`.
  std::optional<std::uint64_t> open(token asked, token keep_from, time_point now) {
    if (std::any_of(list_.begin(), list_.end(), [&](const auto& one) { return one.second.asked == asked; }))
      return std::nullopt;
    std::erase_if(list_, [&](const auto& one) {
      return one.second.asked && (keep_from == token{} || one.second.asked->value < keep_from.value);
    });
    if (asked == token{})
      return std::nullopt;
    if (asked_count() >= overlapping_max)
      list_.erase(std::ranges::find_if(list_, [](const auto& one) { return one.second.asked.has_value(); }));
    overlapped_ = asked_count() > 0;
    return add(asked, now);
  }
  /// Our own question, at the start. \returns its number
  std::uint64_t open_own(time_point now) { return add(std::nullopt, now); }
  /// `open` if there is a token, otherwise `open_own`.
  std::optional<std::uint64_t> open(std::optional<token> asked, time_point now) {
    return asked ? open(*asked, now) : open_own(now);
  }
  /// Caps the target of this barrier at `bound`, unless a response of its majority is `touched`.
  /// \pre no response has come yet
  void set_bound(std::uint64_t number, std::uint64_t bound) {
    if (const auto found = list_.find(number); found != list_.end() && found->second.replies.size() == 0)
      found->second.bound = bound;
  }
  /// Nothing if the barrier is closed, has no bound, or has lost it to a `touched` response.
  [[nodiscard]] std::optional<std::uint64_t> bound_of(std::uint64_t number) const {
    const auto found = list_.find(number);
    return found == list_.end() ? std::nullopt : found->second.bound;
  }
  /// \returns up to where all must be delivered, where this answer makes the majority
  std::optional<std::uint64_t> answered(std::uint64_t number, node_id from, std::uint64_t high,
                                        bool touched = true) {
    const auto found = list_.find(number);
    if (found == list_.end() || found->second.target)
      return std::nullopt;
    auto& b = found->second;
    b.replies.add(from);
    b.highest = std::max(b.highest, high);
    if (touched)
      b.bound.reset();
    if (quorum_.reached(b.replies.size()))
      b.target = std::min(b.highest, b.bound.value_or(b.highest));
    return b.target;
  }
  /// Those that are reached with everything below `next` delivered.
  [[nodiscard]] std::vector<token> reached(std::uint64_t next) {
    std::vector<token> out;
    for (auto it = list_.begin(); it != list_.end();) {
      if (!it->second.target || *it->second.target > next) {
        ++it;
        continue;
      }
      if (it->second.asked)
        out.push_back(*it->second.asked);
      it = list_.erase(it);
    }
    return out;
  }
  /// Whom to ask again, and about which.
  template <class F>
  void ask_again(time_point now, const std::vector<node_id>& members, F ask) {
    for (auto& [number, b] : list_) {
      if (b.target || b.again_at > now)
        continue;
      std::vector<node_id> silent;
      for (const auto m : members)
        if (!b.replies.has(m))
          silent.push_back(m);
      if (account_ && now - b.asked_at < account_->repeat_after({}, silent))
        continue;
      b.every = std::min(b.every * 2, ask_every_max);
      b.asked_at = now;
      b.again_at = now + b.every;
      ask(number, silent);
    }
  }
  /// Those that nobody has answered, or too few.
  [[nodiscard]] std::vector<std::uint64_t> waiting() const {
    std::vector<std::uint64_t> out;
    for (const auto& [number, b] : list_)
      if (!b.target)
        out.push_back(number);
    return out;
  }
  /// A learner that has delivered everything below `next` holds no barrier of the replica that is reached.
  void verify(std::uint64_t next) const {
    QUORATE_ENSURE(overlapped_ || list_.size() <= 2, "more than two barriers are open");
    QUORATE_ENSURE(overlapped_ || asked_count() <= 1, "two barriers of the replica are open");
    QUORATE_ENSURE(list_.size() <= overlapping_max + 1, "too many barriers overlap");
    for (const auto& [number, b] : list_) {
      QUORATE_ENSURE(number <= count_, "a barrier has a number that was never given");
      QUORATE_ENSURE(b.target.has_value() == quorum_.reached(b.replies.size()),
                     "a barrier has a target without answers of a majority, or the other way round");
      QUORATE_ENSURE(!b.target || *b.target == std::min(b.highest, b.bound.value_or(b.highest)),
                     "a barrier's target is not the highest answer");
      QUORATE_ENSURE(!b.asked || !b.target || *b.target > next,
                     "a barrier is reached, and the replica was not told");
    }
  }
  /// The replica asks again; our own question still stands.
  void void_asked() {
    std::erase_if(list_, [](const auto& entry) { return entry.second.asked.has_value(); });
  }

private:
  friend struct testing::spoil<open_barriers>;

  struct barrier {
    std::optional<token> asked;
    vote_count replies;
    std::uint64_t highest = 0;
    std::optional<std::uint64_t> target;  ///< a majority has answered
    duration every{};
    time_point again_at{};
    time_point asked_at{};
    std::optional<std::uint64_t> bound = std::nullopt;
  };

  [[nodiscard]] std::size_t asked_count() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(list_, [](const auto& one) { return one.second.asked.has_value(); }));
  }

  std::uint64_t add(std::optional<token> asked, time_point now) {
    auto& b = list_[++count_];
    b.asked = asked;
    b.asked_at = now;
    b.every = ask_after;
    b.again_at = now + b.every;
    return count_;
  }

  majority quorum_;
  std::shared_ptr<const link_account> account_;
  bool overlapped_ = false;  ///< the newest barrier has kept earlier ones open
  std::uint64_t count_ = 0;
  std::map<std::uint64_t, barrier> list_;
};

}  // namespace quorate
