// SPDX-License-Identifier: BSD-3-Clause
// The snapshots that make up a cut, and their verification.
#pragma once

#include "runtime/backup/backup_reader.hpp"

#include <nlohmann/json_fwd.hpp>

namespace quorate::cli {

struct cut_part {
  std::uint64_t cut = 0;
  backups::cut_description::position position;
  std::string keyspace = {};  ///< empty for group 0
  std::uint32_t shard = 0;    ///< of a parent, this and `shards` are as before the split
  std::size_t shards = 0;
  std::uint32_t file = 0;  ///< the number in its file's name

  /// The snapshot that has the shard's data: its own, or its parent's.
  [[nodiscard]] static cut_part of(std::uint64_t cut, const backups::cut_description::keyspace& saved,
                                   std::uint32_t shard);

  /// Within a backup of the whole cluster.
  [[nodiscard]] std::string path() const;
  /// Whether the summarized snapshot is this part.
  [[nodiscard]] bool matches(const nlohmann::json& summary) const;
};

/// Group 0 comes first, if the cut has it. Missing shards have no part, and a parent has one for both children.
[[nodiscard]] std::vector<cut_part> parts_of_cut(const backups::cut_description& cut);

/// Reads every file and every row. Throws std::runtime_error that names the first file that is wrong.
void verify_backup(const backups::backup_reader& backup);

}  // namespace quorate::cli
