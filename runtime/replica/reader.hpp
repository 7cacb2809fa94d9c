// SPDX-License-Identifier: BSD-3-Clause
// Runs queries on frozen views, beside the replica.
#pragma once

#include "actors/machine_extensions.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/state_machine.hpp"
#include "actors/traffic.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/messages/answer_budget.hpp"
#include "runtime/replica/group_threads.hpp"
#include "runtime/replica/program_settings.hpp"
#include "runtime/replica/reader_offload.hpp"

#include <any>
#include <deque>
#include <map>
#include <memory>

namespace quorate {

/// Answers queries from the views that the replica hands it, so that a slow disk read holds up no write.
/// No query holds up other reads: one that runs user code is offloaded at once, and a built-in one when it turns out
/// to be long. The caller of an offloaded query gets notices (query_notice.hpp) until it has finished.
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
                  bool users = false, bool shard = false, reader_offload offload = {},
                  read_threads threads = {}, program_settings program = {})
      : machine_(std::move(machine)), memory_(std::move(memory)), rules_(users), is_shard_(shard),
        offload_(std::move(offload)), threads_(std::move(threads)),
        program_(std::make_shared<const program_settings>(std::move(program))) {}

  /// A job without a view says that the long query in its list has finished, or, with an empty list, that the
  /// state was replaced by a different one.
  void on(node_id from, const read_job& msg, out& o);
  void on(timer_tag tag, out& o);

private:
  struct long_query;

  /// Answers short queries, on several threads if there are many, and offloads the others.
  void answer_all(node_id from, const std::vector<const query*>& asked, const read_job& job,
                  const access_rules& rules, query_results& results, out& o);
  /// Returns nothing if the query has to be offloaded. Thread-safe, with one `cache` per thread.
  [[nodiscard]] std::optional<query_result> answer(const query& q, const read_job& job,
                                                   const access_rules& rules, std::any& cache) const;
  void offload(node_id from, const query& q, const read_job& job, std::optional<std::string> user_type,
               out& o);
  void drop_caches();
  void finish_long_query(token id, out& o);
  void send_notices_at(time_point when, out& o);

  std::shared_ptr<const state_machine> machine_;
  const machine_extensions* extensions_ = &machine_extensions::of(*machine_);
  std::shared_ptr<answer_budget> memory_;
  rules_of_views rules_;
  bool is_shard_;
  reader_offload offload_;
  read_threads threads_;
  std::shared_ptr<const program_settings> program_;
  std::vector<std::any> lane_caches_;  ///< like `cache_`, for the other threads of `threads_`
  std::map<token, std::shared_ptr<long_query>> long_queries_;
  time_point notices_at_ = time_point::max();  ///< of the timer
  /// The state machine's, see cached_view. A long query takes it along and brings it back, so that later
  /// queries profit from its notes. Meanwhile a spare one is used.
  std::any cache_;
  std::deque<std::any> spare_caches_;  ///< the most recently used is last
  std::deque<std::any> user_caches_;   ///< the same for queries of user code, which never take `cache_`
  std::uint64_t state_number_ = 0;     ///< counts replacements of the state, which invalidate caches
  log_index newest_;                   ///< of the views that the caches have seen
};

}  // namespace quorate
