// SPDX-License-Identifier: BSD-3-Clause
// The table of tokens beside a plain map, and what feature level 6 adds to the rules.
#include "runtime/access/token_table.hpp"

#include "actors/command.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "runtime/access/view_with_rules.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::token_table_test {

namespace {

using reference = std::map<std::uint64_t, access::Token>;

access::Token token_of(const std::string& user, std::uint64_t number, std::uint64_t expires_ms, bool login) {
  access::Token token;
  token.set_user(user);
  token.set_number(number);
  token.set_hash(std::string(32, 'h'));
  token.set_expires_ms(expires_ms);
  token.set_login(login);
  return token;
}

token_table::numbers by_expiry(const reference& all,
                               const std::function<bool(const access::Token&)>& wanted) {
  token_table::numbers out;
  for (const auto& one : all)
    if (wanted(one.second))
      out.push_back(one.first);
  std::ranges::stable_sort(out, {}, [&](std::uint64_t number) { return all.at(number).expires_ms(); });
  return out;
}

void compare(const token_table& table, const reference& all, std::uint64_t latest_ms) {
  REQUIRE(table.size() == all.size());
  CHECK(table.expired_at(latest_ms) ==
        by_expiry(all, [&](const auto& t) { return t.expires_ms() <= latest_ms; }));
  std::string busiest;
  std::size_t most = 0;
  for (const std::string user : {"a", "ab", "b"})
    for (const auto kind : {token_kind::api, token_kind::login}) {
      const auto login = kind == token_kind::login;
      auto own = by_expiry(all, [&](const auto& t) { return t.user() == user && t.login() == login; });
      CHECK(table.count(user, kind) == own.size());
      if (!own.empty())
        CHECK(table.expiring_before(own[own.size() / 2]) == own.size() / 2);
      if (login && own.size() > most) {
        most = own.size();
        busiest = user;
      }
      std::erase_if(own, [&](std::uint64_t number) { return all.at(number).expires_ms() > latest_ms; });
      own.resize(std::min<std::size_t>(own.size(), 5));
      CHECK(table.first_to_expire(user, kind, 5, latest_ms) == own);
    }
  CHECK(table.busiest_user() == busiest);
}

/// Counts its comparisons.
struct counted_key {
  int value = 0;
  int* comparisons = nullptr;
  bool operator<(const counted_key& other) const {
    ++*comparisons;
    return value < other.value;
  }
};

struct stored_rules {
  errc apply(const access::Change& change, std::uint32_t level, const principal& by = {"user/admin"}) {
    store_batch writes;
    ++place;
    const auto code =
        rules.change(by, change.SerializeAsString(), log_index{place}, place, writes, level).code;
    REQUIRE(!store.write(writes, log_index{place}));
    return code;
  }
  void add_token(std::uint64_t number, bool login) {
    access::Change change;
    *change.mutable_add_token() = token_of("admin", number, 1'000, login);
    REQUIRE(apply(change, token_renewal_level) == errc::ok);
  }

  access_rules rules{true};
  memory_store store;
  std::uint64_t place = 0;
};

}  // namespace

TEST_CASE("a table of tokens agrees with a plain map, and a copy keeps its contents") {
  prng random{50};
  const std::array<std::string, 3> users{"a", "ab", "b"};
  token_table table;
  reference all;
  for (int round = 0; round < 100; ++round) {
    const auto copy = table;
    const auto before = all;
    for (int i = 0; i < 20; ++i) {
      const auto number = 1 + random.below(150);
      if (random.below(3) == 0) {
        table.erase(number);
        all.erase(number);
      } else {
        all[number] = token_of(users.at(random.below(3)), number, random.below(40), random.below(2) == 0);
        table.set(number, all[number]);
      }
    }
    compare(table, all, random.below(45));
    compare(copy, before, random.below(45));
  }
}

TEST_CASE("a persistent map stays shallow when it is used as a queue") {
  int comparisons = 0;
  persistent_map<counted_key, int> map;
  for (int i = 0; i < 3'000; ++i) {
    comparisons = 0;
    map.set({i, &comparisons}, i);
    map.erase(counted_key{i - 1'000, &comparisons});
    REQUIRE(comparisons < 100);
  }
  CHECK(map.size() == 1'000);
}

TEST_CASE("a login copies no other token, and a reader takes the rules that come with its view") {
  stored_rules node;
  node.add_token(1, true);
  const auto before = std::make_shared<const access_rules>(node.rules);
  node.add_token(2, true);
  CHECK(node.rules.find_token(1) == before->find_token(1));
  CHECK(before->find_token(2) == nullptr);
  const auto now = std::make_shared<const access_rules>(node.rules);
  CHECK(rules_of_views{true}.of(*with_rules(node.store.view(), now)) == now);
  CHECK(rules_of_views{true}.of(*with_rules(node.store.view(), before))->find_token(2) != nullptr);
}

TEST_CASE("only a node renews tokens, only those of logins, and only from level 6 on") {
  stored_rules node;
  node.add_token(1, true);
  node.add_token(2, false);
  access::Change change;
  for (const auto number : {1U, 2U, 3U})
    change.mutable_renew_tokens()->add_tokens(number);
  change.mutable_renew_tokens()->set_expires_ms(5'000);
  CHECK(node.apply(change, 5) == errc::invalid_command);
  CHECK(node.apply(change, 5, {"node/n1"}) == errc::forbidden);
  CHECK(node.apply(change, 6) == errc::forbidden);
  CHECK(node.rules.find_token(1)->expires_ms() == 1'000);
  CHECK(node.apply(change, 6, {"node/n1"}) == errc::ok);
  change.mutable_renew_tokens()->set_expires_ms(4'000);
  CHECK(node.apply(change, 6, {"node/n1"}) == errc::ok);
  const auto stored = rules_of_views{true}.of(node.store);
  CHECK(stored->find_token(1)->expires_ms() == 5'000);
  CHECK(stored->find_token(2)->expires_ms() == 1'000);
  CHECK(stored->find_token(3) == nullptr);
}

TEST_CASE("from level 6 on a name is any printable text of up to 255 bytes") {
  stored_rules node;
  const auto create = [&](const std::string& name, std::uint32_t level) {
    access::Change user;
    user.mutable_set_user()->set_name(name);
    access::Change role;
    role.mutable_set_role()->set_name(name);
    const auto code = node.apply(user, level);
    CHECK(node.apply(role, level) == code);
    return code;
  };
  for (const auto& name :
       std::vector<std::string>{"system:node:A.b", "node/n1", "a#7", "Zoë 😀", std::string(255, 'x')}) {
    CHECK(create(name, 5) == errc::invalid_command);
    CHECK(create(name, 6) == errc::ok);
    command sent;
    sent.who = {"user/" + name, 1, 2, true};
    const auto batch = encode_commands(std::vector{sent});
    const auto read = decode_commands(batch.view());
    REQUIRE(read);
    CHECK(read->front().who.name == sent.who.name);
    CHECK(read->front().who.direct);
  }
  for (const auto& name : std::vector<std::string>{"", "a\nb", "\x1b[2J", "\x7f", "\xc2\x9b", "\xe2\x80\xa8",
                                                   std::string(256, 'x')})
    CHECK(create(name, 6) == errc::invalid_command);
  for (const auto* bytes : {"\x80", "\xc0\xaf", "\xe2\x82", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xff"})
    CHECK_FALSE(is_user_name(bytes));
}

}  // namespace quorate::testing::token_table_test
