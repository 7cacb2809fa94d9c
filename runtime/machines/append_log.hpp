// SPDX-License-Identifier: BSD-3-Clause
// The built-in state machine behind POST /append_log and GET /log.
#pragma once

#include "actors/machine_extensions.hpp"
#include "actors/shard_aware.hpp"
#include "actors/state_machine.hpp"

namespace quorate {

/// From this feature level on, indices jump at a restore or a forced recovery, so that none is given out twice.
inline constexpr std::uint32_t log_gaps_level = 10;

/// A log of (key, value) entries, numbered 0, 1, 2, ….
/// A command appends one entry: its key is the command's, its value the command's body, which must not be
/// empty. It answers the entry's index (runtime/machines/append_log_format.hpp). A query is a log_query, its answer a
/// log_page. What was before an entry is forgotten when a command says so, see trim_key.
///
/// In the store: "count" (how many entries there have been), "first" (the first that is kept), and one record per batch under "e" and the big-endian
/// index of its first entry. Memory does not grow with the log.
class append_log : public state_machine, public machine_extensions {
public:
  [[nodiscard]] std::string_view name() const override { return "append_log"; }
  [[nodiscard]] bool is_built_in() const override { return true; }
  [[nodiscard]] bool is_quick(const command_view& command) const override { return !frees_space(command); }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override;
  /// The records: each has the entries of one batch.
  [[nodiscard]] std::vector<event_rows> events() const override;
  [[nodiscard]] std::optional<event_window> retained_events(service_id service,
                                                            const store_view& state) const override;
  /// A page ends at its limit of entries, at limits::log_page_bytes_max, or, with a key, when
  /// limits::log_scan_entries_max or limits::log_scan_bytes_max have been looked at. A query from the end or
  /// from beyond it gets an empty page whose `next` is its own `from`, so that a client that follows the log
  /// can simply ask for `next` again.
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override;
  /// True for a trim.
  [[nodiscard]] bool frees_space(const command_view& command) const override;
  /// An entry needs its key, trimming all of them.
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override;
  /// The same for reading with a key, and without one.
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override;
};

/// An append log whose keyspace can be split. This is the one that nodes run. A new shard continues at its parent's index,
/// with gaps where the entries of other shards were.
///
/// `append_log` itself lacks these hooks, because a class that derives from it may have its own, or rows that they would miss.
class divisible_log : public append_log, public shard_aware {
public:
  void run_in_shard(std::uint32_t shards) override { shards_ = shards; }
  void set_shard(std::string_view /*keyspace*/, std::uint32_t shard) override { shard_ = shard; }
  void skip_past(machine_state& state, std::uint64_t floor) const override;
  [[nodiscard]] status check_split(const store_view& state) const override;
  /// An entry follows its key. One without a key has the empty key, whose shard also takes new ones.
  void inherit(machine_state& state, std::uint32_t earlier_shards) const override;
  [[nodiscard]] bool needs_pruning(const store_view& state) const override;
  /// Replaces foreign entries by placeholders, which a trim erases.
  void prune(machine_state& state) const override;

private:
  std::uint32_t shard_ = 0;
  std::uint32_t shards_ = 0;
};

}  // namespace quorate
