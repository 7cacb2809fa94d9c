// SPDX-License-Identifier: BSD-3-Clause
// Includes the byte-level client, with the key-value store, leases, locks and logs. It needs no header of CAF.
// Link quorate::core or quorate::client.
#pragma once

#include "actors/hash.hpp"
#include "actors/service.hpp"
#include "runtime/client/client.hpp"
#include "runtime/client/connection_flags.hpp"
#include "runtime/client/keyspace_client.hpp"
#include "runtime/client/kv.hpp"
#include "runtime/client/kv_lease.hpp"
#include "runtime/client/kv_txn.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/keyspace_cursor.hpp"
