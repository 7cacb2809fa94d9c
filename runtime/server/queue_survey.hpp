// SPDX-License-Identifier: BSD-3-Clause
// Reads the figures of the task queues in one group.
#pragma once

#include "actors/store.hpp"
#include "runtime/observe/actor_figures.hpp"

#include <cstdint>
#include <string>

namespace quorate {

/// A program can make a queue for each worker, so the survey of a group reads only this many of a workflow's queues,
/// besides those of the task types.
inline constexpr std::uint32_t surveyed_queues_max = 200;

/// Adds the queues of a workflow to `group`, which is one of `shards`. `rows` are those of the actors' service.
/// Throws what `rows` throws.
void add_queues(actor_figures::group& group, std::uint32_t shards, const store_view& rows,
                const std::string& workflow, std::uint64_t now_ms);

/// Adds to `group.workflows` the tasks in `group.queues` whose type has no worker. A backlog that is being served, or
/// that an operator has paused, is no trouble.
void add_tasks_without_workers(actor_figures::group& group);

}  // namespace quorate
