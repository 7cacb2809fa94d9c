// SPDX-License-Identifier: BSD-3-Clause
// Releases that change what an actor stores or receives, in a test_cluster.
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/schema/schema_json.hpp"
#include "tests/schema/releases.hpp"

namespace schema_test::releases {

struct card {
  std::int64_t balance = 0;
  QUORATE_FIELDS(card, balance)
  void touch(std::int64_t amount) { balance += amount; }
  [[nodiscard]] std::string text() const { return std::to_string(balance); }
};
struct blockable_card {
  std::int64_t balance = 0;
  bool blocked = false;
  QUORATE_FIELDS(blockable_card, balance, blocked)
  void touch(std::int64_t amount) { blocked = (balance += amount) < 0 || blocked; }
  [[nodiscard]] std::string text() const { return std::to_string(balance) + (blocked ? " blocked" : ""); }
};
struct retyped_card {
  double balance = 0;
  QUORATE_FIELDS(retyped_card, balance)
  void touch(std::int64_t amount) { balance += static_cast<double>(amount); }
  [[nodiscard]] std::string text() const { return std::to_string(balance); }
};
struct converted_card : retyped_card {
  QUORATE_FIELDS(converted_card, balance)
  QUORATE_CONVERTED(balance, [](std::int64_t cents) { return static_cast<double>(cents) / 100; })
};
struct emptied_card {
  std::int64_t uses = 0;
  QUORATE_FIELDS(emptied_card, uses)
  void touch(std::int64_t) { ++uses; }
  [[nodiscard]] std::string text() const { return std::to_string(uses) + " uses"; }
};
struct retiring_card : emptied_card {
  QUORATE_FIELDS(retiring_card, uses)
  QUORATE_RETIRED("balance")
};
template <int Default>
struct limited_card : card {
  int limit = Default;
  QUORATE_FIELDS(limited_card, balance, limit)
  [[nodiscard]] std::string text() const { return "limit " + std::to_string(limit); }
};
struct raised_card : limited_card<20> {
  QUORATE_FIELDS(raised_card, balance, limit)
  QUORATE_OLD_DEFAULT(limit, 10)
};

inline retyped_card from_cents(const card& old) {
  return {static_cast<double>(old.balance) / 100};
}

/// Has the card "ada" with a balance of 250.
template <class Class>
struct running {
  explicit running(int nodes = 3) : cluster{{.nodes = nodes}, release<Class>()} {
    REQUIRE(outcome<Class>(cluster, Touch{"ada", 250}) == "ok");
  }
  std::string touch(std::int64_t amount) { return outcome<Class>(cluster, Touch{"ada", amount}); }
  std::string show(const std::string& id = "ada") { return outcome<Class>(cluster, Show{id}); }

  test_cluster cluster;
};

TEST_CASE("the first node refuses a release that would misread a declared value, and names the remedy") {
  running<declared_keeper<card>> old;
  const auto refusal = refusal_of(old.cluster, release<declared_keeper<retyped_card>>());
  CHECK_CONTAINS(
      refusal,
      R"(the value "kept" of the actor "keeper": the field "balance" was an int64, and is now a double)");
  CHECK_CONTAINS(refusal, "QUORATE_CONVERTED");
}

TEST_CASE(
    "an undeclared value with another type is an error of its requests, and the old program reads it again") {
  running<keeper<card>> f;
  f.cluster.roll_out(release<keeper<retyped_card>>());
  CHECK_CONTAINS(f.show(), "was an int64, and is now a double");
  CHECK_CONTAINS(f.touch(1), "was an int64, and is now a double");
  f.cluster.roll_out(release<keeper<card>>());
  CHECK(f.show() == "250");
}

TEST_CASE("a program that was rolled back keeps the field that it does not know") {
  running<declared_keeper<card>> f;
  f.cluster.roll_out(release<declared_keeper<blockable_card>>());
  CHECK(f.touch(-300) == "ok");
  f.cluster.roll_out(release<declared_keeper<card>>(), [&] { CHECK(f.touch(100) == "ok"); });
  CHECK(f.show() == "250");
  f.cluster.roll_out(release<declared_keeper<blockable_card>>());
  CHECK(f.show() == "250 blocked");
}

TEST_CASE("a field is converted when it is read, and the old program fails on the new form") {
  running<declared_keeper<card>> f{1};
  REQUIRE(outcome<keeper<card>>(f.cluster, Touch{"bob", 100}) == "ok");
  f.cluster.roll_out(release<declared_keeper<converted_card>>());
  CHECK(f.touch(1) == "ok");
  CHECK(f.show() == "3.500000");
  f.cluster.roll_out(release<declared_keeper<card>>());
  CHECK_CONTAINS(f.show(), "only a later release knows");
  CHECK(f.show("bob") == "100");
}

TEST_CASE("a whole value is converted when it is read") {
  running<declared_keeper<card>> f{1};
  f.cluster.roll_out(release<declared_keeper<retyped_card, from_cents>>());
  CHECK(f.show() == "2.500000");
  CHECK(f.touch(1) == "ok");
  CHECK(f.show() == "3.500000");
  CHECK_CONTAINS(refusal_of(f.cluster, release<declared_keeper<retyped_card>>()), "has lost a conversion");
}

TEST_CASE("a field can go only if it is retired, and its name cannot return") {
  CHECK_CONTAINS(
      refusal_of(running<declared_keeper<card>>{1}.cluster, release<declared_keeper<emptied_card>>()),
      R"(QUORATE_RETIRED("balance"))");
  running<declared_keeper<card>> f{1};
  f.cluster.roll_out(release<declared_keeper<retiring_card>>());
  CHECK(f.touch(1) == "ok");
  CHECK(f.show() == "1 uses");
  CHECK_CONTAINS(refusal_of(f.cluster, release<declared_keeper<emptied_card>>()), "has retired the field");
}

TEST_CASE("data without a field keeps the default that it had") {
  for (const auto names_old_default : {true, false}) {
    running<declared_keeper<card>> f{1};
    f.cluster.roll_out(release<declared_keeper<limited_card<10>>>());
    if (names_old_default) {
      f.cluster.roll_out(release<declared_keeper<raised_card>>());
      CHECK(f.show() == "limit 10");
      CHECK(f.show("new") == "limit 20");
    } else {
      CHECK_CONTAINS(refusal_of(f.cluster, release<declared_keeper<limited_card<20>>>()),
                     "QUORATE_OLD_DEFAULT");
    }
  }
}

struct contradicting_keeper : keeper<retyped_card> {
  using stored = stored_types<stored_value<"kept", card>>;
};
struct retiring_keeper : by_id {
  using stored = stored_types<stored_retired<"kept">, stored_map<"counts", int, std::int64_t>>;
  void on(const Touch& message, state& rows) const { stored::get<"counts">(rows).put(1, message.amount); }
  [[nodiscard]] std::string on(const Show&, const state& rows) const {
    return std::to_string(stored::get<"counts">(rows).get_or(1));
  }
};

TEST_CASE("`stored` binds the handlers, and a release") {
  test_cluster cluster{{.nodes = 1}, release<contradicting_keeper>()};
  CHECK_CONTAINS(outcome<contradicting_keeper>(cluster, Touch{"ada"}),
                 "another type than the class's `stored`");
  cluster.roll_out(release<retiring_keeper>());
  CHECK(outcome<retiring_keeper>(cluster, Touch{"ada", 4}) == "ok");
  CHECK(outcome<retiring_keeper>(cluster, Show{"ada"}) == "4");
  CHECK_CONTAINS(refusal_of(cluster, release<keeper<blockable_card>>()), "`stored` no longer lists it");
}

template <int Change>
struct rekeyed : keeper<card> {
  static std::string key(const auto& message) {
    auto id = message.id;
    if (Change == 0)
      id.insert(0, "hall/");
    else if (Change == 1)
      std::ranges::transform(id, id.begin(),
                             [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
    return Change == 2 ? id.substr(0, 64) : id;
  }
};

TEST_CASE("a release whose `key` computes other keys is refused") {
  for (const auto& next : {release<rekeyed<0>>(), release<rekeyed<1>>(), release<rekeyed<2>>()})
    CHECK_CONTAINS(refusal_of(running<keeper<card>>{1}.cluster, next), "`key` returned");
  CHECK(refusal_of(running<keeper<card>>{1}.cluster, release<rekeyed<3>>()).empty());
}

struct Debit {
  static constexpr std::string_view message_name = "Debit";
  std::string id;
  QUORATE_FIELDS(Debit, id)
};
struct UnmarkedDebit : Debit {
  bool dry_run = false;
  QUORATE_FIELDS(UnmarkedDebit, id, dry_run)
};
struct MarkedDebit : UnmarkedDebit {
  QUORATE_FIELDS(MarkedDebit, id, dry_run)
  QUORATE_DEFAULTS(dry_run)
};

}  // namespace schema_test::releases

QUORATE_MESSAGE_BLOCK(2, schema_test::releases::MarkedDebit)

namespace schema_test::releases {

template <class Message>
struct debits : by_id {
  std::string on(const Message& message, state& rows) const {
    rows.publish(message);
    if constexpr (requires { message.dry_run; })
      return message.dry_run ? "dry" : "taken";
    return "taken";
  }
  static std::vector<replicated_actor> release() { return {replicate<debits, Message>("keeper")}; }
};

TEST_CASE("the old program refuses a command's new field, unless that has its default") {
  test_cluster cluster{{}, debits<Debit>::release()};
  const auto debit = [&](bool dry_run) {
    return outcome<debits<MarkedDebit>>(cluster, MarkedDebit{{{"ada"}, dry_run}});
  };
  CHECK(debit(false) == "taken");
  CHECK_CONTAINS(debit(true), R"(it has the field "dry_run", which this program does not know)");
  cluster.roll_out(debits<MarkedDebit>::release(), [&] {
    CHECK(debit(false) == "taken");
    CHECK(debit(true) != "taken");
  });
  CHECK(debit(true) == "dry");
}

TEST_CASE("a command's new field must be one that existing clients may omit") {
  test_cluster cluster{{.nodes = 1}, debits<Debit>::release()};
  cluster.run_for(1s);
  CHECK_CONTAINS(refusal_of(cluster, debits<UnmarkedDebit>::release()), "QUORATE_DEFAULTS");
}

TEST_CASE("of two releases that contradict each other, the second stops, although it has started") {
  running<declared_keeper<card>> f;
  f.cluster.crash(3);
  f.cluster.restart(1, release<declared_keeper<limited_card<10>>>());
  f.cluster.run_for(3s);
  f.cluster.restart(3, release<declared_keeper<limited_card<20>>>());
  CHECK_THROWS_WITH(f.cluster.run_for(5s), doctest::Contains("has another default"));
}

TEST_CASE("a saved schema refuses the same releases, and those that lack a command") {
  const auto first = release<declared_keeper<card>>();
  const auto saved = schema_from_json("\xef\xbb\xbf" + schema_to_json(program_schema{first}.parts())).value();
  const auto problem = [&](const std::vector<replicated_actor>& next) {
    const program_schema own{next};
    return own.check(saved).or_else([&] { return own.check_successor(saved); }).value_or(failure{}).message;
  };
  CHECK(problem(first).empty());
  CHECK(problem(release<declared_keeper<blockable_card>>()).empty());
  CHECK_CONTAINS(problem(release<declared_keeper<retyped_card>>()), "is now a double");
  CHECK_CONTAINS(problem({replicate<declared_keeper<card>, Show>("keeper")}), "lacks the command");
  CHECK_CONTAINS(problem({}), "lacks the actor");
  CHECK(!schema_from_json(R"({"parts":[{"entries":[{"shape":{"types":[{"kind":"LIST","parts":[7]}]}}]}]})"));
}

struct book {
  std::multimap<int, std::int64_t> bids;
  QUORATE_FIELDS(book, bids)
  void touch(std::int64_t amount) { bids.emplace(1, amount); }
  [[nodiscard]] std::string text() const {
    std::string all;
    for (const auto& [price, bid] : bids)
      all += std::to_string(bid) + ' ';
    return all;
  }
};

TEST_CASE("a stored multimap keeps the order of equal keys, and below level 10 its bytes") {
  running<keeper<book>> f{1};
  for (const auto bid : {3, 9, 1})
    CHECK(f.touch(bid) == "ok");
  CHECK(f.show() == "250 3 9 1 ");
  const detail::encoding_scope of_level_9{{.keeps_order = false}};
  CHECK(encode_value(book{{{1, 9}, {1, 3}}}) == encode_value(book{{{1, 3}, {1, 9}}}));
}

namespace manual {

struct FirstCard {
  std::int64_t balance = 0;
  std::optional<std::string> mail;
  QUORATE_FIELDS(FirstCard, balance, mail)
};
struct first_cards : by_id {
  using stored = stored_types<stored_value<"card", FirstCard>>;
  void on(const Touch& touch, state& rows) const {
    stored::get<"card">(rows).put({touch.amount, "ada@example.com"});
  }
};

struct Card {
  double balance = 0;
  std::optional<std::string> email;
  QUORATE_FIELDS(Card, balance, email)
  QUORATE_CONVERTED(balance, [](std::int64_t cents) { return static_cast<double>(cents) / 100; })
  QUORATE_RENAMED(email, "mail")
};
using Pay = Touch;
struct cards : by_id {
  using stored = quorate::stored_types<quorate::stored_value<"card", Card>,
                                       quorate::stored_map<"limits", std::string, std::int64_t>>;

  void on(const Pay& pay, quorate::state& state) const {
    auto card = stored::get<"card">(state);  // state.entity().value<Card>("card")
    auto now = card.get_or();
    now.balance -= static_cast<double>(pay.amount);
    card.put(now);
  }
  [[nodiscard]] std::string on(const Show&, const state& rows) const {
    const auto card = stored::get<"card">(rows).get_or();
    return card.email.value_or("") + " " + std::to_string(card.balance);
  }
};

}  // namespace manual

TEST_CASE("the manual's release converts one field and renames another") {
  test_cluster cluster{{}, release<manual::first_cards>()};
  CHECK(outcome<manual::first_cards>(cluster, Touch{"a", 350}) == "ok");
  CHECK(refusal_of(cluster, release<manual::cards>()) == "");
  CHECK(outcome<manual::cards>(cluster, Touch{"a", 1}) == "ok");
  CHECK(outcome<manual::cards>(cluster, Show{"a"}) == "ada@example.com 2.500000");
}

}  // namespace schema_test::releases
