// SPDX-License-Identifier: BSD-3-Clause
// The plug-in contract of a protocol; docs/internals/protocols.md has it in prose.
#pragma once

#include "actors/link_account.hpp"
#include "actors/origin.hpp"
#include "actors/role.hpp"
#include "actors/role_limits.hpp"
#include "protocols/messages.hpp"

#include <limits>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace quorate {

/// What a protocol's roles are started with, after a restart too.
struct protocol_context {
  group_id group;
  epoch_id epoch;
  std::vector<member> members;  ///< in the epoch's order
  node_id self;
  boot_id boot;
  cursor start;  ///< everything up to here has been executed; 0 at the beginning of an epoch
  std::map<std::string, std::string> options;  ///< by name, as in the cluster spec
  role_limits limits{};                        ///< of the roles' memory; simulations only
  /// What all members understand; see level_newest. Members of earlier versions take part until it is raised.
  std::uint32_t level = std::numeric_limits<std::uint32_t>::max();
  /// The round trips to other nodes, and which of this node's long messages are on their way.
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();

  /// A proposer numbers its batches from here on, so that no ID repeats in a later epoch (docs/internals/protocols.md#batch-ids).
  [[nodiscard]] std::uint64_t batches_before() const { return epoch.value << 40; }
  [[nodiscard]] std::vector<node_id> ids() const {
    std::vector<node_id> out;
    for (const auto& m : members)
      out.push_back(m.id);
    return out;
  }
};

/// A protocol gives a group total-order broadcast among the fixed members of one epoch. Its roles take
/// and send the messages of protocols/messages.hpp:
///
///   proposer: propose -> (ordered sooner or later, in one place), withdraw_proposal -> proposal_withdrawn; a command may be
///             ordered again where a fast-forward, a forgotten past, or another member to whom it was handed
///             leaves open whether it was: sessions remove the repeat
///   learner:  emits delivered (same order everywhere, no gaps, no no-ops) and fell_behind;
///             takes barrier -> reached, fast_forward; one barrier is open at a time: a newer one takes the
///             place of one that is not reached yet, the same one again changes nothing, and the one of token
///             0 cancels all open barriers; see `barriers_max` for several at a time
///   acceptor: takes forget; its floor is saved before anything is erased
///
/// and whatever they exchange with one another. All of it survives the crash of any or all members at any
/// moment.
struct protocol {
  std::string name;
  bool leaderless = true;  ///< a crashed or frozen proposer holds nobody up for longer than some 50 ms
  /// Nothing, or which option is wrong and why.
  status (*check_options)(const std::map<std::string, std::string>& options);
  /// Fresh role objects, which serve proposer, acceptor and learner, each of these once; one object may serve several
  /// (`also` in actors/role.hpp). The caller recovers and starts them.
  std::vector<std::unique_ptr<any_role>> (*make_roles)(const protocol_context& context);
  /// Makes CAF know its wire messages; before the actor system starts. Null: the program does that itself.
  void (*register_messages)() = nullptr;
  /// What its roles send to those of other members: whoever goes over all messages (registration, fuzzing, the table of
  /// messages) goes over these.
  std::span<const message_type* const> wire_messages = {};
  /// How many barriers its learner keeps open at once; at most `open_barriers::overlapping_max` are used.
  /// Above 1, the learner must honour `barrier::keep_from`, as `open_barriers` does.
  std::size_t barriers_max = 1;
  /// Other members may learn of a commit a few milliseconds late, unless its learner gets `announce_commits`.
  bool announces_lazily = false;
};

}  // namespace quorate
