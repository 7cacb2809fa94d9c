// SPDX-License-Identifier: BSD-3-Clause
// Plants a bug in front of the handlers of the bank's actors and workflows.
#pragma once

#include "runtime/framework/workflows/run_store.hpp"
#include "tests/shards/bank/bank_workload.hpp"
#include "tests/shards/bank/payments.hpp"

namespace quorate::testing::bank::payments {

/// One message that is about to be handled.
struct handling {
  const handler_call& call;
  const message_handler& handler;
  std::string message;  ///< what the handler gets
  int times = 1;        ///< how often it runs

  [[nodiscard]] bool is_for_payment(std::string_view type) const {
    return call.actor == payment_name && handler.name == type;
  }
  /// Lets `change` edit the stored run, if there is one.
  void edit_run(const std::function<void(run_store&)>& change) const {
    if (run_store stored{call}; stored.exists()) {
      change(stored);
      stored.save();
    }
  }
};

template <void (*Defect)(handling&), bool Upgrades = false>
void in_handlers(bank_options& how) {
  how.workflows = true;
  how.upgrades = Upgrades;
  how.damage_actor = [](replicated_actor& actor) {
    for (auto& handler : actor.handlers)
      handler.run = [sound = handler](const handler_call& call) {
        handling next{call, sound, std::string{call.message}};
        Defect(next);
        auto changed = call;
        changed.message = next.message;
        std::optional<std::string> response{std::in_place};
        for (; next.times > 0; --next.times)
          response = sound.run(changed);
        return response;
      };
  };
}

}  // namespace quorate::testing::bank::payments
