// SPDX-License-Identifier: BSD-3-Clause
// What one node knows about the load and the backlog of its replicated actors.
#pragma once

#include "actors/time_counts.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Why a keyspace cannot run the actors whose classes name it.
struct keyspace_fault {
  std::string keyspace;
  bool is_missing = false;  ///< otherwise it has the wrong machine
  std::string message;
  std::string remedy;

  [[nodiscard]] std::string log_line() const { return message + ". " + remedy; }
};

/// Ages are relative to this node's calendar clock.
struct actor_figures {
  using age = std::chrono::milliseconds;

  /// The calls of one handler since the node started.
  struct message {
    std::string name;
    std::uint64_t successes = 0;
    std::uint64_t rejections = 0;
    std::uint64_t exceptions = 0;
    duration time = {};
  };
  /// Totals since the node started, over the groups that it holds.
  struct actor {
    std::string name;
    std::optional<std::string> keyspace = {};
    std::uint64_t queries = 0;
    std::uint64_t rejections = 0;
    std::uint64_t exceptions = 0;
    time_counts commands = {};
    time_counts timer_lateness = {};
    std::vector<message> messages = {};
    bool is_workflow = false;
  };
  struct waiting_message {
    std::string actor;  ///< the target
    std::string keyspace;
    age waited = {};
    bool is_local = false;  ///< its target is in the same group
  };
  struct consumer {
    std::string actor;
    std::string name;
    age lag = {};  ///< of the first event after its cursor
    bool blocks_publishing = false;
    std::vector<std::string> types = {};  ///< of the events or tasks that it takes
  };
  /// The waiting tasks of one type that has no worker. Below the feature level of task queues: those whose first attempt
  /// has had no result and no heartbeat.
  struct waiting_tasks {
    std::string type;
    std::uint64_t overdue = 0;
    age longest_wait = {};
  };
  struct workflow {
    std::string name;
    std::uint64_t stopped_runs = 0;
    std::vector<waiting_tasks> tasks = {};
  };
  struct queue_limits {
    std::optional<std::uint32_t> concurrency = {};
    std::optional<double> rate_per_second = {};
  };
  struct queue {
    struct type {
      std::string name;
      std::uint64_t waiting = 0;
      std::uint32_t workers = 0;
    };

    std::string workflow;
    std::string name;
    bool is_of_task_type = false;  ///< it is named after one, so the program has only a few such queues
    std::uint64_t waiting = 0;
    std::uint64_t running = 0;
    age oldest = {};  ///< of the waiting tasks
    std::uint32_t workers = 0;
    bool is_full = false;
    queue_limits limits = {};
    queue_limits group_limits = {};
    std::uint64_t waiting_max = 0;
    std::vector<type> types = {};

    [[nodiscard]] bool is_paused() const { return limits.concurrency == 0U; }
  };
  /// A consumer whose worker reads tasks only as events, and so would get none from a queue.
  struct outdated_worker {
    /// After this time without a lease, it counts as gone.
    static constexpr age silence_max = std::chrono::seconds{20};

    std::string workflow;
    std::string consumer;
    age silent = {};  ///< since it has last held a lease
  };
  struct group {
    std::string keyspace;  ///< empty: group 0
    std::uint32_t shard = 0;
    std::uint64_t timers = 0;
    std::uint64_t messages = 0;
    std::uint64_t events = 0;
    std::uint64_t dead_letters = 0;
    bool paused = false;
    bool outbox_full = false;
    age timer_overdue = {};
    age time_ahead = {};
    /// One per target actor from the start of the outbox, and then likewise of the inbox.
    std::vector<waiting_message> oldest_messages = {};
    std::vector<consumer> consumers = {};
    std::vector<std::string> misplaced = {};     ///< actors with rows here whose class names another keyspace
    std::vector<std::string> without_rule = {};  ///< actors with a map or value here that has no split rule
    bool isolated = false;                       ///< it is a restored copy that has not been connected
    std::vector<std::string> unbound = {};  ///< actors without a keyspace that get messages from one with one
    std::vector<workflow> workflows = {};   ///< only those with stopped runs or waiting tasks
    std::vector<queue> queues = {};
    bool has_more_queues = false;  ///< than the survey reads
  };

  std::vector<actor> actors;
  std::vector<group> groups;  ///< only those that have used an effect or hold misplaced rows
  std::vector<keyspace_fault> keyspace_faults = {};
  std::vector<outdated_worker> outdated_workers = {};  ///< only below the feature level of task queues
};

/// Returns the JSON object of GET /actors/status.
[[nodiscard]] std::string actor_status_page(const actor_figures& figures);

}  // namespace quorate
