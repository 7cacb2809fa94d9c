// SPDX-License-Identifier: BSD-3-Clause
// /access: users, roles and tokens, and what has become of them.
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/access/message_grants.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/base/secrets/passwords.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/members/feature_level.hpp"
#include "runtime/messages/stored_texts.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/auth/access_requests.hpp"
#include "runtime/ports/http/http_access.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <algorithm>

namespace quorate::pages {

namespace {

using nlohmann::json;
using nlohmann::ordered_json;
using problem = std::optional<http_answer>;

constexpr std::uint64_t day_seconds = 24 * 3'600;
constexpr std::uint64_t token_seconds_max = 365 * day_seconds;
constexpr std::size_t body_bytes_max = 64 * 1024;
constexpr std::string_view verb_names[] = {"read", "write", "observe", "admin", "backup"};
static_assert(std::size(verb_names) == access_verbs);
static_assert(message_grant_service == actor_service + 1U);

http_answer must_be(std::string_view field, std::string_view what) {
  return error_answer(http_error::wrong_field,
                      "The field " + in_quotes(field) + " must be " + std::string{what} + ".");
}

/// Takes an object apart. `take` says what is wrong with a field; a field that it returns false for is none.
template <class Take>
problem read_object(std::string_view body, std::string_view example, Take take) {
  if (body.size() > body_bytes_max)
    return too_large_answer("body", "access_body_bytes_max", body_bytes_max);
  const auto all = parse_json_body(body);
  if (all.is_discarded())
    return body_error_answer(json_fault_of(body));
  if (!all.is_object())
    return error_answer(http_error::malformed_json,
                        "The body must be an object without duplicate fields: " + std::string{example} + ".");
  for (const auto& [name, value] : all.items()) {
    problem found;
    if (!take(name, value, found))
      return error_answer(http_error::unknown_field,
                          "Unknown field " + in_quotes(name) + "; example: " + std::string{example} + ".");
    if (found)
      return found;
  }
  return std::nullopt;
}

problem read_names(const std::string& field, const json& value, const std::function<void(std::string)>& add) {
  if (!value.is_array() || !std::ranges::all_of(value, [](const json& v) { return v.is_string(); }))
    return must_be(field, "a list of names");
  for (const auto& one : value)
    add(one.get<std::string>());
  return std::nullopt;
}

problem read_number(const std::string& field, const json& value,
                    const std::function<void(std::uint64_t)>& set) {
  if (!value.is_number_unsigned())
    return must_be(field, "a non-negative integer");
  set(value.get<std::uint64_t>());
  return std::nullopt;
}

problem read_password(const json& value, secret_text& out) {
  if (!value.is_string())
    return must_be("password", "a string");
  out = secret_text{value.get<std::string>()};
  const auto bytes = out.reveal().size();
  if (bytes < password_bytes_min || bytes > password_bytes_max)
    return must_be("password", std::to_string(password_bytes_min) + " to " +
                                   std::to_string(password_bytes_max) + " bytes long");
  return std::nullopt;
}

std::optional<service_id> service_named(std::string_view name) {
  if (name == "append_log")
    return append_log_service;
  if (name == "key_value")
    return key_value_service;
  if (name == "actors")
    return actor_service;
  service_id number = 0;
  return encoding::parse_number(name, number) ? std::optional{number} : std::nullopt;
}

std::string name_of_service(std::uint32_t id) {
  if (id == actor_service)
    return "actors";
  return id == append_log_service ? "append_log" : id == key_value_service ? "key_value" : std::to_string(id);
}

problem read_verbs(const json& value, access::Grant& out) {
  if (!value.is_array() || value.empty())
    return must_be("verbs", "a list of read, write, observe, backup and admin");
  for (const auto& verb : value) {
    const auto found =
        std::ranges::find(verb_names, verb.is_string() ? verb.get<std::string>() : std::string{});
    if (found == std::end(verb_names))
      return must_be("verbs", "a list of read, write, observe, backup and admin");
    out.add_verbs(static_cast<std::uint32_t>(found - std::begin(verb_names)));
  }
  return std::nullopt;
}

/// Limits `out`, which has the other fields of `grant`, to the messages that it names.
problem read_messages(const json& grant, access::Grant& out) {
  if (auto found = read_names("messages", grant.at("messages"),
                              [&](std::string name) { out.add_messages(std::move(name)); }))
    return found;
  if (out.messages().empty())
    return must_be("messages", "a list of at least one name; omit it to allow all messages");
  // Pools have this service even beside a machine that runs alone.
  if (grant.contains("service") && service_named(grant.at("service").get<std::string>()) != actor_service)
    return must_be("service", R"("actors" or omitted in a grant with messages)");
  out.set_service(message_grant_service);
  out.mutable_message_verbs()->Swap(out.mutable_verbs());
  return std::nullopt;
}

problem read_grant(const json& value, bool several_services, access::Grant& out) {
  if (!value.is_object())
    return must_be("grants", "a list of objects");
  if (value.contains("key") + value.contains("prefix") + (value.contains("from") || value.contains("to")) > 1)
    return error_answer(http_error::wrong_field,
                        "A grant accepts only one of \"key\", \"prefix\", or \"from\" with \"to\".");
  for (const auto& [name, v] : value.items()) {
    problem found;
    const auto text = v.is_string() ? v.get<std::string>() : std::string{};
    if (name == "verbs") {
      found = read_verbs(v, out);
    } else if (name == "service") {
      const auto id = service_named(text);
      if (!id)
        found =
            must_be("service",
                    "\"append_log\", \"key_value\", \"actors\" or the ID of a custom service, as a string");
      // Where there is one machine alone, whatever it is called, it has the number 0.
      else
        out.set_service(several_services || value.contains("keyspace") ? *id + 1U : 1U);
    } else if (name == "keyspace") {
      if (text.empty())
        found = must_be(name, R"(the name of a keyspace, or "*"; omit it for the data outside keyspaces)");
      out.set_keyspace(text);
    } else if (name == "prefix" || name == "from" || name == "to" || name == "key") {
      if (text.empty())
        found = must_be(name, "a string that is not empty; a grant without it covers all keys");
      else if (name == "prefix")
        out.set_from(text), out.set_to(end_of_prefix(text));
      else if (name == "key")
        out.set_from(text), out.set_to(text + '\0');
      else if (name == "from")
        out.set_from(text);
      else
        out.set_to(text);
    } else if (name != "messages") {
      return error_answer(http_error::unknown_field,
                          "Unknown grant field " + in_quotes(name) +
                              "; known: verbs, keyspace, service, key, prefix, from, to, messages.");
    }
    if (found)
      return found;
  }
  if (out.verbs().empty())
    return must_be("verbs", "there");
  return value.contains("messages") ? read_messages(value, out) : std::nullopt;
}

// --- answers -------------------------------------------------------------------------------------

std::optional<access::Page> read_page(std::string_view body) {
  access::Page page;
  if (!page.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return std::nullopt;
  return page;
}

http_answer answer_with(const ordered_json& body) {
  return {.body = body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)};
}

ordered_json user_json(const access::Page::NamedUser& one) {
  ordered_json out;
  out["name"] = one.name();
  out["roles"] = std::vector<std::string>(one.user().roles().begin(), one.user().roles().end());
  out["disabled"] = one.user().disabled();
  out["password"] = !one.user().password().empty();
  if (one.user().requests_per_second() > 0)
    out["requests_per_second"] = one.user().requests_per_second();
  if (one.user().bytes_per_second() > 0)
    out["bytes_per_second"] = one.user().bytes_per_second();
  return out;
}

ordered_json grant_json(const access::Grant& g) {
  ordered_json grant;
  for (const auto verb : stated_verbs(g))
    grant["verbs"].push_back(verb_names[verb]);
  if (!g.keyspace().empty())
    grant["keyspace"] = g.keyspace();
  if (g.service() > 0)
    grant["service"] = name_of_service(g.service() - 1);
  if (g.from().empty() != g.to().empty() || !g.from().empty()) {
    grant["from"] = g.from();
    if (!g.to().empty())
      grant["to"] = g.to();
  }
  if (is_message_grant(g))
    grant["messages"] = std::vector<std::string>(g.messages().begin(), g.messages().end());
  return grant;
}

/// A built-in role becomes two grants: for the data outside keyspaces, and for that in them.
void add_grants_of_role(ordered_json& grants, const std::string& name, const access_rules& rules) {
  if (const auto* built_in = find_built_in(name)) {
    access::Grant grant;
    for (std::uint32_t verb = 0; verb < access_verbs; ++verb)
      if (built_in->verbs[verb])
        grant.add_verbs(verb);
    grants.push_back(grant_json(grant));
    if (!has_verb(grant, access_verb::read))
      return;
    grants.push_back({{"verbs", has_verb(grant, access_verb::write) ? ordered_json::array({"read", "write"})
                                                                    : ordered_json::array({"read"})},
                      {"keyspace", any_keyspace}});
  } else if (const auto* role = rules.find_role(name)) {
    for (const auto& grant : role->grants())
      grants.push_back(grant_json(grant));
  } else if (name == backup_role) {
    grants.push_back({{"verbs", ordered_json::array({"backup"})}});
  }
}

ordered_json role_json(const access::Page::NamedRole& one) {
  ordered_json out;
  out["name"] = one.name();
  out["grants"] = ordered_json::array();
  for (const auto& g : one.role().grants())
    out["grants"].push_back(grant_json(g));
  if (const auto warning = warning_about(one.name(), one.role()))
    out["warning"] = *warning;
  return out;
}

ordered_json token_json(const access::Token& one, std::uint64_t now) {
  ordered_json out;
  out["number"] = one.number();
  out["user"] = one.user();
  if (!one.label().empty())
    out["label"] = one.label();
  out["login"] = one.login();
  if (!one.ancestors().empty())
    out["created_by_token"] = one.ancestors(0);
  if (!one.creator().empty())
    out["created_by"] = one.creator();
  out["expires_in_s"] = one.expires_ms() > now ? (one.expires_ms() - now) / 1'000 : 0;
  return out;
}

template <class List, class Make>
http_answer list_answer(std::string_view body, std::string_view name,
                        const List& (access::Page::*list)() const, Make make) {
  const auto page = read_page(body);
  if (!page)
    return unreadable_answer();
  ordered_json out{{"status", "success"}};
  out[std::string{name}] = ordered_json::array();
  for (const auto& one : ((*page).*list)())
    out[std::string{name}].push_back(make(one));
  return answer_with(out);
}

http_answer token_list(std::string_view body, std::uint64_t now_ms) {
  return list_answer(body, "tokens", &access::Page::tokens,
                     [now_ms](const access::Token& one) { return token_json(one, now_ms); });
}

std::vector<std::string> warnings_of(const access::Page& page) {
  std::vector<std::string> all;
  for (const auto& one : page.roles())
    if (auto warning = warning_about(one.name(), one.role()))
      all.push_back(std::move(*warning));
  return all;
}

/// A token that whoever has asked sees once: nobody else ever does. It expires after `seconds`, but not after
/// `latest_ms`.
own_request token_request(new_token issued) {
  return {std::move(issued.request),
          [made = std::move(issued.token), seconds = issued.expires_in_seconds](std::string_view) {
            http_answer answer;
            answer.body = R"({"status":"success","token":")" + std::string{made.text.reveal()} +
                          R"(","number":)" + std::to_string(made.number) + R"(,"expires_in_s":)" +
                          std::to_string(seconds) + "}";
            return answer;
          }};
}

/// Completes `change`, which sets a user, with the hash of `password`.
std::variant<own_request, http_answer> with_password(access::Change change, const secret_text& password,
                                                     const std::string& salt_seed) {
  auto hash = salt_seed.empty() ? hash_password(password) : hash_password(password, salt_seed);
  if (hash.empty())
    return error_answer(http_error::overloaded, "Not enough memory to hash the password; not executed.");
  change.mutable_set_user()->set_password(std::move(hash));
  return own_request{request_for(change), {}};
}

/// If-Match: * and If-None-Match: * say whether the user or role must exist, and PATCH implies the former.
problem read_condition(const page_request& asked, access::Change& change) {
  const auto& fields = asked.fields;
  const auto must_exist = asked.method == http_method::patch || !fields.if_match.empty();
  const auto is_wildcard = [](std::string_view header) { return header.empty() || header == "*"; };
  if (!is_wildcard(fields.if_match) || !is_wildcard(fields.if_none_match) ||
      (must_exist && !fields.if_none_match.empty()))
    return bad_parameter(
        "Users and roles have no ETags. Send If-None-Match: * with PUT to create one, or use PATCH to "
        "change one that exists.");
  change.set_condition(must_exist                     ? access::Change::EXISTS
                       : fields.if_none_match.empty() ? access::Change::ANY
                                                      : access::Change::ABSENT);
  return std::nullopt;
}

problem complete_change(access::Change& change, const page_request& asked, const edge_backend& node) {
  const auto failed = node.data->access()->complete(change, asked.who);
  return failed ? problem{error_answer(failed->code, failed->body)} : std::nullopt;
}

page_result completed_request(access::Change change, const page_request& asked, const edge_backend& node) {
  if (auto found = complete_change(change, asked, node))
    return std::move(*found);
  return request_for(change);
}

/// Reads a field of a user's body, other than the passwords. Returns false if there is no such field.
bool read_user_field(const std::string& name, const json& v, bool is_patch, access::Change::SetUser& user,
                     problem& found) {
  if ((name == "disabled" || (is_patch && name == "revoke_credentials")) && !v.is_boolean()) {
    found = must_be(name, "true or false");
  } else if (name == "disabled") {
    user.set_disabled(v.get<bool>());
  } else if (name == "roles") {
    user.set_set_roles(true);
    found = read_names(name, v, [&](std::string role) { user.add_roles(std::move(role)); });
  } else if (name == "requests_per_second") {
    found = read_number(name, v, [&](auto n) { user.set_requests_per_second(n); });
  } else if (name == "bytes_per_second") {
    found = read_number(name, v, [&](auto n) { user.set_bytes_per_second(n); });
  } else if (is_patch && name == "add_roles") {
    found = read_names(name, v, [&](std::string role) { user.add_given_roles(std::move(role)); });
  } else if (is_patch && name == "remove_roles") {
    found = read_names(name, v, [&](std::string role) { user.add_taken_roles(std::move(role)); });
  } else if (is_patch && name == "revoke_credentials") {
    user.set_revoke_credentials(v.get<bool>());
  } else {
    return false;
  }
  return true;
}

/// Creates a token, in place of `replaced` unless that is null.
page_result token_page(const page_request& asked, const edge_backend& node, const access::Token* replaced) {
  access::Token token;
  if (replaced != nullptr) {
    token.set_user(replaced->user());
    token.set_label(replaced->label());
  } else if (asked.who.name.starts_with(user_prefix)) {
    token.set_user(asked.who.name.substr(user_prefix.size()));
  }
  std::optional<std::uint64_t> seconds;
  if (auto found = read_object(asked.body.empty() ? "{}" : asked.body,
                               R"({"user":"alice","label":"backup","expires_in_s":86400})",
                               [&](const std::string& name, const json& v, problem& f) {
                                 if ((name == "user" || name == "label") && !v.is_string())
                                   f = must_be(name, "a string");
                                 else if (name == "user")
                                   token.set_user(v.get<std::string>());
                                 else if (name == "label")
                                   token.set_label(v.get<std::string>());
                                 else if (name == "expires_in_s")
                                   f = read_number(name, v, [&](auto n) { seconds = n; });
                                 else
                                   return false;
                                 return true;
                               }))
    return std::move(*found);
  if (seconds && (*seconds == 0 || *seconds > token_seconds_max))
    return must_be("expires_in_s", "from 1 to " + std::to_string(token_seconds_max));
  if (token.user().empty())
    return error_answer(http_error::missing_field, "The field \"user\" is missing.");
  if (asked.fields.authorization.empty() && node.data->level() >= lasting_revocation_level)
    token.set_certificate(std::string{asked.fields.certificate_id});
  // The default lifetime shrinks to what the caller may have; an explicit one that is longer is rejected.
  const auto rules = seconds ? nullptr : node.data->access()->rules();
  auto limit = rules ? rules->token_expiry_limit(asked.who) : std::nullopt;
  // A rotation extends nothing unasked.
  const auto keeps_expiry = replaced != nullptr && !seconds;
  if (keeps_expiry)
    limit = std::min(limit.value_or(UINT64_MAX), replaced->expires_ms());
  return token_request(issue_token(
      std::move(token), seconds.value_or(keeps_expiry ? token_seconds_max : 30 * day_seconds),
      limit.value_or(UINT64_MAX), false, calendar_of(node), replaced != nullptr ? replaced->number() : 0));
}

}  // namespace

http_answer revocation_answer(std::string_view body, std::string_view) {
  ordered_json out{{"status", "success"}};
  access::Revoked revoked;
  if (!revoked.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  if (revoked.count() > 0)
    out["revoked"] = revoked.count();
  for (const auto& one : revoked.tokens())
    out["revoked_tokens"].push_back({{"number", one.number()}, {"user", one.user()}, {"label", one.label()}});
  return answer_with(out);
}

http_answer access_done(std::string_view, std::string_view) {
  return {.body = R"({"status":"success"})"};
}

page_result get_me(const page_request& asked, const edge_backend& node) {
  const auto access = node.data->access();
  const auto rules = access->rules();
  ordered_json out{
      {"status", "success"}, {"principal", asked.who.name}, {"judged", rules && rules->judged()}};
  if (access->setup().handshake_needs_certificate || access->requires_certificate(rules && rules->judged()))
    out["certificate_required"] = true;
  if (asked.who.token != 0)
    out["token"] = asked.who.token;
  if (!rules)
    return answer_with(out);
  std::vector<std::string> roles;
  if (asked.who.name.starts_with(user_prefix))
    if (const auto* known = rules->find_user(std::string_view{asked.who.name}.substr(user_prefix.size())))
      out["roles"] = roles = {known->roles().begin(), known->roles().end()};
  for (const auto verb : {access_verb::admin, access_verb::observe, access_verb::backup})
    out["may"][verb_names[static_cast<std::size_t>(verb)]] =
        !rules->refuse(asked.who, std::array{access_need{verb}});
  auto& grants = out["grants"] = ordered_json::array();
  for (const auto& role : rules->judged() ? roles : std::vector{std::string{first_admin}})
    add_grants_of_role(grants, role, *rules);
  return answer_with(out);
}

page_result get_mode(const page_request&, const edge_backend&) {
  return query_for(access::Query::NOTHING);
}

http_answer mode_answer(std::string_view body, std::string_view) {
  const auto page = read_page(body);
  if (!page)
    return unreadable_answer();
  return {.body = page->judged() ? R"({"status":"success","mode":"users"})"
                                 : R"({"status":"success","mode":"open"})"};
}

http_answer access_answer(std::string_view body, std::string_view) {
  const auto page = read_page(body);
  if (!page)
    return unreadable_answer();
  return answer_with(
      {{"status", "success"}, {"mode", page->judged() ? "users" : "open"}, {"warnings", warnings_of(*page)}});
}

page_result put_mode(const page_request& asked, const edge_backend& node) {
  std::string mode;
  if (auto found =
          read_object(asked.body, R"({"mode":"users"})", [&](const auto& name, const json& v, problem& f) {
            if (name == "mode" && v.is_string())
              mode = v.template get<std::string>();
            else if (name == "mode")
              f = must_be("mode", R"("users" or "open")");
            return name == "mode";
          }))
    return std::move(*found);
  if (mode != "users" && mode != "open")
    return must_be("mode", R"("users" or "open")");
  access::Change change;
  change.set_judged(mode == "users");
  return completed_request(std::move(change), asked, node);
}

page_result get_users(const page_request&, const edge_backend&) {
  return query_for(access::Query::ALL);
}

http_answer users_answer(std::string_view body, std::string_view) {
  return list_answer(body, "users", &access::Page::users, user_json);
}

page_result put_user(const page_request& asked, const edge_backend& node) {
  access::Change change;
  auto& user = *change.mutable_set_user();
  user.set_name(std::string{asked.name});
  secret_text password;
  slow_page page;
  if (auto found =
          read_object(asked.body.empty() ? "{}" : asked.body, R"({"password":"…","roles":["writer"]})",
                      [&](const std::string& name, const json& v, problem& f) {
                        if (name == "password" && v.is_null())
                          user.set_password("");
                        else if (name == "password")
                          f = read_password(v, password);
                        else if (name == "old_password" && v.is_string())
                          page.password = secret_text{v.get<std::string>()};
                        else if (name == "old_password")
                          f = must_be(name, "a string");
                        else
                          return read_user_field(name, v, asked.method == http_method::patch, user, f);
                        return true;
                      }))
    return std::move(*found);
  if (page.password) {
    if (!asked.who.name.empty() && asked.who.name != std::string{user_prefix} + user.name())
      return must_be("old_password", "omitted unless you change your own password");
    page.guesses_for = user.name();
  }
  if (!password.empty())
    user.set_password("pending");
  if (auto found = read_condition(asked, change))
    return std::move(*found);
  // A misspelt name must not make a new user in place of disabling or limiting the right one.
  if (!user.has_password() && !user.set_roles() && change.condition() == access::Change::ANY &&
      (user.disabled() || user.has_requests_per_second() || user.has_bytes_per_second()))
    change.set_condition(access::Change::EXISTS);
  if (auto found = complete_change(change, asked, node))
    return std::move(*found);
  if (!password.empty()) {
    // A retry under an idempotency key has to be the same command, including the salt.
    std::string salt_seed;
    if (const auto key = asked.fields.idempotency_key; !key.empty())
      salt_seed = (asked.who.name + "\n").append(asked.name).append("\n").append(key);
    page.work = [change, password, salt_seed] { return with_password(change, password, salt_seed); };
  }
  page.draft = own_request{request_for(change), {}};
  return page;
}

page_result delete_user(const page_request& asked, const edge_backend& node) {
  access::Change change;
  change.set_delete_user(std::string{asked.name});
  return completed_request(std::move(change), asked, node);
}

http_answer roles_answer(std::string_view body, std::string_view) {
  return list_answer(body, "roles", &access::Page::roles, role_json);
}

page_result put_role(const page_request& asked, const edge_backend& node) {
  access::Change change;
  auto& role = *change.mutable_set_role();
  role.set_name(std::string{asked.name});
  const auto is_patch = asked.method == http_method::patch;
  const auto read_grants = [&](const std::string& name, const json& v, problem& f) {
    auto* grants = !is_patch && name == "grants"         ? role.mutable_role()->mutable_grants()
                   : is_patch && name == "add_grants"    ? role.mutable_given_grants()
                   : is_patch && name == "remove_grants" ? role.mutable_taken_grants()
                                                         : nullptr;
    if (grants == nullptr)
      return false;
    if (!v.is_array())
      f = must_be(name, "a list of grants");
    for (const auto& one : v)
      if (!f)
        f = read_grant(one, node.services, *grants->Add());
    return true;
  };
  const auto example = std::string{is_patch ? R"({"add_grants")" : R"({"grants")"} +
                       R"(:[{"verbs":["read","write"],"service":"key_value","prefix":"b/"}]})";
  if (auto found = read_object(asked.body, example, read_grants))
    return std::move(*found);
  if (is_patch && role.given_grants().empty() && role.taken_grants().empty())
    return error_answer(http_error::missing_field,
                        R"(The body needs a grant in "add_grants" or "remove_grants".)");
  if (auto found =
          read_condition(asked, change).or_else([&] { return complete_change(change, asked, node); }))
    return std::move(*found);
  // This must not reach the log earlier: older replicas would take it for a grant outside keyspaces.
  if (has_keyspace_grant(change.set_role().role()) && node.data->has_joined() &&
      node.data->level() < keyspace_grants_level)
    return error_answer(
        node.data->level() == 0 ? errc::not_founded : errc::not_spoken,
        node.data->level() == 0 ? "" : level_required("A grant for a keyspace", keyspace_grants_level));
  return request_for(change);
}

page_result delete_role(const page_request& asked, const edge_backend&) {
  access::Change change;
  change.set_delete_role(std::string{asked.name});
  return request_for(change);
}

token_clock calendar_of(const edge_backend& node) {
  return node.data->access()->setup().clock;
}

http_answer tokens_answer(std::string_view body, std::string_view) {
  return token_list(body, wall_clock_ms());
}

page_result get_tokens(const page_request&, const edge_backend& node) {
  return own_request{query_for(access::Query::ALL),
                     [&node](std::string_view body) { return token_list(body, calendar_of(node).now_ms()); }};
}

page_result post_token(const page_request& asked, const edge_backend& node) {
  return token_page(asked, node, nullptr);
}

page_result rotate_token(const page_request& asked, const edge_backend& node) {
  std::uint64_t number = 0;
  if (!encoding::parse_number(asked.name, number))
    return bad_parameter("The token ID must be an integer.");
  const auto rules = node.data->access()->rules();
  const auto* replaced = rules ? rules->find_token(number) : nullptr;
  if (replaced != nullptr)
    return token_page(asked, node, replaced);
  // Another node may have just created it.
  if (!asked.keyspace_lookup)
    return look_up_keyspaces{true};
  return error_answer(errc::no_such_token, "There is no API token " + std::to_string(number) + ".");
}

page_result delete_token(const page_request& asked, const edge_backend&) {
  std::uint64_t number = 0;
  if (!encoding::parse_number(asked.name, number))
    return bad_parameter("The token ID must be an integer.");
  access::Change change;
  change.set_delete_token(number);
  return request_for(change);
}

page_result post_login(const page_request& asked, const edge_backend& node) {
  std::string user;
  secret_text password;
  if (auto found = read_object(asked.body, R"({"user":"alice","password":"…"})",
                               [&](const std::string& name, const json& v, problem& f) {
                                 if (name != "user" && name != "password")
                                   return false;
                                 if (!v.is_string())
                                   f = must_be(name, "a string");
                                 else if (name == "user")
                                   user = v.get<std::string>();
                                 else
                                   password = secret_text{v.get<std::string>()};
                                 return true;
                               }))
    return std::move(*found);
  if (user.empty() || password.reveal().empty())
    return error_answer(http_error::missing_field, std::string{"The field \""} +
                                                       (user.empty() ? "user" : "password") +
                                                       "\" is missing.");
  if (!node.data->access()->rules())
    return error_answer(errc::not_founded, {});
  auto issued = node.data->access()->issue_login(user);
  return slow_page{{}, user, password, token_request(std::move(issued))};
}

page_result get_changes(const page_request& asked, const edge_backend&) {
  std::uint64_t from = 0;
  if (auto found = asked.query.read("from", 0, UINT64_MAX, from))
    return bad_parameter(*found);
  return query_for(access::Query::PAST, from);
}

http_answer changes_answer(std::string_view body, std::string_view) {
  return list_answer(body, "changes", &access::Page::past, [](const access::Past& one) {
    return ordered_json{
        {"index", one.index()}, {"by", one.by()}, {"what", display_text(errc::ok, one.what())}};
  });
}

}  // namespace quorate::pages
