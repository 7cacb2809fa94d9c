// SPDX-License-Identifier: BSD-3-Clause
// Drives a state machine on a store without a replica.
#pragma once

#include "runtime/state/machine_view.hpp"

#include <span>
#include <string>
#include <vector>

namespace quorate {

/// A command of a batch by its key and body.
struct direct_command {
  std::string key;
  std::string body;
};

/// Applies one batch to the store, as a replica would. Returns the machine's answers.
inline std::vector<machine_answer> apply_directly(state_machine& machine, store& target, log_index index,
                                                  std::span<const direct_command> commands) {
  std::vector<command_view> views;
  views.reserve(commands.size());
  for (const auto& c : commands) {
    command_view view;
    view.key = c.key;
    view.body = c.body;
    views.push_back(view);
  }
  batch_state state{&target};
  std::vector<machine_answer> answers;
  machine.apply(index, views, state, answers);
  store_batch changes;
  state.keep(changes);
  if (auto failed = target.write(changes, index))
    answers.assign(commands.size(), {failed->code, failed->message});
  return answers;
}

}  // namespace quorate
