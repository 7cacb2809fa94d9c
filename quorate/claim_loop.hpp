// SPDX-License-Identifier: BSD-3-Clause
// A C++ worker's side of the protocol with its queue. It is no part of the API.
#pragma once

#include "quorate/task_link.hpp"
#include "runtime/framework/queues/queue_requests.hpp"

#include <caf/disposable.hpp>

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace quorate::detail {

/// Claims tasks, renews them, and waits to be woken. It is a part of its owner, and runs in that actor.
/// Invariants: one claim is open at a time, except for the last one. A claim lists every task that the owner has got and not
/// ended. One that has failed is repeated under its number.
class claim_loop {
public:
  struct owner_hooks {
    std::function<std::size_t()> free_slots;
    std::function<void(queue_wire::Task task)> begin;
    /// The queue's group takes no claims, perhaps because of its feature level. The loop keeps asking.
    std::function<void()> lacks_queues;
    std::function<void(const failure& why)> fail;
  };

  /// `consumer` has the worker's names, and outlives this object like the other references.
  claim_loop(caf::event_based_actor& owner, task_link& link, const event_reader_setup& consumer,
             std::string queue, owner_hooks hooks);

  /// Sends a claim if one is due, or if the owner has more free slots than the queue knows of.
  void update();
  /// Ends one of the owner's tasks. Unless it `is_finished`, it returns to the queue.
  void end(std::uint64_t claim, bool is_finished);
  /// The owner calls it for each caf::update_atom, which stands for an event that wakes it.
  void wake();
  /// Returns whether the message is about the stream of those events.
  [[nodiscard]] bool stream_has_ended(const subscription_ended& end);
  /// Returns all tasks that have not ended, and stops. Only the first call counts. `done` may be empty.
  void leave(const task_link::callback& done);

private:
  [[nodiscard]] queue_wire::Message next_claim() const;
  void send_claim();
  void take_grant(const queue_wire::Claim& sent, const backend::response& response);
  void take_error(const backend::response& response);
  /// Asks the queue, without a write, whether to claim.
  void ask_queue();
  void follow_wakes(const queue_wire::Grant& grant);
  void set_alarm(caf::disposable& alarm, duration delay, std::function<void()> action);

  caf::event_based_actor& owner_;
  task_link& link_;
  const event_reader_setup& consumer_;
  std::string queue_;
  owner_hooks hooks_;
  std::string id_;
  std::uint64_t number_ = 1;  ///< of the open or next claim
  std::set<std::uint64_t> running_;
  std::vector<std::uint64_t> finished_;
  std::size_t known_slots_ = 0;  ///< that were still free after the last claim
  bool is_due_ = true;
  bool is_busy_ = false;  ///< a claim is open, or waits to be repeated
  bool has_sent_ = false;
  bool lacks_queues_ = false;  ///< then it is busy, and only asks
  bool has_left_ = false;
  caf::actor_clock::time_point warn_from_;
  caf::actor stream_;
  caf::disposable claim_alarm_;
  caf::disposable ask_alarm_;
};

}  // namespace quorate::detail
