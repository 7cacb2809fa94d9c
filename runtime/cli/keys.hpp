// SPDX-License-Identifier: BSD-3-Clause
// Verbs of the command line about many keys.
#pragma once

#include "runtime/cli/asking.hpp"

#include <cstdint>
#include <string>

namespace quorate::cli {

struct scan_options {
  std::string prefix, from, to;
  std::uint64_t limit = 0;
  bool keys_only = false;
  std::uint64_t revision = 0;
  bool local = false;
};

/// Prints keys and values in order.
void scan(const common& c, const scan_options& o);

struct watch_options {
  std::string key, prefix;
  std::uint64_t from = 0;
  bool previous = false;
};

/// Prints a line for each of a watch's events.
void print_changes(const nlohmann::json& events);

/// Prints changes as they happen, until it is ended.
void watch(const common& c, const watch_options& o);

/// Deletes all keys with a prefix, however many there are: one command takes only so many. In a keyspace,
/// it goes through the shards one after another. \returns how many there were
[[nodiscard]] std::uint64_t delete_prefix(const common& c, const std::string& prefix, bool in_parts);

/// What the key-value store keeps of its past; changed first, where something is not 0.
void show_history(const common& c, std::uint64_t revisions, std::uint64_t bytes);

}  // namespace quorate::cli
