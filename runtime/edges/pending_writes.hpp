// SPDX-License-Identifier: BSD-3-Clause
// Clients' commands that an edge has taken in and not answered, and who has each of them.
#pragma once

#include "actors/link_account.hpp"
#include "actors/traffic.hpp"
#include "balancers/messages.hpp"
#include "runtime/messages/session_window.hpp"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// One command, from its request to its answer.
struct pending_write {
  enum class state : std::uint8_t {
    waiting,   ///< nobody has it now
    choosing,  ///< the balancer has it
    handed,    ///< `at` has it
  };

  token id;  ///< the gateway's
  command what;
  time_point deadline;
  std::uint64_t line = 0;     ///< see client_request
  std::uint64_t arrival = 0;  ///< orders the writes of a line
  bool is_chained = false;    ///< see `chained_bit`
  state now = state::waiting;
  bool withdrawing = false;
  node_id at;
  time_point since{};                      ///< it left for the balancer, or for `at` where that was not asked
  time_point moved{};                      ///< when it, or what was made of it, was last seen on its way
  std::optional<link_account::mark> upto;  ///< it lies before this, on its way to `at`
  std::optional<time_point> taken;         ///< there
  /// That were ever handed it, in order; the last may be `at`. This node is listed only after `pass_on`.
  std::vector<node_id> others;

  /// Whether no copy of it can be anywhere else than in this node's replica.
  [[nodiscard]] bool only_at(node_id self) const {
    return now == state::handed && at == self && others.empty();
  }
};

/// Commands that wait for a number of the edge's session, those that have one, and the balancer's account of them.
/// Invariants: a command without a number was never handed to anybody. The numbered writes of a line have got their numbers in a row,
/// and all but the first are chained.
class pending_writes {
public:
  using session = session_window<pending_write>;

  /// `patience`: how long a node may keep a command without an answer at first; twice as long at each further one.
  pending_writes(node_id self, duration patience, std::uint64_t session_window,
                 std::shared_ptr<const link_account> account)
      : self_(self), patience_(patience), account_(std::move(account)), numbered_(session_window / 2) {}

  /// Without a number yet.
  void queue(pending_write w);
  /// Numbers the write and appends it to `batch` if nothing can delay it; otherwise queues it. Pass `batch` to `submit`.
  void add(pending_write&& w, time_point now, std::vector<command>& batch);
  /// The same command, as if it had just come. \pre no copy of it is anywhere.
  void queue_again(const pending_write& w);
  /// Numbers what the session has room for, and whose turn it is. \returns the commands, which leave now
  [[nodiscard]] std::vector<command> submit(time_point now, std::vector<command> batch = {});
  /// All that nobody has now, by the nodes that have had them before; they leave now.
  [[nodiscard]] std::map<std::vector<node_id>, std::vector<command>> resubmit(time_point now);

  /// The balancer has said where they went.
  void note(const routed& where);
  /// Who has it has had time enough, or is gone.
  void give_up(pending_write& w, time_point now);
  /// Gives up what another node keeps for too long, unless it is still on its way there.
  void give_up_if_slow(pending_write& w, time_point now);
  /// Lets another member take a command that this node's slow replica has. That copy may still be executed.
  void pass_on(pending_write& w, time_point now);
  /// It is answered: by the node `by`, or by the edge itself. References to it end.
  void complete(pending_write& w, std::optional<node_id> by, time_point now);
  /// Takes out what has no number, where `which` says so.
  template <class F>
  void drop_queued(F which) {
    std::erase_if(queue_, [&](const pending_write& w) {
      if (!which(w))
        return false;
      bytes_ -= w.what.body.size();
      return true;
    });
  }

  /// Whether commands go to this node's replica without asking the balancer.
  [[nodiscard]] bool direct() const { return direct_; }
  void set_direct(bool yes) { direct_ = yes; }
  [[nodiscard]] bool has_news() const { return !news_.of.empty(); }
  /// For the balancer: what has become of the commands since the last call.
  [[nodiscard]] feedback take_news() { return std::exchange(news_, {}); }

  /// Those with a number.
  [[nodiscard]] session& numbered() { return numbered_; }
  [[nodiscard]] const session& numbered() const { return numbered_; }
  [[nodiscard]] std::size_t size() const { return queue_.size() + numbered_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Calls `f` for each write, queued or numbered.
  template <class F>
  void each(F f) const {
    for (const auto& w : queue_)
      f(w);
    numbered_.each(f);
  }

  /// What does not hold ends the process. `whose` begins the message.
  void verify(const std::string& whose) const;

private:
  friend struct testing::spoil<pending_writes>;

  void leave(pending_write& w, time_point now);
  /// It is long and on its way to who has it, or has just come there and something long comes back: how that orders it.
  [[nodiscard]] bool on_its_way(pending_write& w, time_point now) const;

  node_id self_;
  duration patience_;
  std::shared_ptr<const link_account> account_;
  std::deque<pending_write> queue_;             ///< without a number, in order
  session numbered_;                            ///< not all of them have been handed over
  std::size_t bytes_ = 0;                       ///< of all their bodies
  std::map<std::uint64_t, std::size_t> lines_;  ///< how many writes of each have a number
  std::uint64_t arrivals_ = 0;
  bool direct_ = true;
  feedback news_;
};

}  // namespace quorate
