// SPDX-License-Identifier: BSD-3-Clause
// Verifies the checksums of a database's table files.
#pragma once

#include "actors/ids.hpp"
#include "runtime/storage/job_thread.hpp"
#include "runtime/storage/rocks_database.hpp"

#include <thread>

namespace quorate {

/// Called before each read with its size in bytes. It may sleep; false cancels the verification.
using read_throttle = std::function<bool(std::size_t bytes)>;

/// Reads all table and blob files, past the block cache and, if the file system allows it, past the page cache.
/// Returns the first failure: corrupt for a damaged or missing file, otherwise io_failed. A cancelled run reports nothing.
[[nodiscard]] status verify_tables(const rocks_database& database, const read_throttle& throttle);

struct scrub_pace {
  std::uint64_t bytes_per_second = 16u << 20;
  /// Before the first pass, for each database that shares the thread. Between two passes, four times the length of the last one is added.
  duration pause = std::chrono::seconds{5};
};

/// Runs `verify_tables` again and again in the background, so that damage in data that nobody reads is found while the
/// peers still have a good copy. Damage goes to the database's listener.
class table_scrub {
public:
  /// `database` outlives the scrub.
  table_scrub(const rocks_database& database, const scrub_pace& pace,
              const std::shared_ptr<job_thread>& thread = std::make_shared<job_thread>());

private:
  job_thread::job job_;
};

/// Checks one table or blob file, which need not belong to a database. Errors: corrupt.
[[nodiscard]] status verify_data_file(const std::string& path, std::uint64_t size);

}  // namespace quorate
