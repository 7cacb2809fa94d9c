// SPDX-License-Identifier: BSD-3-Clause
// Reads a format-1 journal.
#pragma once

#include "actors/journal.hpp"
#include "runtime/recovery/migration/format1_segment.hpp"

namespace quorate::migration {

/// A read-only format-1 journal, with its rows as the current roles expect them. Only the bootstrap record
/// differs: it gains feature level 1, and the machine `key_value` becomes `plain_map`.
/// Like a running node, this keeps the live rows in memory and their batches on disk.
class format1_journal final : public journal {
public:
  using opened = std::variant<std::unique_ptr<format1_journal>, failure>;

  /// Reads and verifies the whole journal, one segment at a time. Errors: corrupt, io_failed.
  [[nodiscard]] static opened open(const std::filesystem::path& directory);

  /// Always fails.
  [[nodiscard]] status commit(std::vector<journal_op> ops, bool sync) override;
  status scan(std::string_view from, std::string_view to,
              const std::function<bool(journal_row&&)>& row) const override;

private:
  struct stored_row {
    std::string value;
    std::optional<batch_id> batch;
  };
  struct batch_location {
    std::uint64_t generation = 0;
    std::size_t offset = 0;
    std::size_t bytes = 0;
    std::uint32_t checksum = 0;
  };

  [[nodiscard]] status find_segments(const std::filesystem::path& directory);
  [[nodiscard]] status replay();
  [[nodiscard]] bool apply(std::uint64_t generation, std::size_t offset, std::string_view record);
  [[nodiscard]] status translate_bootstrap_record();
  [[nodiscard]] status read_batch(const batch_id& id, std::string& body) const;

  std::map<std::uint64_t, format1_segment> segments_;  ///< by generation
  std::map<std::string, stored_row, std::less<>> rows_;
  std::unordered_map<batch_id, batch_location> batches_;
  std::uint64_t oldest_needed_ = 1;  ///< the live data of earlier generations was copied to later ones
};

}  // namespace quorate::migration
