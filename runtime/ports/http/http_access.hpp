// SPDX-License-Identifier: BSD-3-Clause
// Translates between HTTP and the node's access control.
#pragma once

#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/ports/http/http_answer.hpp"
#include "runtime/ports/http/http_page.hpp"

#include <memory>
#include <optional>
#include <string>

namespace quorate {

/// Parses the Authorization header. The result points into both arguments.
[[nodiscard]] client_credentials credentials_of(const request_fields& fields, std::string_view certificate);

[[nodiscard]] required_right right_of(page_right right);
[[nodiscard]] audit_class audit_class_of(const http_page& page, std::string_view method);

/// Whether a 401 should offer Basic authentication, at which a browser opens its password dialog. That is
/// wanted when the user entered the URL, but not for a request that a web page caused, such as the console's.
[[nodiscard]] bool offers_basic(const request_fields& fields);

/// The response to a denied request, with its challenges or Retry-After.
[[nodiscard]] http_answer answer_of(const denial& why, bool offer_basic = true);
/// The same, with the ways to authenticate that this request has.
[[nodiscard]] http_answer answer_of(const denial& why, const request_fields& fields);

/// Where a request comes from, beside what it says.
struct http_caller {
  std::string_view certificate;  ///< "user/alice"; empty: none was shown
  std::string address;
};

/// The interface of release 4716c50, on an `access_control` of its own. Nodes use `request_guard` instead.
class http_access {
public:
  static constexpr std::chrono::minutes remembered_for = authenticator::cached_for;
  static constexpr std::size_t remembered_max = authenticator::cached_max;

  /// See `authentication`.
  struct finding {
    principal who = {};
    std::string_view via = {};
    std::optional<http_answer> answer = {};
    std::shared_ptr<password_check> check = {};
    bool unsure = false;
  };

  /// A `check` counts as a failed attempt until it is passed to `accept`.
  [[nodiscard]] finding recognize(const access_rules& rules, const request_fields& fields,
                                  const http_caller& caller, bool sure, time_point now);
  [[nodiscard]] std::optional<http_answer> may_guess(std::string_view user, std::string_view address,
                                                     time_point now);
  void guessed(std::string_view user, std::string_view address);
  void accept(const password_check& check, time_point now);
  [[nodiscard]] std::optional<http_answer> refuse(const access_rules& rules, const finding& found,
                                                  page_right right) const;
  [[nodiscard]] bool too_fast(const access_rules& rules, const principal& who, std::size_t bytes,
                              time_point now);

  [[nodiscard]] static http_answer wrong_credentials();

private:
  std::shared_ptr<access_control> control_ = std::make_shared<access_control>();
};

}  // namespace quorate
