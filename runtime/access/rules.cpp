// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/rules.hpp"

#include "actors/bytes.hpp"
#include "actors/wording.hpp"
#include "runtime/access/message_grants.hpp"
#include "runtime/access/roles.hpp"
#include "runtime/access/rows.hpp"
#include "runtime/access/view_with_rules.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate {

namespace {

/// Whether the end of a range lies before that of another one; the empty one is the end of all.
bool ends_before(std::string_view a, std::string_view b) {
  return !a.empty() && (b.empty() || a < b);
}

/// The user whose rights an identity has; nothing for a node, and for a pool without a user.
std::optional<std::string_view> user_behind(std::string_view identity) {
  if (identity.starts_with(user_prefix))
    return identity.substr(user_prefix.size());
  const auto slash = identity.find('/', pool_prefix.size());
  if (identity.starts_with(pool_prefix) && slash != std::string_view::npos)
    return identity.substr(slash + 1);
  return std::nullopt;
}

bool administers(const access::User& user) {
  return !user.disabled() && std::ranges::contains(user.roles(), first_admin);
}

}  // namespace

std::string end_of_prefix(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff')
    prefix.pop_back();
  if (!prefix.empty())
    prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

bool is_access_name(std::string_view name) {
  return !name.empty() && name.size() <= limits::access_name_bytes_max &&
         std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
         });
}

bool needs_free_names(const access::Change& change) {
  const auto needs = [](std::string_view name) { return is_user_name(name) && !is_access_name(name); };
  const auto& edit = change.edit();
  return needs(change.set_user().name()) || needs(change.set_role().name()) ||
         (edit.kind() == access::Edit::ADD_USER && needs(edit.user())) ||
         (edit.kind() == access::Edit::ADD_ROLE && needs(edit.role()));
}

bool may_restrict(const access::Change& change, const access_rules& rules) {
  const auto& user = change.set_user();
  switch (change.what_case()) {
  case access::Change::kJudged:
    return change.judged();
  case access::Change::kSetUser:
    return rules.find_user(user.name()) != nullptr &&
           (user.has_password() || user.set_roles() || user.disabled() || !user.taken_roles().empty() ||
            user.revoke_credentials());
  case access::Change::kSetRole:
    return rules.find_role(change.set_role().name()) != nullptr &&
           (change.set_role().given_grants().empty() || !change.set_role().taken_grants().empty());
  case access::Change::kAddToken:
    return change.replaces() != 0;
  case access::Change::kEdit:
    return change.edit().kind() != access::Edit::ADD_USER && change.edit().kind() != access::Edit::ADD_ROLE &&
           change.edit().kind() != access::Edit::GRANT_ROLE;
  default:
    return !change.has_renew_tokens();
  }
}

access_rules::access_rules(bool judged) : judged_(judged) {
  access::User admin;
  admin.add_roles("admin");
  users_.set(std::string{first_admin}, std::move(admin));
}

std::variant<access_rules, failure> access_rules::load(const store_view& view, bool otherwise) {
  access_rules out{otherwise};
  // A backup of etcd mode may be restored into a cluster that needs the built-in user from its start.
  out.has_etcd_users_ = !otherwise && view.get(access_rows::etcd_users);
  if (out.has_etcd_users_)
    out.users_ = {};
  auto sound = true;
  const auto parse = [](auto row, std::string_view bytes, auto& table, auto key) {
    const auto parsed = row.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
    table.set(std::move(key), std::move(row));
    return parsed;
  };
  view.scan(access_rows::all, access_rows::past, [&](std::string_view key, std::string_view value) {
    const auto kind = key.substr(0, access_rows::user.size());
    const auto name = key.substr(kind.size());
    if (kind == access_rows::judged)
      out.judged_ = value == "1";
    else if (kind == access_rows::version)
      out.version_ = byte_reader{value}.little<std::uint64_t>();
    else if (kind == access_rows::user)
      sound = parse(access::User{}, value, out.users_, std::string{name});
    else if (kind == access_rows::role)
      sound = parse(access::Role{}, value, out.roles_, std::string{name});
    else if (kind == access_rows::removal)
      sound = parse(access::Removal{}, value, out.removals_, std::string{name});
    else if (kind == access_rows::token)
      sound = parse(access::Token{}, value, out.tokens_, byte_reader{name}.big<std::uint64_t>());
    else
      sound = key == access_rows::etcd_users;
    return sound;
  });
  if (!sound)
    return failure{errc::corrupt, "the users in the store cannot be read"};
  const auto last = view.last(access_rows::past, access_rows::past_key(UINT64_MAX));
  if (last && last->first.starts_with(access_rows::past))
    out.next_past_ =
        byte_reader{std::string_view{last->first}.substr(access_rows::past.size())}.big<std::uint64_t>() + 1;
  return out;
}

void access_rules::begin(store_batch& writes) const {
  writes.put(std::string{access_rows::judged}, judged_ ? "1" : "0");
}

void access_rules::adopt_etcd_users(store_batch& writes) {
  if (version_ != 0 || judged_)
    return;
  has_etcd_users_ = true;
  users_ = {};
  std::string version;
  put_little(version, ++version_);
  writes.put(std::string{access_rows::version}, std::move(version));
  writes.put(std::string{access_rows::etcd_users}, "1");
}

const access::User* access_rules::find_user(std::string_view name) const {
  return users_.find(name);
}

const access::Token* access_rules::find_token(std::uint64_t number) const {
  return tokens_.find(number);
}

std::optional<principal> access_rules::recognize(std::string_view name, std::uint64_t token) const {
  principal out{std::string{name}, 0, token};
  const auto user_name = user_behind(name);
  if (!user_name)
    return name.starts_with(node_prefix) || name.starts_with(pool_prefix) ? std::optional{out} : std::nullopt;
  const auto* user = find_user(*user_name);
  if (user == nullptr || user->disabled())
    return std::nullopt;
  out.generation = user->generation();
  return out;
}

std::optional<principal> access_rules::owner_of(std::uint64_t number, std::string_view hash,
                                                std::uint64_t now_ms) const {
  // Hashes of random bytes may be compared as texts are: a part of one helps nobody.
  const auto* known = find_token(number);
  if (known == nullptr || known->hash() != hash || known->expires_ms() <= now_ms)
    return std::nullopt;
  return recognize(std::string{user_prefix} + known->user(), number);
}

bool access_rules::is_over(const principal& who, std::uint64_t now_ms) const {
  const auto* shown = who.token == 0 ? nullptr : find_token(who.token);
  return who.token != 0 && (shown == nullptr || shown->expires_ms() <= now_ms);
}

bool access_rules::is_crowded_out_soon(std::uint64_t number) const {
  const auto* token = find_token(number);
  if (token == nullptr || !token->login() || tokens_.size() <= limits::logins_max / 2)
    return false;
  // A full table takes logins from the busiest user, down to the limit of level 4.
  const auto kept =
      tokens_.size() > limits::tokens_max / 4 * 3 ? limits::logins_max_below_level_5 : limits::logins_max;
  const auto logins = tokens_.count(token->user(), token_kind::login);
  const auto newer = logins - 1 - tokens_.expiring_before(number);
  return newer >= std::max(kept, logins) / 2;
}

bool access_rules::still(const principal_view& who) const {
  if (who.name.starts_with(node_prefix))
    return true;
  const auto now = recognize(who.name);
  if (!now || now->generation != who.generation)
    return false;
  const auto* token = who.token == 0 ? nullptr : find_token(who.token);
  return who.token == 0 || (token != nullptr && token->user() == who.name.substr(user_prefix.size()));
}

bool access_rules::accepts_certificate(std::string_view identity, std::uint64_t issued_ms) const {
  const auto* user =
      identity.starts_with(user_prefix) ? find_user(identity.substr(user_prefix.size())) : nullptr;
  return user == nullptr || issued_ms >= user->certificates_from_ms();
}

const access::Removal* access_rules::last_removal_of(std::string_view name) const {
  const auto* own = removals_.find(name);
  return own != nullptr ? own : removals_.find(std::string_view{});
}

bool access_rules::is_admin(const principal_view& who) const {
  if (!who.name.starts_with(user_prefix) || !still(who))
    return false;
  const auto& roles = find_user(who.name.substr(user_prefix.size()))->roles();
  return std::ranges::find(roles, first_admin) != roles.end();
}

bool access_rules::covers(const access::User& user, const access_need& need, std::string_view message) const {
  const auto wanted = static_cast<std::uint32_t>(need.what);
  const auto keys = need.what == access_verb::read || need.what == access_verb::write;
  const auto permits = [&](std::uint32_t verb) {
    return verb_permits(static_cast<access_verb>(verb), need.what);
  };
  // Several grants may cover a range together: each step goes as far as one of them does.
  auto from = need.from;
  for (;;) {
    std::optional<std::string_view> furthest;
    for (const auto& name : user.roles()) {
      if (const auto* own = find_built_in(name)) {
        if (own->verbs[wanted])
          return true;
        continue;
      }
      const auto* role = roles_.find(name);
      if (role == nullptr && name == backup_role && verb_permits(access_verb::backup, need.what))
        return true;
      if (role == nullptr)
        continue;
      for (const auto& g : role->grants()) {
        if (std::ranges::none_of(keys && names_message(g, message) ? g.message_verbs() : g.verbs(), permits))
          continue;
        if (!keys && g.keyspace().empty())
          return true;
        if (!keys || !is_for_keyspace(g, need.keyspace) ||
            (g.service() != 0 && g.service() != need.service + 1U))
          continue;
        if (is_for_any(need))
          return true;
        if (g.from() <= from && (g.to().empty() || from < g.to()) &&
            (!furthest || ends_before(*furthest, g.to())))
          furthest = g.to();
      }
    }
    if (!furthest)
      return false;
    if (!ends_before(*furthest, need.to))
      return true;
    from = *furthest;
  }
}

bool access_rules::holds_message_grant(const access::User& user) const {
  return std::ranges::any_of(user.roles(), [this](const std::string& name) {
    const auto* role = roles_.find(name);
    return role != nullptr && has_message_grant(*role);
  });
}

std::optional<std::string> access_rules::refuse(const principal_view& who, std::span<const access_need> needs,
                                                sent_messages messages) const {
  if (!judged_)
    return std::nullopt;
  if (who.name.empty())
    return "This needs a user, and nobody has said who asks.";
  if (!still(who))
    return std::string{who.name} + " is not known any more as he was when he asked.";
  const auto user_name = user_behind(who.name);
  const auto* user = user_name ? find_user(*user_name) : nullptr;
  const auto is_built_in_right = [&](access_verb verb) {
    return verb == access_verb::observe ||
           (who.name.starts_with(pool_prefix) && (verb == access_verb::read || verb == access_verb::write));
  };
  for (const auto& need : needs) {
    const auto sent = std::exchange(messages.message, std::exchange(messages.start, {}));
    if (user == nullptr ? is_built_in_right(need.what) : covers(*user, need, sent))
      continue;
    // The text is stored with a command's result, so it stays as it was for the users that older levels can have.
    const auto names_it = user != nullptr && !sent.empty() && holds_message_grant(*user);
    return std::string{who.name} + " may not " + described(need) +
           (names_it ? " with the message " + quoted(sent) : "") + ".";
  }
  return std::nullopt;
}

std::optional<std::string> access_rules::refuse_in_state(const principal_view& who,
                                                         std::span<const access_need> needs) const {
  if (needs.empty() || !refuse(who, needs))
    return std::nullopt;
  return std::string{who.name} +
         " lacks permission for data that this command affects, such as the keys attached to a lease.";
}

std::vector<access_need> access_rules::granted_ranges(const principal_view& who, access_verb verb,
                                                      service_id service, std::string_view keyspace) const {
  std::vector<access_need> ranges{{verb, service, {}, {}, std::string{keyspace}}};
  if (!refuse(who, ranges))
    return ranges;
  const auto user_name = user_behind(who.name);
  if (!user_name || !still(who))
    return {};
  ranges.clear();
  for (const auto& name : find_user(*user_name)->roles())
    if (const auto* role = roles_.find(name))
      for (const auto& grant : role->grants())
        if (has_verb(grant, verb) && is_for_keyspace(grant, keyspace) &&
            (grant.service() == 0 || grant.service() == service + 1U))
          ranges.push_back({verb, service, grant.from(), grant.to(), std::string{keyspace}});
  std::ranges::sort(ranges, {}, &access_need::from);
  std::vector<access_need> merged;
  for (auto& range : ranges)
    if (merged.empty() || (!merged.back().to.empty() && merged.back().to < range.from))
      merged.push_back(std::move(range));
    else if (ends_before(merged.back().to, range.to))
      merged.back().to = std::move(range.to);
  return merged;
}

bool access_rules::has_admin() const {
  return !users_.visit_from(0,
                            [](const std::string&, const access::User& user) { return !administers(user); });
}

bool access_rules::has_admin_without_certificate() const {
  return !users_.visit_from(0, [this](const std::string& name, const access::User& user) {
    return !administers(user) || (user.password().empty() && tokens_.count(name, token_kind::api) == 0);
  });
}

std::optional<principal> access_rules::some_admin() const {
  std::string found;
  users_.for_each([&](const std::string& name, const access::User& user) {
    if (administers(user) && (found.empty() || name == first_admin))
      found = name;
  });
  return recognize(std::string{user_prefix} + found);
}

access_rules access_rules::enforced() const {
  auto copy = *this;
  copy.judged_ = true;
  return copy;
}

// --- queries -------------------------------------------------------------------------------------

access_rules::result access_rules::answer(const principal_view& who, std::string_view query,
                                          const store_view& view) const {
  access::Query asked;
  if (!asked.ParseFromArray(query.data(), static_cast<int>(query.size())))
    return {errc::invalid_command, "The access control query is malformed."};
  access::Page page;
  page.set_judged(judged_);
  page.set_etcd_users(has_etcd_users_);
  if (asked.what() == access::Query::NOTHING)
    return {errc::ok, page.SerializeAsString()};
  const std::array needs{access_need{access_verb::admin}};
  const auto why = refuse(who, needs);
  if (asked.what() == access::Query::PAST) {
    if (why)
      return {errc::forbidden, *why};
    view.scan(access_rows::past, access_rows::end, [&](std::string_view, std::string_view value) {
      access::Past one;
      if (one.ParseFromArray(value.data(), static_cast<int>(value.size())) && one.index() >= asked.from())
        *page.add_past() = std::move(one);
      return true;
    });
    return {errc::ok, page.SerializeAsString()};
  }
  // Who is no admin sees himself.
  const auto self = who.name.starts_with(user_prefix) && still(who) ? who.name.substr(user_prefix.size())
                                                                    : std::string_view{};
  if (why && self.empty())
    return {errc::forbidden, *why};
  users_.for_each([&](const std::string& name, const access::User& user) {
    if (why && name != self)
      return;
    auto& one = *page.add_users();
    one.set_name(name);
    *one.mutable_user() = user;
    one.mutable_user()->set_password(user.password().empty() ? "" : "set");
  });
  roles_.for_each([&](const std::string& name, const access::Role& role) {
    const auto* own = why ? find_user(self) : nullptr;
    if (own != nullptr && std::ranges::find(own->roles(), name) == own->roles().end())
      return;
    auto& one = *page.add_roles();
    one.set_name(name);
    *one.mutable_role() = role;
  });
  tokens_.all().for_each([&](std::uint64_t, const access::Token& token) {
    if (why && token.user() != self)
      return;
    auto& one = *page.add_tokens();
    one = token;
    one.clear_hash();
  });
  return {errc::ok, page.SerializeAsString()};
}

shared_rules rules_of_views::of(const store_view& view) {
  const auto version = view.get(access_rows::version).value_or("");
  if (last_ && version_ == version)
    return last_;
  if (const auto* given = dynamic_cast<const view_with_rules*>(&view);
      given != nullptr && given->rules()->version() == byte_reader{version}.little<std::uint64_t>()) {
    version_ = version;
    return last_ = given->rules();
  }
  auto read = access_rules::load(view, otherwise_);
  if (std::holds_alternative<failure>(read))
    return nullptr;
  version_ = version;
  return last_ = std::make_shared<const access_rules>(std::get<access_rules>(std::move(read)));
}

}  // namespace quorate
