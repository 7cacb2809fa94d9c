// SPDX-License-Identifier: BSD-3-Clause
// Tells the state machine that time has passed.
#pragma once

#include "actors/link_account.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/state_machine.hpp"
#include "runtime/messages/clock_messages.hpp"
#include "runtime/replica/clock_pace.hpp"

#include <map>
#include <memory>

namespace quorate {

/// A state machine knows no time but what stands in the log. Where something of it ends by itself, this role has its clock moved:
/// as far as clock_pace allows. One node does so, the one that did it last; when it
/// does not, another one follows.
/// In a shard, it lets a clock rest whose deadlines are distant and have not changed for a while; see resting_clocks.
/// Invariants: no deadline is reached early, whichever node is frozen, restarted or cut off, since each move names the value
/// that it begins at; where nobody waits for the time, nothing is ordered.
/// Source: docs/internals/storage.md.
class timekeeper {
public:
  using out = outbox<watch_clock, node_command>;
  using handles = messages<clock_moved>;
  static constexpr role_kind kind = role_kind::timekeeper;

  timekeeper(node_id self, boot_id boot, std::shared_ptr<const state_machine> machine,
             std::shared_ptr<const link_account> account = std::make_shared<instant_links>(),
             bool may_rest = false)
      : self_(self), boot_(boot), machine_(std::move(machine)), account_(std::move(account)),
        may_rest_(may_rest) {}

  void start(out& o);
  void on(node_id from, const clock_moved& msg, out& o);
  void on(timer_tag tag, out& o);

private:
  /// A clock as this node has last seen it.
  struct seen {
    machine_clock clock;
    time_point since{};                 ///< it has stood there, at the least
    time_point proposed{};              ///< this node's last command for it
    std::optional<time_point> pending;  ///< this node's first attempt to move it from its current value
    clock_pace pace;
    time_point unchanged_since{};  ///< it has been running with this version
    bool deadline_read = false;    ///< since then
    std::optional<std::uint64_t> deadline;
  };

  void look(std::optional<log_index> beyond, out& o);
  /// How many nodes are to move this clock before this one does; nothing where this node is no member.
  [[nodiscard]] std::optional<std::uint32_t> turn(node_id keeper) const;
  /// Records where a clock stands now.
  void observe(const machine_clock& clock, const store_view& state, time_point now);
  [[nodiscard]] bool step_pending() const;
  void read_members(const store_view& state);
  /// Moves the clock if it is time to. \returns when to look again
  time_point serve(seen& s, const store_view& state, out& o);
  /// The deadline until which the clock may rest; nothing if it must keep running.
  [[nodiscard]] std::optional<std::uint64_t> rest_until(seen& s, const store_view& state,
                                                        time_point now) const;
  [[nodiscard]] std::string step_command(seen& s, std::uint64_t ms, const store_view& state,
                                         time_point now) const;

  node_id self_;
  boot_id boot_;
  std::shared_ptr<const state_machine> machine_;
  std::shared_ptr<const link_account> account_;
  bool may_rest_;
  std::map<service_id, seen> clocks_;
  std::string record_;            ///< of the epoch, as the state has it
  std::vector<node_id> members_;  ///< in order
  std::uint32_t level_ = 0;       ///< the epoch's feature level
  bool has_ended_ = false;        ///< the shard executes no more commands
  bool is_first_alive_ = false;
  std::uint64_t commands_ = 0;
  log_index at_;
  bool asked_ = false;
  time_point asked_at_{};
};

}  // namespace quorate
