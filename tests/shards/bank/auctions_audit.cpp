// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/auctions_audit.hpp"

#include "runtime/framework/workflows/run_tasks.hpp"
#include "tests/shards/bank/auctions.hpp"

#include <deque>
#include <set>

namespace quorate::testing::bank::payments {

namespace {

/// Each bid is received at most once, and all its senders get the same response.
class bid_model {
public:
  explicit bid_model(verdict& result) : result_(result) {}

  /// Returns whether the run has not seen this bid yet.
  bool arrives(std::int64_t id) { return bids_.try_emplace(id).second; }

  void add(const dated_note& note) {
    if (note.what == fact::accepted && bids_[note.id].number.value_or(note.number) != note.number)
      result_.fail("responses", label(note) + " is a retry that counts as a new signal");
    if (note.what == fact::accepted)
      bids_[note.id].number = note.number;
    if (note.what == fact::responded)
      bids_[note.id].given = {note.how, note.value};
    if (note.what == fact::delivered)
      delivered_.push_back(note);
  }

  void audit(bool has_ended) const {
    for (const auto& [id, bid] : bids_) {
      auto is_delivered = false;
      for (const auto& note : delivered_) {
        is_delivered = is_delivered || note.number == bid.number;
        if (note.number == bid.number && std::pair{note.how, note.value} != bid.given)
          result_.fail("responses", label(note) + " is not what the function has responded");
      }
      if (has_ended && !is_delivered)
        result_.fail("responses", "the sender of the bid " + std::to_string(id) + " waits for ever");
    }
  }

private:
  struct bid {
    std::optional<std::int64_t> number;
    std::pair<outcome, std::int64_t> given{outcome::rejected, 0};  ///< by default at the run's end
  };

  verdict& result_;
  std::map<std::int64_t, bid> bids_;
  std::vector<dated_note> delivered_;
};

/// An attempt ends without a report exactly if its heartbeats have stopped, and the next one gets their progress.
class heartbeat_model {
public:
  explicit heartbeat_model(verdict& result) : result_(result) {}

  void add(const dated_note& note) {
    const auto is_overdue = last_ms_ && note.time_ms >= *last_ms_ + heartbeat_timeout.count();
    if (note.what == fact::beat)
      beat(note);
    else if (note.what == fact::offered)
      offered(note, is_overdue);
    else if (note.what == fact::reported && note.number == static_cast<std::int64_t>(lot_step::task))
      has_failed_ = has_failed_ || (note.id == attempt_ && note.how == outcome::failed);
    else if (note.what == fact::closed)
      cancelled_ms_ = cancelled_ms_.value_or(note.time_ms);
    // The turn that has run the function has looked at the time too. A late one may spare the attempt.
    if (note.what < fact::started && is_overdue &&
        std::cmp_less_equal(note.time_ms - last_ms_.value_or(0) - heartbeat_timeout.count(),
                            heartbeat_lateness_max_ms))
      is_expired_ = true;
  }

private:
  void beat(const dated_note& note) {
    if (note.id != attempt_ || has_failed_ || is_expired_)
      result_.fail("heartbeats", label(note) + " keeps an attempt that has ended");
    if (note.other != progress_)
      result_.fail("heartbeats", label(note) + " follows a check without the last progress");
    if (cancelled_ms_.has_value() != (note.how == outcome::cancelled))
      result_.fail("cancelled steps", label(note) + " has got the wrong news of a cancellation");
    progress_ = std::to_string(note.value);
    last_ms_ = note.time_ms;
  }

  void offered(const dated_note& note, bool is_overdue) {
    // An offer is noted at the end of its turn, which may have cancelled the task since.
    if (cancelled_ms_ && note.time_ms != *cancelled_ms_)
      result_.fail("cancelled steps", label(note) + " repeats a cancelled task");
    if (note.number > 0 && !has_failed_ && !is_overdue)
      result_.fail("heartbeats", label(note) + " repeats a task whose attempt is alive");
    attempt_ = note.number;
    last_ms_.reset();
    has_failed_ = is_expired_ = false;
  }

  verdict& result_;
  std::int64_t attempt_ = 0;
  std::optional<std::int64_t> last_ms_;
  std::string progress_;
  bool has_failed_ = false;
  bool is_expired_ = false;
  std::optional<std::int64_t> cancelled_ms_;
};

/// The function sees the successful steps and the bids in the order of their arrival.
class run_model {
public:
  explicit run_model(verdict& result) : result_(result), bids_(result), task_(result) {}

  void add(const dated_note& note) {
    bids_.add(note);
    task_.add(note);
    if (note.what == fact::signalled && bids_.arrives(note.id))
      arrived_.emplace_back(a_bid, note.id);
    else if (note.what == fact::reported && note.how == outcome::ok)
      arrived_.emplace_back(note.number, note.value);
    else if (note.what == fact::received && !received_.insert(note.id).second)
      result_.fail("responses", label(note) + " receives a bid again");
    else if (note.what == fact::received)
      take_oldest({a_bid, note.id}, note);
    else if (note.what == fact::won)
      won(note);
    is_closed_ = is_closed_ || note.what == fact::closed;
    has_ended_ = has_ended_ || note.what == fact::ended;
  }

  void audit() const { bids_.audit(has_ended_); }
  [[nodiscard]] bool has_ended() const { return has_ended_; }

private:
  using arrival = std::pair<std::int64_t, std::int64_t>;  ///< a lot_step and its result, or a bid and its ID
  static constexpr std::int64_t a_bid = 0;

  void take_oldest(const arrival& seen, const dated_note& note) {
    if (arrived_.empty() || arrived_.front() != seen)
      return result_.fail("winners", label(note) + " has not come first");
    arrived_.pop_front();
  }

  void won(const dated_note& note) {
    if (note.how == outcome::ok)
      return take_oldest({note.number, note.value}, note);
    if (std::ranges::count(arrived_, note.number, &arrival::first) > 0)
      result_.fail("cancelled steps", label(note) + " hides that its step has succeeded");
    if (note.how == outcome::cancelled &&
        (!is_closed_ || note.number == static_cast<std::int64_t>(lot_step::quote)))
      result_.fail("cancelled steps", label(note) + " is of a step that was not cancelled, or cannot be");
  }

  verdict& result_;
  bid_model bids_;
  heartbeat_model task_;
  std::deque<arrival> arrived_;
  std::set<std::int64_t> received_;
  bool is_closed_ = false;
  bool has_ended_ = false;
};

}  // namespace

void audit_auctions(std::span<const group_notes> groups, audit_scope scope, verdict& result) {
  std::map<std::string, std::deque<run_model>> runs;
  for (const auto& group : groups)
    for (const auto& note : group.auction_notes) {
      auto& of_key = runs[note.key];
      if (note.what == fact::started)
        of_key.emplace_back(result);
      else if (of_key.empty())
        result.fail("responses", label(note) + " belongs to no run");
      else
        of_key.back().add(note);
    }
  for (const auto& [key, of_key] : runs)
    for (const auto& run : of_key) {
      run.audit();
      if (!run.has_ended() && scope.is_whole && scope.has_right_clocks)
        result.fail("progress", "an auction of " + key + " has stopped, or still waits");
    }
}

}  // namespace quorate::testing::bank::payments
