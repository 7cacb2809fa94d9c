// SPDX-License-Identifier: BSD-3-Clause
// What a node does at its start, given its flags, its disk and what its peers say.
#pragma once

#include "actors/ids.hpp"
#include "runtime/members/fence_remedy.hpp"
#include "runtime/members/lineage.hpp"

#include <map>
#include <span>
#include <string>
#include <vector>

namespace quorate {

/// What the command line and the config file ask for.
struct start_flags {
  enum class restore_mode : std::uint8_t { none, now, if_all_empty };

  bool automatic = false;  ///< the node finds its cluster through the config file
  bool replace_empty = false;
  bool votes = true;
  bool is_first_voter = false;  ///< it has the lowest name among the configured voters
  restore_mode restore = restore_mode::none;
  std::string join = {};        ///< the value of --join
  std::string force_once = {};  ///< the value of --force-new-epoch-once
  bool forces_here = false;     ///< that value names this node, and the epoch of its directory
};

/// What the node knows about itself.
struct start_state {
  std::string name;
  disk_id disk;
  wire::Hello::Phase phase = wire::Hello::BLANK;
  wire::Lineage lineage = {};
  wire::Epoch record = {};  ///< the newest that it has
  fence_kind fence = fence_kind::none;
  bool has_peers = false;  ///< see wire::History
  /// The node has had a majority with the flag's present value, so the flag was left on and is no new request.
  bool join_is_spent = false;
  bool force_is_spent = false;
  bool serves = false;  ///< it runs already, and has a majority
  duration waited{};    ///< for this decision
};

/// One response to a survey of the configured nodes and those named by --join.
struct peer_report {
  enum class finding : std::uint8_t {
    silent,
    empty,
    stopped,  ///< it has data, but is starting, fenced or removed
    running,
  };

  std::string name;
  std::string address;
  bool is_join_target = false;
  finding what = finding::silent;
  std::string why = {};  ///< it is silent
  // Of a running node:
  wire::Lineage lineage = {};
  wire::Epoch record = {};
  std::map<std::string, disk_id> voters_up = {};  ///< those that work as far as it can see, including itself
  /// It is opening its data or replaying its log, which needs no other node. It is `silent` or `stopped` meanwhile. Releases up to 0.4.0 do not say so.
  bool is_loading = false;
  std::vector<std::string> invited = {};  ///< removed nodes that an administrator has just asked it to add
};

struct start_decision {
  enum class action : std::uint8_t {
    run,   ///< start the roles; an empty node bootstraps
    wait,  ///< survey again
    refuse,
    restore,
    join,           ///< ask `peers` to admit this disk
    adopt_history,  ///< give up group 0's state, and join the later history of `peers`
    set_aside,      ///< move the data out of the way, and start again as an empty node
    force,
    fence,
    lift_fence,
  };

  action what = action::run;
  std::string reason = {};              ///< for the log and /readyz; may be empty
  std::vector<std::string> peers = {};  ///< addresses; with `run`, of nodes that know this one
  bool is_final = false;                ///< with `run`: the running node need not go on asking
  std::uint64_t history = 0;            ///< with `adopt_history`: its key
  bool spends_flags = false;            ///< with `run`: its history has a majority once it starts
  std::string loading_peer = {};  ///< with `wait`: its name, if the node waits for a peer to load its data

  /// Whether a node that is running already has to start again to carry this out.
  [[nodiscard]] bool needs_restart() const {
    return what == action::join || what == action::adopt_history || what == action::set_aside ||
           what == action::lift_fence;
  }
};

/// A forced recovery gives silent nodes this long to appear, and so does a node that is to follow one.
inline constexpr duration force_patience = std::chrono::seconds{5};

/// Whether `one` is of a later epoch, or knows of a later admission within the same one.
[[nodiscard]] bool is_newer_record(const wire::Epoch& one, const wire::Epoch& other);

/// The line for a node that stays in its history although it was asked to adopt another.
[[nodiscard]] std::string cannot_return(const std::string& why);

/// Whether `decide_start` needs reports at all.
[[nodiscard]] bool needs_survey(const start_flags& flags, const start_state& self);

/// Invariants: no history is begun while a majority is seen to run or to load, and none automatically unless all peers are empty.
/// Only `adopt_history` gives up data, and only on a flag of this node.
[[nodiscard]] start_decision decide_start(const start_flags& flags, const start_state& self,
                                          std::span<const peer_report> peers);

}  // namespace quorate
