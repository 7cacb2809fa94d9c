// SPDX-License-Identifier: BSD-3-Clause
// Decides what a pool's instances on one node do during one term.
#pragma once

#include "runtime/framework/pools/instance_set.hpp"
#include "runtime/framework/pools/node_pace.hpp"

#include <deque>
#include <map>
#include <set>
#include <vector>

namespace quorate {

/// Queues calls, spreads them over the instances, and replaces instances that fail.
///
/// A call in an instance's mailbox cannot go elsewhere, or end, before the instance gets to it. So the mailbox gets only as many
/// calls as the instance usually reads in `node_pace::horizon`, and a response or a probe shows how far it has read.
class instance_group final : public instance_set {
public:
  /// `pool` outlives the group.
  instance_group(const known_pool& pool, time_point valid_until, time_point now);

  void add(const arrival& call, time_point now) override;
  void cancel(std::uint64_t call) override;
  void started(instance_id instance, time_point now) override;
  void probed(const probe& sent, time_point now) override;
  void finished(std::uint64_t call, errc code, payload body, time_point now) override;
  void exited(instance_id instance, const std::string& why, const std::string& detail,
              time_point now) override;
  void set_valid_until(time_point valid_until) override { valid_until_ = valid_until; }
  void stop(time_point now) override;

  [[nodiscard]] effects take(time_point now) override;
  [[nodiscard]] time_point due() const override;
  [[nodiscard]] const instance_counts& counts() const override { return counts_; }

  void verify() const override;

private:
  enum class phase : std::uint8_t { absent, starting, running, exiting };
  struct slot {
    phase state = phase::absent;
    std::uint64_t serial = 0;
    std::uint32_t open = 0;
    std::uint32_t failures_in_a_row = 0;
    bool is_offered = false;  ///< it is in `offered_`
    /// When it starts, has taken too long to start, or has run long enough to count as sound.
    time_point alarm = time_point::max();
    std::uint64_t delivered = 0;  ///< counts the calls of all its instances
    std::uint64_t read = 0;       ///< of those, known to have left the mailbox
    time_point read_at{};
    bool is_probed = false;
    node_pace pace = {};
  };
  struct queued_call {
    std::uint64_t id = 0;
    time_point arrived{};
    time_point deadline{};
  };
  struct open_call {
    std::uint32_t index = 0;
    std::uint64_t position = 0;  ///< the slot's `delivered` with this call
    time_point since{};
  };

  [[nodiscard]] bool is_singleton() const { return pool_.is_singleton == true; }
  [[nodiscard]] slot* current(instance_id instance);
  void set_alarm(std::uint32_t index, time_point at);
  void set_phase(std::uint32_t index, phase next);
  void offer(std::uint32_t index);
  void ring(std::uint32_t index, time_point now);
  /// Fails the instance's open calls, and empties its slot.
  void vacate(std::uint32_t index, const std::string& why);
  void kill(std::uint32_t index, const std::string& why);
  void count_failure(std::uint32_t index, const std::string& why, time_point now);
  /// Ends a singleton's term, so that another node runs it.
  void give_up(time_point now);
  void ask_to_exit(std::uint32_t index);
  /// Kills all instances if the lease or the drain is over.
  void check_end(time_point now);
  void refuse_queued();
  void expire_queued(time_point now);
  void deliver(time_point now);
  void note_read(std::uint32_t index, std::uint64_t position, time_point now);
  /// A call that may still be in the mailbox counts from when the instance was last seen to read one.
  [[nodiscard]] time_point start_of(const open_call& call) const;
  void kill_overdue(time_point now);
  /// When the group counts as stalled, unless something happens.
  [[nodiscard]] time_point stalls_at() const;

  const known_pool& pool_;
  time_point valid_until_;
  time_point drained_by_ = time_point::max();
  std::vector<slot> slots_;
  std::deque<std::uint32_t> offered_;  ///< slots that may have room for a call
  std::set<std::pair<time_point, std::uint32_t>> alarms_;
  std::set<instance_id> killed_;  ///< and not exited yet
  std::uint32_t present_ = 0;     ///< slots that have an instance
  std::uint64_t starts_ = 0;
  std::deque<queued_call> queue_;
  time_point expire_at_ = time_point::max();   ///< no later than any queued call's deadline
  std::map<std::uint64_t, open_call> open_;    ///< the oldest first
  time_point overdue_at_ = time_point::max();  ///< no later than any open call's `handler_timeout`
  time_point last_deadline_{};                 ///< no earlier than any open call's
  time_point progressed_at_{};
  duration handler_time_{};  ///< a recent average
  bool is_giving_up_ = false;
  instance_counts counts_;
  effects effects_;
};

}  // namespace quorate
