// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_errors.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

constexpr std::array rows{
    http_error_row{http_error::malformed_json, 400, "malformed_json"},
    http_error_row{http_error::missing_field, 400, "missing_field"},
    http_error_row{http_error::wrong_field, 400, "wrong_field"},
    http_error_row{http_error::unknown_field, 400, "unknown_field"},
    http_error_row{http_error::duplicate_field, 400, "duplicate_field"},
    http_error_row{http_error::too_deep, 400, "too_deep"},
    http_error_row{http_error::unknown_policy, 400, "unknown_policy"},
    http_error_row{http_error::bad_option, 400, "bad_option"},
    http_error_row{http_error::bad_parameter, 400, "bad_parameter"},
    http_error_row{http_error::bad_path, 400, "bad_path"},
    http_error_row{http_error::malformed_request, 400, "malformed_request"},
    http_error_row{http_error::invalid_command, 400, "invalid_command"},
    http_error_row{http_error::bad_members, 400, "bad_members"},
    http_error_row{http_error::unknown_protocol, 400, "unknown_protocol"},
    http_error_row{http_error::not_spoken, 400, "not_spoken"},
    http_error_row{http_error::cross_shard, 400, "cross_shard"},
    http_error_row{http_error::unauthenticated, 401, "unauthenticated"},
    http_error_row{http_error::wrong_credentials, 401, "wrong_credentials"},
    http_error_row{http_error::forbidden, 403, "forbidden"},
    http_error_row{http_error::not_found, 404, "not_found"},
    http_error_row{http_error::no_such_node, 404, "no_such_node"},
    http_error_row{http_error::no_such_key, 404, "no_such_key"},
    http_error_row{http_error::no_such_lease, 404, "no_such_lease"},
    http_error_row{http_error::no_such_user, 404, "no_such_user"},
    http_error_row{http_error::no_such_role, 404, "no_such_role"},
    http_error_row{http_error::no_such_token, 404, "no_such_token"},
    http_error_row{http_error::no_such_keyspace, 404, "no_such_keyspace"},
    http_error_row{http_error::method_not_allowed, 405, "method_not_allowed"},
    http_error_row{http_error::request_timeout, 408, "request_timeout"},
    http_error_row{http_error::epoch_changed, 409, "epoch_changed"},
    http_error_row{http_error::not_caught_up, 409, "not_caught_up"},
    http_error_row{http_error::no_majority, 409, "no_majority"},
    http_error_row{http_error::not_following, 409, "not_following"},
    http_error_row{http_error::name_in_use, 409, "name_in_use"},
    http_error_row{http_error::address_in_use, 409, "address_in_use"},
    http_error_row{http_error::lease_exists, 409, "lease_exists"},
    http_error_row{http_error::last_admin, 409, "last_admin"},
    http_error_row{http_error::keyspace_exists, 409, "keyspace_exists"},
    http_error_row{http_error::too_few_nodes, 409, "too_few_nodes"},
    http_error_row{http_error::cancelled, 409, "cancelled"},
    http_error_row{http_error::compacted, 410, "compacted"},
    http_error_row{http_error::precondition_failed, 412, "precondition_failed"},
    http_error_row{http_error::too_large, 413, "too_large"},
    http_error_row{http_error::target_too_long, 414, "target_too_long"},
    http_error_row{http_error::unsupported_encoding, 415, "unsupported_encoding"},
    http_error_row{http_error::future_revision, 416, "future_revision"},
    http_error_row{http_error::expectation_failed, 417, "expectation_failed"},
    http_error_row{http_error::unknown_host, 421, "unknown_host"},
    http_error_row{http_error::wrong_cluster, 421, "wrong_cluster"},
    http_error_row{http_error::idempotency_mismatch, 422, "idempotency_mismatch"},
    http_error_row{http_error::idempotency_expired, 422, "idempotency_expired"},
    http_error_row{http_error::overloaded, 429, "overloaded"},
    http_error_row{http_error::too_many_attempts, 429, "too_many_attempts"},
    http_error_row{http_error::rate_limited, 429, "rate_limited"},
    http_error_row{http_error::header_too_large, 431, "header_too_large"},
    http_error_row{http_error::internal, 500, "internal"},
    http_error_row{http_error::not_implemented, 501, "not_implemented"},
    http_error_row{http_error::no_quorum, 503, "no_quorum"},
    http_error_row{http_error::too_many_connections, 503, "overloaded"},
    http_error_row{http_error::unready, 503, "disk_full"},
    http_error_row{http_error::not_ready, 503, "not_ready"},
    http_error_row{http_error::stuck, 503, "stuck"},
    http_error_row{http_error::audit_failed, 503, "audit_failed"},
    http_error_row{http_error::shutting_down, 503, "shutting_down"},
    http_error_row{http_error::state_differs, 503, "state_differs"},
    http_error_row{http_error::not_founded, 503, "not_founded"},
    http_error_row{http_error::session_expired, 503, "session_expired"},
    http_error_row{http_error::moved, 503, "moved"},
    http_error_row{http_error::no_instance, 503, "no_instance"},
    http_error_row{http_error::unknown_outcome, 504, "unknown_outcome"},
    http_error_row{http_error::version_not_supported, 505, "version_not_supported"},
    http_error_row{http_error::disk_full, 507, "disk_full"},
};

constexpr bool in_order() {
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (static_cast<std::size_t>(rows[i].error) != i)
      return false;
  return static_cast<std::size_t>(http_error::disk_full) + 1 == rows.size();
}
static_assert(in_order(), "each error has its row, at its own place");

}  // namespace

std::span<const http_error_row> http_errors() {
  return rows;
}

const http_error_row& row_of(http_error error) {
  return rows[static_cast<std::size_t>(error)];
}

http_error bad_body_error(std::string_view code) {
  const auto found =
      std::ranges::find_if(rows, [&](const auto& row) { return row.status == 400 && row.code == code; });
  return found == rows.end() ? http_error::internal : found->error;
}

http_error http_error_of(errc code) {
  switch (code) {
  case errc::no_quorum:
    return http_error::no_quorum;
  case errc::unknown_outcome:
    return http_error::unknown_outcome;
  case errc::session_expired:
    return http_error::session_expired;
  case errc::overloaded:
    return http_error::overloaded;
  case errc::too_large:
    return http_error::too_large;
  case errc::invalid_command:
    return http_error::invalid_command;
  case errc::not_founded:
    return http_error::not_founded;
  case errc::moved:
    return http_error::moved;
  case errc::shutting_down:
    return http_error::shutting_down;
  case errc::disk_full:
    return http_error::disk_full;
  case errc::state_differs:
    return http_error::state_differs;
  case errc::epoch_changed:
    return http_error::epoch_changed;
  case errc::not_caught_up:
    return http_error::not_caught_up;
  case errc::no_majority:
    return http_error::no_majority;
  case errc::not_following:
    return http_error::not_following;
  case errc::name_in_use:
    return http_error::name_in_use;
  case errc::address_in_use:
    return http_error::address_in_use;
  case errc::bad_members:
    return http_error::bad_members;
  case errc::unknown_protocol:
    return http_error::unknown_protocol;
  case errc::not_spoken:
    return http_error::not_spoken;
  case errc::no_such_node:
    return http_error::no_such_node;
  case errc::compacted:
    return http_error::compacted;
  case errc::future_revision:
    return http_error::future_revision;
  case errc::precondition_failed:
    return http_error::precondition_failed;
  case errc::idempotency_mismatch:
    return http_error::idempotency_mismatch;
  case errc::idempotency_expired:
    return http_error::idempotency_expired;
  case errc::no_such_lease:
    return http_error::no_such_lease;
  case errc::lease_exists:
    return http_error::lease_exists;
  case errc::forbidden:
    return http_error::forbidden;
  case errc::last_admin:
    return http_error::last_admin;
  case errc::no_such_user:
    return http_error::no_such_user;
  case errc::no_such_role:
    return http_error::no_such_role;
  case errc::no_such_token:
    return http_error::no_such_token;
  case errc::cross_shard:
    return http_error::cross_shard;
  case errc::no_such_keyspace:
    return http_error::no_such_keyspace;
  case errc::keyspace_exists:
    return http_error::keyspace_exists;
  case errc::too_few_nodes:
    return http_error::too_few_nodes;
  case errc::no_instance:
    return http_error::no_instance;
  case errc::cancelled:
    return http_error::cancelled;
  case errc::ok:
  case errc::bad_config:
  case errc::io_failed:
  case errc::corrupt:
  case errc::taken_back:
  case errc::out_of_order:
  case errc::in_use:
    return http_error::internal;
  }
  return http_error::internal;
}

}  // namespace quorate
