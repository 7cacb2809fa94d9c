// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/actor_host.hpp"

#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/prng.hpp"
#include "quorate/replicate.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/replica/executor.hpp"
#include "tests/harness/core/invariant_trap.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::actor_host_test {

namespace {

struct deposit {
  static constexpr std::string_view message_name = "deposit";
  std::string account;
  int amount = 0;
};
template <class Inspector>
bool inspect(Inspector& f, deposit& x) {
  return f.object(x).fields(f.field("account", x.account), f.field("amount", x.amount));
}

struct wipe {
  static constexpr std::string_view message_name = "wipe";
};

/// A std::string asks for the balance of that account.
template <std::uint32_t Version>
struct bank {
  static constexpr std::uint32_t version = Version;
  static std::string key(const deposit& d) { return d.account; }
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): a key function may return a reference.
  static const std::string& key(const std::string& account) { return account; }

  int on(const deposit& d, state& rows) const {
    auto balances = rows.map<std::string, int>("balances");
    const auto bonus = Version >= 2 && rows.version() >= 2 ? 100 : 0;
    const auto balance = balances.get_or(d.account) + d.amount + bonus;
    balances.put(d.account, balance);
    if (balance < 0)
      throw rejection{"overdrawn"};
    if (balance > limit)
      throw std::overflow_error{"too rich"};
    return balance;
  }
  void on(const wipe&, state& rows) const { rows.map<std::string, int>("balances").clear(); }
  int on(const std::string& account, const state& rows) const {
    return rows.map<std::string, int>("balances").get_or(account);
  }

  int limit = 1000;
};

static_assert(handles_query<bank<1>, std::string> && !handles_query<bank<1>, deposit>);
static_assert(!handles<bank<1>, double> && std::is_void_v<response_t<bank<1>, wipe>>);

machine_factory old_program() {
  return actor_machine({replicate<bank<1>, deposit, std::string>("bank")});
}
machine_factory new_program() {
  return actor_machine({replicate<bank<1>, deposit>("petty", {.limit = 5}),
                        replicate<bank<2>, wipe, std::string, deposit>("bank")});
}

template <class Message>
actor_request to_bank(const Message& message, std::string_view actor = "bank") {
  return encode_request<bank<1>>(actor, message);
}

member member_running(std::uint32_t id, const machine_factory& program) {
  member node{node_id{id}, "n" + std::to_string(id), disk_id{id}};
  node.protocols = feature_entries(*program());
  return node;
}

/// Replicas that apply the same batches, each with its own program.
class replicas {
public:
  explicit replicas(const std::vector<machine_factory>& programs, std::uint32_t level = 4,
                    bool users = false) {
    std::vector<member> members;
    members.reserve(programs.size());
    for (const auto& program : programs)
      members.push_back(member_running(static_cast<std::uint32_t>(members.size() + 1), program));
    founding_ = founding_epoch(members, "paxos", {}, 0);
    founding_.set_level(level);
    founding_.set_users(users);
    for (const auto& program : programs)
      add_follower(program);
    command open;
    open.kind = command_kind::open_session;
    session_ = session_id{byte_reader{apply({open}).at(0).body.view()}.little<std::uint64_t>()};
  }

  /// Adds a replica that has no vote, and replays the log on it.
  void add_follower(const machine_factory& program) {
    nodes_.push_back(std::make_unique<node>());
    REQUIRE(!restart(nodes_.size() - 1, program));
    for (const auto& batch : log_)
      (void)nodes_.back()->runs->apply(batch.view(), {}, {});
  }

  status restart(std::size_t at, const machine_factory& program) {
    auto& n = *nodes_.at(at);
    n.machine = program();
    n.runs = std::make_unique<executor>(*n.machine, n.rows, session_limits{}, founding_);
    return n.runs->load();
  }

  void upgrade(std::uint32_t at, const machine_factory& program) {
    REQUIRE(!restart(at, program));
    wire::Change change;
    change.set_kind(wire::Change::RENEW);
    *change.mutable_node()->mutable_node() = to_wire(member_running(at + 1, program));
    command renew;
    renew.kind = command_kind::change_cluster;
    renew.body = payload{change.SerializeAsString()};
    REQUIRE(apply({renew}).at(0).code == errc::ok);
  }

  std::vector<outcome> send(const std::vector<actor_request>& requests, const principal& who = {}) {
    std::vector<command> batch;
    batch.reserve(requests.size());
    for (const auto& r : requests)
      batch.push_back({{session_, sequence{next_++}}, 0, command_kind::machine, r.key, r.body, {}, who});
    return apply(batch);
  }
  errc code_of(const actor_request& request) { return send({request}).at(0).code; }

  [[nodiscard]] machine_answer ask(const actor_request& request) const {
    return run_query(*nodes_[0]->machine, request.body.view(), machine_view{nodes_[0]->rows});
  }
  [[nodiscard]] int balance(const std::string& account) const {
    return decode_value<int>(ask(to_bank(account)).body).value();
  }

private:
  struct node {
    memory_store rows;
    std::unique_ptr<state_machine> machine;
    std::unique_ptr<executor> runs;
  };

  std::vector<outcome> apply(const std::vector<command>& batch) {
    log_.push_back(encode_commands(batch));
    std::vector<outcome> results;
    for (const auto& n : nodes_) {
      results = n->runs->apply(log_.back().view(), {}, {});
      REQUIRE(n->runs->point().state_hash == nodes_[0]->runs->point().state_hash);
    }
    return results;
  }

  wire::Epoch founding_;
  std::vector<std::unique_ptr<node>> nodes_;
  std::vector<payload> log_;
  session_id session_;
  std::uint64_t next_ = 0;
};

std::string error_of(const status& result) {
  return result ? result->message : "";
}

}  // namespace

TEST_CASE("a rejected actor command undoes its own writes and no others") {
  replicas cluster{{new_program()}};
  auto results =
      cluster.send({to_bank(deposit{"a", 5}), to_bank(deposit{"a", -900}), to_bank(deposit{"a", 1})});
  CHECK(results[1].code == errc::precondition_failed);
  CHECK(results[1].body.view() == "overdrawn");
  CHECK(decode_value<int>(results[2].body.view()) == 206);
  results = cluster.send({to_bank(deposit{"a", 4}, "petty"), to_bank(deposit{"a", 4}, "petty"),
                          to_bank(deposit{"a", 1}, "petty"), to_bank(wipe{}), to_bank(deposit{"b", 1})});
  CHECK(results[1].code == errc::invalid_command);
  CHECK(results[1].body.view().ends_with("too rich"));
  CHECK(decode_value<int>(results[2].body.view()) == 5);
  CHECK(results[3].code == errc::ok);
  CHECK(cluster.balance("a") == 0);
  CHECK(cluster.balance("b") == 101);
}

TEST_CASE("malformed actor requests are rejected alike by different programs") {
  replicas cluster{{old_program(), new_program()}};
  const auto good = to_bank(deposit{"alice", 1});
  const auto bytes = std::string{good.body.view()};
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    const actor_request cut{false, "", payload{bytes.substr(0, size)}};
    CHECK(cluster.code_of(cut) == errc::invalid_command);
    CHECK(cluster.ask(cut).code == errc::invalid_command);
  }
  CHECK(cluster.code_of(to_bank(std::string{"alice"})) == errc::invalid_command);
  CHECK(cluster.ask(good).code == errc::invalid_command);
  CHECK(cluster.code_of(to_bank(deposit{std::string(70'000, 'k'), 1})) == errc::invalid_command);
  const auto forged =
      make_actor_request({"bank", "deposit", "mallory", encode_value(deposit{"alice", 1})}, false);
  CHECK(cluster.code_of(forged) == errc::invalid_command);
  CHECK(cluster.balance("alice") == 0);
  prng random{3};
  for (int round = 0; round < 500; ++round) {
    auto damaged = bytes;
    damaged[1 + random.below(damaged.size() - 1)] = static_cast<char>(random.next());
    (void)cluster.code_of({false, "", payload{damaged}});
  }
  CHECK(cluster.code_of(to_bank(deposit{"bob", 1})) == errc::ok);
}

TEST_CASE("a message's key is its routing key and decides the grant it needs") {
  const auto machine = new_program()();
  const auto needs = [&](const actor_request& request) {
    return request.is_query ? machine->needs_to_ask(request.body.view())
                            : machine->needs({{}, 0, command_kind::machine, "", request.body.view()});
  };
  using list = std::vector<access_need>;
  const std::string after_alice{"bank/alice\0", 11};
  CHECK(to_bank(deposit{"alice", 1}).key == "bank/alice");
  CHECK((needs(to_bank(deposit{"alice", 1})) ==
         list{{access_verb::write, actor_service, "bank/alice", after_alice}}));
  CHECK((needs(to_bank(std::string{"alice"})) ==
         list{{access_verb::read, actor_service, "bank/alice", after_alice}}));
  CHECK((needs(to_bank(wipe{})) == list{{access_verb::write, actor_service, "bank/", "bank0"}}));
}

TEST_CASE("new actors, commands and versions take effect when the last member has them") {
  replicas cluster{{old_program(), actor_machine({}), new_program()}};
  CHECK(cluster.code_of(to_bank(deposit{"a", 1})) == errc::invalid_command);
  cluster.upgrade(1, new_program());
  CHECK(cluster.code_of(to_bank(deposit{"a", 1})) == errc::ok);
  CHECK(cluster.code_of(to_bank(wipe{})) == errc::invalid_command);
  CHECK(cluster.code_of(to_bank(deposit{"a", 1}, "petty")) == errc::invalid_command);
  // Until then, a member may go back.
  cluster.upgrade(2, old_program());
  cluster.upgrade(0, new_program());
  CHECK(cluster.code_of(to_bank(deposit{"a", 1})) == errc::ok);
  CHECK(cluster.balance("a") == 2);
  cluster.upgrade(2, new_program());
  CHECK(cluster.code_of(to_bank(deposit{"a", 1})) == errc::ok);
  CHECK(cluster.balance("a") == 103);
  CHECK(cluster.code_of(to_bank(wipe{})) == errc::ok);
  CHECK(cluster.code_of(to_bank(deposit{"a", 1}, "petty")) == errc::ok);
  // A replay with the new program gives the old results.
  cluster.add_follower(new_program());
  CHECK(cluster.code_of(to_bank(deposit{"b", 1})) == errc::ok);
}

TEST_CASE("a program that lacks an enabled actor, command or version stops") {
  replicas cluster{{new_program()}};
  const auto problem = [&](const machine_factory& program) { return error_of(cluster.restart(0, program)); };
  CHECK(problem(actor_machine({}))
            .starts_with(R"(the cluster uses the actor "bank", which this program lacks)"));
  CHECK(problem(old_program()).starts_with(R"(the cluster uses version 2 of the actor "bank")"));
  CHECK(problem(actor_machine({replicate<bank<2>, deposit>("bank")}))
            .starts_with(R"(the cluster uses the command "wipe" of the actor "bank")"));
  CHECK(problem(new_program()).empty());
  const invariant_trap trap;
  CHECK_THROWS_AS(cluster.add_follower(old_program()), invariant_broken);
}

TEST_CASE("below feature level 4, actor commands have the outcome that older releases give") {
  const machine_factory older_release = [] { return std::make_unique<services>(services::list{}); };
  replicas open{{older_release, new_program()}, 3};
  CHECK(open.code_of(to_bank(deposit{"a", 1})) == errc::invalid_command);
  // A node's certificate has no grants.
  replicas guarded{{older_release, new_program()}, 3, true};
  CHECK(guarded.send({to_bank(deposit{"a", 1})}, {"node/n1"}).at(0).code == errc::invalid_command);
}

TEST_CASE("actor definitions are checked") {
  const auto named = [](const std::string& name) { return replicate<bank<1>, deposit>(name); };
  CHECK(!check_actors({named("a"), named("Shop-2.x_y")}));
  for (const auto& name : std::vector<std::string>{"", "a/b", "..", "a b", std::string(65, 'a')})
    CHECK(error_of(check_actors({named(name)})).find("needs a name") != std::string::npos);
  CHECK(error_of(check_actors({named("a"), named("a")})).starts_with("two actors are named"));
  CHECK(error_of(check_actors({replicate<bank<1>, wipe, wipe>("a")})).find("two messages") !=
        std::string::npos);
  std::vector<replicated_actor> many;
  many.reserve(200);
  for (int i = 0; i < 200; ++i)
    many.push_back(named(std::string(50, 'a') + std::to_string(i)));
  CHECK(error_of(check_actors(many)).find("the limit is 16384") != std::string::npos);
}

}  // namespace quorate::testing::actor_host_test
