// SPDX-License-Identifier: BSD-3-Clause
// Converts the current rows that were written below feature level 5. Rows of changes are left to compaction.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/values.hpp"

namespace quorate::kvs {

namespace {

// The work of one batch. Changing these numbers needs a new feature level.
constexpr std::size_t converted_rows_max = 1'024;
constexpr std::size_t converted_bytes_max = 1u << 20;

}  // namespace

void batch::convert_some() {
  std::vector<std::pair<std::string, std::string>> long_rows;
  std::optional<std::string> next;
  std::size_t rows = 0;
  std::size_t bytes = 0;
  rows_.scan(current_key(unconverted_from_), behind(current_prefix),
             [&](std::string_view row_key, std::string_view row) {
               const auto key = row_key.substr(current_prefix.size());
               if (rows == converted_rows_max || bytes >= converted_bytes_max) {
                 next = key;
                 return false;
               }
               ++rows;
               bytes += row.size();
               const auto e = stored_entry(row);
               if (!e.deleted)
                 head_.live_bytes += key.size() + e.value_bytes();
               if (e.value.size() > inline_value_bytes_max)
                 long_rows.emplace_back(row_key, row);
               return true;
             });
  for (auto& [row_key, row] : long_rows)
    rows_.put(std::move(row_key), store(stored_entry(row)));
  if (next) {
    unconverted_from_ = *next;
    rows_.put(std::string{conversion_key}, std::move(*next));
    return;
  }
  rows_.erase(std::string{conversion_key});
  head_.layout = row_layout::value_rows;
}

}  // namespace quorate::kvs
