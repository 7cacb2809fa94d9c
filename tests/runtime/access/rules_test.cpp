// SPDX-License-Identifier: BSD-3-Clause
// Who may do what, beside a model that knows every single key.
#include "runtime/access/rules.hpp"

#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/access/rows.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace quorate;

namespace access_rules_test {

namespace {

/// Rules on a store, with a place in the log for each change.
struct state {
  explicit state(bool judged = true) : rules(judged) {}

  access_rules::result change(const access::Change& what, const principal& by = {"user/admin"}) {
    store_batch writes;
    const auto index = place++;
    auto out = rules.change(by, what.SerializeAsString(), log_index{index}, index * 10, writes, level);
    REQUIRE(!store.write(writes, log_index{index}));
    return out;
  }
  errc set_role(const std::string& name, const std::vector<access::Grant>& grants) {
    access::Change c;
    c.mutable_set_role()->set_name(name);
    for (const auto& g : grants)
      *c.mutable_set_role()->mutable_role()->add_grants() = g;
    return change(c).code;
  }
  errc set_user(const std::string& name, const std::vector<std::string>& roles) {
    access::Change c;
    c.mutable_set_user()->set_name(name);
    c.mutable_set_user()->set_set_roles(true);
    for (const auto& role : roles)
      c.mutable_set_user()->add_roles(role);
    return change(c).code;
  }
  [[nodiscard]] access_rules loaded() const {
    auto read = access_rules::load(store, true);
    REQUIRE(std::holds_alternative<access_rules>(read));
    return std::get<access_rules>(std::move(read));
  }

  access_rules rules;
  memory_store store;
  std::uint64_t place = 1;
  std::uint32_t level = access_edits_level;
};

access::Change user_change(const std::string& name) {
  access::Change c;
  c.mutable_set_user()->set_name(name);
  return c;
}

access::Token token_of(const std::string& user, std::uint64_t number, bool login = false) {
  access::Token t;
  t.set_user(user);
  t.set_number(number);
  t.set_hash(std::string(32, 'h'));
  t.set_expires_ms(1'000 + number);
  t.set_login(login);
  return t;
}

/// All keys that the model knows: one letter, in their order.
constexpr std::string_view letters = "abcdefgh";

std::string letter(std::uint64_t i) {
  return i >= letters.size() ? std::string{} : std::string(1, letters[i]);
}

}  // namespace

TEST_CASE("below level 6, the verb and the role backup get the results of earlier releases") {
  state s;
  access::Change role;
  role.mutable_set_role()->set_name("saver");
  role.mutable_set_role()->mutable_role()->add_grants()->add_verbs(
      static_cast<std::uint32_t>(access_verb::backup));
  CHECK(s.change(role).body == "A grant has verbs: read, write, observe or admin.");
  CHECK(s.set_user("job", {"backup"}) == errc::no_such_role);
  s.level = backup_right_level;
  CHECK(s.change(role).code == errc::ok);
  CHECK(s.set_user("job", {"backup"}) == errc::ok);
}

TEST_CASE("what a user may do is what his roles allow of each key, whatever ranges they come in") {
  prng random{7};
  for (int seed = 0; seed < 1'000; ++seed) {
    state s;
    // By verb, service and key.
    std::set<std::tuple<std::uint32_t, service_id, char>> allowed;
    std::vector<std::string> roles;
    for (auto r = random.below(4); r > 0; --r) {
      std::vector<access::Grant> grants;
      for (auto n = random.between(1, 4); n > 0; --n) {
        access::Grant g;
        const auto from = random.below(letters.size());
        const auto to = random.between(from + 1, letters.size());
        const auto verb = static_cast<std::uint32_t>(random.below(2));
        const auto service = random.below(3);
        g.add_verbs(verb);
        g.set_service(static_cast<std::uint32_t>(service));
        g.set_from(from == 0 && random.chance(50) ? "" : letter(from));
        g.set_to(letter(to));
        for (service_id id = 0; id < 2; ++id)
          for (auto k = from; k < to; ++k)
            if (service == 0 || service == id + 1U)
              allowed.emplace(verb, id, letters[k]);
        grants.push_back(std::move(g));
      }
      roles.push_back("r" + std::to_string(r));
      REQUIRE(s.set_role(roles.back(), grants) == errc::ok);
    }
    REQUIRE(s.set_user("alice", roles) == errc::ok);
    const auto again = s.loaded();
    const auto who = *s.rules.recognize("user/alice");
    for (int i = 0; i < 20; ++i) {
      const auto from = random.below(letters.size());
      const auto to = random.between(from + 1, letters.size());
      const auto verb = static_cast<access_verb>(random.below(2));
      const auto service = static_cast<service_id>(random.below(2));
      auto all = true;
      for (auto k = from; k < to; ++k)
        all = all && allowed.contains({static_cast<std::uint32_t>(verb), service, letters[k]});
      const access_need need{verb, service, letter(from), letter(to)};
      CAPTURE(seed);
      CHECK(s.rules.refuse(who, {&need, 1}).has_value() == !all);
      CHECK(again.refuse(who, {&need, 1}).has_value() == !all);
    }
  }
}

TEST_CASE("a proof of identity is void once its user has another password, was disabled or deleted") {
  state s;
  const access_need need{access_verb::write};
  const auto may = [&](const principal& who) { return !s.rules.refuse(who, {&need, 1}); };
  REQUIRE(s.set_user("alice", {"writer"}) == errc::ok);
  const auto first = *s.rules.recognize("user/alice");
  CHECK(may(first));
  // Another role is no new person.
  REQUIRE(s.set_user("alice", {"writer", "observer"}) == errc::ok);
  CHECK(may(first));

  auto password = user_change("alice");
  password.mutable_set_user()->set_password("hash");
  REQUIRE(s.change(password).code == errc::ok);
  CHECK_FALSE(may(first));
  const auto second = *s.rules.recognize("user/alice");
  CHECK(may(second));

  auto disabled = user_change("alice");
  disabled.mutable_set_user()->set_disabled(true);
  REQUIRE(s.change(disabled).code == errc::ok);
  CHECK_FALSE(s.rules.recognize("user/alice"));
  CHECK_FALSE(may(second));
  disabled.mutable_set_user()->set_disabled(false);
  REQUIRE(s.change(disabled).code == errc::ok);
  CHECK_FALSE(may(second));
  CHECK(may(*s.rules.recognize("user/alice")));

  const auto third = *s.rules.recognize("user/alice");
  access::Change gone;
  gone.set_delete_user("alice");
  REQUIRE(s.change(gone).code == errc::ok);
  CHECK_FALSE(may(third));
  REQUIRE(s.set_user("alice", {"writer"}) == errc::ok);
  CHECK_FALSE(may(third));
}

TEST_CASE("there is always an admin, and he is who holds the certificate") {
  state s;
  const access_need everything{access_verb::admin};
  CHECK_FALSE(s.rules.refuse(*s.rules.recognize("user/admin"), {&everything, 1}));
  auto disabled = user_change("admin");
  disabled.mutable_set_user()->set_disabled(true);
  CHECK(s.change(disabled).code == errc::last_admin);
  CHECK(s.set_user("admin", {"writer"}) == errc::last_admin);
  REQUIRE(s.set_user("root", {"admin"}) == errc::ok);
  CHECK(s.change(disabled).code == errc::ok);
  CHECK_FALSE(s.rules.recognize("user/admin"));
  access::Change gone;
  gone.set_delete_user("root");
  CHECK(s.change(gone, *s.rules.recognize("user/root")).code == errc::last_admin);
  gone.set_delete_user("admin");
  CHECK(s.change(gone, *s.rules.recognize("user/root")).code == errc::invalid_command);
}

TEST_CASE("who is no admin changes nothing but his own password and tokens") {
  state s;
  REQUIRE(s.set_user("alice", {"writer"}) == errc::ok);
  REQUIRE(s.set_user("bob", {"writer"}) == errc::ok);
  const auto alice = *s.rules.recognize("user/alice");
  access::Change c;
  *c.mutable_add_token() = token_of("alice", 5);
  CHECK(s.change(c, alice).code == errc::ok);
  *c.mutable_add_token() = token_of("bob", 6);
  CHECK(s.change(c, alice).code == errc::forbidden);
  CHECK(s.change(c).code == errc::ok);
  c.set_delete_token(6);
  CHECK(s.change(c, alice).code == errc::forbidden);
  auto own = user_change("alice");
  own.mutable_set_user()->set_set_roles(true);
  own.mutable_set_user()->add_roles("admin");
  CHECK(s.change(own, alice).code == errc::forbidden);
  own = user_change("alice");
  own.mutable_set_user()->set_password("hash");
  CHECK(s.change(own, alice).code == errc::ok);
  // By a token he is the same user, as long as it is there.
  const auto by_token = *s.rules.recognize("user/alice", 5);
  const access_need need{access_verb::write};
  CHECK_FALSE(s.rules.refuse(by_token, {&need, 1}));
  c.set_delete_token(5);
  CHECK(s.change(c).code == errc::ok);
  CHECK(s.rules.refuse(by_token, {&need, 1}));
  // Nobody at all is nobody's admin.
  CHECK(s.change(c, {}).code == errc::forbidden);
  CHECK(s.change(c, {"user/mallory"}).code == errc::forbidden);
}

TEST_CASE("of logins a user has the newest ones, and a new password ends them") {
  state s;
  access::Change c;
  for (std::uint64_t i = 1; i <= limits::logins_max + 10; ++i) {
    *c.mutable_add_token() = token_of("admin", i, true);
    REQUIRE(s.change(c).code == errc::ok);
  }
  *c.mutable_add_token() = token_of("admin", 100'000);
  REQUIRE(s.change(c).code == errc::ok);
  CHECK(s.rules.find_token(10) == nullptr);
  CHECK(s.rules.find_token(11) != nullptr);
  auto password = user_change("admin");
  password.mutable_set_user()->set_password("hash");
  REQUIRE(s.change(password).code == errc::ok);
  CHECK(s.rules.find_token(11) == nullptr);
  CHECK(s.rules.find_token(100'000) != nullptr);
  CHECK(s.loaded().find_token(11) == nullptr);
}

TEST_CASE("below feature level 5 a user keeps 64 logins, and edits are not executed") {
  state s;
  s.level = access_edits_level - 1;
  access::Change c;
  for (std::uint64_t i = 1; i <= 65; ++i) {
    *c.mutable_add_token() = token_of("admin", i, true);
    REQUIRE(s.change(c).code == errc::ok);
  }
  CHECK(s.rules.find_token(1) == nullptr);
  CHECK(s.rules.find_token(2) != nullptr);
  c.mutable_edit()->set_kind(access::Edit::ADD_USER);
  c.mutable_edit()->set_user("alice");
  CHECK(s.change(c).body == s.change({}).body);
  CHECK(s.rules.find_user("alice") == nullptr);
}

TEST_CASE("when the table of tokens is full, a login displaces one of the user who has the most") {
  state s;
  REQUIRE(s.set_user("alice", {}) == errc::ok);
  store_batch rows;
  for (std::uint64_t i = 1; i <= limits::tokens_max; ++i)
    rows.put(access_rows::numbered(access_rows::token, i),
             token_of(i == 1 ? "alice" : "admin", i, true).SerializeAsString());
  REQUIRE(!s.store.write(rows, log_index{s.place++}));
  s.rules = s.loaded();
  access::Change c;
  *c.mutable_add_token() = token_of("alice", 100'000, true);
  CHECK(s.change(c).code == errc::ok);
  CHECK(s.rules.find_token(1) != nullptr);
  CHECK(s.rules.find_token(2) == nullptr);
  CHECK(s.rules.find_token(3) != nullptr);
}

TEST_CASE("an edit changes one part of a user or role, and only an administrator may make it") {
  using access::Edit;
  state s;
  const auto edit = [&](Edit::Kind kind, const std::string& role, const std::string& from = {},
                        access_verb verb = access_verb::read, const principal& by = {"user/admin"}) {
    access::Change c;
    c.mutable_edit()->set_kind(kind);
    c.mutable_edit()->set_user("alice");
    c.mutable_edit()->set_role(role);
    c.mutable_edit()->mutable_grant()->add_verbs(static_cast<std::uint32_t>(verb));
    c.mutable_edit()->mutable_grant()->set_from(from);
    c.mutable_edit()->mutable_grant()->set_to(from + '\0');
    return s.change(c, by).code;
  };
  const auto may = [&](access_verb verb, const char* key) {
    const auto need = access_need::key(verb, key);
    return !s.loaded().refuse(*s.rules.recognize("user/alice"), {&need, 1});
  };
  CHECK(edit(Edit::SET_PASSWORD, "") == errc::no_such_user);
  CHECK(edit(Edit::ADD_USER, "") == errc::ok);
  CHECK(edit(Edit::ADD_USER, "") == errc::precondition_failed);
  CHECK(edit(Edit::GRANT_ROLE, "shop") == errc::no_such_role);
  CHECK(edit(Edit::SET_GRANT, "shop", "a") == errc::no_such_role);
  CHECK(edit(Edit::ADD_ROLE, "reader") == errc::invalid_command);
  CHECK(edit(Edit::ADD_ROLE, "shop") == errc::ok);
  CHECK(edit(Edit::ADD_ROLE, "shop") == errc::precondition_failed);
  CHECK(edit(Edit::GRANT_ROLE, "shop") == errc::ok);
  CHECK(edit(Edit::GRANT_ROLE, "shop") == errc::ok);
  CHECK(s.rules.find_user("alice")->roles_size() == 1);
  CHECK(edit(Edit::SET_GRANT, "shop", "a") == errc::ok);
  CHECK(edit(Edit::SET_GRANT, "shop", "b") == errc::ok);
  CHECK(edit(Edit::SET_GRANT, "shop", "a", access_verb::write) == errc::ok);
  CHECK((may(access_verb::write, "a") && !may(access_verb::read, "a") && may(access_verb::read, "b")));
  CHECK(edit(Edit::SET_GRANT, "shop", "a", access_verb::admin) == errc::invalid_command);
  CHECK(edit(Edit::GRANT_ROLE, "admin", "", access_verb::read, *s.rules.recognize("user/alice")) ==
        errc::forbidden);
  CHECK(edit(Edit::REMOVE_GRANT, "shop", "a") == errc::ok);
  CHECK(edit(Edit::REMOVE_GRANT, "shop", "a") == errc::precondition_failed);
  CHECK((!may(access_verb::write, "a") && may(access_verb::read, "b")));
  CHECK(edit(Edit::REVOKE_ROLE, "shop") == errc::ok);
  CHECK(edit(Edit::REVOKE_ROLE, "shop") == errc::precondition_failed);
  CHECK_FALSE(may(access_verb::read, "b"));
}

TEST_CASE("tokens that are over make room, and nobody has all there are") {
  state s;
  access::Change c;
  c.set_made_ms(1);
  for (std::uint64_t i = 1; i <= limits::tokens_of_user_max; ++i) {
    *c.mutable_add_token() = token_of("admin", i);
    REQUIRE(s.change(c).code == errc::ok);
  }
  *c.mutable_add_token() = token_of("admin", 5'000);
  CHECK(s.change(c).code == errc::too_large);
  // The first one ends at 1,001.
  c.set_made_ms(1'001);
  CHECK(s.change(c).code == errc::ok);
  CHECK(s.rules.find_token(1) == nullptr);
  CHECK(s.loaded().find_token(1) == nullptr);
  const auto who = *s.rules.recognize("user/admin", 2);
  CHECK_FALSE(s.rules.is_over(who, 1'001));
  CHECK(s.rules.is_over(who, 1'002));
}

TEST_CASE("an empty range asks for any key at all") {
  state s;
  access::Grant some;
  some.add_verbs(static_cast<std::uint32_t>(access_verb::write));
  some.set_service(2);
  some.set_from("x");
  some.set_to("y");
  REQUIRE(s.set_role("narrow", {some}) == errc::ok);
  REQUIRE(s.set_user("alice", {"narrow"}) == errc::ok);
  REQUIRE(s.set_user("bob", {"observer"}) == errc::ok);
  const access_need any{access_verb::write, 1, "a", "a"};
  CHECK_FALSE(s.rules.refuse(*s.rules.recognize("user/alice"), {&any, 1}));
  CHECK(s.rules.refuse(*s.rules.recognize("user/bob"), {&any, 1}) == "user/bob may not write any key.");
  const access_need elsewhere{access_verb::write, 3, "a", "a"};
  CHECK(s.rules.refuse(*s.rules.recognize("user/alice"), {&elsewhere, 1}));
}

TEST_CASE("what was changed can be read back with its place, and without secrets") {
  state s;
  auto password = user_change("alice");
  password.mutable_set_user()->set_password("a hash that is secret");
  REQUIRE(s.change(password).code == errc::ok);
  access::Change wrong;
  wrong.set_delete_role("none");
  CHECK(s.change(wrong).code == errc::no_such_role);
  access::Query q;
  q.set_what(access::Query::PAST);
  const auto read = [&](const principal& who) {
    auto out = s.rules.answer(who, q.SerializeAsString(), s.store);
    access::Page page;
    REQUIRE(page.ParseFromString(out.code == errc::ok ? out.body : ""));
    return std::pair{out.code, page};
  };
  const auto [code, page] = read({"user/admin"});
  CHECK(code == errc::ok);
  REQUIRE(page.past_size() == 1);
  CHECK(page.past(0).index() == 1);
  CHECK(page.past(0).by() == "user/admin");
  CHECK(page.past(0).what() == "created the user alice, with a new password");
  CHECK(read(*s.rules.recognize("user/alice")).first == errc::forbidden);
  // Who is no admin sees himself, and nobody a password.
  q.set_what(access::Query::ALL);
  const auto own = read(*s.rules.recognize("user/alice")).second;
  REQUIRE(own.users_size() == 1);
  CHECK(own.users(0).user().password() == "set");
}

TEST_CASE("where nobody is judged everybody may everything") {
  state s{false};
  const access_need need{access_verb::admin};
  CHECK_FALSE(s.rules.refuse({}, {&need, 1}));
  access::Change on;
  on.set_judged(true);
  CHECK(s.change(on, {}).code == errc::ok);
  CHECK(s.rules.refuse({}, {&need, 1}));
  CHECK(s.change(on, {}).code == errc::forbidden);
  CHECK(s.loaded().judged());
}

}  // namespace access_rules_test
