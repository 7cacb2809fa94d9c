// SPDX-License-Identifier: BSD-3-Clause
// Serves event streams on one node.
#pragma once

#include "actors/machine_extensions.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/role_limits.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/replica/event_log.hpp"

#include <deque>
#include <map>
#include <set>
#include <string>

namespace quorate {

/// Sends each subscriber the machine's event rows from a position on, in order, each once, as the state moves on. The newest
/// rows are read once for all and kept; who takes them slowly is read the rest from the state when it wants more, and holds no
/// memory meanwhile. Without subscribers it does nothing, and the replica hears nothing of it.
/// Invariants: what a subscriber was sent is a prefix of the rows behind its start; no more than its credits is on its way, or
/// one row. Nothing of a state is sent to who may not have it by that state. A stream ends with an error if the replica is
/// stale, or if its start lies in a history that the cluster has lost.
class feed {
public:
  using out = outbox<feed_parts, watch_state>;
  using handles = messages<feed_subscribe, feed_credit, state_moved>;
  static constexpr role_kind kind = role_kind::feed;

  /// `events`: the machine's event rows, see state_machine::events. `users`: see replica_setup. `source`: the machine,
  /// for its machine_extensions; may be null.
  feed(node_id self, std::string machine, const std::vector<event_rows>& events,
       const role_limits& memory = {}, bool users = false,
       std::shared_ptr<const state_machine> source = nullptr);

  void on(node_id from, const feed_subscribe& msg, out& o);
  void on(node_id from, const feed_credit& msg, out& o);
  void on(node_id from, const state_moved& msg, out& o);
  void on(timer_tag tag, out& o);

  void verify() const;

private:
  struct subscriber {
    std::uint8_t service = 0;
    event_log::place at;
    std::int64_t credits = 0;  ///< below 0 where the last row was larger than what was left
    bool told = false;         ///< that it is subscribed
    bool only_new = false;
    principal who = {};
    std::vector<access_need> needs = {};
    std::uint64_t judged_at = UINT64_MAX;  ///< the version of the rules by which he may
    std::uint64_t connection = 0;          ///< see feed_subscribe
    std::size_t unacknowledged = 0;        ///< bytes, counted only with a connection
    bool queued = false;                   ///< in its connection's `waiting`
    bool resumed = false;                  ///< and the state has not reached its start yet
    std::uint64_t barrier = 0;             ///< the first that was requested after it resumed
    std::uint64_t first_told = 0;          ///< the start of the window in its last part
    bool trusted = false;                  ///< see feed_subscribe
    /// Set while a fresh subscriber waits for its barrier: when it begins without one.
    std::optional<time_point> opens_by = {};
    event_filter filter = {};
    std::unique_ptr<event_log> filtered_rows = {};  ///< with a filter, once it has been served
  };
  /// The subscribers with one feed_subscribe::connection.
  struct shared_connection {
    std::size_t unacknowledged = 0;
    std::deque<token> waiting;  ///< for acknowledgements, in turn; may name subscribers that have gone
  };
  /// What one handler sends.
  struct round {
    feed_parts parts;
    std::vector<token> ended;
    bool more = false;  ///< a subscriber has credits left, and rows to read
  };

  /// Puts what it may have now, at most a page, into `out`. \returns whether there is more for it
  bool take_rows(token id, subscriber& s, std::vector<feed_row>& out);
  /// Serves all subscribers.
  void serve(out& o);
  /// \pre there is a view
  void serve_one(token id, subscriber& s, round& to);
  void finish(round&& done, out& o);
  /// Why the subscriber may not follow any more, if so.
  [[nodiscard]] static std::optional<std::string> judge(subscriber& s, const shared_rules& rules);
  /// Why the stream cannot continue where it is asked to, if so.
  [[nodiscard]] std::optional<std::string> check_start(subscriber& s) const;
  /// Requests a linearizable view while a resumed subscriber is ahead of the state, or a fresh one waits.
  void request_barrier(out& o);
  /// Serves the fresh subscribers whose barrier is reached or overdue.
  void open_waiting(out& o);
  /// Reads the rows that `msg` adds to `view_`, and makes it the view.
  void read_state(const state_moved& msg);
  /// The rows that `s` follows. \pre there is a view
  [[nodiscard]] const event_log& rows_of(subscriber& s);
  void acknowledge(subscriber& s, std::size_t bytes);
  void forget_rows();

  node_id self_;
  std::string machine_;
  std::size_t page_bytes_;
  std::map<std::uint8_t, event_log> events_;  ///< by service
  std::shared_ptr<const state_machine> source_;
  std::map<std::uint8_t, std::optional<event_window>> windows_;  ///< of `view_`, by service
  std::map<token, subscriber> subscribers_;
  std::map<std::uint64_t, shared_connection> connections_;  ///< those with unacknowledged bytes
  std::set<std::uint64_t> acknowledged_;  ///< connections whose waiting subscribers may continue
  std::deque<token> opening_;             ///< fresh subscribers that wait, oldest first; some may have gone
  /// The services whose entry in `events_` follows `view_`. One that has only filtered subscribers is not read.
  std::set<std::uint8_t> followed_;
  bool wants_backlog_ = false;
  bool barrier_pending_ = false;
  std::uint64_t barriers_requested_ = 0;
  std::uint64_t barrier_reached_ = 0;
  std::shared_ptr<const store_view> view_;  ///< of the newest state
  rules_of_views rules_;
  shared_rules view_rules_;  ///< of `view_`; null if they cannot be read
  log_index at_;
  bool watching_ = false;
};

}  // namespace quorate
