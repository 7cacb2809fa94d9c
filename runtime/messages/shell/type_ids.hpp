// SPDX-License-Identifier: BSD-3-Clause
// CAF's numbers for the messages of runtime/; see actors/shell/type_ids.hpp.
#pragma once

#include "actors/shell/type_ids.hpp"
#include "balancers/shell/type_ids.hpp"
#include "protocols/shell/type_ids.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/clock_messages.hpp"
#include "runtime/messages/execution_messages.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/program_messages.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/replica_messages.hpp"
#include "runtime/shards/shard_view.hpp"
#include "sync/shell/type_ids.hpp"

#include <functional>

namespace quorate {

/// Any thread -> the node's actor: run this.
struct node_task {
  std::function<void()> run;
};

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_runtime, quorate::first_internal_type_id + 150)
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::founded))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::not_founded))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::connectivity))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::replica_stats))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::client_submission))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::client_outcomes))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::replica_load))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::admission))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::disk_room))
CAF_ADD_TYPE_ID(quorate_runtime, (quorate::client_withdrawal))
CAF_END_TYPE_ID_BLOCK(quorate_runtime)

// The block above is full.
CAF_BEGIN_TYPE_ID_BLOCK(quorate_epochs, quorate::first_internal_type_id + 130)
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::epoch_began))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::epochs_retired))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::record_changed))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::not_a_member))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::newcomer))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::change_requests))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::node_stops))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::feed_subscribe))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::feed_credit))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::feed_parts))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::watch_state))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::state_moved))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::watch_clock))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::clock_moved))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::node_command))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::client_admission))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::own_figures))
CAF_ADD_TYPE_ID(quorate_epochs, (quorate::traced_batches))
CAF_END_TYPE_ID_BLOCK(quorate_epochs)

CAF_BEGIN_TYPE_ID_BLOCK(quorate_shards, quorate::first_internal_type_id + 700)
CAF_ADD_TYPE_ID(quorate_shards, (quorate::router_replies))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::planner_replies))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::keyspace_requests))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::keyspace_subscribe))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::keyspace_credit))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::keyspace_admin))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::shard_reports))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::start_shard))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::erase_shard))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::shard_erased))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::shard_assignment))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::shard_progress))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::shard_sleeps))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::cluster_changed))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::health_changed))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::shard_peers))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::router_view))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::service_view))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::planner_view))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::node_view))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::node_task))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::own_replicas))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::coordinator_view))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::disk_measured))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::courier_replies))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::batch_executed))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::lag_status))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::wire::ResultExchange))
CAF_ADD_TYPE_ID(quorate_shards, (quorate::program_request))
CAF_END_TYPE_ID_BLOCK(quorate_shards)

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::founded)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::not_founded)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::connectivity)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::replica_stats)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_submission)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_withdrawal)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_admission)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_outcomes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::replica_load)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::admission)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::disk_room)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::own_figures)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::traced_batches)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::epoch_began)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::epochs_retired)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::record_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::not_a_member)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::newcomer)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::change_requests)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::node_stops)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::feed_subscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::feed_credit)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::feed_parts)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::watch_state)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::state_moved)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::watch_clock)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::clock_moved)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::node_command)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::router_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::planner_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::courier_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::batch_executed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::lag_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::program_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::keyspace_requests)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::keyspace_subscribe)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::keyspace_credit)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::keyspace_admin)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::shard_reports)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::start_shard)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::erase_shard)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::shard_erased)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::shard_assignment)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::shard_progress)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::shard_sleeps)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::disk_measured)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::cluster_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::health_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::shard_peers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::own_replicas)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::coordinator_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::router_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::service_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::planner_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::node_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::node_task)
