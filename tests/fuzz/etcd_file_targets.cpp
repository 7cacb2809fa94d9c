// SPDX-License-Identifier: BSD-3-Clause
// etcd's database and write-ahead log.
#include "actors/memory/memory_store.hpp"
#include "runtime/etcd/files/wal.hpp"
#include "tests/fuzz/target.hpp"
#include "tests/runtime/etcd_files/memory_files.hpp"

namespace quorate::fuzz {

void etcd_database_bytes(std::string_view bytes) {
  memory_store state;
  etcd_files::imported first;
  try {
    first = testing::import_file(bytes, state, {.batch_bytes = 600});
  } catch (const etcd_files::bad_file&) {
    return;
  }
  memory_store copy;
  const auto second = testing::import_file(testing::exported_file(state), copy);
  expect(second.revision == first.revision && second.keys == first.keys,
         "an imported state cannot be exported whole");
}

void etcd_wal_bytes(std::string_view bytes) {
  try {
    etcd_files::wal_summary log;
    log.read(testing::memory_file{bytes});
    for (const auto& [id, json] : log.first_members)
      expect(bytes.find(json) != std::string_view::npos, "a member is not from the file");
  } catch (const etcd_files::bad_file&) {
    // The only permitted failure.
  }
}

}  // namespace quorate::fuzz
