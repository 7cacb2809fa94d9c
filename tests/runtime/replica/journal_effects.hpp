// SPDX-License-Identifier: BSD-3-Clause
// An outbox with a journal behind it, for testing the parts of a role.
#pragma once

#include "actors/memory/memory_journal.hpp"
#include "actors/outbox.hpp"

namespace quorate::testing {

class journal_effects : public outbox<> {
public:
  /// Makes the collected saves and erasures durable, and clears the outbox. Returns the notes, one per line.
  std::string commit() {
    const auto prefix = key_prefix_of(space_);
    std::vector<journal_op> ops;
    std::string notes;
    for (const auto& e : list()) {
      if (const auto* saved = std::get_if<save_effect>(&e))
        ops.push_back({prefix + saved->key, saved->value, saved->batch, false});
      else if (const auto* erased = std::get_if<erase_effect>(&e))
        ops.push_back({prefix + erased->from, prefix + erased->to, std::nullopt, true});
      else if (const auto* noted = std::get_if<note_effect>(&e))
        notes += (notes.empty() ? "" : "\n") + noted->text;
    }
    clear();
    if (!ops.empty())
      static_cast<void>(journal_.commit(std::move(ops), true));
    return notes;
  }
  /// The rows that a restart would find.
  [[nodiscard]] auto saved() { return journal_.view(space_); }

private:
  memory_journal journal_;
  role_address space_{group_id{0}, epoch_id{0}, role_kind::replica};
};

}  // namespace quorate::testing
