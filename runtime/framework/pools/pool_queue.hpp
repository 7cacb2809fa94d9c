// SPDX-License-Identifier: BSD-3-Clause
// Holds a router's calls for one pool, and chooses their nodes.
#pragma once

#include "runtime/framework/pools/circuit_breaker.hpp"
#include "runtime/framework/pools/node_pace.hpp"
#include "runtime/framework/pools/pool_channel.hpp"

#include <deque>
#include <map>
#include <memory>
#include <vector>

namespace quorate {

/// Calls wait here until a node has room, so that a node that is quick or new gets work at once.
/// Invariants: waiting calls are in the order of their arrival. A singleton gets no call while one of an earlier round is
/// open; a refusal and a later lease each begin a round. A partition of virtual actors counts as a singleton.
class pool_queue {
public:
  /// `own` is null if neither this node's program nor its config file has the pool. Both arguments outlive the queue.
  pool_queue(std::string name, const known_pool* own, const pool_setup& shared,
             std::optional<std::size_t> partition = {});

  /// The nodes that are to run the pool. The channels outlive the queue.
  void set_nodes(const std::map<node_id, pool_channel*>& nodes, node_id self, time_point now);
  /// Takes note of a node's status or silence.
  void refresh(node_id node, time_point now);
  void refresh_all(time_point now);

  /// Also for a call that was sent before.
  void add(routed_call call);
  /// Sends the calls for which there is room. Returns those that are not to be sent, with the reasons.
  [[nodiscard]] std::vector<std::pair<routed_call, failure>> dispatch(time_point now, prng& random);
  [[nodiscard]] std::vector<routed_call>
  remove_waiting_if(const std::function<bool(const routed_call&)>& selected);
  /// No call of this client is sent until `release`.
  void hold(std::uint64_t client);
  void release(std::uint64_t client);
  /// A call is no longer open at this node. `result` is null if it got none.
  void close(node_id node, const sent_call& sent, const channel_result* result, time_point now);

  /// A pool is in use from a call until a while after the last one. Only then are its nodes polled.
  void use(time_point now);
  [[nodiscard]] bool is_in_use(time_point now) const;
  /// When `dispatch` may succeed without news from a node.
  [[nodiscard]] time_point due(time_point now) const;

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::optional<std::size_t> partition() const { return partition_; }
  /// See known_pool::listed_name.
  [[nodiscard]] std::string listed_name() const { return partition_ ? name_ + partition_mark : name_; }
  [[nodiscard]] bool cancels_abandoned() const { return cancels_abandoned_; }
  [[nodiscard]] bool is_known() const { return own_ != nullptr || !listed_.empty(); }
  [[nodiscard]] std::optional<bool> is_singleton() const { return is_singleton_; }
  [[nodiscard]] const std::string& policy_name() const { return policy_name_; }
  [[nodiscard]] const std::vector<node_id>& nodes() const { return listed_; }
  /// Whether a node takes calls, other than those in `lacking`.
  [[nodiscard]] bool has_ready_node(const std::vector<node_id>& lacking = {}) const;
  [[nodiscard]] bool has_silent_node(time_point now) const;
  [[nodiscard]] bool has_running_instance(time_point now) const;
  [[nodiscard]] bool is_replaced(const sent_call& sent) const { return sent.lease < lease_; }
  [[nodiscard]] std::size_t waiting_calls() const {
    return waiting_.size() + unsupported_.size() + stranded_.size() + parked_ + held_count_ +
           addressed_count_;
  }
  [[nodiscard]] std::size_t open_calls() const { return open_; }

  void verify() const;

  routed_pool_figures figures;
  std::optional<time_point> unserved_since;  ///< calls wait, and no node is ready
  std::optional<time_point> watched_since;   ///< it stays in use until this node has a running instance

private:
  struct target {
    pool_channel* channel = nullptr;
    balancers::candidate known;  ///< without `outstanding`
    bool is_listed = false;
    bool is_ready = false;
    pool_wire::Pool::Stall stall = pool_wire::Pool::NONE;
    boot_id boot = {};  ///< of `breaker`
    circuit_breaker breaker = {};
    std::uint64_t lease = 0;
    std::uint64_t capacity = 0;
    std::uint64_t open = 0;
    std::uint64_t other_load = 0;
    node_pace pace = {};
    time_point paused_until = long_ago;   ///< after a refusal
    std::deque<routed_call> parked = {};  ///< calls that the policy has chosen it for while it was full

    [[nodiscard]] bool is_sound() const {
      return is_ready && !breaker.is_open() && stall != pool_wire::Pool::OVERDUE;
    }
  };

  void adopt_policy(const balancers::chosen_policy& chosen);
  /// Whether a node that responds, and is not about to stop, reports such a status.
  [[nodiscard]] bool is_reported(time_point now,
                                 const std::function<bool(const pool_wire::Pool&)>& matches) const;
  /// A release may change a pool's kind and policy. The router follows once no node has the former ones.
  void follow(const pool_wire::Pool& status, time_point now);
  /// Whether the pool's use has just begun, and a node has not responded yet.
  [[nodiscard]] bool may_hear_more(time_point now) const;
  void retry_stranded();
  void unpark();
  void begin_round();
  [[nodiscard]] static bool has_room(const target& node, const routed_call& call, time_point now);
  /// Whether the node's calls fail or hang, while another one's do not.
  [[nodiscard]] bool is_avoided(const target& node, time_point now) const;
  /// Rejects the call instead if it `is_too_late`.
  void send_first(std::deque<routed_call>& from, target& to, time_point now);
  void dispatch_in_order(time_point now);
  void dispatch_addressed(time_point now);
  void dispatch_unsupported(time_point now);
  void dispatch_by_policy(time_point now, prng& random);
  /// Makes the nodes that may get the first call the policy's choice.
  void offer(time_point now);
  [[nodiscard]] std::size_t pick(const routed_call& call, prng& random);
  [[nodiscard]] bool awaits_statuses(time_point now) const;

  std::string name_;
  std::optional<std::size_t> partition_;
  std::string status_name_;
  bool cancels_abandoned_ = false;
  const known_pool* own_;
  const pool_setup& shared_;
  std::optional<bool> is_singleton_;
  std::map<node_id, target> targets_;
  std::vector<node_id> listed_;
  std::deque<routed_call> waiting_;
  std::deque<routed_call> unsupported_;                    ///< those whose message some node lacks
  std::deque<routed_call> stranded_;                       ///< the same, while no other node is ready
  std::map<std::uint64_t, std::deque<routed_call>> held_;  ///< by client
  std::size_t held_count_ = 0;
  std::map<node_id, std::deque<routed_call>> addressed_;  ///< parts of broadcasts
  std::size_t addressed_count_ = 0;
  std::uint64_t responses_ = 0;
  std::vector<std::pair<routed_call, failure>> rejected_;  ///< of one `dispatch`
  std::size_t parked_ = 0;
  std::size_t open_ = 0;
  time_point used_since_ = long_ago;
  time_point used_at_ = long_ago;

  std::string policy_name_;
  std::optional<std::string>
      reported_policy_;  ///< unset if the policy is this node's own; the node may lack this one
  std::unique_ptr<balancers::policy> policy_;
  bool is_pinning_ = false;  ///< a call waits for the node that the policy has picked
  std::vector<balancers::candidate> offered_;
  std::vector<node_id> told_;  ///< to `policy::nodes_changed`

  // Of a singleton:
  std::uint64_t lease_ = 0;  ///< the latest that any node has reported
  std::uint64_t round_ = 1;
  std::size_t open_in_earlier_rounds_ = 0;
};

}  // namespace quorate
