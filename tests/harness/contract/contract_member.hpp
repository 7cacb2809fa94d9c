// SPDX-License-Identifier: BSD-3-Clause
// A protocol's roles on one member, with a journal, a clock and a model of the replica.
#pragma once

#include "actors/memory/memory_journal.hpp"
#include "protocols/contract.hpp"
#include "tests/harness/contract/contract_replica.hpp"
#include "tests/harness/core/event_queue.hpp"
#include "tests/harness/core/transcript.hpp"
#include "tests/harness/sim/sim_role.hpp"

namespace quorate::testing {

/// The default has no faults.
struct contract_conditions {
  duration network_max = std::chrono::microseconds{300};
  duration sync_max = std::chrono::microseconds{300};
  duration local_max = std::chrono::microseconds{20};
  duration late_max{};
  // In percent:
  double late = 0;  ///< of the messages, which take up to `late_max`
  double loss = 0;
  double duplication = 0;
  double reboots = 0;       ///< of the messages after a write, right after which the sender loses power
  double idle_reboots = 0;  ///< the same for the other messages, which may lack a write by mistake
  std::optional<node_id> only_rebooting = std::nullopt;
};

/// What the members of one run share.
struct contract_world {
  const protocol& ordering;
  bool serializes;
  prng random;
  transcript steps;
  verdict result = {};
  event_queue events = {};
  contract_conditions conditions = {};
  bytes_by_batch batches = {};

  [[nodiscard]] duration up_to(duration most) {
    return duration{random.below(static_cast<std::uint64_t>(most.count()) + 1)};
  }
  template <class T>
  [[nodiscard]] T one_of(std::initializer_list<T> choices) {
    return std::data(choices)[random.below(choices.size())];
  }
  /// Runs the events of `span`. Ends early on a failure, or when `is_done` holds.
  void run_for(duration span, const std::function<bool()>& is_done);
};

class contract_member final : private role_home {
public:
  using network = std::function<void(const origin& from, node_id to, const box& message)>;

  contract_member(contract_world& world, contract_log& log, protocol_context context, network transmit)
      : world_(world), log_(log), context_(std::move(context)), transmit_(std::move(transmit)) {}

  /// Does nothing if the member is up.
  void start();
  /// Loses some or all of the unsynced writes, and of the batches that the replica has not flushed.
  void crash();
  /// Stops the clock and the timers, as in a sleeping shard.
  void stop_clock(duration lasts);
  /// Timers that become due wait for `release_timers`, also in later boots. The clock keeps running.
  void hold_timers() { holds_timers_ = true; }
  void release_timers();
  void receive(const origin& from, const box& message);
  /// \pre is_up()
  void flush_replica() { flushed_ = replica_->position(); }

  [[nodiscard]] node_id id() const { return context_.self; }
  [[nodiscard]] bool is_up() const { return replica_ != nullptr; }
  /// \pre is_up()
  [[nodiscard]] contract_replica& replica() { return *replica_; }
  [[nodiscard]] std::size_t flushed() const { return flushed_; }
  [[nodiscard]] std::uint64_t writes() const { return writes_; }
  [[nodiscard]] const journal& disk() const { return disk_; }

private:
  struct running_role {
    const any_role* role;
    std::shared_ptr<sim_role> driver;
  };

  void write(sim_role& by, std::vector<journal_op> ops, bool sync, std::uint64_t ticket) override;
  void send(sim_role& by, send_effect&& effect) override;
  void set_timer(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) override;
  void read(sim_role& by, read_effect&& effect) override;
  void note(sim_role& by, note_effect&& effect) override;
  void mark(sim_role&, const mark_effect&) override {}
  void trace(sim_role& by, const std::string& what) override;
  [[nodiscard]] bool tracing() const override { return world_.steps.tracing(); }
  [[nodiscard]] std::uint64_t verify_every() const override { return 32; }
  [[nodiscard]] std::uint64_t durable_writes() const override { return writes_ - unsynced_.size(); }
  [[nodiscard]] std::uint64_t all_writes() const override { return writes_; }
  void broken(std::string_view check, const std::string& why) override { world_.result.fail(check, why); }
  [[nodiscard]] time_point clock() const override;

  /// Runs `action` unless the member crashes first.
  template <class Action>
  void later(duration wait, Action action);
  void send_locally(const origin& from, const box& message);
  void sync_up_to(std::uint64_t writes);
  [[nodiscard]] origin origin_of(role_kind role) const;

  contract_world& world_;
  contract_log& log_;
  protocol_context context_;
  network transmit_;
  memory_journal disk_;
  std::uint64_t writes_ = 0;
  std::deque<std::vector<std::uint64_t>> unsynced_;  ///< the commands in each write
  bool has_just_written_ = false;
  std::size_t flushed_ = 0;
  duration clock_offset_{};
  time_point clock_stands_until_{};
  bool holds_timers_ = false;
  std::vector<std::function<void()>> held_timers_;
  prng role_random_;
  std::map<role_kind, running_role> roles_;
  std::map<std::pair<role_kind, role_kind>, time_point> last_arrival_;
  std::unique_ptr<contract_replica> replica_;
};

}  // namespace quorate::testing
