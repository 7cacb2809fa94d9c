// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/member_features.hpp"

#include <algorithm>
#include <charconv>

namespace quorate {

std::vector<std::string> feature_entries(const feature_set& features) {
  std::vector<std::string> entries;
  entries.reserve(features.size());
  for (const auto& [name, version] : features)
    entries.push_back("+" + name + "=" + std::to_string(version));
  return entries;
}

std::vector<std::string> feature_entries(const state_machine& machine) {
  const auto* hooks = program_features::of(machine);
  return hooks == nullptr ? std::vector<std::string>{} : feature_entries(hooks->features());
}

feature_set features_of(const wire::Member& node) {
  feature_set features;
  for (const auto& entry : node.protocols()) {
    const auto equals = entry.rfind('=');
    std::uint32_t version = 0;
    if (is_feature_entry(entry) && equals != std::string::npos &&
        std::from_chars(entry.data() + equals + 1, entry.data() + entry.size(), version).ec == std::errc{})
      features.emplace(entry.substr(1, equals - 1), version);
  }
  return features;
}

feature_set common_features(const feature_set& left, const feature_set& right) {
  feature_set common;
  for (const auto& [name, version] : left)
    if (const auto other = right.find(name); other != right.end())
      common.emplace(name, std::min(version, other->second));
  return common;
}

feature_set common_features(const wire::Epoch& record) {
  if (record.members().empty())
    return {};
  auto common = features_of(record.members(0));
  for (const auto& node : record.members())
    common = common_features(common, features_of(node));
  return common;
}

void set_feature_entries(wire::Founding& record, const std::vector<std::string>& entries) {
  for (auto& node : *record.mutable_members())
    node.mutable_protocols()->Assign(entries.begin(), entries.end());
}

}  // namespace quorate
