// SPDX-License-Identifier: BSD-3-Clause
// What makes the two recipes for locks exclude each other, outside keyspaces.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// Our clients hold the lock NAME by creating that key. Each of etcd's clients creates a *contender*, "NAME/<lease in hexadecimal>", and the
/// oldest holds it. So a lock key cannot be created beside a contender, and a new contender gets an older one that ends with the holder's lease.
namespace quorate::kvs::lock_keys {

inline constexpr std::uint32_t level = 10;
/// Tells a lock from an ordinary key with a lease.
inline constexpr std::string_view content_type = "text/plain;profile=lock";
/// The keys below "NAME/" that are searched for a contender. Changing it needs a new feature level.
inline constexpr std::size_t searched_max = 10'000;

[[nodiscard]] std::string contender(std::string_view name, std::uint64_t lease);
/// Returns the lock's name if a key with this lease is a contender.
[[nodiscard]] std::optional<std::string_view> name_in(std::string_view key, std::uint64_t lease);

}  // namespace quorate::kvs::lock_keys
