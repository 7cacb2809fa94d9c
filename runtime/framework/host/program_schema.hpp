// SPDX-License-Identifier: BSD-3-Clause
// Describes a program's types, and compares them with those that a group has recorded.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/schema/schema.pb.h"

namespace quorate {

namespace limits {

inline constexpr std::size_t schema_part_bytes_max = std::size_t{1} << 20;  ///< of one actor's types

}  // namespace limits

/// The schema of a program's actors. It runs their `key` functions on made-up messages.
class program_schema {
public:
  /// `actors` must outlive it.
  explicit program_schema(std::span<const replicated_actor> actors);

  /// One part for each actor, in their order, and then the one for types without an actor.
  [[nodiscard]] const schema_wire::Schema& parts() const { return schema_; }
  /// Changes with what `record_in_shard` records. Never 0. It is short, because every call reads it.
  [[nodiscard]] std::uint64_t hash_for(std::size_t actor) const {
    return (shard_hashes_[actor] ^ shard_hashes_.back()) % 999'999'999 + 1;
  }

  /// Fails with bad_config, and names the actor, the field and the remedy, if the program would misread data of `recorded`.
  [[nodiscard]] status check(const schema_wire::Schema& recorded) const;
  /// The same for a removed actor, command or key, and for another keyspace. A cluster checks these against its enabled
  /// features and its data instead.
  [[nodiscard]] status check_successor(const schema_wire::Schema& recorded) const;
  /// Returns the parts that `rows` has not recorded, as many as fit into one command.
  [[nodiscard]] schema_wire::Schema unrecorded_parts(const store_view& rows) const;

  /// Records the types of one actor in a shard, so that its backups have them. Group 0 decides, so it replaces a
  /// record that conflicts.
  void record_in_shard(std::size_t actor, machine_state& rows) const;

private:
  std::span<const replicated_actor> actors_;
  schema_wire::Schema schema_;
  std::vector<std::uint64_t> hashes_;        ///< of the parts
  std::vector<std::uint64_t> shard_hashes_;  ///< of the parts as a shard records them
};

/// `rows` is the state of the actors' service.
[[nodiscard]] schema_wire::Schema read_schema(const store_view& rows);

/// Adds the parts of a program to the record, unless one conflicts with it. Returns whether it did. The result does not
/// depend on this node's program. \pre `offered` is well-formed
bool record_schema(machine_state& rows, const schema_wire::Schema& offered);

/// Replaces the record's parts that conflict with `given`, and returns their number. \pre `given` is well-formed
std::size_t replace_schema(machine_state& rows, const schema_wire::Schema& given);

/// Records that the actor's data is in this keyspace now.
void record_keyspace(machine_state& rows, const std::string& actor, const std::string& keyspace);

}  // namespace quorate
