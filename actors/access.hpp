// SPDX-License-Identifier: BSD-3-Clause
// Who asks for something, and what they need to be allowed for it.
#pragma once

#include "actors/service.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

/// What the name of a principal begins with: "user/alice", "node/n1".
inline constexpr std::string_view user_prefix = "user/";
inline constexpr std::string_view node_prefix = "node/";
/// The instances of a pool are "pool/NAME", or "pool/NAME/USER" if they have only that user's rights.
inline constexpr std::string_view pool_prefix = "pool/";
/// The `generation` in a shard's command that was admitted while access control was off.
inline constexpr std::uint64_t unchecked_generation = UINT64_MAX;
/// The `generation` in a shard's command or query whose sender was an administrator when it was admitted.
inline constexpr std::uint64_t admin_generation = UINT64_MAX - 1;

/// A user whose name an earlier, removed user has had gets generations with this bit. Below it are the number of that removal, and
/// then `generation_counter_bits` bits that count the user's own changes.
inline constexpr std::uint64_t reused_name_bit = std::uint64_t{1} << 63;
inline constexpr unsigned generation_counter_bits = 24;

/// Who has asked, as the node that took the request in knows it. It travels with a command into the log, where it is judged
/// again when the command is executed (runtime/access/rules.hpp).
struct principal {
  std::string name;              ///< "user/alice" or "node/n1"; empty: nobody has said
  std::uint64_t generation = 0;  ///< of the user, when he was recognized
  std::uint64_t token = 0;       ///< the number of the token that has spoken for him; 0: something else did
  bool direct = false;           ///< in a session of his own, and not in that of a node's client edge
  friend bool operator==(const principal&, const principal&) = default;
};

/// The same inside a batch: its name points into the batch's bytes.
struct principal_view {
  std::string_view name = {};
  std::uint64_t generation = 0;
  std::uint64_t token = 0;
  bool direct = false;
  bool is_admin = false;    ///< he may do everything; known where the command is executed
  bool is_checked = false;  ///< access control was on; known there too

  principal_view() = default;
  principal_view(
      const principal& p)  // NOLINT(google-explicit-constructor): like std::string_view of a string
      : name(p.name), generation(p.generation), token(p.token), direct(p.direct) {}
};

/// Tells apart the users who have had one name. It is empty for the first, and otherwise begins with a tab, which no name has.
[[nodiscard]] inline std::string incarnation_of(const principal_view& who) {
  if (who.generation < reused_name_bit || who.generation >= admin_generation)
    return {};
  return '\t' + std::to_string((who.generation - reused_name_bit) >> generation_counter_bits);
}

/// Whether an instance of this pool has asked.
[[nodiscard]] inline bool is_instance_of(const principal_view& who, std::string_view pool) {
  const auto own = std::string{pool_prefix}.append(pool);
  return who.name == own || who.name.starts_with(own + '/');
}

/// The name under which leases, sessions and idempotency keys are stored, so that a later user of the same name inherits none.
[[nodiscard]] inline std::string owner_name(const principal_view& who) {
  return std::string{who.name} + incarnation_of(who);
}

template <class Inspector>
bool inspect(Inspector& f, principal& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("generation", x.generation),
                            f.field("token", x.token), f.field("direct", x.direct));
}

/// The types that a request sends to an actor. A grant that names one can cover only its own need, which is the request's first
/// or second. The other needs are those of a wait, for example.
struct sent_messages {
  std::string_view message = {};
  std::string_view start = {};  ///< the input that comes with a signal
};

/// What somebody may do.
enum class access_verb : std::uint8_t {
  read,     ///< keys of a state machine
  write,    ///< the same
  observe,  ///< how the cluster is: /cluster, figures
  admin,    ///< members, protocol, policies, users
  backup,   ///< snapshots and backups of all data (feature level 6)
};
inline constexpr std::size_t access_verbs = 5;

/// What a command, a query or a stream has to be allowed: a verb on the keys [from, to) of a service. An empty `to` is the end
/// of all keys.
struct access_need {
  access_verb what = access_verb::write;
  service_id service = 0;
  std::string from = {};
  std::string to = {};
  std::string keyspace = {};  ///< set by the node, not by the machine; empty: group 0
  bool wants_writable_ranges =
      false;  ///< the shard checks further keys; see runtime/shards/writable_ranges.hpp

  /// This key alone.
  [[nodiscard]] static access_need key(access_verb what, std::string_view key) {
    return {what, 0, std::string{key}, std::string{key} + '\0'};
  }
  friend bool operator==(const access_need&, const access_need&) = default;
};

}  // namespace quorate
