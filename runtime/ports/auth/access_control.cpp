// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/access_control.hpp"

#include "runtime/access/message_grants.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/messages/stored_texts.hpp"

#include <algorithm>

namespace quorate {

std::optional<denial> access_control::charge(const access_rules& rules, const principal& who,
                                             std::size_t bytes, time_point now) {
  return apply_rates(rates_, rules, who, bytes, now);
}

std::optional<denial> access_control::check_rate(const access_rules& rules, const principal& who,
                                                 time_point now) {
  return apply_rates(rates_, rules, who, std::nullopt, now);
}

std::optional<denial> access_control::apply_rates(user_rates& rates, const access_rules& rules,
                                                  const principal& who, std::optional<std::size_t> bytes,
                                                  time_point now) {
  if (!who.name.starts_with(user_prefix))
    return std::nullopt;
  const auto name = std::string_view{who.name}.substr(user_prefix.size());
  const auto* user = rules.find_user(name);
  if (user == nullptr || (user->requests_per_second() == 0 && user->bytes_per_second() == 0))
    return std::nullopt;
  const std::lock_guard lock{rates_mutex_};
  const user_rates::limits most{user->requests_per_second(), user->bytes_per_second()};
  const auto wait = bytes ? rates.charge(name, most, *bytes, now) : rates.wait(name, most, now);
  if (wait == duration{0})
    return std::nullopt;
  return denial{denial_reason::rate_limited, who.name + " exceeded the rate limit; not executed.", wait};
}

std::optional<denial> access_control::check_level(const access::Change& change) const {
  const auto require = [this](std::uint32_t wanted, const std::string& subject) -> std::optional<denial> {
    const auto level = setup_.level ? setup_.level() : 0;
    if (level == 0 || level >= wanted)
      return std::nullopt;
    return denial{denial_reason::invalid_change, subject + " needs feature level " + std::to_string(wanted) +
                                                     ". Upgrade all nodes, then raise the level."};
  };
  if (change.replaces() != 0)
    return require(lasting_revocation_level, "Rotating a token");
  if (change.set_user().revoke_credentials())
    return require(lasting_revocation_level, "Revoking all credentials of a user");
  if (has_message_grant(change.set_role().role()))
    return require(message_grants_level, "A grant with messages");
  if (needs_free_names(change))
    return require(free_names_level, "A name that is not 1 to 32 characters from a-z, 0-9, - and _");
  if (std::ranges::any_of(change.set_role().role().grants(),
                          [](const access::Grant& grant) { return has_verb(grant, access_verb::backup); }))
    return require(backup_right_level, "The verb backup");
  if (std::ranges::count(change.set_user().roles(), backup_role) > 0)
    if (const auto current = rules(); current && current->find_role(backup_role) == nullptr)
      return require(backup_right_level, "The built-in role backup");
  return std::nullopt;
}

namespace {

/// "carol " would look like "carol" everywhere. Users and roles that have such a name stay usable.
std::optional<access_rules::result> refuse_padded_name(const access::Change& change,
                                                       const access_rules& rules) {
  const auto& name = change.has_set_user() ? change.set_user().name() : change.set_role().name();
  const auto exists =
      change.has_set_user() ? rules.find_user(name) != nullptr : rules.find_role(name) != nullptr;
  if (exists || (!name.starts_with(' ') && !name.ends_with(' ')))
    return std::nullopt;
  return {{errc::invalid_command, "The name of a user or role must not begin or end with a space."}};
}

}  // namespace

std::optional<access_rules::result> access_control::complete(access::Change& change,
                                                             const principal& by) const {
  const auto current = rules();
  // The guard refuses such a change, and the errors here would show which users exist.
  if (!current || current->refuse_change(by, change.SerializeAsString()))
    return std::nullopt;
  if (change.has_judged() && !change.judged() && setup_.requires_users)
    return {{errc::invalid_command,
             R"(This node's config file asks for access control. To turn it off, first set )"
             R"(cluster.access = "open" on all nodes, and restart them.)"}};
  if (auto refusal = refuse_padded_name(change, *current))
    return refusal;
  auto completed = change;
  // Etcd mode keeps etcd's rules.
  completed.set_needs_password(!setup_.takes_certificates && !has_etcd_certificates_);
  if ((change.has_delete_user() && !has_etcd_certificates_) || change.set_user().revoke_credentials())
    completed.set_made_ms(setup_.clock.now_ms());
  if (!setup_.level || setup_.level() >= lasting_revocation_level) {
    change = std::move(completed);
    return std::nullopt;
  }
  store_batch unused;
  auto trial = access_rules{*current}.change(by, completed.SerializeAsString(), {}, 1, unused,
                                             lasting_revocation_level);
  return trial.code == errc::last_admin ? trial : current->expand_partial(change);
}

bool access_control::has_revoked_origin(const access_rules& rules, std::uint64_t token) const {
  const auto* found = rules.find_token(token);
  return found != nullptr && !found->certificate().empty() && setup_.is_revoked &&
         setup_.is_revoked(found->certificate());
}

bool access_control::has_expired(const principal& who) const {
  const auto current = who.token == 0 ? nullptr : rules();
  if (!current)
    return false;
  if (!current->judged() && requires_certificate(false))
    return true;
  const auto now_ms = setup_.clock.now_ms();
  renewer_.note_use(*current, who.token, now_ms);
  return current->is_over(who, now_ms) || has_revoked_origin(*current, who.token);
}

void access_control::catch_up_ended(errc result, time_point now) {
  // Long enough for the requests that have waited to be checked again.
  constexpr duration outdated_for = std::chrono::seconds{2};
  // Without a majority no node knows better, so the local rules decide.
  const auto decides =
      result == errc::ok || (result == errc::no_quorum && (!setup_.is_cut_off || setup_.is_cut_off()));
  outdated_until_ = decides ? time_point::min() : now + outdated_for;
}

denial access_control::confirm(denial why, time_point now) const {
  const auto rests_on_rules = why.reason == denial_reason::invalid_token ||
                              why.reason == denial_reason::wrong_credentials ||
                              why.reason == denial_reason::forbidden;
  if (!rests_on_rules || now >= outdated_until_.load())
    return why;
  return {denial_reason::rules_outdated, "This node has not caught up with the cluster's users and roles, so "
                                         "it cannot confirm these credentials "
                                         "or their rights; not executed. Try another node."};
}

bool access_control::record(const audit_entry& entry) {
  if (entry.outcome == "unauthenticated" || entry.outcome == "wrong_credentials" ||
      entry.outcome == "too_many_attempts")
    ++authentication_failures_;
  else if (entry.outcome == "forbidden")
    ++permission_denials_;
  return !setup_.audit || setup_.audit(entry);
}

void access_control::record_outcome(audit_entry entry, std::string_view outcome, std::string_view message) {
  entry.outcome = outcome;
  if (outcome == "forbidden")
    entry.reason = display_text(errc::forbidden, message);
  record(entry);
}

}  // namespace quorate
