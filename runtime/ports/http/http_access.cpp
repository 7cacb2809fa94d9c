// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_access.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// What stands behind "Bearer " or "Basic "; schemes are told apart without regard to case.
std::optional<std::string_view> behind(std::string_view scheme, std::string_view field) {
  const auto same = [](char a, char b) { return (a | 0x20) == (b | 0x20); };
  if (field.size() <= scheme.size() || !std::equal(scheme.begin(), scheme.end(), field.begin(), same))
    return std::nullopt;
  field.remove_prefix(scheme.size());
  field.remove_prefix(std::min(field.find_first_not_of(' '), field.size()));
  return field;
}

http_error http_error_of(denial_reason reason) {
  switch (reason) {
  case denial_reason::malformed:
    return http_error::malformed_request;
  case denial_reason::no_credentials:
  case denial_reason::invalid_token:
    return http_error::unauthenticated;
  case denial_reason::wrong_credentials:
    return http_error::wrong_credentials;
  case denial_reason::too_many_attempts:
    return http_error::too_many_attempts;
  case denial_reason::invalid_change:
    return http_error::invalid_command;
  case denial_reason::rate_limited:
    return http_error::rate_limited;
  case denial_reason::audit_failed:
    return http_error::audit_failed;
  case denial_reason::rules_outdated:
    return http_error::not_ready;
  case denial_reason::forbidden:
    break;
  }
  return http_error::forbidden;
}

}  // namespace

client_credentials credentials_of(const request_fields& fields, std::string_view certificate) {
  // A browser adds certificates and cached passwords by itself, so they do not show that the page may use them.
  if (fields.is_from_allowed_origin)
    return {.token = behind("Bearer ", fields.authorization)};
  client_credentials given{.certificate = certificate, .certificate_issued_ms = fields.certificate_issued_ms};
  if (fields.authorization.empty())
    return given;
  given.token = behind("Bearer ", fields.authorization);
  if (given.token)
    return given;
  const auto encoded = behind("Basic ", fields.authorization);
  const auto both = encoded ? decode_secret(*encoded) : std::nullopt;
  const auto colon = both ? both->reveal().find(':') : std::string_view::npos;
  if (!encoded) {
    given.malformed = "The Authorization header must use the Bearer or Basic scheme.";
  } else if (colon == std::string_view::npos) {
    given.malformed = "Basic credentials in the Authorization header must be user:password in base64.";
  } else {
    given.user = both->reveal().substr(0, colon);
    given.password = secret_text{std::string{both->reveal().substr(colon + 1)}};
  }
  return given;
}

required_right right_of(page_right right) {
  switch (right) {
  case page_right::content:
    return required_right::data;
  case page_right::anybody:
    return required_right::none;
  case page_right::known:
    return required_right::user;
  case page_right::observe:
    return required_right::observe;
  case page_right::joining:
    return required_right::admin_or_node;
  case page_right::backup:
    return required_right::backup;
  case page_right::admin:
    break;
  }
  return required_right::admin;
}

audit_class audit_class_of(const http_page& page, std::string_view method) {
  if (page.right == page_right::content)
    return page.kind == page_class::write ? audit_class::write : audit_class::read;
  // A backup sends one such request per MiB.
  if (page.right == page_right::backup)
    return page.kind == page_class::read && method == "POST" ? audit_class::read : audit_class::always;
  const auto reads = method == "GET" || method == "HEAD";
  return page.right == page_right::admin || !reads ? audit_class::always : audit_class::never;
}

bool offers_basic(const request_fields& fields) {
  return !fields.is_from_allowed_origin && (fields.fetch_site.empty() || fields.fetch_site == "none");
}

http_answer answer_of(const denial& why, const request_fields& fields) {
  if (fields.is_from_allowed_origin && why.reason == denial_reason::no_credentials)
    return answer_of({why.reason,
                      "A page of another origin must send a bearer token; its certificate and password are "
                      "ignored. It cannot use a cluster that requires certificates."},
                     false);
  return answer_of(why, offers_basic(fields));
}

http_answer answer_of(const denial& why, bool offer_basic) {
  auto answer = error_answer(http_error_of(why.reason), why.message);
  if (answer.status == 401) {
    // One challenge per field: Chromium ignores a field with two.
    if (offer_basic)
      answer.fields.add("WWW-Authenticate", R"(Basic realm="quorate")");
    answer.fields.add("WWW-Authenticate", why.reason == denial_reason::invalid_token
                                              ? R"(Bearer realm="quorate", error="invalid_token")"
                                              : R"(Bearer realm="quorate")");
  }
  if (why.retry_after > duration{0}) {
    answer.retry = false;
    answer.fields.add("Retry-After",
                      std::to_string(std::chrono::ceil<std::chrono::seconds>(why.retry_after).count()));
  }
  return answer;
}

}  // namespace quorate
