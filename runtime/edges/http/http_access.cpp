// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/http/http_access.hpp"

#include <algorithm>
#include <array>

namespace quorate {

std::uint64_t wall_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

namespace {

http_answer unknown_caller(http_error error, std::string_view message) {
  auto answer = error_answer(error, message);
  answer.fields.add("WWW-Authenticate", "Basic realm=\"quorate\", Bearer");
  return answer;
}

http_answer wait_for(duration time) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(time).count();
  return error_answer(http_error::too_many_attempts,
                      "Too many failed authentication attempts from this address: try again in " +
                          std::to_string(seconds) + " s.");
}

/// What stands behind "Bearer " or "Basic "; schemes are told apart without regard to case.
std::optional<std::string_view> behind(std::string_view scheme, std::string_view field) {
  const auto same = [](char a, char b) { return (a | 0x20) == (b | 0x20); };
  if (field.size() <= scheme.size() || !std::equal(scheme.begin(), scheme.end(), field.begin(), same))
    return std::nullopt;
  field.remove_prefix(scheme.size());
  field.remove_prefix(std::min(field.find_first_not_of(' '), field.size()));
  return field;
}

}  // namespace

http_answer http_access::wrong_credentials() {
  return unknown_caller(http_error::wrong_credentials, "Invalid user name or password.");
}

http_access::finding http_access::by_token(const access_rules& rules, std::string_view text,
                                           const http_caller& caller, bool sure, time_point now) {
  if (const auto given = read_token(text))
    if (auto who = rules.owner_of(given->number, given->hash, wall_clock_ms()))
      return {.who = std::move(*who), .via = "token"};
  if (!sure)
    return {.unsure = true};
  if (const auto wait = guesses_.begin({}, network_of(caller.address), now); wait > duration{0})
    return {.answer = wait_for(wait)};
  return {.answer =
              unknown_caller(http_error::unauthenticated, "This token is unknown, revoked or expired.")};
}

http_access::finding http_access::by_password(const access_rules& rules, std::string_view encoded,
                                              const http_caller& caller, bool sure, time_point now) {
  const auto both = decode_secret(encoded);
  const auto colon = both ? both->reveal().find(':') : std::string_view::npos;
  if (colon == std::string_view::npos)
    return {.answer = error_answer(
                http_error::malformed_request,
                "Basic credentials in the Authorization header must be user:password in base64.")};
  auto check = std::make_shared<password_check>();
  check->user = both->reveal().substr(0, colon);
  check->network = network_of(caller.address);
  // For each network by itself: else who may not guess from there any more would learn from the memory which guess is right.
  check->key = hasher_(check->network + "\n" + std::string{both->reveal()});
  const auto* user = rules.find_user(check->user);
  if (const auto known = passwords_.find(check->key);
      known != passwords_.end() && known->second.until > now && known->second.user == check->user &&
      user != nullptr && user->generation() == known->second.generation)
    if (auto who = rules.recognize(std::string{user_prefix} + check->user))
      return {.who = std::move(*who), .via = "password"};
  if (!sure)
    return {.unsure = true};
  if (const auto wait = guesses_.begin(check->user, check->network, now); wait > duration{0})
    return {.answer = wait_for(wait)};
  if (user != nullptr && !user->disabled()) {
    check->hash = user->password();
    check->generation = user->generation();
  }
  check->password = secret_text{std::string{both->reveal().substr(colon + 1)}};
  return {.check = std::move(check)};
}

std::optional<http_answer> http_access::may_guess(std::string_view user, std::string_view address,
                                                  time_point now) {
  const auto wait = guesses_.begin(user, network_of(address), now);
  return wait > duration{0} ? std::optional{wait_for(wait)} : std::nullopt;
}

void http_access::accept(const password_check& check, time_point now) {
  guesses_.succeeded(check.user, check.network);
  if (passwords_.size() >= remembered_max)
    passwords_.erase(
        std::ranges::min_element(passwords_, {}, [](const auto& one) { return one.second.until; }));
  passwords_[check.key] = {check.user, check.generation, now + remembered_for};
}

http_access::finding http_access::recognize(const access_rules& rules, const request_fields& fields,
                                            const http_caller& caller, bool sure, time_point now) {
  finding found;
  if (!fields.authorization.empty()) {
    if (const auto token = behind("Bearer ", fields.authorization))
      found = by_token(rules, *token, caller, sure, now);
    else if (const auto encoded = behind("Basic ", fields.authorization))
      found = by_password(rules, *encoded, caller, sure, now);
    else
      found.answer = error_answer(http_error::malformed_request,
                                  "The Authorization header must use the Bearer or Basic scheme.");
    // A node's or a program's own certificate may carry others' requests only where it is theirs.
    if (!found.who.name.empty() && !caller.certificate.empty() && caller.certificate != found.who.name)
      return {.answer = error_answer(http_error::malformed_request,
                                     "The certificate is for " + std::string{caller.certificate} +
                                         ", but the Authorization header is for " + found.who.name + ".")};
    return found;
  }
  if (caller.certificate.empty())
    return found;
  if (auto who = rules.recognize(caller.certificate))
    return {.who = std::move(*who), .via = "certificate"};
  if (!sure)
    return {.unsure = true};
  return {.answer = error_answer(http_error::forbidden, "The identity " + std::string{caller.certificate} +
                                                            " is unknown to this cluster or disabled.")};
}

std::optional<http_answer> http_access::refuse(const access_rules& rules, const finding& found,
                                               page_right right) const {
  if (right == page_right::anybody)
    return std::nullopt;
  if (found.answer)
    return found.answer;
  if (found.who.name.empty())
    return unknown_caller(http_error::unauthenticated,
                          "Authentication required: send a client certificate, token or password.");
  if (right == page_right::joining && found.who.name.starts_with(node_prefix))
    return std::nullopt;
  if (right == page_right::observe || right == page_right::admin || right == page_right::joining) {
    const std::array needs{
        access_need{right == page_right::observe ? access_verb::observe : access_verb::admin}};
    if (const auto why = rules.refuse(found.who, needs))
      return error_answer(errc::forbidden, *why);
  }
  return std::nullopt;
}

bool http_access::too_fast(const access_rules& rules, const principal& who, std::size_t bytes,
                           time_point now) {
  if (!who.name.starts_with(user_prefix))
    return false;
  const auto name = std::string_view{who.name}.substr(user_prefix.size());
  const auto* known = rules.find_user(name);
  return known != nullptr &&
         !rates_.take(name, {known->requests_per_second(), known->bytes_per_second()}, bytes, now);
}

}  // namespace quorate
