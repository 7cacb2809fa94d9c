// SPDX-License-Identifier: BSD-3-Clause
// The rules for removing numbered nodes beyond a count, shared by the nodes and by quorate member trim.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace quorate {

/// Returns the number for which `pattern`, with each {i} replaced, is `name`.
[[nodiscard]] std::optional<std::uint64_t> number_in_name(std::string pattern, const std::string& name);

struct trim_request {
  std::string pattern;
  std::uint64_t count = 0;                             ///< lower numbers stay
  std::uint64_t count_before = UINT64_MAX;             ///< this number and higher ones stay too
  std::map<std::string, bool> holds_shards = {};       ///< all nodes, by name
  std::map<std::string, std::uint64_t> replicas = {};  ///< of the keyspaces that are not being dropped
};

struct trim_plan {
  std::vector<std::string> surplus;  ///< the highest first
  std::string obstacle;              ///< why not all of them can leave, so that none should
};

[[nodiscard]] trim_plan plan_trim(const trim_request& request);

enum class count_vote : std::uint8_t { undecided, leaves, stays };

/// What the config files say about the node with this `number`. `counts` are those of the running voters, of `voters` in all.
/// It leaves if a majority omits it, and stays if so many list it that no majority can.
[[nodiscard]] count_vote vote_on_node(std::uint64_t number, std::span<const std::size_t> counts,
                                      std::size_t voters);

}  // namespace quorate
