// SPDX-License-Identifier: BSD-3-Clause
// Routes an HTTP request with the node's access control in the way.
#pragma once

#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/http_routes.hpp"

namespace quorate {

/// Finds a request's route and passes the request through a `request_guard`. Knows no sockets.
class guarded_routes {
public:
  /// The arguments outlive it.
  guarded_routes(const http_options& options, const edge_backend& backend);

  /// The node has to catch up before the request is resolved again.
  struct catch_up {};
  /// The password has to be verified before the request is resolved again.
  struct verify_password {
    std::shared_ptr<password_check> check;
    audit_entry audited;  ///< to record if it fails
    bool offer_basic = true;
    bool is_confirmation =
        false;  ///< the client is authenticated already, and confirms a change with the password
  };
  /// The node has to update its view of the keyspaces before the request is resolved again.
  struct update_keyspaces {
    duration timeout{};
    bool wait = false;  ///< see client_request
  };
  struct resolution {
    std::variant<http_call, http_answer, catch_up, verify_password, update_keyspaces> next;
    const http_page* page = nullptr;  ///< null if no route matched
  };

  /// `certificate`: the connection's identity. `current`: see request_guard. Sets `request.who`.
  [[nodiscard]] resolution resolve(http_request& request, std::string_view certificate,
                                   std::string_view address, bool current) const;
  /// Records the failure of a password that `resolve` asked for, and returns the response.
  [[nodiscard]] http_answer reject(const verify_password& pending, const denial& why) const;

  /// The response of `reject`.
  [[nodiscard]] static http_answer response_to(const verify_password& pending, const denial& why);

  [[nodiscard]] access_control& control() const { return *control_; }

private:
  [[nodiscard]] bool admit(request_guard& guard, const http_page& page, const http_request& request) const;
  /// Refuses a request that is meant for another host or another cluster.
  [[nodiscard]] std::optional<http_answer>
  refuse_misdirected(const http_page& page, const request_fields& fields, bool is_enforced) const;

  const http_options& options_;
  const edge_backend& backend_;
  http_routes routes_;
  std::shared_ptr<access_control> control_;
};

/// Makes `made`, the result of a slow_page, the request of `call`, which keeps its timeout and its user.
void adopt(http_call& call, own_request made);

}  // namespace quorate
