// SPDX-License-Identifier: BSD-3-Clause
// Runs queries on frozen views, beside the replica.
#pragma once

#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/state_machine.hpp"
#include "actors/traffic.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/messages/answer_budget.hpp"

#include <any>
#include <memory>

namespace quorate {

/// Answers queries from the views that the replica hands it, so that a slow disk read holds up no write.
/// Invariants: no answer is made that there is no memory for, and each counts until its last owner lets it go. Who asks is judged by
/// the very view that answers him.
class reader {
public:
  using out = outbox<query_results>;
  using handles = messages<read_job>;
  static constexpr role_kind kind = role_kind::reader;

  /// `users`: see replica_setup. `shard`: the group is a shard, and refuses queries once it has ended.
  explicit reader(std::shared_ptr<const state_machine> machine,
                  std::shared_ptr<answer_budget> memory = std::make_shared<answer_budget>(),
                  bool users = false, bool shard = false)
      : machine_(std::move(machine)), memory_(std::move(memory)), rules_(users), is_shard_(shard) {}

  /// A job without a view says that the state was replaced by a different one.
  void on(node_id from, const read_job& msg, out& o);

private:
  [[nodiscard]] query_result answer(const query& q, const store_view& view, const access_rules& rules,
                                    const store_view& whole) const;

  std::shared_ptr<const state_machine> machine_;
  std::shared_ptr<answer_budget> memory_;
  rules_of_views rules_;
  bool is_shard_;
  std::any cache_;  ///< the state machine's, see cached_view
};

}  // namespace quorate
