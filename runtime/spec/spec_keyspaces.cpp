// SPDX-License-Identifier: BSD-3-Clause
// Reads the keyspaces of a spec, and the keys of a node that decide which shards it holds.
#include "actors/limits.hpp"
#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/spec/spec_keys.hpp"
#include "runtime/spec/spec_reader.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t zone_bytes_max = 253;

bool is_zone(std::string_view zone) {
  return !zone.empty() && zone.size() <= zone_bytes_max && std::ranges::all_of(zone, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_';
  });
}

}  // namespace

status spec_reader::read_placement(const std::string& path, node_spec& node) const {
  if (const auto* value = value_at(path + ".shards"))
    node.shards = caf::get<bool>(*value);
  const auto* zone = value_at(path + ".zone");
  if (zone == nullptr)
    return {};
  node.zone = caf::get<std::string>(*zone);
  if (!is_zone(node.zone))
    return fail(path + ".zone", quoted(node.zone) + " is not a valid zone: use 1 to " +
                                    std::to_string(zone_bytes_max) + " letters, digits, dots, - and _");
  return {};
}

status spec_reader::read_keyspaces() {
  const auto* value = value_at("cluster.keyspaces");
  const auto count = value == nullptr ? 0 : caf::get<caf::config_value::list>(*value).size();
  if (count > limits::keyspaces_max)
    return fail("cluster.keyspaces", "there are " + std::to_string(count) + " keyspaces, but at most " +
                                         std::to_string(limits::keyspaces_max) + " are allowed");
  for (std::size_t i = 0; i < count; ++i)
    if (auto problem = read_keyspace("cluster.keyspaces[" + std::to_string(i) + "]"))
      return problem;
  return {};
}

status spec_reader::read_keyspace(const std::string& path) {
  if (const auto* value = value_at(path); !is_of(*value, value_kind::dictionary))
    return fail(path,
                R"(must be a dictionary such as { name = "users" }, not )" + std::string{described(*value)});
  keyspace_spec keyspace;
  if (auto problem = read_name(path + ".name", keyspace.name))
    return problem;
  const auto& earlier = spec_.keyspaces;
  if (const auto twin = std::ranges::find(earlier, keyspace.name, &keyspace_spec::name);
      twin != earlier.end())
    return fail(path + ".name", quoted(keyspace.name) + " is already the name of cluster.keyspaces[" +
                                    std::to_string(twin - earlier.begin()) + "]");
  std::uint64_t shards = keyspace.shards;
  std::uint64_t replicas = keyspace.replicas;
  const auto* count = value_at(path + ".shards");
  if (const auto* word = count != nullptr ? caf::get_if<std::string>(count) : nullptr) {
    keyspace.auto_shards = spelling::folded(*word) == "auto";
    if (!keyspace.auto_shards)
      return fail(path + ".shards", R"(must be a whole number or "auto", not )" + quoted(*word));
  } else if (auto problem = read_number(path + ".shards", 1, limits::shards_max, shards)) {
    return problem;
  }
  if (auto problem = read_number(path + ".replicas", 1, limits::members_max, replicas))
    return problem;
  keyspace.shards = static_cast<std::uint32_t>(shards);
  keyspace.replicas = static_cast<std::uint32_t>(replicas);
  if (auto problem = read_choice(path + ".machine", known_.machines, keyspace.machine))
    return problem;
  if (value_at(path + ".protocol") != nullptr)
    if (auto problem = read_choice(path + ".protocol", known_.protocols, keyspace.protocol))
      return problem;
  spec_.keyspaces.push_back(std::move(keyspace));
  return {};
}

}  // namespace quorate
