// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/errors.hpp"

#include "runtime/machines/kv/refusals.hpp"
#include "runtime/messages/error_detail.hpp"

namespace quorate::etcd {

namespace {

error error_of_refusal(errc code, std::string_view message) {
  using reason = kvs::refusal_reason;
  switch (kvs::reason_of(code, message)) {
  case reason::empty_key:
    return errors::empty_key;
  case reason::value_too_large:
    return errors::too_large;
  case reason::key_not_found:
    return errors::key_not_found;
  case reason::value_provided:
    return errors::value_provided;
  case reason::lease_provided:
    return errors::lease_provided;
  case reason::duplicate_key:
    return errors::duplicate_key;
  case reason::too_many_operations:
    return errors::too_many_ops;
  case reason::lease_ttl_out_of_range:
    return errors::ttl_too_large;
  case reason::importing:
    return own_error(grpc_code::unavailable, message);
  default:
    break;
  }
  const auto is_invalid = code == errc::invalid_command || code == errc::too_large;
  return own_error(is_invalid ? grpc_code::invalid_argument : grpc_code::failed_precondition,
                   message.empty() ? to_string(code) : message);
}

}  // namespace

error own_error(grpc_code code, std::string_view message) {
  return {code, std::string{"quorate: "}.append(message)};
}

error error_of(errc code, std::string_view message) {
  switch (code) {
  case errc::no_quorum:
  case errc::not_founded:
  case errc::moved:
  case errc::shutting_down:
  case errc::state_differs:
  case errc::session_expired:
  case errc::taken_back:
    return errors::not_executed;
  case errc::unknown_outcome:
    return errors::timed_out;
  case errc::overloaded:
    return errors::too_many_requests;
  case errc::disk_full:
    return errors::no_space;
  case errc::corrupt:
    return errors::corrupt;
  case errc::io_failed:
    return own_error(grpc_code::internal, message);
  case errc::compacted:
    return errors::compacted;
  case errc::future_revision:
    return errors::future_revision;
  case errc::no_such_lease:
    return errors::lease_not_found;
  case errc::lease_exists:
    return errors::lease_exists;
  case errc::forbidden:
    return errors::forbidden;
  case errc::no_such_user:
    return errors::user_not_found;
  case errc::no_such_role:
    return errors::role_not_found;
  case errc::last_admin:
    return errors::invalid_auth_management;
  case errc::no_such_node:
    return errors::member_not_found;
  case errc::address_in_use:
    return errors::peer_url_exists;
  case errc::no_majority:
    return errors::unhealthy;
  default:
    return error_of_refusal(code, message);
  }
}

error error_of(errc code, const payload& message) {
  if (code == errc::overloaded && has_reason(message, error_reason::query_deadline))
    return errors::timed_out;
  return error_of(code, message.view());
}

error error_of(const denial& why) {
  switch (why.reason) {
  case denial_reason::no_credentials:
    return errors::no_user;
  case denial_reason::invalid_token:
    return errors::invalid_token;
  case denial_reason::wrong_credentials:
    return errors::wrong_password;
  case denial_reason::too_many_attempts:
  case denial_reason::rate_limited:
    return errors::too_many_requests;
  case denial_reason::malformed:
  case denial_reason::invalid_change:
    return own_error(grpc_code::invalid_argument, why.message);
  case denial_reason::rules_outdated:
    return errors::not_executed;  // so that clients also repeat a write at another node
  case denial_reason::audit_failed:
    return own_error(grpc_code::unavailable, why.message);
  case denial_reason::forbidden:
    break;
  }
  return errors::forbidden;
}

}  // namespace quorate::etcd
