// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/bank_workload.hpp"

#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/harness/checks/shard_checks.hpp"
#include "tests/shards/bank/bank_audit.hpp"
#include "tests/shards/bank/payments_workload.hpp"

#include <algorithm>

namespace quorate::testing::bank {

namespace {

/// A run waits for the timers that are due within this time. All others are due in an hour or more.
constexpr duration timers_awaited_for = std::chrono::minutes{1};

/// Calls `expiring` with the ID of a hold whenever its timer runs.
machine_factory bank_machine(std::uint32_t version = 1,
                             const std::function<void(std::uint64_t)>& expiring = {},
                             bool has_split_rules = true) {
  std::vector<replicated_actor> actors{
      replicate<accounts<true>, Transfer, Hold, Release, Audit>(actor_name(true)),
      replicate<accounts<false>, Transfer, Hold, Release, Audit>(actor_name(false))};
  for (auto& actor : actors) {
    actor.version = version;
    if (has_split_rules)
      actor.splits = bank_split_rules();
    auto& handler = *std::ranges::find(actor.handlers, message_name<Expire>(), &message_handler::name);
    handler.run = [expiring, proceed = handler.run](const handler_call& call) {
      expiring(decode_value<Expire>(call.message).value_or(Expire{}).hold.transfer.id);
      return proceed(call);
    };
  }
  return actor_machine(std::move(actors));
}

std::shared_ptr<const store_view> actors_rows(const store_view& machine_rows) {
  return view_of_service({std::shared_ptr<void>{}, &machine_rows}, actor_service);
}

template <class Message>
client_call call_of(bool central, const Message& message) {
  const auto request = encode_request<accounts<false>>(actor_name(central), message);
  const auto kind = request.is_query ? request_kind::read : request_kind::write;
  return {kind, request.is_query ? "" : request.key, std::string{request.body.view()}};
}

group_books read_books(bool central, const store_view& machine_rows) {
  const auto machine = bank_machine()();
  dynamic_cast<shard_aware&>(*machine).set_shard(central ? "" : bank_keyspace, 0);
  const auto answer = machine->query(call_of(central, Audit{true}).body, machine_rows);
  auto statement = decode_value<Statement>(answer.body);
  ENSURE(answer.code == errc::ok && statement, "the bank has no statement: " + answer.body);
  const auto rows = actors_rows(machine_rows);
  group_books books{std::move(*statement), read_effects_head(*rows), {}, {}, read_dead_letters(*rows)};
  rows->scan(effect_rows::event, store_keys::end_of(effect_rows::event),
             [&](std::string_view, std::string_view row) {
               const auto event = effect_rows::parse<effect_wire::Event>(row);
               // Pruning leaves only the place of a foreign event.
               if (event.has_from() || !event.body().empty())
                 books.events.push_back(decode_value<Credit>(event.body()).value_or(Credit{}).id);
               return true;
             });
  return books;
}

/// What the workloads of one run share.
struct bank_run {
  bank_options how;
  time_bounds bounds;
  std::vector<group_books> groups = {};
  time_point upgrade_at = time_point::max();
  const sim_context* context = nullptr;
  bool splits = false;

  [[nodiscard]] std::unique_ptr<state_machine> make_machine() {
    const auto is_upgraded = context != nullptr && context->events.now() >= upgrade_at;
    auto machine = bank_machine(
        is_upgraded ? 2 : 1,
        [this](std::uint64_t id) {
          bounds.first_runs_ms.try_emplace(id, (simulated_calendar_start + context->events.now()) / 1ms);
        },
        how.has_split_rules)();
    return how.damage ? how.damage(std::move(machine)) : std::move(machine);
  }
};

/// What the two workers of one group's consumer know. One that has released the lease goes on with its old epoch.
struct worker_pair {
  std::uint64_t last_event = 0;
  std::array<std::uint64_t, 2> epochs = {};
};

/// Tells the workers their responses, and audits one group.
class group_check final : public check {
public:
  group_check(verdict& result, bank_run& whole, bool central, std::map<std::uint32_t, worker_pair>& workers)
      : check(result), result_(result), whole_(whole), central_(central), workers_(workers) {}
  [[nodiscard]] std::string_view name() const override { return "bank"; }

  void returned(const operation& op) override {
    if (op.code != errc::ok)
      return;
    auto& pair = workers_[op.routed_to.value_or(0)];
    if (op.argument.ends_with(last_event_query) && op.kind != request_kind::write)
      pair.last_event = effect_rows::parse<effect_wire::Head>(op.result).event_last();
    else if (const auto request = consume_of(op))
      if (const auto epoch = effect_rows::parse<effect_wire::Grant>(op.result).epoch(); epoch != 0)
        pair.epochs.at(request->holder()) = epoch;
  }

  void ended(const run_outcome& outcome) override {
    const auto replica = std::ranges::find(outcome.nodes, false, &node_outcome::wiped);
    if (replica == outcome.nodes.end())
      return fail("a group has no replica");
    auto& books = whole_.groups.emplace_back(read_books(central_, machine_view{*replica->state}));
    books.operations = outcome.operations->list();
    std::erase_if(books.operations, [](const operation& op) { return op.kind != request_kind::write; });
    if (central_ || !whole_.splits)
      audit_group(books, whole_.bounds, result_);
  }

private:
  verdict& result_;
  bank_run& whole_;
  bool central_;
  std::map<std::uint32_t, worker_pair>& workers_;
};

class bank_clients final : public workload {
public:
  explicit bank_clients(bank_run& whole) : whole_(whole) {}

  void run_in(const keyspace_spec& keyspace) override {
    central_ = false;
    shards_ = keyspace.shards;
  }
  [[nodiscard]] machine_factory make_machine() const override {
    return [&whole = whole_] { return whole.make_machine(); };
  }
  [[nodiscard]] std::string machine() const override { return std::string{actor_machine_name}; }

  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t) override {
    constexpr std::uint64_t targets_max = 3;
    Transfer transfer{
        draw_account(central_, random), {}, number * targets_max, std::int64_t(random.between(1, 1'000))};
    for (auto left = random.between(1, targets_max); left > 0; --left)
      transfer.to.push_back(draw_account(random.chance(25), random) + (random.chance(15) ? "x" : ""));
    const std::string hold_name = random.chance(70) ? "rent" : "tax";
    const auto kind = random.below(100);
    if (kind < 40)
      return call_of(central_, transfer);
    if (kind < 70)
      return call_of(central_, Hold{transfer, hold_name, draw_delay_ms(random)});
    if (kind < 80)
      return call_of(central_, Release{transfer.account, hold_name, transfer.id});
    return kind < 85 ? retry(random, number) : consume(random, number);
  }
  [[nodiscard]] client_call read(prng& random) override {
    return {request_kind::read, draw_routing_key(random),
            static_cast<char>(actor_service) + std::string{last_event_query}};
  }
  [[nodiscard]] client_call read_all() override { return call_of(central_, Audit{}); }

  [[nodiscard]] bool joins_shards() const override { return true; }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return std::make_unique<group_check>(result, whole_, central_, workers_);
  }
  [[nodiscard]] std::string work_left(const store_view& machine_rows, duration calendar) const override {
    return pending_effects(*actors_rows(machine_rows), calendar);
  }

private:
  [[nodiscard]] std::string draw_routing_key(prng& random) const {
    return actor_name(central_) + "/" + draw_account(central_, random);
  }
  [[nodiscard]] std::int64_t draw_delay_ms(prng& random) const {
    constexpr std::int64_t day_ms = 86'400'000;
    if (random.chance(whole_.how.late_holds))
      return static_cast<std::int64_t>(random.between(14'000, 16'000));
    return random.chance(10) ? day_ms : static_cast<std::int64_t>(random.below(1'000));
  }
  [[nodiscard]] client_call retry(prng& random, std::uint64_t number) const {
    effect_wire::Request request;
    request.set_node(static_cast<std::uint32_t>(number));  // only makes the command unique
    request.mutable_repair()->set_action(effect_wire::Repair::RETRY);
    request.mutable_repair()->mutable_of()->set_table(effect_wire::Selection::DEAD_LETTERS);
    return {request_kind::write, draw_routing_key(random),
            std::string{encode_effects_request(request).view()}};
  }
  [[nodiscard]] client_call consume(prng& random, std::uint64_t number) {
    auto key = draw_routing_key(random);
    // A worker learns of a split late.
    if (whole_.splits && !central_ && random.chance(50))
      if (const auto* keyspace = whole_.context->shards->map()->find(bank_keyspace))
        shards_ = keyspace->settings.shards();
    const auto& pair = workers_[shard_of(key, shards_)];
    effect_wire::Request request;
    request.set_node(static_cast<std::uint32_t>(number));  // only makes the command unique
    auto& wanted = *request.mutable_consume();
    wanted.set_actor(actor_name(central_));
    wanted.set_name("ledger");
    if (whole_.splits && !central_)
      wanted.set_shards(shards_);
    wanted.set_holder(random.below(pair.epochs.size()));
    wanted.set_epoch(pair.epochs.at(wanted.holder()));
    wanted.set_done(pair.last_event);
    wanted.set_release(random.chance(30));
    return {request_kind::write, std::move(key), std::string{encode_effects_request(request).view()}};
  }

  bank_run& whole_;
  bool central_ = true;
  std::uint32_t shards_ = 1;
  std::map<std::uint32_t, worker_pair> workers_;  ///< by shard
};

/// \pre a minority of the clocks is wrong only where every group has three members
time_bounds bounds_of(const scenario& plan) {
  const auto clocks = [&](fault_kind kind) {
    std::set<node_id> wrong;
    for (const auto& one : plan.faults)
      if (one.kind == kind)
        wrong.insert(one.nodes.begin(), one.nodes.end());
    return wrong.size();
  };
  const auto only_clocks = std::ranges::all_of(plan.faults, [](const fault& one) {
    return one.kind == fault_kind::calendar_ahead || one.kind == fault_kind::calendar_behind;
  });
  const auto behind = clocks(fault_kind::calendar_behind);
  return {clocks(fault_kind::calendar_ahead) <= 1,
          behind == 0 || (behind == 1 && only_clocks && plan.network.loss == 0),
          behind + clocks(fault_kind::calendar_ahead) == 0};
}

void count_steps(std::span<const group_books> groups, report& to) {
  constexpr std::array names{"sent", "received", "refunded", "held", "released", "not released", "expired"};
  for (const auto& books : groups) {
    to.rare["bank: a timer fails"] += books.head.dead_next();
    for (const auto& entry : books.statement.history) {
      ++to.rare[std::string{"bank: "} + names.at(static_cast<std::size_t>(entry.what))];
      to.rare["bank: a timer with a bug runs"] +=
          entry.what == step::expired && meets_bug(entry.id) ? 1U : 0U;
      to.rare["bank: version 2"] += entry.version == 2 ? 1U : 0U;
    }
  }
}

}  // namespace

std::vector<detail::collection_split> bank_split_rules() {
  return split_rules<split_first<"balance">, split_first<"count">, split_first<"history">>::rules();
}

std::string draw_account(bool central, prng& random) {
  return (central ? "c" : "a") + std::to_string(random.below(central ? 2 : 6));
}

std::string pending_effects(const store_view& rows, duration calendar) {
  const auto head = read_effects_head(rows);
  if (head.letters() > 0)
    return "messages";
  if (head.timers() == 0)
    return {};
  const std::chrono::milliseconds due{effect_rows::number_in(head.first_timer())};
  return due < calendar + timers_awaited_for ? "a timer that should have run" : "";
}

scenario with_bank(scenario plan) {
  plan.keyspaces.resize(1);
  plan.keyspaces.front().name = bank_keyspace;
  plan.machine = plan.keyspaces.front().machine = actor_machine_name;
  std::erase_if(plan.faults, [](const fault& one) { return one.kind == fault_kind::drop_keyspace; });
  for (auto& one : plan.faults)
    if (!one.keyspace.empty())
      one.keyspace = bank_keyspace;
  plan.users = plan.subscribers = 0;
  plan.shards.group_0_calls = 20;
  plan.converge_within = std::max<duration>(plan.converge_within, 30s);
  return plan;
}

report run_bank(const scenario& plan, const protocol& ordering, bank_options how) {
  if (how.workflows)
    return payments::run_payments(plan, ordering, std::move(how));
  bank_run whole{std::move(how), bounds_of(plan)};
  whole.splits = has_splits(plan);
  whole.how.simulation.work = [&whole] { return std::make_unique<bank_clients>(whole); };
  whole.how.simulation.drive = [&whole](cluster&, sim_context& context) { whole.context = &context; };
  if (whole.how.upgrades)
    whole.upgrade_at = plan.faults.front().at;
  auto seen = run(plan, ordering, whole.how.simulation);
  if (!seen.ok)
    return seen;
  const auto& shards = seen.map->find(bank_keyspace)->shards;
  const auto is_restored = [&](const std::string& account) {
    const auto shard = shard_of(actor_name(false) + "/" + account, static_cast<std::uint32_t>(shards.size()));
    return !is_central(account) && shards.at(shard)->first().number() > 0 && !whole.splits;
  };
  verdict result;
  if (whole.groups.size() != shards.size() + 1)
    result.fail("bank", "not every group was audited");
  else if (whole.splits)
    whole.groups = {whole.groups.front(),
                    audit_split_keyspace(std::span{whole.groups}.subspan(1), whole.bounds, result)};
  audit_transfers(whole.groups, is_restored, result);
  count_steps(whole.groups, seen);
  seen.ok = !result.failed();
  seen.failure = result.why();
  return seen;
}

}  // namespace quorate::testing::bank
