// SPDX-License-Identifier: BSD-3-Clause
// A client's calls of pools, without actors, threads and clocks.
#pragma once

#include "runtime/messages/pool_messages.hpp"

#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

namespace quorate {

/// Sends all calls to one node, which routes them, and moves on when that node returns a call, is about to stop, or is lost.
/// Invariants: every call gets one result by its deadline. A call is sent again only if it was returned, or once if it is
/// idempotent. No call for a singleton is sent while one of an earlier round is open.
class client_pools {
public:
  struct setup {
    std::uint64_t client = 0;
    std::size_t nodes = 1;
    bool stays = false;  ///< see pool_requests
  };
  struct result {
    token id;
    errc code = errc::ok;
    payload body = {};  ///< may be empty after an error
  };
  struct effects {
    std::vector<std::pair<std::size_t, pool_requests>> requests;  ///< with their nodes
    std::vector<result> results;
  };

  explicit client_pools(const setup& given)
      : setup_(given), nodes_(given.nodes), current_(given.client % given.nodes) {}

  void add_node() { nodes_.emplace_back(); }
  void connected(std::size_t node);
  void lost(std::size_t node);

  /// `take` notices a request of `stop`, and cancels the call.
  void submit(token id, payload body, bool is_idempotent, time_point deadline, std::stop_token stop = {});
  void on(std::size_t node, const pool_results& msg, time_point now);
  /// Ends the calls that no node has.
  void refuse_waiting(const failure& why);
  /// Ends all calls.
  void close();

  /// Call it after the others, and every 10 ms or so.
  [[nodiscard]] effects take(time_point now);

private:
  struct call {
    token id;
    std::string pool;
    payload body;
    time_point deadline{};
    bool is_idempotent = false;
    std::stop_token stop = {};
    bool may_have_run = false;
    failure returned = {};  ///< by the last node
  };
  struct open_call {
    std::uint64_t sequence = 0;
    std::size_t node = 0;
    std::uint64_t round = 0;
    call what;
    bool is_cancelled = false;  ///< the node has been told
  };
  struct peer {
    bool is_connected = false;
    status lacks_pools = {};  ///< the error for calls if no node has them
    bool is_leaving = false;
    bool awaits_farewell = false;  ///< it has had calls, and has not been told that this client has left
    std::size_t open = 0;
    time_point paused_until = time_point::min();  ///< after it has returned a call
  };
  using open_table = std::map<std::uint64_t, open_call>;

  void fail(const call& failed, const failure& why);
  [[nodiscard]] open_call take_open(open_table::iterator entry);
  void expire(time_point now);
  void cancel_stopped(time_point now);
  /// Moves on if the current node cannot be used. Returns whether there is one that can.
  [[nodiscard]] bool choose_node(time_point now);
  void send_waiting(time_point now);

  setup setup_;
  std::vector<peer> nodes_;
  std::size_t current_;
  std::uint64_t round_ = 1;
  std::uint64_t sequence_ = 0;             ///< numbers both submissions and transmissions
  std::map<std::uint64_t, call> waiting_;  ///< by submission
  open_table open_;                        ///< by transmission, so that those of earlier rounds come first
  std::set<std::string, std::less<>> unordered_;   ///< pools that are no singletons
  time_point expire_at_ = time_point::max();       ///< no later than any call's deadline
  time_point check_stops_at_ = time_point::max();  ///< while a call can be cancelled
  bool has_leaving_node_ = false;
  effects effects_;
};

}  // namespace quorate
