// SPDX-License-Identifier: BSD-3-Clause
// What a group has ordered, as its learners tell it: what checks compare everything else with.
#pragma once

#include "actors/messages.pb.h"
#include "actors/traffic.hpp"
#include "tests/harness/core/check.hpp"

#include <map>

namespace quorate::testing {

/// Every batch that any learner has delivered, in the order of the epochs and their cursors, without what an epoch has ordered
/// behind its end. The position in it is the index. Never fails; the checks that use it come after it.
class ledger : public check {
public:
  struct line {
    std::uint64_t sum;  ///< of its body
    command_view what;
  };
  struct entry {
    epoch_id epoch;
    cursor at;
    batch value;
    std::vector<line> commands;  ///< empty where the bytes are no batch
    role_start by;               ///< who delivered it first
  };

  using check::check;
  [[nodiscard]] std::string_view name() const override { return "ledger"; }
  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override;
  /// For a restored shard, before anything else: the indices below its first epoch get entries without
  /// commands.
  void start_with(const wire::Epoch& first);

  [[nodiscard]] const std::vector<entry>& list() const { return list_; }
  /// The newest epoch that any replica has begun.
  [[nodiscard]] epoch_id epoch() const { return epoch_id{record_.number()}; }
  [[nodiscard]] const wire::Epoch& record() const { return record_; }
  /// Where it begins.
  [[nodiscard]] log_index start() const { return log_index{record_.start()}; }
  /// The index of the batch at this cursor; nothing where nobody has delivered one there.
  [[nodiscard]] std::optional<log_index> find(epoch_id epoch, cursor at) const;
  /// How many batches stand at or before this cursor.
  [[nodiscard]] log_index upto(epoch_id epoch, cursor at) const;
  /// Where a command of the state machine with these bytes stands first.
  [[nodiscard]] std::optional<log_index> place_of(std::string_view body) const;

private:
  void begin(const wire::Epoch& record);

  std::vector<entry> list_;
  wire::Epoch record_;
  std::map<std::uint64_t, log_index> places_;  ///< sum of a command's body -> where it stands first
};

}  // namespace quorate::testing
