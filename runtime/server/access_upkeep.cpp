// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/access_upkeep.hpp"

#include "runtime/recovery/access_recovery.hpp"

namespace quorate {

namespace {

/// It has no sink, so the replies are dropped.
constexpr edge_id access_upkeep_edge{249};
constexpr duration access_upkeep_interval = std::chrono::seconds{1};

}  // namespace

access_upkeep::access_upkeep(parts node, std::shared_ptr<job_thread> thread)
    : node_(std::move(node)), job_(std::move(thread), access_upkeep_interval, [this](const std::stop_token&) {
        // Before that, the rules may be those of an early part of the log.
        if (node_.data.health().ok) {
          turn_on();
          register_requested_token();
        }
        return access_upkeep_interval;
      }) {}

void access_upkeep::submit(const access::Change& change, principal by) {
  auto request = request_for(change);
  request.id = request_token(access_upkeep_edge, ++submitted_);
  request.who = std::move(by);
  request.timeout = std::chrono::seconds{5};
  node_.data.submit({std::move(request)});
}

void access_upkeep::turn_on() {
  if (!node_.access.is_open_against_config())
    return;
  if (!std::exchange(has_warned_, true))
    node_.log.write(
        severity::warning, "access",
        node_.may_turn_on
            ? "turning access control on, as the config file says; review quorate user list and quorate "
              "token list, since anybody could create them so far"
            : R"(the cluster is open, but this node has cluster.tls and admits no anonymous client; set )"
              R"(cluster.access to "users" or "open")");
  access::Change change;
  change.set_judged(true);
  if (node_.may_turn_on)
    submit(change, {std::string{node_prefix} + node_.node});
}

void access_upkeep::register_requested_token() {
  auto token = access_recovery::read_request(node_.directory);
  if (!token)
    return;
  auto& control = *node_.access.control();
  const auto rules = control.rules();
  if (const auto* known = rules->find_token(token->number());
      known != nullptr && known->hash() == token->hash())
    return access_recovery::confirm_request(node_.directory);
  const auto admin = rules->some_admin();
  if (!admin)
    return;
  if (audited_token_ != token->number()) {
    const auto number = std::to_string(token->number());
    if (!control.record({.principal = admin->name,
                         .via = "data directory",
                         .action = "recover access with the token " + number,
                         .outcome = "begun"}))
      return;
    audited_token_ = token->number();
    node_.log.write(severity::warning, "access",
                    "--recover-access: creating the token " + number + " for " + admin->name);
  }
  token->set_user(admin->name.substr(user_prefix.size()));
  token->set_label("--recover-access at " + node_.node);
  token->set_expires_ms(
      control.setup().clock.now_ms() +
      static_cast<std::uint64_t>(access_recovery::token_lifetime / std::chrono::milliseconds{1}));
  access::Change change;
  *change.mutable_add_token() = std::move(*token);
  submit(change, *admin);
}

}  // namespace quorate
