// SPDX-License-Identifier: BSD-3-Clause
// The log that a protocol has produced, and the rules for its contents.
#pragma once

#include "protocols/messages.hpp"
#include "tests/harness/core/check.hpp"

#include <map>
#include <set>

namespace quorate::testing {

/// The bytes under each batch ID, in all epochs of a group.
using bytes_by_batch = std::map<batch_id, payload>;

/// Makes the commands of one epoch, and checks what becomes of them. A command is known by its sequence number. Its body
/// contains that number too, so it can be found in a journal row without knowing the row's format.
class contract_log {
public:
  contract_log(verdict& result, std::size_t members, bytes_by_batch& batches)
      : result_(result), members_(members), batches_(batches) {}

  /// A new command whose optional fields are drawn.
  [[nodiscard]] command make_command(prng& random, std::size_t padding);
  /// The command must be ordered, even if it was withdrawn or ordered before.
  void proposed(node_id at, const command& wanted);
  void withdrawn(node_id at, const command_id& id);
  /// Nobody waits for this member's commands any more.
  void crashed(node_id at);
  /// Checks a journal write, and returns the numbers of the commands in it.
  [[nodiscard]] std::vector<std::uint64_t> written(node_id at, const std::vector<journal_op>& ops);
  void synced(node_id at, const std::vector<std::uint64_t>& numbers);
  /// A replica that has `index` batches takes this one. \pre index <= size()
  void take(node_id at, std::size_t index, const delivered& next);

  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  /// The cursor of a replica that has this many batches.
  [[nodiscard]] cursor cursor_after(std::size_t batches) const;
  /// The commands that must still be ordered, with their proposers.
  [[nodiscard]] const std::map<std::uint64_t, node_id>& waiting() const { return waiting_; }
  [[nodiscard]] const command& command_of(std::uint64_t number) const { return commands_.at(number).what; }
  [[nodiscard]] static bool is_saved_in(const journal& disk, std::uint64_t number);

private:
  struct tracked {
    command what;
    bool is_ordered = false;
    bool is_withdrawn = false;
    bool is_written = false;  ///< stays false if the protocol stores commands in another encoding
    std::set<node_id> durable_on = {};
  };

  void check_id(node_id at, const batch_id& id, const payload& body);
  void append(node_id at, const delivered& next);
  void order(node_id at, const command_view& found);

  verdict& result_;
  std::size_t members_;
  bytes_by_batch& batches_;
  std::vector<tracked> commands_;
  std::map<std::uint64_t, node_id> waiting_;
  std::vector<delivered> entries_;
};

}  // namespace quorate::testing
