// SPDX-License-Identifier: BSD-3-Clause
#include "actors/errors.hpp"

namespace quorate {

std::string_view to_string(errc code) {
  switch (code) {
  case errc::ok:
    return "ok";
  case errc::no_quorum:
    return "no_quorum";
  case errc::unknown_outcome:
    return "unknown_outcome";
  case errc::session_expired:
    return "session_expired";
  case errc::overloaded:
    return "overloaded";
  case errc::too_large:
    return "too_large";
  case errc::invalid_command:
    return "invalid_command";
  case errc::not_founded:
    return "not_founded";
  case errc::moved:
    return "moved";
  case errc::bad_config:
    return "bad_config";
  case errc::io_failed:
    return "io_failed";
  case errc::corrupt:
    return "corrupt";
  case errc::in_use:
    return "in_use";
  case errc::shutting_down:
    return "shutting_down";
  case errc::disk_full:
    return "disk_full";
  case errc::state_differs:
    return "state_differs";
  case errc::epoch_changed:
    return "epoch_changed";
  case errc::not_caught_up:
    return "not_caught_up";
  case errc::no_majority:
    return "no_majority";
  case errc::not_following:
    return "not_following";
  case errc::name_in_use:
    return "name_in_use";
  case errc::address_in_use:
    return "address_in_use";
  case errc::bad_members:
    return "bad_members";
  case errc::unknown_protocol:
    return "unknown_protocol";
  case errc::not_spoken:
    return "not_spoken";
  case errc::no_such_node:
    return "no_such_node";
  case errc::compacted:
    return "compacted";
  case errc::future_revision:
    return "future_revision";
  case errc::precondition_failed:
    return "precondition_failed";
  case errc::idempotency_mismatch:
    return "idempotency_mismatch";
  case errc::no_such_lease:
    return "no_such_lease";
  case errc::lease_exists:
    return "lease_exists";
  case errc::taken_back:
    return "taken_back";
  case errc::forbidden:
    return "forbidden";
  case errc::last_admin:
    return "last_admin";
  case errc::no_such_user:
    return "no_such_user";
  case errc::no_such_role:
    return "no_such_role";
  case errc::no_such_token:
    return "no_such_token";
  case errc::cross_shard:
    return "cross_shard";
  case errc::no_such_keyspace:
    return "no_such_keyspace";
  case errc::keyspace_exists:
    return "keyspace_exists";
  case errc::too_few_nodes:
    return "too_few_nodes";
  case errc::no_instance:
    return "no_instance";
  case errc::cancelled:
    return "cancelled";
  case errc::idempotency_expired:
    return "idempotency_expired";
  case errc::out_of_order:
    return "out_of_order";
  }
  return "unknown";
}

}  // namespace quorate
