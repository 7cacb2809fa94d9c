// SPDX-License-Identifier: BSD-3-Clause
// Runs a sync strategy that was written for the first release.
#pragma once

#include "actors/fatal_storage_error.hpp"
#include "actors/role_host.hpp"
#include "compat/stage_snapshot.hpp"
#include "sync/contract.hpp"
#include "sync/state_questions.hpp"

#include <deque>

namespace quorate::sync {

namespace type_lists {

template <class M, class List>
inline constexpr bool is_listed = false;
template <class M, template <class...> class List, class... Ms>
inline constexpr bool is_listed<M, List<Ms...>> = one_of<M, Ms...>;

/// `List` with those of `More` that it lacks, except stage_snapshot.
template <class List, class More>
struct extended {
  using type = List;
};
template <template <class...> class List, class... Ms, class First, class... Rest>
struct extended<List<Ms...>, messages<First, Rest...>>
    : extended<std::conditional_t<one_of<First, stage_snapshot, Ms...>, List<Ms...>, List<Ms..., First>>,
               messages<Rest...>> {};

}  // namespace type_lists

/// A sync role that knows only the first release's messages.
template <class R>
concept first_release_strategy = role_class<R> && kinds_of<R>()
.front() == role_kind::sync && !type_lists::is_listed<other_begun, typename R::handles> &&
    !type_lists::is_listed<hash_state, typename R::handles>;

/// Translates between such a role and today's replica: it writes the parts of `stage_snapshot` into the replica's other
/// state, computes state hashes, and stops serving while the replica's state is wrong.
/// Invariant: each part gets one `came_to`, in order, and the last part gets it from the replica.
template <class R>
class staged_sync {
public:
  using out = typename type_lists::extended<strategy_out, typename R::out::sends>::type;
  using handles = typename type_lists::extended<strategy_handles, typename R::handles>::type;
  static constexpr role_kind kind = role_kind::sync;

  template <class... Args>
  explicit staged_sync(Args&&... args) : role_(std::forward<Args>(args)...) {}

  [[nodiscard]] R& role() { return role_; }

  void recover(const journal_view& saved) {
    if constexpr (requires { role_.recover(saved); })
      role_.recover(saved);
  }
  void start(out& o) {
    if constexpr (requires { role_.start(inner_); })
      run(o, [&] { role_.start(inner_); });
  }
  void on(journal_rows rows, out& o) {
    if constexpr (requires { role_.on(std::move(rows), inner_); })
      run(o, [&] { role_.on(std::move(rows), inner_); });
    stage(o);
  }
  void on(timer_tag tag, out& o) {
    if (tag == hash_timer)
      continue_hash(o);
    else if (tag == room_timer)
      ask_for_state(o);
    else if constexpr (requires { role_.on(tag, inner_); })
      run(o, [&] { role_.on(tag, inner_); });
    stage(o);
  }

  void on(node_id /*from*/, const stop_serving& /*message*/, out& /*o*/) { serves_ = false; }
  void on(node_id /*from*/, const serve_again& /*message*/, out& /*o*/) { serves_ = true; }
  void on(node_id from, const hash_state& message, out& o) {
    self_ = from;
    hashed_ = {message.id, message.at};
    hash_.emplace(message.view);
    continue_hash(o);
  }
  void on(node_id /*from*/, const other_begun& message, out& o) {
    QUORATE_ENSURE(awaits_state_, "other_begun arrived without a begin_other");
    if (!message.other)
      return o.set_timer(room_timer, room_retry);
    awaits_state_ = false;
    other_ = message.other;
    next_ = message.next;
    next_part_ = 0;
    sum_ = 0;
    stage(o);
  }
  void on(node_id from, const came_to& message, out& o) {
    next_ = message.next;
    // Without a transfer it is a report, which the first release did not send.
    if (message.transfer == token{})
      return;
    if (installing_ == message.transfer)
      installing_.reset();
    pass(from, message, o);
    stage(o);
  }
  template <class M>
  void on(node_id from, const M& message, out& o) {
    if (serves_ || !one_of<M, wire::Pull, wire::Credit, log_part, log_gone>)
      pass(from, message, o);
    stage(o);
  }

private:
  static constexpr timer_tag hash_timer{0xffff'fff0};
  static constexpr timer_tag room_timer{0xffff'fff1};
  static constexpr duration hash_pause = std::chrono::milliseconds{10};
  static constexpr duration room_retry = std::chrono::seconds{1};
  static constexpr std::size_t hashed_bytes_per_step = 256U << 10;

  template <class M>
  void pass(node_id from, const M& message, out& o) {
    if constexpr (type_lists::is_listed<M, typename R::handles>)
      run(o, [&] { role_.on(from, message, inner_); });
  }

  /// Calls the role, and passes its effects on, except the parts of snapshots.
  template <class Call>
  void run(out& o, Call call) {
    inner_.set_now(o.now());
    inner_.set_prng(o.prng());
    call();
    for (auto& one : inner_.list()) {
      const auto* sent = std::get_if<send_effect>(&one);
      if (const auto* part = sent != nullptr ? sent->message.template get<stage_snapshot>() : nullptr) {
        self_ = sent->to.at(0);
        parts_.push_back(*part);
      } else {
        o.list().push_back(std::move(one));
      }
    }
    inner_.clear();
  }

  void ask_for_state(out& o) {
    QUORATE_ENSURE(!parts_.empty(), "a state is wanted without a part for it");
    awaits_state_ = true;
    o.send(self_, begin_other{parts_.front().transfer, parts_.front().at});
  }

  void stage(out& o) {
    while (!parts_.empty() && !awaits_state_ && !installing_) {
      if (parts_.front().part == 0 && (!other_ || next_part_ > 0)) {
        other_.reset();
        return ask_for_state(o);
      }
      const auto part = std::move(parts_.front());
      parts_.pop_front();
      // As in the first release, a part out of order is acknowledged and dropped.
      if (other_ && part.part == next_part_)
        write(part, o);
      if (!installing_)
        pass(self_, came_to{part.transfer, next_}, o);
    }
  }

  void write(const stage_snapshot& part, out& o) {
    store_batch rows;
    for (const auto& [key, value] : part.pairs) {
      sum_ += hash_of_row(key, value);
      rows.put(key, value);
    }
    ++next_part_;
    if (const auto failed = other_->write(rows, part.at))
      fatal_storage_error(failed->message);
    if (!part.last)
      return;
    if (const auto failed = other_->settle())
      fatal_storage_error(failed->message);
    installing_ = part.transfer;
    o.send(self_, other_whole{part.transfer, std::exchange(other_, nullptr), part.at, sum_});
  }

  void continue_hash(out& o) {
    if (!hash_)
      return;
    if (!hash_->go_on(hashed_bytes_per_step)) {
      hashed_.rested += hash_pause;
      return o.set_timer(hash_timer, hash_pause);
    }
    hashed_.hash = hash_->value();
    hash_.reset();
    o.send(self_, hashed_);
  }

  R role_;
  typename R::out inner_;
  node_id self_;
  log_index next_;  ///< where the replica stands
  bool serves_ = true;

  std::deque<stage_snapshot> parts_;  ///< not yet written
  bool awaits_state_ = false;
  std::shared_ptr<other_state> other_;
  std::uint64_t next_part_ = 0;
  std::uint64_t sum_ = 0;
  std::optional<token> installing_;  ///< the transfer whose state the replica is taking

  std::optional<state_hash> hash_;
  state_hashed hashed_;
};

}  // namespace quorate::sync
