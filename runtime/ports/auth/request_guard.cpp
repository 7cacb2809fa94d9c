// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/request_guard.hpp"

#include "runtime/framework/replicated/requested_message.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/messages/stored_texts.hpp"
#include "runtime/ports/auth/access_requests.hpp"

#include <array>

namespace quorate {

namespace {

/// An administrator's request needs no right to its key, so the state machine's needs do not name it.
access_need audited_key_of(const client_request& request) {
  auto need = access_need::key(request.kind == request_kind::write ? access_verb::write : access_verb::read,
                               request.key);
  need.service = request.body.empty() ? service_id{} : static_cast<service_id>(request.body.view().front());
  need.keyspace = request.shards.keyspace;
  return need;
}

}  // namespace

request_guard::request_guard(access_control& control, source from, bool current)
    : control_(control), from_(from), current_(current), rules_(control.rules()),
      enforced_(rules_ && rules_->judged()) {}

// --- authentication ------------------------------------------------------------------------------

bool request_guard::authenticate(const client_credentials& given) {
  // A CA for etcd may have given this name to anybody, so it must not mean the built-in administrator.
  if (control_.has_etcd_certificates() && given.certificate == "user/admin" &&
      !(rules_ && rules_->has_etcd_users())) {
    auto unnamed = given;
    unnamed.certificate = unnamed_certificate;
    return authenticate(unnamed);
  }
  has_certificate_ = given.has_certificate || (!given.certificate.empty() && given.connection_token == 0);
  is_unnamed_ = given.certificate == unnamed_certificate;
  if (enforced_)
    return identify(given);
  // Below `free_names_level`, members cannot read a longer name in the log. Nothing depends on it in open mode.
  if (!is_unnamed_ && given.certificate.size() <= UINT8_MAX)
    identity_.who = {std::string{given.certificate}, 0, given.connection_token};
  if (!given.certificate.empty())
    identity_.via = given.connection_token != 0 ? "token" : "certificate";
  return true;
}

bool request_guard::identify(const client_credentials& given) {
  identity_ =
      control_.identities().authenticate(*rules_, given, from_.address, current_, access_control::now());
  if (identity_.needs_current_rules)
    return stop(step::catch_up);
  if (who().token != 0 && control_.has_revoked_origin(*rules_, who().token))
    identity_ = {.via = "token",
                 .claimed = who().name,
                 .denied = denial{denial_reason::invalid_token,
                                  "This token was created with a certificate that has been revoked."}};
  if (who().token != 0)
    control_.renewer().note_use(*rules_, who().token, control_.setup().clock.now_ms());
  return !identity_.check || stop(step::verify_password);
}

bool request_guard::check_certificate() {
  if (has_certificate_ || !control_.requires_certificate(enforced_))
    return true;
  // Another node may have just turned access control on.
  if (!current_ && !control_.requires_certificate(true))
    return stop(step::catch_up);
  return reject({denial_reason::no_credentials,
                 "This cluster requires a client certificate; a password or token does not replace it."});
}

bool request_guard::authenticate_as(std::string_view user, const secret_text& password) {
  if (!check_certificate())
    return false;
  if (!rules_)
    return reject(authenticator::wrong_password());
  // Even a cached password may have just been changed at another node.
  if (!current_) {
    // An attempt that is over the limits costs no read of the cluster.
    auto early =
        control_.identities().authenticate(*rules_, {.user = std::string{user}, .password = password},
                                           from_.address, false, access_control::now());
    if (!early.denied)
      return stop(step::catch_up);
    identity_ = early;
    return reject(std::move(*early.denied));
  }
  if (!identify({.user = std::string{user}, .password = password}))
    return false;
  auto why = identity_.denied || !enforced_ ? identity_.denied : control_.charge_login(*rules_, who());
  return !why || reject(std::move(*why));
}

bool request_guard::count_attempt(std::string_view user) {
  if (enforced_ && !current_)
    return stop(step::catch_up);
  auto why = control_.identities().begin_attempt(user, network_of(from_.address), access_control::now());
  return !why || reject(std::move(*why));
}

// --- authorization -------------------------------------------------------------------------------

bool request_guard::admit(required_right right, audit_class audited) {
  const auto& setup = control_.setup();
  right_ = right;
  audited_ =
      setup.audit && (audited == audit_class::always || (audited == audit_class::read && setup.audit_reads) ||
                      (audited == audit_class::write && setup.audit_writes));
  needs_.clear();
  subject_ = {};
  begun_.reset();
  next_ = step::proceed;
  if (right != required_right::none && !check_certificate())
    return false;
  if (!enforced_ || right == required_right::none)
    return true;
  if (identity_.denied)
    return reject(*identity_.denied);
  if (who().name.empty() && is_unnamed_)
    return reject(
        {denial_reason::no_credentials,
         "The client certificate names no user: it needs exactly one common name, which can be admin only "
         "with cluster.tls.users-ca-admin. Send a token or password with it."});
  if (who().name.empty())
    return reject({denial_reason::no_credentials,
                   "Authentication required: send a client certificate, token or password."});
  if (right == required_right::user || right == required_right::data)
    return true;
  // Some administrative operations never reach the log, so a revocation at another node has to be known here.
  if (right != required_right::observe && !current_)
    return stop(step::catch_up);
  if (right == required_right::admin_or_node && who().name.starts_with(node_prefix))
    return true;
  const std::array needs{access_need{right == required_right::observe  ? access_verb::observe
                                     : right == required_right::backup ? access_verb::backup
                                                                       : access_verb::admin}};
  const auto why = rules_->refuse(who(), needs);
  return !why || reject_if_current(denial_reason::forbidden, *why);
}

bool request_guard::charge(std::size_t bytes) {
  if (!enforced_ || right_ == required_right::none)
    return true;
  auto why = control_.charge(*rules_, who(), bytes, access_control::now());
  return !why || reject(std::move(*why));
}

bool request_guard::authorize_reconfiguration(const cluster_wish& change) {
  const auto is_node = right_ == required_right::admin_or_node && who().name.starts_with(node_prefix);
  return !is_node || who().name == std::string{node_prefix} + change.node.name ||
         forbid(who().name + " may only add itself.");
}

bool request_guard::authorize(const client_request& request) {
  if (request.about_users)
    return request.kind != request_kind::write || authorize_change(request);
  if (right_ == required_right::admin && audited_ && !request.key.empty())
    subject_.keys = {audited_key_of(request)};
  const auto checked = enforced_ && !rules_->is_admin(who());
  if (right_ != required_right::data || !(checked || audited_))
    return true;
  name_keys(request);
  if (!checked)
    return true;
  auto why = rules_->refuse(who(), needs_, requested_message(request.body.view()));
  if (!why)
    return request.kind != request_kind::write || !request.shards.keyspace.empty() || request.for_pool ||
           authorize_in_state(request.key, request.body.view());
  if (const auto& alternative_of = control_.setup().alternative_needs;
      alternative_of && request.kind != request_kind::write && !request.for_pool)
    if (const auto alternative = alternative_of(request, who())) {
      auto lacking = rules_->refuse(who(), *alternative);
      if (!lacking)
        return true;
      // The smaller right is the one to ask for.
      if (needs_.size() == 1 && needs_.front().what == access_verb::admin)
        why = std::move(lacking);
    }
  return reject_if_current(denial_reason::forbidden, *why);
}

bool request_guard::authorize_in_state(std::string_view key, std::string_view body) {
  const auto& needs_of = control_.setup().needs_in_state;
  if (!enforced_ || !needs_of)
    return true;
  command_view command;
  command.key = key;
  command.body = body;
  command.who = who();
  const auto why = rules_->refuse_in_state(who(), needs_of(command));
  return !why || reject_if_current(denial_reason::forbidden, *why);
}

bool request_guard::authorize_change(const client_request& request) {
  // The newest rules apply here at every feature level; replicas follow the cluster's.
  const auto why = rules_ ? rules_->refuse_change(who(), request.body.view()) : std::nullopt;
  access::Change change;
  const auto parsed = change.ParseFromString(std::string{request.body.view()});
  if (!why) {
    const auto too_early = control_.check_level(change);
    return !too_early || reject_if_current(too_early->reason, too_early->message);
  }
  // A retried deletion finds no token, and so no owner. The replicas know its first result.
  if (!request.idempotency.empty() && parsed && change.has_delete_token())
    return true;
  return reject_if_current(
      why->code == errc::forbidden ? denial_reason::forbidden : denial_reason::invalid_change, why->body);
}

bool request_guard::authorize(std::vector<access_need> needs) {
  needs_ = std::move(needs);
  const auto why = enforced_ ? rules_->refuse(who(), needs_) : std::nullopt;
  return !why || reject_if_current(denial_reason::forbidden, *why);
}

bool request_guard::may_read_all(service_id service) const {
  const std::array all{access_need{access_verb::read, service}};
  return !enforced_ || !rules_->refuse(who(), all);
}

std::vector<access_need> request_guard::stream_ranges(service_id service) const {
  if (const auto& redactor = control_.setup().redactor; enforced_ && redactor && redactor(service) != nullptr)
    if (auto ranges = rules_->readable_ranges(who(), service); !ranges.empty())
      return ranges;
  return {{access_verb::read, service}};
}

client_request request_guard::catch_up_query(duration timeout) {
  auto query = query_for(access::Query::NOTHING);
  query.timeout = std::min<duration>(timeout, std::chrono::seconds{1});
  return query;
}

// --- audit ---------------------------------------------------------------------------------------

void request_guard::name_keys(const client_request& request) {
  if (control_.setup().needs)
    needs_ = control_.setup().needs(request);
  if (audited_ && control_.setup().subject && !request.for_pool)
    subject_ = control_.setup().subject(request);
}

audit_entry request_guard::entry() const {
  std::string action{from_.operation};
  if (!from_.object.empty())
    action.append(" ").append(from_.object);
  if (!subject_.name.empty())
    action.append(" ").append(subject_.name);
  auto keys = needs_;
  keys.insert(keys.end(), subject_.keys.begin(), subject_.keys.end());
  return {.principal = who().name.empty() ? identity_.claimed : who().name,
          .via = std::string{identity_.via},
          .address = std::string{from_.address},
          .action = std::move(action),
          .keys = std::move(keys)};
}

bool request_guard::begin_audit() {
  if (!audited_ || begun_)
    return true;
  auto line = std::make_shared<audit_entry>(entry());
  line->outcome = "begun";
  if (!control_.record(*line))
    return reject({denial_reason::audit_failed,
                   "The request could not be recorded in the node's audit log; not executed."});
  begun_ = std::move(line);
  return true;
}

// --- rejection -----------------------------------------------------------------------------------

bool request_guard::stop(step next) {
  next_ = next;
  return false;
}

bool request_guard::reject(denial why) {
  why = control_.confirm(std::move(why), access_control::now());
  control_.record_outcome(entry(), outcome_of(why.reason), why.message);
  denied_ = std::move(why);
  return stop(step::reject);
}

bool request_guard::reject_if_current(denial_reason reason, std::string_view message) {
  if (!current_ && !begun_)
    return stop(step::catch_up);
  const auto code = reason == denial_reason::forbidden ? errc::forbidden : errc::invalid_command;
  return reject({reason, display_text(code, message)});
}

bool request_guard::forbid(std::string_view message) {
  return reject({denial_reason::forbidden, std::string{message}});
}

}  // namespace quorate
