// SPDX-License-Identifier: BSD-3-Clause
// How claims bring back the splits of a lost history (see map_claims.hpp and map_split.hpp).
//
// A claim that shows more shards doubles the keyspace again. Each lost shard becomes a lost parent of two placeholders.
//
//   an unsealed parent   orders a plan like any lost shard, serves, prepares again, and is sealed
//   a sealed parent      stays lost, and gives its children a plan on its members, which may still have to clone them
//   a child              orders a plan like any lost shard, which proves that its parent is sealed
//
// A parent gets the group IDs of the lost history's children only from a claim that names both it and them. Contiguity would
// reveal the IDs sooner, but a restore in either history may have replaced the parent. Its clones would then share their IDs
// with the clones of another store.
#pragma once

#include "runtime/shards/map_editor.hpp"

namespace quorate {

/// One change that a claim causes. A claim causes steps until the map shows all that it knows.
struct claim_step {
  enum class action : std::uint8_t {
    wait,             ///< nothing can be done now
    plan,             ///< gives the group a lost row with a new plan
    lose,             ///< the group is sealed, but the map lets it serve
    double_keyspace,  ///< the lost history had more shards
    link,             ///< `parent` has the children from `first_child` on
    seal,             ///< the group is a sealed parent
    set_aside,        ///< the group is an ancestor that no shard needs
  };
  action what = action::wait;
  std::string keyspace = {};
  std::uint64_t id = 0;  ///< for `plan`: the keyspace's identity
  bool creates = false;  ///< for `plan`: the keyspace is created, instead of any that has the name now
  group_id parent = {};
  std::uint32_t first_child = 0;
};

/// Whether the claim is of a parent or of a child.
[[nodiscard]] bool shows_split(const shards::Claim& claim);

/// Whether the IDs and counts that the claim gives for a split are possible.
[[nodiscard]] bool has_valid_relatives(const shards::Claim& claim);

/// The step for a group that has this row. Nothing if a split gives no reason to treat it differently from any other.
[[nodiscard]] std::optional<claim_step> step_for_known_group(const shard_map& map, const shards::Shard& row,
                                                             const shards::Claim& claim);

/// The step that brings an unknown group into the keyspace. Nothing if it would displace a group that serves or is newer.
[[nodiscard]] std::optional<claim_step>
step_into_keyspace(const shard_map& map, const keyspace_entry& keyspace, const shards::Claim& claim);

/// Stores the row of a group that the map did not know, as a shard or as a parent. \pre `step_into_keyspace` allows it
void put_claimed_row(map_editor& editor, shards::Shard row, const shards::Claim& claim);

/// Makes the groups from `first_child` on the children of a lost parent, as placeholders unless they have their rows already.
/// If `first_child` is 0, the children get new IDs.
void link_children(map_editor& editor, shards::Shard parent, std::uint32_t first_child);

/// Records the seal of a lost parent with these members, and gives a plan to each child that has none.
void take_seal(map_editor& editor, const shards::Claim& claim, std::span<const wire::Member> members);

}  // namespace quorate
