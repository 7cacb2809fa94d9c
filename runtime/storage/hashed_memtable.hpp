// SPDX-License-Identifier: BSD-3-Clause
// A RocksDB memtable whose inserts and point reads are hash lookups.
#pragma once

#include <rocksdb/memtablerep.h>

#include <memory>

namespace quorate {

/// Makes memtables that sort their keys only when an iterator needs them. RocksDB's skip list costs about
/// 30 comparisons for each write, which is more than the rest of a small command.
///
/// The database must use the bytewise comparator, no prefix extractor and one writer at a time. An iterator
/// sees the keys that existed when it was created, so tailing iterators and `Refresh` are not supported.
/// Nothing on disk depends on the memtable. With a release other than RocksDB 7.8, this makes skip lists.
[[nodiscard]] std::shared_ptr<rocksdb::MemTableRepFactory> make_hashed_memtable_factory();

}  // namespace quorate
