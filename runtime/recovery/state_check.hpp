// SPDX-License-Identifier: BSD-3-Clause
// Detects a damaged state at a start, and replaces it with one that the replica can rebuild.
#pragma once

#include "actors/journal.hpp"
#include "runtime/base/log/node_logger.hpp"
#include "runtime/replica/state_restore.hpp"
#include "runtime/storage/damaged_files.hpp"
#include "runtime/storage/rocks_store.hpp"

namespace quorate {

struct storage_options;

/// Where one group's state is, and whose it is.
struct state_site {
  std::filesystem::path path;
  group_id group;
  boot_id boot;
  disk_id disk;
  wire::Hello bootstrap;  ///< for a shard, only `epoch` is set: to its first record
};

/// Checks a state before it is opened for writing, which would delete files that a damaged manifest does not list.
class state_check {
public:
  /// The references must outlive the object.
  state_check(state_site site, const journal& saved, const storage_options& options, node_logger& log);

  /// Whether the replica's journal can be replayed on an empty state.
  [[nodiscard]] bool can_replay() const { return lowest_ == log_index{0}; }
  /// Opens the existing state, replacing it first if it is damaged or missing. Errors: corrupt (only for group 0 without a
  /// peer; the message has the remedy), in_use, io_failed.
  [[nodiscard]] rocks_store::opened open(const rocks_store::tuning& sizes);

private:
  /// Changes nothing. Errors: corrupt if the state is damaged, otherwise the reason why it cannot be read.
  [[nodiscard]] status inspect();
  /// Leaves a state that can be opened, or returns `damage` with the remedy.
  [[nodiscard]] status replace(const failure& damage, const rocks_store::tuning& sizes) const;
  /// Damaged files are kept for as long as they may be the only other copy.
  void discard_damaged_files(const store_view& state) const;
  [[nodiscard]] wire::Epoch epoch() const;
  [[nodiscard]] bool has_peers() const;
  [[nodiscard]] bool is_shard() const { return site_.group != group_id{0}; }

  state_site site_;
  const storage_options& options_;
  node_logger& log_;
  damaged_files files_;
  std::unique_ptr<journal_view> replica_journal_;
  log_index lowest_;
  std::optional<state_restore::rows> salvaged_;
};

}  // namespace quorate
