// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/auth/authenticator.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// Stands for every text that cannot be a user's name: it may be long, or a password in the wrong field.
constexpr std::string_view invalid_user_name = "?";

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

authentication by_token(const access_rules& rules, std::string_view token, bool current) {
  if (auto who = authenticator::owner_of(rules, token))
    return {.who = std::move(*who), .via = "token"};
  return current ? invalid_token() : authentication{.needs_current_rules = true};
}

authentication by_connection(const access_rules& rules, const client_credentials& given, bool current) {
  if (given.certificate.empty())
    return {};
  auto who = rules.recognize(given.certificate, given.connection_token);
  const auto has_token = given.connection_token != 0;
  if (who && !(has_token && rules.is_over(*who, wall_clock_ms())))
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

std::optional<principal> authenticator::owner_of(const access_rules& rules, std::string_view token) {
  const auto parsed = read_token(token);
  return parsed ? rules.owner_of(parsed->number, parsed->hash, wall_clock_ms()) : std::nullopt;
}

denial authenticator::wrong_password() {
  return {denial_reason::wrong_credentials, "Invalid user name or password."};
}

authentication authenticator::authenticate(const access_rules& rules, const client_credentials& given,
                                           std::string_view address, bool current, time_point now) {
  if (!given.malformed.empty())
    return {.denied = denial{denial_reason::malformed, std::string{given.malformed}}};
  if (!given.token && !given.password)
    return by_connection(rules, given, current);
  auto found =
      given.token ? by_token(rules, *given.token, current) : by_password(rules, given, address, current, now);
  if (found.who.name.empty() || given.certificate.empty() || given.certificate == found.who.name)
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
  check.user = is_access_name(given.user) ? std::string_view{given.user} : invalid_user_name;
  check.network = network_of(address);
  const secret_text combined{(check.network + "\n" + check.user + ":").append(given.password->reveal())};
  check.key = hasher_(combined.reveal());
  auto name = std::string{user_prefix} + check.user;
  auto who = rules.recognize(name);
  check.generation = who ? who->generation : 0;
  duration wait{};
  {
    const std::lock_guard lock{mutex_};
    if (who && matches_cache(check, now))
      return {.who = std::move(*who), .via = "password"};
    wait = guesses_.wait(check.user, check.network, now);
  }
  authentication out{.via = "password", .claimed = std::move(name), .denied = throttled_for(wait)};
  if (out.denied)
    return out;
  if (!current)
    return {.needs_current_rules = true};
  if (who)
    check.hash = rules.find_user(check.user)->password();
  check.password = *given.password;
  out.check = std::make_shared<password_check>(std::move(check));
  return out;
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
    cache_.erase(found);
  return false;
}

std::optional<denial> authenticator::verify(const password_check& check, time_point now) {
  const std::lock_guard one_at_a_time{hashing_};
  {
    const std::lock_guard lock{mutex_};
    // A parallel request with the same password may have been ahead in the queue.
    if (matches_cache(check, now))
      return std::nullopt;
    if (auto denied = throttled_for(guesses_.wait(check.user, check.network, now)))
      return denied;
  }
  const auto correct = password_matches(check.hash, check.password);
  if (correct)
    remember(check, now);
  const std::lock_guard lock{mutex_};
  if (!correct) {
    guesses_.failed(check.user, check.network, check.key, now);
    return wrong_password();
  }
  guesses_.reset(check.user, check.network);
  return std::nullopt;
}

std::optional<denial> authenticator::begin_attempt(std::string_view user, std::string_view network,
                                                   time_point now) {
  const std::lock_guard lock{mutex_};
  return throttled_for(guesses_.begin(user, network, now));
}

void authenticator::attempt_succeeded(std::string_view user, std::string_view network) {
  const std::lock_guard lock{mutex_};
  guesses_.succeeded(user, network);
}

void authenticator::remember(const password_check& check, time_point now) {
  const std::lock_guard lock{mutex_};
  if (cache_.size() >= cached_max)
    cache_.erase(std::ranges::min_element(cache_, {}, [](const auto& one) { return one.second.until; }));
  cache_[{check.network, check.user}] = {check.key, check.generation, now + cached_for};
}

}  // namespace quorate
