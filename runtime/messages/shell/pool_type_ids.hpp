// SPDX-License-Identifier: BSD-3-Clause
// CAF's numbers for the messages of pools. They go over the wire: append only.
#pragma once

#include "actors/shell/type_ids.hpp"
#include "runtime/messages/pool_channel_messages.hpp"
#include "runtime/messages/pool_messages.hpp"
#include "runtime/shards/pool_views.hpp"

CAF_BEGIN_TYPE_ID_BLOCK(quorate_pools, quorate::first_internal_type_id + 800)
CAF_ADD_TYPE_ID(quorate_pools, (quorate::pool_requests))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::pool_results))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::channel_calls))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::channel_results))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::pool_submission))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::admitted_calls))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::survey_pools))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::drain_pools))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::service_drains))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::instance_reports))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::pool_router_view))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::pool_service_view))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::lease_reply))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::pool_start_failed))
CAF_ADD_TYPE_ID(quorate_pools, (quorate::client_backlog))
CAF_END_TYPE_ID_BLOCK(quorate_pools)

// These never leave the process.
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::pool_submission)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::admitted_calls)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::survey_pools)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::drain_pools)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::service_drains)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::instance_reports)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::pool_router_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::pool_service_view)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::lease_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::pool_start_failed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(quorate::client_backlog)
