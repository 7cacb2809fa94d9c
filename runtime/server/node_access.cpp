// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_access.hpp"

#include "actors/admission_hooks.hpp"
#include "runtime/base/sockets/refusals.hpp"
#include "runtime/observe/console_feed.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/server/request_needs.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// It has no sink, so the replies are dropped.
constexpr edge_id renewal_edge{250};

/// Whether the replicas authorize this command against their state. Otherwise the receiving node has to.
bool replicas_check_state(const state_machine& machine, const command_view& command, std::uint32_t level) {
  auto reads_state = false;
  const auto note_read = [&]() -> const store_view* {
    reads_state = true;
    return nullptr;
  };
  static_cast<void>(needs_in_state(machine, command, note_read, level));
  return level >= strict_access_level && reads_state;
}

}  // namespace

access_rules stored_rules(const node_storage& storage, bool founded_with_users) {
  const auto record = storage.epoch();
  auto stored = access_rules::load(
      *storage.state->view(), record && record->members_size() > 0 ? record->users() : founded_with_users);
  auto* readable = std::get_if<access_rules>(&stored);
  return readable != nullptr ? std::move(*readable) : access_rules{true};
}

node_access::node_access(const cluster_spec& spec, const node_storage& storage,
                         const std::shared_ptr<const state_machine>& machine,
                         std::function<std::uint32_t()> level, console_board& console, node_logger& log,
                         std::function<shared_view()> shards, bool handshake_needs_certificate,
                         token_clock clock, bool requires_users)
    : log_(log), audit_((storage.disk->path() / "audit.log").string(), storage.disk->node()),
      requires_users_(requires_users) {
  const auto stored = stored_rules(storage, spec.users);
  rules_.set(std::make_shared<access_rules>(requires_users_ ? stored.enforced() : stored));

  access_control_setup setup;
  setup.rules = [this] { return rules_.get(); };
  setup.is_cut_off = [shards] {
    const auto view = shards ? shards() : nullptr;
    return !shards || (view && !view->majority);
  };
  const auto needs = std::make_shared<request_needs>(spec.machine, machine, std::move(shards));
  setup.needs = std::bind_front(&request_needs::of, needs);
  setup.needs_in_state = [machine, level, &storage](const command_view& command) {
    std::optional<machine_view> view;
    const auto open_state = [&]() -> const store_view* {
      return replicas_check_state(*machine, command, level()) ? nullptr
                                                              : &view.emplace(storage.state->view());
    };
    return needs_in_state(*machine, command, open_state, UINT32_MAX);
  };
  setup.level = std::move(level);
  setup.clock = std::move(clock);
  setup.subject = [machine, &storage](const client_request& request) {
    if (request.kind != request_kind::write || !request.shards.keyspace.empty())
      return audit_subject{};
    command_view command;
    command.key = request.key;
    command.body = request.body.view();
    return admission_hooks::in(*machine).subject_of(command, machine_view{storage.state->view()});
  };
  setup.alternative_needs = std::bind_front(&request_needs::alternative_of, needs);
  setup.redactor = [machine](service_id service) {
    const auto* hooks = dynamic_cast<const partial_access*>(machine.get());
    return hooks == nullptr ? nullptr : hooks->redactor_of(service);
  };
  setup.audit = [this, &console](const audit_entry& entry) {
    show_audit_entry(console, entry);
    return audit_.write(entry);
  };
  setup.handshake_needs_certificate = handshake_needs_certificate;
  setup.is_revoked = [this](std::string_view id) { return client_tls_ && client_tls_->is_revoked(id); };
  setup.takes_certificates = !spec.tls.ca.empty() && spec.tls.clients;
  setup.requires_users = requires_users_;
  setup.audit_writes = spec.audit.writes;
  setup.audit_reads = spec.audit.reads;
  if (spec.tls.require_client_certificate)
    setup.certificates = certificate_policy::required;
  else if (!spec.tls.users_ca.empty() && spec.tls.clients)
    setup.certificates = certificate_policy::required_while_open;
  control_ = std::make_shared<access_control>(std::move(setup));
}

void node_access::guard_connections(std::shared_ptr<tls_context> tls,
                                    std::shared_ptr<tls_context> client_tls) {
  client_tls_ = std::move(client_tls);
  tls_ = std::move(tls);
  if (tls_)
    tls_->require_client_certificates(control_->requires_certificate(rules_.get()->judged()));
}

void node_access::renew_tokens(const std::string& node,
                               std::function<void(std::vector<client_request>)> submit) {
  auto send = [this, submit = std::move(submit), name = std::string{node_prefix} + node,
               sent = std::uint64_t{0}](client_request request) mutable {
    if (control_->setup().level() < token_renewal_level)
      return;
    request.id = request_token(renewal_edge, ++sent);
    request.who.name = name;
    submit({std::move(request)});
  };
  control_->renewer().start({control_->setup().rules, std::move(send)});
}

void node_access::set_rules(shared_rules rules) {
  is_open_against_config_ = requires_users_ && !rules->judged();
  if (is_open_against_config_)
    rules = std::make_shared<access_rules>(rules->enforced());
  changed_at_ = std::chrono::steady_clock::now();
  auto warnings = rules->warnings();
  for (const auto& warning : warnings)
    if (std::ranges::find(logged_warnings_, warning) == logged_warnings_.end())
      log_.write(severity::warning, "access", warning);
  logged_warnings_ = std::move(warnings);
  const auto required = control_->requires_certificate(rules->judged());
  // In this order, every connection that the previous rules have admitted is older than the requirement.
  rules_.set(std::move(rules));
  if (tls_)
    tls_->require_client_certificates(required);
}

std::string node_access::identity_of_token(std::string_view text) const {
  const auto known = rules_.get();
  const auto who =
      known ? authenticator::owner_of(*known, text, control_->setup().clock.now_ms()) : std::nullopt;
  if (who && !control_->has_revoked_origin(*known, who->token))
    return who->name + token_number_mark + std::to_string(who->token);
  control_->count_authentication_failure();
  return {};
}

std::function<void(const std::string&, const std::string&)>
node_access::refusal_recorder(std::string_view port) {
  const auto logged = std::make_shared<refusals>(
      [this, port](const std::string& line) { log_.write(severity::warning, port, line); });
  return [this, logged, port](const std::string& address, const std::string& why) {
    logged->add(address, why);
    audit_.write({"", "", address, "connect to " + std::string{port}, why});
  };
}

}  // namespace quorate
