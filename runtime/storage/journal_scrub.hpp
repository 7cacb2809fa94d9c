// SPDX-License-Identifier: BSD-3-Clause
// Finds and repairs damage in the files of an open journal.
#pragma once

#include "actors/outbox.hpp"
#include "runtime/storage/segment_journal.hpp"

namespace quorate {

/// Checks what the next start needs of a journal. It repairs a damaged file by moving the live data of all files up to that
/// one, which the journal has in memory or can still read through its descriptors. Not thread-safe, but it runs beside the
/// journal's writer.
/// Invariant: it moves nothing while a known damaged file has lost a batch, and such damage is only reported. The node keeps
/// serving, and the report ends when the journal no longer needs the batch.
class journal_scrub {
public:
  static constexpr duration round_every = std::chrono::seconds{5};
  /// Verified in one round. A longer record is read whole, and the pause grows with it.
  static constexpr std::size_t round_bytes = 8u << 20;
  static constexpr std::uint64_t repair_bytes_per_second = 16u << 20;

  struct report {
    std::string damage = {};    ///< empty if the journal is intact
    std::string obstacle = {};  ///< why the damage cannot be repaired; empty while it can
    std::uint64_t repairs = 0;  ///< completed ones
  };
  using log_function = std::function<void(severity, const std::string& line)>;

  /// `journal` outlives the scrub.
  journal_scrub(segment_journal& journal, log_function log) : journal_(journal), log_(std::move(log)) {}

  /// Checks the names and sizes of all files and the next part of their contents, or does one step of a repair. Returns the pause
  /// before the next round.
  [[nodiscard]] duration round();
  [[nodiscard]] const report& latest() const { return report_; }

private:
  struct damaged_file {
    std::string what;
    bool has_all_batches = false;  ///< verified
  };

  /// Returns the bytes that were verified.
  [[nodiscard]] std::size_t verify_contents(const std::vector<segment_file::outline>& files);
  void note(const segment_file::outline& file, const status& result);
  /// Returns the bytes that were read or moved.
  [[nodiscard]] std::variant<std::uint64_t, failure> repair_step();
  /// Forgets the files that the journal no longer uses, and logs what has changed.
  void update_report(const status& of_directory, const std::string& obstacle);

  segment_journal& journal_;
  const log_function log_;
  std::uint64_t generation_ = 0;  ///< of the file whose contents are verified next
  segment_file::position position_;
  std::map<std::uint64_t, damaged_file> damaged_;  ///< by generation
  report report_;
};

}  // namespace quorate
