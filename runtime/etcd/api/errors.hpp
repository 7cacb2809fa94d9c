// SPDX-License-Identifier: BSD-3-Clause
// The errors of the etcd API. Clients recognize them by their exact texts.
#pragma once

#include "actors/errors.hpp"
#include "actors/payload.hpp"
#include "runtime/etcd/grpc/grpc_call.hpp"
#include "runtime/ports/auth/denial.hpp"

#include <string>
#include <string_view>

namespace quorate::etcd {

struct error {
  grpc_code code = grpc_code::unknown;
  std::string text;
};

/// One of etcd's own errors.
struct known_error {
  grpc_code code;
  std::string_view text;

  operator error() const { return {code, std::string{text}}; }  // NOLINT(google-explicit-constructor)
};

namespace errors {

using enum grpc_code;

/// The request was not executed. This is the only error after which Go's client repeats a write.
inline constexpr known_error not_executed{unavailable, "there is no connection available"};
inline constexpr known_error timed_out{unavailable, "etcdserver: request timed out"};
inline constexpr known_error no_leader{unavailable, "etcdserver: no leader"};
inline constexpr known_error too_many_requests{resource_exhausted, "etcdserver: too many requests"};
inline constexpr known_error no_space{resource_exhausted, "etcdserver: mvcc: database space exceeded"};
inline constexpr known_error corrupt{data_loss, "etcdserver: corrupt cluster"};
inline constexpr known_error malformed{invalid_argument, "quorate: the request message cannot be parsed"};
inline constexpr known_error unreadable_answer{internal, "quorate: the store's answer cannot be parsed"};

inline constexpr known_error compacted{out_of_range,
                                       "etcdserver: mvcc: required revision has been compacted"};
inline constexpr known_error future_revision{out_of_range,
                                             "etcdserver: mvcc: required revision is a future revision"};
inline constexpr known_error empty_key{invalid_argument, "etcdserver: key is not provided"};
inline constexpr known_error key_not_found{invalid_argument, "etcdserver: key not found"};
inline constexpr known_error value_provided{invalid_argument, "etcdserver: value is provided"};
inline constexpr known_error lease_provided{invalid_argument, "etcdserver: lease is provided"};
inline constexpr known_error duplicate_key{invalid_argument,
                                           "etcdserver: duplicate key given in txn request"};
inline constexpr known_error too_many_ops{invalid_argument, "etcdserver: too many operations in txn request"};
inline constexpr known_error too_large{invalid_argument, "etcdserver: request is too large"};
inline constexpr known_error invalid_sort{invalid_argument, "etcdserver: invalid sort option"};

inline constexpr known_error lease_not_found{not_found, "etcdserver: requested lease not found"};
inline constexpr known_error lease_exists{failed_precondition, "etcdserver: lease already exists"};
inline constexpr known_error ttl_too_large{out_of_range, "etcdserver: too large lease TTL"};

inline constexpr known_error member_not_found{not_found, "etcdserver: member not found"};
inline constexpr known_error bad_member_urls{invalid_argument, "etcdserver: given member URLs are invalid"};
inline constexpr known_error peer_url_exists{failed_precondition, "etcdserver: Peer URLs already exists"};
inline constexpr known_error not_a_learner{failed_precondition,
                                           "etcdserver: can only promote a learner member"};
inline constexpr known_error learner_not_ready{
    failed_precondition, "etcdserver: can only promote a learner member which is in sync with leader"};
inline constexpr known_error bad_transferee{failed_precondition, "etcdserver: bad leader transferee"};
inline constexpr known_error unhealthy{unavailable, "etcdserver: unhealthy cluster"};

inline constexpr known_error no_user{invalid_argument, "etcdserver: user name is empty"};
inline constexpr known_error wrong_password{invalid_argument,
                                            "etcdserver: authentication failed, invalid user ID or password"};
inline constexpr known_error invalid_token{unauthenticated, "etcdserver: invalid auth token"};
inline constexpr known_error forbidden{permission_denied, "etcdserver: permission denied"};
inline constexpr known_error auth_not_enabled{failed_precondition,
                                              "etcdserver: authentication is not enabled"};
inline constexpr known_error no_root_user{failed_precondition, "etcdserver: root user does not exist"};
inline constexpr known_error no_root_role{failed_precondition,
                                          "etcdserver: root user does not have root role"};
inline constexpr known_error user_exists{failed_precondition, "etcdserver: user name already exists"};
inline constexpr known_error user_not_found{failed_precondition, "etcdserver: user name not found"};
inline constexpr known_error role_exists{failed_precondition, "etcdserver: role name already exists"};
inline constexpr known_error role_not_found{failed_precondition, "etcdserver: role name not found"};
inline constexpr known_error empty_role{invalid_argument, "etcdserver: role name is empty"};
inline constexpr known_error role_not_granted{failed_precondition,
                                              "etcdserver: role is not granted to the user"};
inline constexpr known_error permission_not_given{invalid_argument, "etcdserver: permission not given"};
inline constexpr known_error permission_not_granted{failed_precondition,
                                                    "etcdserver: permission is not granted to the role"};
inline constexpr known_error invalid_auth_management{invalid_argument, "etcdserver: invalid auth management"};

}  // namespace errors

/// Translates a failed reply of the node. An error that etcd does not have keeps its `message`, after
/// "quorate: ".
[[nodiscard]] error error_of(errc code, std::string_view message);
/// The same for a message that may have an error_detail.
[[nodiscard]] error error_of(errc code, const payload& message);
[[nodiscard]] error error_of(const denial& why);

/// An error that etcd does not have.
[[nodiscard]] error own_error(grpc_code code, std::string_view message);

/// Ends the call with this error.
inline void fail(grpc_call& call, const error& why) {
  call.finish(why.code, why.text);
}

}  // namespace quorate::etcd
