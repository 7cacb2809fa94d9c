// SPDX-License-Identifier: BSD-3-Clause
// How members advertise their program features (actors/program_features.hpp).
//
// A feature travels in a member's list of protocols as "+NAME=VERSION". Every release stores and forwards
// that list unchanged, and renews it when the member's program changes.
#pragma once

#include "actors/messages.pb.h"
#include "actors/program_features.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Whether an entry of the list is a feature and not the name of a protocol.
[[nodiscard]] inline bool is_feature_entry(std::string_view entry) {
  return entry.starts_with('+');
}

/// The entries that name protocols.
[[nodiscard]] inline std::vector<std::string> protocol_entries(std::vector<std::string> entries) {
  std::erase_if(entries, is_feature_entry);
  return entries;
}

[[nodiscard]] std::vector<std::string> feature_entries(const feature_set& features);
/// The entries for a machine's features; none if it has no such hooks.
[[nodiscard]] std::vector<std::string> feature_entries(const state_machine& machine);

[[nodiscard]] feature_set features_of(const wire::Member& node);
/// The features in both sets, each with the lower version.
[[nodiscard]] feature_set common_features(const feature_set& left, const feature_set& right);
/// The features that all voting members advertise.
[[nodiscard]] feature_set common_features(const wire::Epoch& record);

/// Gives every member of a bootstrap record these entries.
void set_feature_entries(wire::Founding& record, const std::vector<std::string>& entries);

}  // namespace quorate
