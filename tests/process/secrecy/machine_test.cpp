// SPDX-License-Identifier: BSD-3-Clause
// A response depends only on what its user may read: the executor and the state machines, with many seeds.
#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "quorate/replicate.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/sequenced_services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/member_features.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/process/secrecy/exceptions.hpp"
#include "tests/process/secrecy/twin_stores.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::secrecy::machine_test {

namespace {

namespace msg = kvs::msg;

/// The actor of `bank_messages`. It borrows message types that have suitable fields.
struct bank {
  using deposit = msg::Increment;
  using balance = msg::DeleteRange;
  using count = msg::Status;
  using wipe = msg::Compact;

  static std::string key(const deposit& message) { return message.key(); }
  static std::string key(const balance& message) { return message.key(); }

  std::int64_t on(const deposit& message, state& rows) const {
    auto accounts = rows.map<std::string, std::int64_t>("accounts");
    const auto sum = accounts.get_or(message.key()) + message.by();
    accounts.put(message.key(), sum);
    return sum;
  }
  std::int64_t on(const balance& message, const state& rows) const {
    return rows.map<std::string, std::int64_t>("accounts").get_or(message.key());
  }
  std::size_t on(const count&, const state& rows) const {
    return rows.map<std::string, std::int64_t>("accounts").scan().size();
  }
  void on(const wipe&, state& rows) const { rows.map<std::string, std::int64_t>("accounts").clear(); }
};

wire::Epoch first_epoch(const state_machine& machine) {
  member node{node_id{1}, "n1", disk_id{1}};
  node.protocols = feature_entries(machine);
  auto record = founding_epoch({node}, "paxos", {});
  record.set_level(level_newest);
  return record;
}

/// A replica's executor and reader, which authorize requests and execute them.
class replica_store : public tested_store {
public:
  explicit replica_store(const machine_factory& make)
      : machine_(make()), executor_(*machine_, rows_, {}, first_epoch(*machine_)) {
    REQUIRE(!executor_.load());
    command open;
    open.kind = command_kind::open_session;
    session_ = session_id{byte_reader{apply(open).body.view()}.little<std::uint64_t>()};
  }

  void add_users() override {
    std::vector<access::Change> changes(4);
    changes[0].mutable_set_role()->set_name("limited");
    for (const auto& wanted : alice_grants) {
      auto& grant = *changes[0].mutable_set_role()->mutable_role()->add_grants();
      if (wanted.read)
        grant.add_verbs(static_cast<std::uint32_t>(access_verb::read));
      if (wanted.write)
        grant.add_verbs(static_cast<std::uint32_t>(access_verb::write));
      grant.set_service(wanted.service + 1U);
      grant.set_from(std::string{wanted.prefix});
      grant.set_to(end_of_prefix(grant.from()));
    }
    for (const std::size_t i : {1U, 2U}) {
      changes[i].mutable_set_user()->set_name(i == 1 ? "alice" : "bob");
      changes[i].mutable_set_user()->set_set_roles(true);
      changes[i].mutable_set_user()->add_roles(i == 1 ? "limited" : "writer");
    }
    changes[3].set_judged(true);
    for (const auto& change : changes) {
      auto c = command_of("admin", {.body = change.SerializeAsString()});
      c.kind = command_kind::access;
      REQUIRE(apply(c).code == errc::ok);
    }
  }

  raw_response send(const std::string& user, const raw_request& request) override {
    if (!request.is_query) {
      const auto result = apply(command_of(user, request));
      return response_of(result.code, (result.shown.empty() ? result.body : result.shown).view());
    }
    query asked{token{1}, true, payload{request.body}};
    asked.who = principal_of(user);
    reader_.on(node_id{1}, read_job{rows_.view(), executor_.point().next, {asked}});
    const auto answer = reader_.sent<query_results>().at(0).list.at(0);
    return response_of(answer.code, answer.body.view());
  }

  /// Lets time pass, so that renewing a lease changes it.
  void move_clock() {
    command step;
    step.id = {no_session, sequence{0}};
    step.kind = command_kind::node;
    step.body = payload{machine_->move_clock(machine_->clocks(machine_view{rows_}).at(0), 10, node_id{1})};
    REQUIRE(apply(step).code == errc::ok);
  }

  /// What alice receives if she follows the key-value store from its beginning.
  [[nodiscard]] std::string history() const {
    const auto readable = executor_.access()->readable_ranges(principal_of("alice"), key_value_service);
    const auto redact = dynamic_cast<const partial_access&>(*machine_).redactor_of(key_value_service);
    const auto events = machine_->events();
    const auto& source = *std::ranges::find(events, key_value_service, &event_rows::service);
    const machine_view rows{rows_};
    std::string text;
    rows.scan(source.prefix, end_of_prefix(source.prefix), [&](std::string_view, std::string_view row) {
      const auto expanded = source.expand(source.prefix, row, rows, {});
      text += comparable_changes(redact(expanded ? *expanded : row, readable));
      return true;
    });
    return text;
  }

private:
  static raw_response response_of(errc code, std::string_view body) {
    return {code == errc::ok, (code == errc::ok ? "" : std::string{to_string(code)} + " ").append(body)};
  }
  [[nodiscard]] principal principal_of(const std::string& user) const {
    return executor_.access()->recognize("user/" + user).value_or(principal{});
  }
  command command_of(const std::string& user, const raw_request& request) {
    const auto number = next_++;
    return {.id = {session_, sequence{number}},
            .done_below = number,
            .key = request.key,
            .body = payload{request.body},
            .who = principal_of(user)};
  }
  outcome apply(const command& c) {
    return executor_.apply(encode_commands({c}).view(), epoch_id{0}, cursor{executor_.point().next.value + 1})
        .at(0);
  }

  std::shared_ptr<state_machine> machine_;
  memory_store rows_;
  executor executor_;
  lone_role<reader> reader_{machine_};
  session_id session_;
  std::uint64_t next_ = 0;
};

constexpr std::uint64_t default_seeds = 40;
constexpr std::uint64_t full_seeds = 10 * default_seeds;
constexpr int rounds = 8;
constexpr int requests_per_round = 50;

struct totals {
  field_coverage fields;
  int succeeded = 0;
};

/// Returns the first violation, or an empty string.
std::string run_seed(std::uint64_t seed, const machine_factory& machine, const twin_options& options,
                     totals& seen) {
  std::array stores{replica_store{machine}, replica_store{machine}};
  twin_stores twins{seed, stores[0], stores[1], options};
  const auto send = [&](std::size_t twin, const raw_request& request) {
    return stores[twin].send("alice", request);
  };
  try {
    for (int round = 0; round < rounds; ++round) {
      for (auto& store : stores)
        store.move_clock();
      twins.run_round(requests_per_round,
                      [&] { seen.succeeded += twins.compare_raw_request(send, seen.fields) ? 1 : 0; });
    }
    REQUIRE(
        !twins.compare("the event stream", [&](std::size_t twin) { return stores[twin].history(); }).empty());
  } catch (const influence& violation) {
    return violation.what();
  }
  return {};
}

// --- mutants -------------------------------------------------------------------------------------

template <class Message>
Message parsed(std::string_view bytes) {
  Message message;
  message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return message;
}

/// Reads the value of a sort cursor, which is not among the query's needs.
struct unauthorized_cursor : key_value {
  static std::string without_cursor(std::string_view request) {
    auto asked = parsed<msg::Query>(request);
    if (asked.has_range())
      asked.mutable_range()->clear_after_key();
    return asked.SerializeAsString();
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    return key_value::needs_to_ask(without_cursor(request));
  }
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    auto answer = key_value::query(without_cursor(request), view);
    const auto asked = parsed<msg::Query>(request);
    if (answer.code != errc::ok || asked.range().sort_target() != msg::Range::VALUE)
      return answer;
    msg::Query lookup;
    lookup.mutable_range()->set_key(asked.range().after_key());
    const auto found = key_value::query(lookup.SerializeAsString(), view);
    const auto last = parsed<msg::RangeAnswer>(found.code == errc::ok ? found.body : "");
    auto page = parsed<msg::RangeAnswer>(answer.body);
    while (!last.entries().empty() && !page.entries().empty() &&
           page.entries(0).value() <= last.entries(0).value())
      page.mutable_entries()->DeleteSubrange(0, 1);
    return {errc::ok, page.SerializeAsString()};
  }
};

/// Shows anybody the TTL of any lease.
struct public_lease_ttl : key_value {
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    const auto lease = parsed<msg::Query>(request).lease();
    return lease.single() && !lease.keys() ? std::vector<access_need>{} : key_value::needs_to_ask(request);
  }
};

/// Lets any writer use a lease that has no owner with this kind of command.
template <msg::Command::WhatCase Kind>
struct unchecked_lease : key_value {
  [[nodiscard]] std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& c, const store_view& rows, std::uint32_t level) const override {
    if (parsed<msg::Command>(c.body).what_case() == Kind)
      return std::vector<access_need>{};
    return key_value::revised_needs_in_state(c, rows, level);
  }
};

/// Authorizes only one branch of a transaction.
struct unchecked_branch : key_value {
  [[nodiscard]] std::vector<access_need> needs(const command_view& c) const override {
    auto asked = parsed<msg::Command>(c.body);
    if (asked.has_txn())
      asked.mutable_txn()->clear_failure();
    const auto body = asked.SerializeAsString();
    auto reduced = c;
    reduced.body = body;
    return key_value::needs(reduced);
  }
};

/// Shows the previous value of a key to a user who may only write it.
struct write_implies_read : key_value {
  [[nodiscard]] std::vector<access_need> needs(const command_view& c) const override {
    auto all = key_value::needs(c);
    if (parsed<msg::Command>(c.body).has_put())
      std::erase_if(all, [](const access_need& need) { return need.what == access_verb::read; });
    return all;
  }
};

/// Streams the changes of all keys.
struct unredacted_stream : key_value {
  [[nodiscard]] event_redactor redactor_of(service_id) const override {
    return [](std::string_view row, std::span<const access_need>) { return std::string{row}; };
  }
};

template <class Store>
bool fails_with(std::uint64_t seed) {
  const machine_factory machine = [] {
    services::list machines;
    machines.emplace(append_log_service, std::make_unique<append_log>());
    machines.emplace(key_value_service, std::make_unique<Store>());
    return std::make_unique<sequenced_services>(std::move(machines));
  };
  totals seen;
  return !run_seed(seed, machine, {}, seen).empty();
}

/// Whether one of the first seeds fails with the mutant, and only with the mutant.
template <class Mutant>
bool is_caught(std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    if (fails_with<Mutant>(seed))
      return !fails_with<key_value>(seed);
  return false;
}

}  // namespace

TEST_CASE("secrecy: the state machines neither show nor change other users' data") {
  const auto machine =
      actor_machine({replicate<bank, bank::deposit, bank::balance, bank::count, bank::wipe>("bank")});
  const twin_options options{.bank =
                                 bank_messages{message_name<bank::deposit>(), message_name<bank::balance>(),
                                               message_name<bank::count>(), message_name<bank::wipe>()}};
  const auto seeds = chosen_seeds(full_seeds);
  totals seen;
  for (const auto seed : seeds)
    if (const auto violation = run_seed(seed, machine, options, seen); !violation.empty())
      FAIL(violation << "\nreplay: QUORATE_SEED=" << seed);
  if (seeds.size() < default_seeds)
    return;
  CHECK(seen.fields.missing(*msg::Command::descriptor()) == std::string{});
  CHECK(seen.fields.missing(*msg::Query::descriptor()) == std::string{});
  const auto percent_succeeded =
      seen.succeeded / static_cast<int>(seeds.size()) * 100 / (rounds * requests_per_round);
  CHECK(percent_succeeded >= 30);
  CHECK(percent_succeeded <= 70);
}

TEST_CASE("secrecy: each mutant of the key-value store is caught") {
  CHECK(is_caught<unauthorized_cursor>(default_seeds));
  CHECK(is_caught<public_lease_ttl>(default_seeds));
  CHECK(is_caught<unchecked_lease<msg::Command::kPut>>(default_seeds));
  CHECK(is_caught<unchecked_lease<msg::Command::kKeepAlive>>(default_seeds));
  CHECK(is_caught<unchecked_lease<msg::Command::kRevoke>>(default_seeds));
  CHECK(is_caught<unchecked_branch>(default_seeds));
  CHECK(is_caught<unredacted_stream>(default_seeds));
  // Few requests expose these.
  CHECK(is_caught<unchecked_lease<msg::Command::kTxn>>(full_seeds));
  CHECK(is_caught<write_implies_read>(full_seeds));
}

}  // namespace quorate::testing::secrecy::machine_test
