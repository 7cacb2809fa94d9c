// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/roles.hpp"

#include "actors/wording.hpp"
#include "runtime/access/keyspace_needs.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::array built_in{
    built_in_role{first_admin, {true, true, true, true, true}},
    built_in_role{"reader", {true, false, false, false, false}},
    built_in_role{"writer", {true, true, false, false, false}},
    built_in_role{"observer", {false, false, true, false, false}},
};

std::string described_keys(const access_need& need) {
  if (is_for_any(need))
    return "any key";
  if (need.to.size() == need.from.size() + 1 && need.to.starts_with(need.from) && need.to.back() == '\0')
    return "the key " + quoted(need.from);
  if (need.from.empty() && need.to.empty())
    return "all keys";
  return "the keys from " + quoted(need.from) + (need.to.empty() ? " on" : " to " + quoted(need.to));
}

}  // namespace

const built_in_role* find_built_in(std::string_view name) {
  const auto found = std::ranges::find(built_in, name, &built_in_role::name);
  return found == built_in.end() ? nullptr : &*found;
}

bool has_verb(const access::Grant& grant, access_verb verb) {
  return std::ranges::find(grant.verbs(), static_cast<std::uint32_t>(verb)) != grant.verbs().end();
}

bool verb_permits(access_verb held, access_verb wanted) {
  return held == wanted || (held == access_verb::admin && wanted == access_verb::backup) ||
         (held == access_verb::backup && wanted == access_verb::observe);
}

bool is_for_keyspace(const access::Grant& grant, std::string_view keyspace) {
  return grant.keyspace() == keyspace || (!keyspace.empty() && grant.keyspace() == any_keyspace);
}

bool is_for_any(const access_need& need) {
  return !need.to.empty() && need.to <= need.from;
}

std::string described(const access_need& need) {
  switch (need.what) {
  case access_verb::observe:
    return "look at the cluster";
  case access_verb::admin:
    return "administer the cluster";
  case access_verb::backup:
    return "take backups";
  case access_verb::read:
  case access_verb::write:
    break;
  }
  auto out = (need.what == access_verb::read ? "read " : "write ") + described_keys(need);
  if (!need.keyspace.empty())
    out += need.keyspace == any_keyspace ? " in all keyspaces" : " in the keyspace " + quoted(need.keyspace);
  return out;
}

}  // namespace quorate
