// SPDX-License-Identifier: BSD-3-Clause
// Writes a snapshot into a store while it arrives.
#pragma once

#include "runtime/recovery/snapshot_file.hpp"

namespace quorate {

using snapshot_sink = std::function<status(std::string_view)>;
/// Passes all bytes of a snapshot to the sink, and stops at the sink's first failure or its own.
using snapshot_source = std::function<status(const snapshot_sink&)>;
/// Returns changes to the rows of a verified snapshot, which are made before any replica sees them. May be null.
using snapshot_edit = std::function<store_batch(const wire::SnapshotHead&, const store_view&)>;

/// The source fails with `bad_config` if the file cannot be opened.
[[nodiscard]] snapshot_source file_as_source(std::string path);

/// Fills a staged state, which nothing reads until its store takes it over. Not usable after a failure.
class snapshot_loader {
public:
  using head_check = std::function<status(const wire::SnapshotHead&)>;

  /// `check` is called once, before the first row is written. Errors about the content begin with `name`.
  snapshot_loader(std::string name, std::shared_ptr<other_state> staged, head_check check)
      : decoder_(std::move(name)), staged_(std::move(staged)), check_(std::move(check)) {}

  /// Errors of both: corrupt, disk_full, io_failed, and those of `check`.
  [[nodiscard]] status add(std::string_view bytes);
  /// After a success, the snapshot was intact and complete, and `store::take_other` may follow.
  [[nodiscard]] status finish(const snapshot_edit& edit = {});

  /// Empty until it has arrived.
  [[nodiscard]] const wire::SnapshotHead& head() const { return decoder_.head(); }
  [[nodiscard]] other_state& staged() const { return *staged_; }

private:
  [[nodiscard]] status check_head_once();

  snapshot_decoder decoder_;
  std::shared_ptr<other_state> staged_;
  head_check check_;
};

}  // namespace quorate
