// SPDX-License-Identifier: BSD-3-Clause
// What the user code has contributed to a batch, so that another replica can apply it without that code.
#pragma once

#include "actors/crash_notes.hpp"
#include "runtime/messages/programs.pb.h"
#include "runtime/replica/command_runner.hpp"

namespace quorate {

/// While a majority has to agree on results, a command fails if its batch's writes and responses would exceed this.
inline constexpr std::size_t batch_record_bytes_max = std::size_t{32} << 20;

/// Format: a version byte, and then entries in any order. Each is a letter and little-endian fields; see batch_record.cpp.
struct batch_record {
  /// A command that was refused for lack of a permission. A custom state machine decides what it needs.
  struct denial {
    std::uint32_t position = 0;
    bool is_in_state = false;  ///< by state_machine::needs_in_state
    std::string why;
  };
  /// Only for naming the first one whose result differs.
  struct call {
    std::uint64_t digest = 0;
    std::string actor;
    std::string message;
    std::string key;
    friend bool operator==(const call&, const call&) = default;
  };

  std::vector<denial> denials;
  std::vector<std::string> splits;  ///< the wire::Split after each step of a split
  bool has_hook_writes = false;
  commands_run run;
  store_batch writes;  ///< of the state machine, with its prefix
  std::vector<wire::HandlerCall> crashes;
  std::vector<call> calls;

  /// Returns nothing if the bytes are no record. `calls` stays empty without `with_calls`.
  [[nodiscard]] static std::optional<batch_record> parse(std::string_view bytes, bool with_calls = false);
  [[nodiscard]] std::optional<std::string> denial_of(std::size_t position, bool is_in_state) const;
};

/// Encodes a record while its batch is executed.
class record_writer {
public:
  /// A record that exceeds `bytes_max` is given up. `expected_bytes` saves allocations.
  record_writer(std::size_t bytes_max, std::size_t expected_bytes);

  void add_denial(std::size_t position, bool is_in_state, std::string_view why);
  void add_split(std::string_view split);
  void add_hook_writes();
  void add_results(const commands_run& run);
  void add_writes(std::span<const store_batch::op> writes);
  void add_crash(const wire::HandlerCall& call);
  void add_call(const guarded_call& call, std::uint64_t digest);
  /// Empty if the record was given up.
  [[nodiscard]] payload finish();

private:
  void add_text(std::string_view text);

  std::size_t bytes_max_;
  std::string bytes_;
  bool is_too_large_ = false;
};

/// Names the first call whose results differ in two records of one batch. The names are empty if that is unknown.
[[nodiscard]] wire::HandlerCall first_differing_call(std::string_view a, std::string_view b);

}  // namespace quorate
