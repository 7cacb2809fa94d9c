// SPDX-License-Identifier: BSD-3-Clause
// The member IDs, peer URLs and invitations that the etcd API keeps in the epoch record.
#pragma once

#include "runtime/members/epoch_record.hpp"

namespace quorate {

// A node's member ID is its disk ID, unless it has joined by an invitation: then it is the invitation's ID.
// Invariant: an invitation admits one disk. A node that has lost its votes can never return under the same disk ID.
// Invariant: no change of listings changes who votes.

inline constexpr std::uint32_t listings_level = 6;
inline constexpr int invitations_max = 16;

/// Null if the node has neither been invited nor had its URLs updated.
[[nodiscard]] const wire::Listing* listing_of(const wire::Epoch& record, disk_id disk);
/// Null unless `id` is an invitation that no node has accepted.
[[nodiscard]] const wire::Listing* find_invitation(const wire::Epoch& record, std::uint64_t id);
[[nodiscard]] std::uint64_t member_id_of(const wire::Epoch& record, disk_id disk);
/// The member or observer with this member ID, or null.
[[nodiscard]] const wire::Member* find_member_id(const wire::Epoch& record, std::uint64_t id);

/// Erases the listings of nodes that have left the record.
void drop_departed_listings(wire::Epoch& record);

[[nodiscard]] bool is_listing_change(const wire::Change& change);
/// The part of `execute_change` for such a change, which may be repeated. `admit` adds an observer.
[[nodiscard]] change_result change_listings(const wire::Epoch& now, const wire::Change& change,
                                            change_result (*admit)(const wire::Epoch&,
                                                                   const wire::Observer&));

}  // namespace quorate
