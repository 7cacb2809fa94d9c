// SPDX-License-Identifier: BSD-3-Clause
// The format of RocksDB's files that every build writes, and the refusal of formats that a build cannot read.
#pragma once

#include "actors/errors.hpp"

#include <rocksdb/options.h>
#include <rocksdb/table.h>

#include <filesystem>

namespace quorate {

class data_directory;

/// The newest that RocksDB 7.8 reads. Raising it is a change of the directory format.
inline constexpr std::uint32_t table_format_version = 5;

/// Sets each option that reaches the disk to its value in RocksDB 7.8, whatever the library's default is.
void fix_disk_format(rocksdb::BlockBasedTableOptions& table);
void fix_disk_format(rocksdb::DBOptions& database);

/// Whether RocksDB has met a feature that this build lacks, in a part of a file that had passed its checksum.
[[nodiscard]] bool is_unsupported_format(const rocksdb::Status& s);
/// The error for such data. `finding` names the file and what this build lacks.
[[nodiscard]] failure unsupported_format(const std::string& finding);

/// Reads the footer of each table of the cluster's state and of all shards, and changes nothing. RocksDB opens tables only when
/// it needs them, and calls a newer one corrupt. Errors: bad_config. Damage is left to those who open the stores.
[[nodiscard]] status check_table_formats(const data_directory& disk);
/// The same for one database.
[[nodiscard]] status check_table_formats(const std::filesystem::path& database);

}  // namespace quorate
