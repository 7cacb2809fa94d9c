// SPDX-License-Identifier: BSD-3-Clause
// Roles that are always there, and what a need is called.
#pragma once

#include "actors/access.hpp"
#include "runtime/access/access.pb.h"

#include <array>
#include <string>
#include <string_view>

namespace quorate {

/// The user who is always there, and the role that may do everything.
inline constexpr std::string_view first_admin = "admin";

/// The built-in role with the verb `backup`. Clusters may have a custom role of this name, which takes its place,
/// so `find_built_in` does not return it.
/// Invariant: no user goes from one to the other. Deleting the custom role takes it from its users, and it cannot
/// be created while a user has the built-in one.
inline constexpr std::string_view backup_role = "backup";

struct built_in_role {
  std::string_view name;
  std::array<bool, access_verbs> verbs;  ///< by access_verb
};

/// Null where there is none of this name.
[[nodiscard]] const built_in_role* find_built_in(std::string_view name);

[[nodiscard]] bool has_verb(const access::Grant& grant, access_verb verb);

/// Whether `held` permits `wanted`: `admin` includes `backup`, and `backup` includes `observe`.
[[nodiscard]] bool verb_permits(access_verb held, access_verb wanted);

/// Whether the grant is for the data of this keyspace; an empty name stands for group 0.
[[nodiscard]] bool is_for_keyspace(const access::Grant& grant, std::string_view keyspace);

/// An empty range asks whether there is any key of the service that he may have so.
[[nodiscard]] bool is_for_any(const access_need& need);

/// "write the key \"a\"": for a sentence about who may, or may not.
[[nodiscard]] std::string described(const access_need& need);

}  // namespace quorate
