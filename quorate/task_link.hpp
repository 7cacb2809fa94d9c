// SPDX-License-Identifier: BSD-3-Clause
// What the actors behind `serve_tasks` share. It is no part of the API.
#pragma once

#include "quorate/cluster_access.hpp"
#include "runtime/client/backend.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/handles/actor_inbox.hpp"
#include "runtime/framework/handles/event_reader.hpp"

#include <caf/event_based_actor.hpp>

#include <functional>
#include <memory>
#include <string>

namespace quorate::detail {

/// Sends an actor's requests to a workflow, and runs their callbacks in that actor.
class task_link {
public:
  using callback = std::function<void(const backend::response&)>;

  task_link(caf::event_based_actor& owner, std::shared_ptr<backend> connection, std::string keyspace)
      : owner_(owner), connection_(std::move(connection)), keyspace_(std::move(keyspace)) {}

  /// `answered` may be empty.
  void submit(const actor_request& encoded, const callback& answered);
  void submit(backend::request request, const callback& answered);
  /// Returns a function for any thread, which has the owner run `task`.
  [[nodiscard]] std::function<void()> in_owner(std::function<void()> task);
  /// The owner calls it for each caf::tick_atom.
  void run_callbacks();

private:
  caf::event_based_actor& owner_;
  std::shared_ptr<backend> connection_;
  std::string keyspace_;
  actor_inbox<std::function<void()>> callbacks_;
};

/// Whether a handler's error is not the task's fault: the worker has gone, has the wrong signature, or could not pass it on.
[[nodiscard]] bool spares_attempt(const caf::error& error);
[[nodiscard]] bool is_deferral(const caf::error& error);
/// Whether repeating a request would not help.
[[nodiscard]] bool is_lasting_error(errc code);
/// Encodes the report of a handler's result, failure or deferral.
[[nodiscard]] actor_request report_request(std::string_view workflow, std::string_view key,
                                           const effect_wire::Ticket& ticket, const std::string& result_type,
                                           const caf::expected<std::string>& encoded);

/// Spawns the receiver of a consumer's events, for the tasks below feature level 10. It passes the consumer's
/// `subscription_ended` on to `owner`, and ends after that once its tasks have.
[[nodiscard]] caf::actor spawn_event_task_relay(caf::actor_system& system, const event_reader_setup& consumer,
                                                task_worker worker, const caf::actor& owner);
/// Spawns the actor that claims tasks from a queue. `consumer` has the worker's names and options.
[[nodiscard]] caf::actor spawn_queue_worker(caf::actor_system& system, event_reader_setup consumer,
                                            std::string queue, task_worker worker);

}  // namespace quorate::detail
