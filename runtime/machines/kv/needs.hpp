// SPDX-License-Identifier: BSD-3-Clause
// What one has to be allowed for a command or a query of the key-value store.
#pragma once

#include "actors/access.hpp"
#include "actors/admission_hooks.hpp"
#include "actors/command.hpp"
#include "actors/store.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <optional>
#include <span>
#include <vector>

namespace quorate::kvs {

[[nodiscard]] std::vector<access_need> needs_of(const msg::Command& command);
[[nodiscard]] std::vector<access_need> needs_of(const msg::Query& query);

/// A renewal checks the first so many keys of a lease, and its last key, so that its cost has a bound.
inline constexpr std::size_t renewal_keys_checked_max = 1'024;

/// Renewing or revoking a lease needs write permission for its keys. See state_machine::needs_in_state.
[[nodiscard]] std::vector<access_need> lease_needs_of(const command_view& command, const store_view& rows);

/// From this feature level on, the next two functions replace `needs_of` and `lease_needs_of`.
inline constexpr std::uint32_t lease_access_level = 6;

/// Granting a lease needs no permission. Nothing for other commands, whose needs are unchanged.
[[nodiscard]] std::optional<std::vector<access_need>> revised_needs_of(const command_view& command);

/// Renewing or revoking one's own lease needs write permission for its keys only. Attaching a key to a lease without an
/// owner needs what renewing it needs, because its holder must be able to write all its keys.
[[nodiscard]] std::vector<access_need> revised_lease_needs_of(const command_view& command,
                                                              const store_view& rows, std::uint32_t level);

/// A lease's owner may read it with the permissions that revoke it, and observers may read the store's
/// status. See partial_access::alternative_needs_to_ask.
[[nodiscard]] std::optional<std::vector<access_need>>
alternative_needs_of(std::string_view request, const principal_view& who, const store_view& rows);

/// What a user learns of a lease whose query `needs_of` and `alternative_needs_of` do not allow.
enum class lease_sight : std::uint8_t {
  missing,  ///< it does not exist or is another user's, which must look the same
  denied,
  visible,  ///< it has no owner, and the user may read its keys
};
[[nodiscard]] lease_sight sight_of(const msg::LeaseQuery& asked, const principal_view& who,
                                   const admission_hooks::permission_test& may, const store_view& rows);

/// The IDs of the user's leases, and of those without an owner whose first and last key the user may read. Nothing if the
/// store has too many leases to search.
[[nodiscard]] std::optional<machine_answer> list_visible_leases(const principal_view& who,
                                                                const admission_hooks::permission_test& may,
                                                                const store_view& rows);

/// The leases that a command grants, renews or revokes, and the first keys that a revocation deletes.
[[nodiscard]] audit_subject lease_subject_of(const command_view& command, const store_view& rows);

/// Reduces each change outside `readable` to its position, by which clients detect gaps. See
/// partial_access::event_redactor.
[[nodiscard]] std::string redact_changes(std::string_view row, std::span<const access_need> readable);

}  // namespace quorate::kvs
