// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/authenticator.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace quorate {

namespace {

/// Stands for every text that cannot be a user's name.
constexpr std::string_view invalid_user_name = "\x7f";

std::optional<denial> throttled_for(duration wait) {
  if (wait == duration{0})
    return std::nullopt;
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(wait).count();
  return denial{denial_reason::too_many_attempts,
                "Too many failed authentication attempts from this address: try again in " +
                    std::to_string(seconds) + " s.",
                wait};
}

authentication invalid_token() {
  return {.via = "token",
          .denied = denial{denial_reason::invalid_token, "This token is unknown, revoked or expired."}};
}

authentication by_token(const access_rules& rules, std::string_view token, bool current,
                        const token_clock& clock) {
  if (auto who = authenticator::owner_of(rules, token, clock.now_ms()))
    return {.who = std::move(*who), .via = "token"};
  // No other node knows a token that is malformed, or whose number belongs to another secret.
  const auto parsed = read_token(token);
  const auto* known = parsed ? rules.find_token(parsed->number) : nullptr;
  const auto is_hopeless = !parsed || (known != nullptr && known->hash() != parsed->hash);
  return current || is_hopeless ? invalid_token() : authentication{.needs_current_rules = true};
}

authentication by_connection(const access_rules& rules, const client_credentials& given, bool current,
                             const token_clock& clock) {
  if (given.certificate.empty() || given.certificate == unnamed_certificate)
    return {};
  auto who = rules.recognize(given.certificate, given.connection_token);
  const auto has_token = given.connection_token != 0;
  if (who && !has_token && !rules.accepts_certificate(given.certificate, given.certificate_issued_ms))
    return {.via = "certificate",
            .claimed = std::string{given.certificate},
            .denied = denial{denial_reason::forbidden,
                             "This certificate was issued before " + std::string{given.certificate} +
                                 " was last removed or had its credentials revoked. Issue a new one with "
                                 "quorate cert renew."}};
  if (who && !(has_token && rules.is_over(*who, clock.now_ms())))
    return {.who = std::move(*who), .via = has_token ? "token" : "certificate"};
  if (!current)
    return {.needs_current_rules = true};
  auto out = has_token ? invalid_token() : authentication{.via = "certificate"};
  out.claimed = given.certificate;
  if (!has_token)
    out.denied = denial{denial_reason::forbidden,
                        "The identity " + out.claimed + " is unknown to this cluster or disabled."};
  return out;
}

}  // namespace

std::uint64_t wall_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

std::optional<principal> authenticator::owner_of(const access_rules& rules, std::string_view token,
                                                 std::uint64_t now_ms) {
  const auto parsed = read_token(token);
  std::uint64_t deadline_ms = UINT64_MAX;  // see issue_token
  if (const auto dot = token.find('.'); dot != std::string_view::npos)
    std::from_chars(token.data() + dot + 1, token.data() + token.size(), deadline_ms);
  return parsed && now_ms < deadline_ms ? rules.owner_of(parsed->number, parsed->hash, now_ms) : std::nullopt;
}

denial authenticator::wrong_password() {
  return {denial_reason::wrong_credentials, "Invalid user name or password."};
}

authentication authenticator::authenticate(const access_rules& rules, const client_credentials& given,
                                           std::string_view address, bool current, time_point now) {
  if (!given.malformed.empty())
    return {.denied = denial{denial_reason::malformed, std::string{given.malformed}}};
  if (!given.token && !given.password)
    return by_connection(rules, given, current, clock_);
  auto found = given.token ? by_token(rules, *given.token, current, clock_)
                           : by_password(rules, given, address, current, now);
  if (found.who.name.empty() || given.certificate.empty() || given.certificate == unnamed_certificate ||
      given.certificate == found.who.name)
    return found;
  return {.via = "certificate",
          .claimed = std::string{given.certificate},
          .denied =
              denial{denial_reason::malformed, "The certificate is for " + std::string{given.certificate} +
                                                   ", but the " + std::string{found.via} + " is for " +
                                                   found.who.name + ". Send only one of them."}};
}

authentication authenticator::by_password(const access_rules& rules, const client_credentials& given,
                                          std::string_view address, bool current, time_point now) {
  password_check check;
  check.user = is_user_name(given.user) ? std::string_view{given.user} : invalid_user_name;
  check.network = network_of(address);
  // A longer password is wrong anyway, and would wait in a queue.
  check.password = secret_text{std::string{given.password->reveal().substr(0, password_bytes_max + 1)}};
  const secret_text combined{(check.network + "\n" + check.user + "\n").append(check.password.reveal())};
  check.key = hasher_(combined.reveal());
  const auto* user = rules.find_user(check.user);
  auto who = rules.recognize(std::string{user_prefix} + check.user);
  if (who && user != nullptr) {
    check.generation = who->generation;
    check.hash = user->password();
  }
  // An unusual name that nobody has may be a password in the wrong field, which must not be logged.
  authentication out{.via = "password",
                     .claimed = std::string{user_prefix} +
                                (user != nullptr || is_access_name(check.user) ? check.user : "?")};
  {
    const std::lock_guard lock{mutex_};
    if (who && matches_cache(check, now))
      return {.who = std::move(*who), .via = "password"};
    const auto attempt = attempt_of(check);
    out.denied = throttled_for(limits_.wait(attempt, now));
    if (!out.denied && current && !attempt.can_succeed)
      limits_.failed(attempt, check.key, now);
  }
  if (out.denied)
    return out;
  if (!current)
    return {.needs_current_rules = true};
  out.check = std::make_shared<password_check>(std::move(check));
  return out;
}

std::optional<denial> authenticator::throttle(const access_rules& rules, std::string_view user,
                                              const secret_text& password, std::string_view address,
                                              time_point now) {
  return by_password(rules, {.user = std::string{user}, .password = password}, address, false, now).denied;
}

login_attempt authenticator::attempt_of(const password_check& check) const {
  return {check.user, check.network, !check.hash.empty(), cache_.contains({check.network, check.user})};
}

bool authenticator::matches_cache(const password_check& check, time_point now) {
  // Per network, or a throttled client could test guesses against what clients elsewhere have proven.
  const auto found = cache_.find({check.network, check.user});
  if (found == cache_.end() || found->second.until <= now || found->second.generation != check.generation)
    return false;
  auto& cached = found->second;
  if (cached.key == check.key)
    return true;
  if (std::exchange(cached.last_miss, check.key) != check.key && ++cached.misses >= cache_misses_max)
    cached.until = time_point::min();
  return false;
}

std::optional<denial> authenticator::verify(const password_check& check, time_point now) {
  const std::lock_guard one_at_a_time{hashing_};
  if (check.hash.empty()) {
    // `authenticate` has counted it. The hash only hides that the user does not exist.
    static_cast<void>(password_matches(check.hash, check.password));
    return wrong_password();
  }
  {
    const std::lock_guard lock{mutex_};
    // A parallel request with the same password may have been ahead in the queue.
    if (matches_cache(check, now))
      return std::nullopt;
    if (auto denied = throttled_for(limits_.wait(attempt_of(check), now)))
      return denied;
  }
  const auto correct = password_matches(check.hash, check.password);
  if (correct)
    remember(check, now);
  const std::lock_guard lock{mutex_};
  if (!correct) {
    // While unknown names are refused, a different response would show that this user exists.
    const auto as_if_unknown = throttled_for(limits_.wait({check.user, check.network, false}, now));
    limits_.failed(attempt_of(check), check.key, now);
    return as_if_unknown.value_or(wrong_password());
  }
  limits_.of_users().reset(check.user, check.network);
  return std::nullopt;
}

std::optional<denial> authenticator::begin_attempt(std::string_view user, std::string_view network,
                                                   time_point now) {
  const std::lock_guard lock{mutex_};
  return throttled_for(limits_.of_users().begin(user, network, now));
}

void authenticator::attempt_succeeded(std::string_view user, std::string_view network) {
  const std::lock_guard lock{mutex_};
  limits_.of_users().succeeded(user, network);
}

void authenticator::remember(const password_check& check, time_point now) {
  const std::lock_guard lock{mutex_};
  if (cache_.size() >= cached_max && !cache_.contains({check.network, check.user}))
    cache_.erase(std::ranges::min_element(cache_, {}, [](const auto& one) { return one.second.until; }));
  cache_[{check.network, check.user}] = {check.key, check.generation, now + cached_for};
}

}  // namespace quorate
