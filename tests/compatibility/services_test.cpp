// SPDX-License-Identifier: BSD-3-Clause
// Random batches for an executor with a built-in machine, as group 0 or as a shard: data, sessions, users, cuts and epochs.
#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "actors/shard_aware.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/machines/sequenced_services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/shards/scoped_machine.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/compatibility/services_administration.hpp"
#include "tests/compatibility/services_data.hpp"
#include "tests/compatibility/transcript.hpp"

#include <doctest/doctest.h>

#include <array>
#include <optional>
#include <vector>

namespace quorate::testing {

namespace {

class services_store : public memory_store {
public:
  explicit services_store(transcript& run) : run_(run) {}

  [[nodiscard]] status write(const store_batch& changes, log_index index) override {
    run_.add(changes);
    return memory_store::write(changes, index);
  }

private:
  transcript& run_;
};

struct services_tally {
  std::uint64_t outcomes = 0;
  std::uint64_t successes = 0;
};

class services_workload {
public:
  services_workload(prng& random, transcript& run, services_tally& tally)
      : random_(random), run_(run), tally_(tally), shards_(random.chance(30) ? random.between(1, 4) : 0),
        data_(random, shards_ != 0), administration_(random), state_(run) {
    machine_name_ = random_.chance(70) ? "services" : random_.chance(80) ? "key_value" : "append_log";
    const auto oldest = shards_ != 0 ? shards_level : strict_access_level;
    founding_.set_level(random_.chance(50) ? recorded_level : pick(random_, oldest, recorded_level - 1));
    founding_.set_protocol("mencius");
    founding_.set_lag_max(1'000);
    founding_.set_plan(shards_ != 0 ? 1 : 0);
    founding_.set_numbers_from(shards_ != 0 && random_.chance(20) ? 500 : 0);
    founding_.set_users(shards_ == 0 && random_.chance(60));
    for (std::uint32_t id = 1; id <= 3; ++id)
      *founding_.add_members() = administration_.node(id);
    founding_.set_next_node(4);
    restart();
    for (auto& one : clients_)
      execute({opening(one)});
    if (shards_ == 0)
      set_up_users();
  }

  void import_keys() { send_as_admin(data_.import_steps()); }
  void add_many_keys() { send_as_admin(data_.many_keys()); }

  void step() {
    const auto draw = random_.below(200);
    if (draw < 4)
      return restart();
    if (draw < 5)
      return recover();
    if (machine_name_ != "append_log") {
      const auto rows = std::make_shared<const machine_view>(state_);
      data_.observe(kvs::head_of(has_services() ? *view_of_service(rows, key_value_service) : *rows));
    }
    std::vector<command> commands;
    for (auto left = random_.between(1, 8); left > 0; --left)
      commands.push_back(next_command());
    execute(commands);
  }

private:
  /// A user with a session of their own, or a node's session that all users share.
  struct client {
    std::string name;
    bool is_direct = false;
    std::optional<session_id> session = {};
    std::uint64_t nonce = 0;  ///< of the last attempt to open a session
    std::uint64_t sent = 0;
    std::uint64_t sequenced = 0;
    std::optional<command> last = {};
  };

  [[nodiscard]] bool has_services() const { return machine_name_ == "services"; }

  void restart() {
    executor_.reset();
    machine_ = find_machine(machine_name_)->make();
    if (const auto shards = static_cast<std::uint32_t>(shards_); shards != 0) {
      const auto shard = shard_of("{a}/", shards);
      if (auto* aware = dynamic_cast<shard_aware*>(machine_.get()))
        aware->set_shard("orders", shard);
      machine_ = make_scoped_machine(std::move(machine_), shard, shards);
    }
    // Small limits, so that outcomes are forgotten and sessions are evicted.
    executor_.emplace(*machine_, state_, session_limits{8, clients_.size() + 1, 1U << 20}, founding_);
    if (shards_ != 0)
      executor_->run_as_shard();
    REQUIRE(!executor_->load());
  }

  void recover() {
    const auto& record = executor_->record();
    auto forced = forced_epoch(record, record.members(0), executor_->point().next);
    forced.set_numbers_from(random_.below(2'000));
    REQUIRE(!executor_->force(forced));
  }

  void set_up_users() {
    if (!founding_.users() && random_.chance(40)) {
      wire::Change flags;
      flags.set_kind(wire::Change::RENEW);
      auto& node = *flags.mutable_node()->mutable_node() = founding_.members(0);
      node.set_etcd_member("flags");
      execute({of_node(command_kind::change_cluster, flags.SerializeAsString())});
    }
    for (const auto& change : services_administration::first_users())
      execute({of_client(clients_[0], command_kind::access, change.SerializeAsString())});
  }

  void send_as_admin(const std::vector<services_data::message>& messages) {
    if (machine_name_ == "append_log")
      return;
    for (const auto& one : messages) {
      const auto body = addressed(key_value_service, one.SerializeAsString());
      execute({of_client(clients_[0], command_kind::machine, scoped("{a}/", body))});
    }
  }

  [[nodiscard]] std::string addressed(service_id service, const std::string& body) const {
    return has_services() ? static_cast<char>(service) + body : body;
  }

  std::string scoped(std::string_view key, const std::string& body) {
    if (shards_ == 0)
      return body;
    const auto scope = random_.chance(70) ? shard_scope{key} : shard_scope{};
    return std::string{with_scope(scope, body).view()};
  }

  principal identity_of(const client& sender) {
    static constexpr std::array others{"user/admin", "user/admin", "user/alice", "user/alice", "user/alice",
                                       "user/bob",   "user/bob",   "user/carol", "node/n1",    ""};
    const std::string name = sender.is_direct ? sender.name : others[random_.below(others.size())];
    auto who = executor_->access()->recognize(name).value_or(principal{name});
    who.direct = sender.is_direct;
    if (const auto* token = executor_->access()->find_token(administration_.recent_token());
        token != nullptr && name == "user/" + token->user())
      who.token = token->number();
    // Group 0 reaches level 8 before its shards, and from then on nodes mark users with these generations.
    if (shards_ != 0 && !name.empty() && random_.chance(30))
      who.generation = UINT64_MAX - random_.below(2);
    return who;
  }

  command of_node(command_kind kind, std::string body) {
    const auto has_session_zero = kind == command_kind::change_cluster || kind == command_kind::open_session;
    command c;
    c.id = {has_session_zero ? session_id{0} : no_session, sequence{++nonce_}};
    c.kind = kind;
    c.body = payload{std::move(body)};
    return c;
  }

  command opening(client& sender) {
    auto c = of_node(command_kind::open_session, {});
    sender.nonce = nonce_;
    if (sender.is_direct)
      c.who = identity_of(sender);
    return c;
  }

  command of_client(client& sender, command_kind kind, std::string body) {
    command c;
    c.id = {sender.session.value_or(session_id{0}), sequence{sender.sent}};
    c.done_below = sender.sent - std::min(sender.sent, random_.below(6));
    ++sender.sent;
    c.kind = kind;
    c.body = payload{std::move(body)};
    c.who = identity_of(sender);
    return c;
  }

  command machine_command(client& sender) {
    data_.choose_tag();
    std::string key;
    std::string body;
    if (machine_name_ == "append_log" || (has_services() && random_.chance(15))) {
      const auto trims = random_.chance(15);
      key = trims ? trim_key(random_.below(12)) : data_.key();
      body = addressed(append_log_service, trims ? "" : data_.value());
    } else {
      body = addressed(key_value_service, data_.client_command());
    }
    if (random_.chance(2))
      body = std::string(1, static_cast<char>(random_.below(70))) + "unknown";
    if (has_services() && random_.chance(15)) {
      const auto is_first = sender.sequenced == 0 || random_.chance(50);
      body = sequenced({sender.nonce, ++sender.sequenced, is_first}, body).view();
    }
    auto c = of_client(sender, command_kind::machine, scoped(data_.tag(), body));
    c.key = key;
    return c;
  }

  command access_command(client& sender) {
    const auto change = administration_.access_change();
    if (!change.has_renew_tokens())
      return of_client(sender, command_kind::access, change.SerializeAsString());
    auto c = of_client(clients_.back(), command_kind::access, change.SerializeAsString());
    c.who = principal{"node/n1"};
    return c;
  }

  /// The client's last command, with the same ID or only the same idempotency key.
  command retry(client& sender) {
    auto c = *sender.last;
    if (random_.chance(50))
      c.id = of_client(sender, c.kind, {}).id;
    return c;
  }

  command next_command() {
    const auto draw = random_.below(100);
    if (draw < (executor_->cut().phase() == cuts::State::HELD ? 30U : 2U))
      return of_node(command_kind::cut, administration_.cut_step(executor_->cut()).SerializeAsString());
    if (draw < 6) {
      auto c = of_node(command_kind::change_cluster,
                       administration_.record_change(executor_->record()).SerializeAsString());
      if (shards_ == 0 && random_.chance(30))
        c.who = identity_of(clients_.back());
      return c;
    }
    if (draw < 18 && machine_name_ != "append_log")
      return of_node(command_kind::node, addressed(key_value_service, data_.node_command()));
    const auto changes_access = draw >= 88 && shards_ == 0;
    auto& sender = clients_[changes_access && random_.chance(75) ? 0 : random_.below(clients_.size())];
    if (!sender.session || random_.chance(1))
      return opening(sender);
    if (sender.last && random_.chance(8))
      return retry(sender);
    auto c = changes_access ? access_command(sender) : machine_command(sender);
    if (random_.chance(25))
      c.idempotency = c.who.name + "\n" + std::to_string(random_.below(200));
    sender.last = c;
    return c;
  }

  void execute(const std::vector<command>& commands) {
    const auto batch = encode_commands(commands);
    run_.add("batch", batch.view());
    const auto at = executor_->point().next.value;
    for (const auto& result :
         executor_->apply(batch.view(), epoch_id{executor_->record().number()}, cursor{at})) {
      run_.add("code", to_string(result.code));
      run_.add("response", result.body.view());
      run_.add(result.shown_before ? "shown before" : "shown", result.shown.view());
      ++tally_.outcomes;
      tally_.successes += result.code == errc::ok ? 1 : 0;
      follow_sessions(result);
    }
  }

  void follow_sessions(const outcome& result) {
    for (auto& one : clients_)
      if (result.code == errc::ok && result.id == command_id{session_id{0}, sequence{one.nonce}}) {
        one.session = session_id{byte_reader{result.body.view()}.little<std::uint64_t>()};
        one.sent = 0;
        one.sequenced = 0;
        one.last.reset();
      } else if (result.code == errc::session_expired && result.id.session == one.session) {
        one.session.reset();
      }
  }

  prng& random_;
  transcript& run_;
  services_tally& tally_;
  std::uint64_t shards_;  ///< of the keyspace; 0 in group 0
  services_data data_;
  services_administration administration_;
  services_store state_;
  std::string machine_name_;
  wire::Epoch founding_;
  std::unique_ptr<state_machine> machine_;
  std::optional<executor> executor_;
  std::array<client, 4> clients_{
      {{"user/admin", true}, {"user/alice", true}, {"user/bob", true}, {"", false}}};
  std::uint64_t nonce_ = 0;
};

}  // namespace

TEST_CASE("the built-in machines, users and epochs write what the last release wrote") {
  services_tally tally;
  check_against_release("services", 150, [&](prng& random, transcript& run) {
    services_workload workload{random, run, tally};
    if (random.chance(15))
      workload.import_keys();
    for (int i = 0; i < 80; ++i)
      workload.step();
  });
  CHECK(tally.successes > tally.outcomes / 2);
}

TEST_CASE("a key-value store with thousands of keys writes what the last release wrote") {
  services_tally tally;
  check_against_release("services_many_keys", 8, [&](prng& random, transcript& run) {
    services_workload workload{random, run, tally};
    workload.add_many_keys();
    for (int i = 0; i < 60; ++i)
      workload.step();
  });
  CHECK(tally.successes > tally.outcomes / 2);
}

}  // namespace quorate::testing
