// SPDX-License-Identifier: BSD-3-Clause
// Decides what the instances of one partition of virtual actors do during one term.
#pragma once

#include "runtime/framework/pools/instance_set.hpp"
#include "runtime/framework/pools/key_budget.hpp"

#include <deque>
#include <memory>
#include <set>
#include <unordered_map>
#include <unordered_set>

namespace quorate {

/// Starts an instance for a key when a call arrives, and queues each key's calls.
/// Invariants: a key's next instance starts only after the last one has exited or been killed, and has a higher token. A key with
/// calls, or with an instance that is not ending, has a seat.
class key_group final : public instance_set, private key_budget::holder {
public:
  /// `pool` outlives the group. Once the group is destroyed, `budget` may be used only if it has ended.
  key_group(const known_pool& pool, std::shared_ptr<key_budget> budget, time_point valid_until)
      : pool_(pool), budget_(std::move(budget)), valid_until_(valid_until) {}

  void add(const arrival& call, time_point now) override;
  void cancel(std::uint64_t call) override;
  void started(instance_id instance, time_point now) override;
  void probed(const probe& /*sent*/, time_point /*now*/) override {}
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
  enum class phase : std::uint8_t { unused, absent, starting, running, exiting };
  struct entry {
    std::string key;
    phase state = phase::unused;
    bool has_had_call = false;  ///< of its current instance
    std::uint32_t open = 0;     ///< the first ones of `calls` have been delivered
    std::uint64_t serial = 0;
    std::uint64_t token_offset = 0;
    std::vector<std::uint64_t> calls = {};
    std::optional<key_budget::seat> seat = {};
    time_point alarm = time_point::max();  ///< when it has taken too long to start or to exit
    duration handler_time{};               ///< a recent average
  };
  struct known_call {
    std::uint32_t index = 0;
    bool is_open = false;
    time_point since{};  ///< its arrival, or its delivery
    time_point deadline{};
  };

  void retire(std::uint32_t index, time_point now) override;

  [[nodiscard]] std::uint32_t find_or_add(std::string_view key);
  [[nodiscard]] entry* current(instance_id instance);
  /// Also true for an instance that has ended before it could get the call that has started it.
  [[nodiscard]] static bool is_starting(const entry& one) {
    return one.state == phase::starting ||
           (one.state == phase::running && !one.has_had_call && !one.calls.empty());
  }
  void set_phase(std::uint32_t index, phase next, time_point alarm = time_point::max());
  void release_seat(entry& one);
  /// Does what is due for a key whose calls or instance have changed.
  void review(std::uint32_t index, time_point now);
  void start_instance(std::uint32_t index, time_point now);
  void deliver(std::uint32_t index, time_point now);
  /// The instance is gone. Fails its open calls, and the queued ones if it could not start.
  void vacate(std::uint32_t index, const std::string& why);
  void kill(std::uint32_t index, const std::string& why);
  void count_failure(const std::string& why);
  void raise_token();
  /// Forgets a call that has its result.
  void remove_call(std::uint64_t call);
  void refuse_queued();
  /// Kills all instances if the lease or the drain is over.
  void check_end(time_point now);
  void check_call_times(time_point now);

  const known_pool& pool_;
  std::shared_ptr<key_budget> budget_;
  time_point valid_until_;
  time_point drained_by_ = time_point::max();

  std::deque<entry> entries_;  ///< a deque, because `by_key_` points into them
  std::vector<std::uint32_t> unused_;
  std::unordered_map<std::string_view, std::uint32_t> by_key_;
  std::vector<std::uint32_t> changed_;  ///< since the last `take`; may have duplicates
  std::set<std::pair<time_point, std::uint32_t>> alarms_;
  std::set<instance_id> killed_;  ///< and not exited yet
  std::uint32_t present_ = 0;     ///< entries that have an instance
  std::uint64_t starts_ = 0;

  /// Keys share a token, so that few are used. It is raised before a key would get the same one twice.
  std::uint64_t token_offset_ = 0;
  std::unordered_set<std::uint64_t> ended_with_token_;  ///< hashes of keys

  std::map<std::uint64_t, known_call> calls_;
  time_point check_at_ =
      time_point::max();  ///< no later than any queued call's deadline, or open call's timeout
  instance_counts counts_;
  effects effects_;
};

}  // namespace quorate
