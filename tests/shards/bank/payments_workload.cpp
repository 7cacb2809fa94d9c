// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/payments_workload.hpp"

#include "actors/machine_wrapper.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/core/offered_tasks.hpp"
#include "tests/shards/bank/auctions_audit.hpp"
#include "tests/shards/bank/auctions_workload.hpp"
#include "tests/shards/bank/errands.hpp"
#include "tests/shards/bank/errands_audit.hpp"

#include <algorithm>

namespace quorate::testing::bank::payments {

namespace {

namespace names = workflow_messages;

/// Returns the note for a message to a payment's run, unless the audit needs none.
std::optional<Note> note_for(std::string_view type, std::string_view message) {
  if (type == message_name<Payment>())
    return Note{fact::started, decode_value<Payment>(message).value_or(Payment{}).id};
  if (type == message_name<Errand>())
    return Note{fact::started, decode_value<Errand>(message).value_or(Errand{}).variant};
  if (type == message_name<Approve>())
    return Note{fact::signalled, decode_value<Approve>(message).value_or(Approve{}).id};
  if (type == names::task_done) {
    const auto answer = effect_rows::parse<effect_wire::Answer>(message);
    const auto kind = answer.outcome().kind();
    const auto failure = kind == effect_wire::Outcome::REJECTED ? outcome::rejected : outcome::failed;
    const auto is_ok = kind == effect_wire::Outcome::OK;
    return Note{fact::reported,
                0,
                is_ok ? outcome::ok : failure,
                is_ok ? decode_value<std::int64_t>(answer.outcome().body()).value_or(0) : 0,
                task_id(answer.ticket()),
                answer.ticket().attempt()};
  }
  if (type == names::terminate && is_extension(message))
    return Note{fact::erased};
  if (type == names::wake && !is_queue_message(message))
    return Note{fact::woken};
  if (type == names::cancel)
    return Note{fact::cancel_requested};
  return type == names::terminate ? std::optional{Note{fact::terminate_requested}} : std::nullopt;
}

/// A note is undone with its message if the run rejects that.
void note_messages(replicated_actor& actor) {
  const auto is_abandoned = [show = actor.find(names::show)->run](handler_call call) {
    workflow_wire::Show check;
    *check.mutable_task() = effect_rows::parse<effect_wire::Answer>(call.message).ticket();
    const auto encoded = check.SerializeAsString();
    call.message = encoded;
    return !task_state_in(show(call).value());
  };
  for (auto& handler : actor.handlers)
    handler.run = [type = handler.name, proceed = handler.run, is_abandoned](const handler_call& call) {
      if (auto note = note_for(type, call.message)) {
        note->version = call.version;
        note->is_abandoned = note->what == fact::reported && is_abandoned(call);
        effects_of(call).publish(call, {message_name<Note>(), encode_value(*note)});
      }
      auto response = proceed(call);
      // The audit needs the notes of erased runs.
      if (type == names::terminate && is_extension(call.message))
        call.writable->erase(
            std::string{effect_rows::erasure_mark}.append(call.actor).append("/").append(call.key.value()));
      return response;
    };
}

std::unique_ptr<state_machine> payments_machine(std::uint32_t version = 1,
                                                const std::function<void(replicated_actor&)>& damage = {},
                                                bool has_split_rules = true) {
  std::vector<replicated_actor> actors{replicate<ledger<true>, Move, Forward, Total>(actor_name(true)),
                                       replicate<ledger<false>, Move, Forward, Total>(actor_name(false)),
                                       make_workflow<review>(std::string{review_name}),
                                       make_workflow<review>(std::string{appraisal_name}),
                                       make_workflow<auction>(std::string{auction_name}),
                                       make_workflow<errand>(std::string{errand_name}),
                                       make_workflow<payment>(std::string{payment_name})};
  if (has_split_rules)
    actors[0].splits = actors[1].splits = bank_split_rules();
  for (auto& actor : actors) {
    actor.version = version;
    if (damage)
      damage(actor);
    if (actor.workflow)
      actor = publishing_offers(std::move(actor));
  }
  note_auction_messages(*std::ranges::find(actors, auction_name, &replicated_actor::name));
  note_messages(*std::ranges::find(actors, errand_name, &replicated_actor::name));
  note_messages(actors.back());
  return actor_machine(std::move(actors))();
}

client_call call_for(const actor_request& request) {
  return {request.is_query ? request_kind::read : request_kind::write, request.is_query ? "" : request.key,
          std::string{request.body.view()}};
}

template <class Message>
client_call ledger_call(bool central, const Message& message) {
  return call_for(encode_request<ledger<false>>(actor_name(central), message));
}

std::shared_ptr<const store_view> rows_of_actors(const store_view& machine_rows) {
  return view_of_service({std::shared_ptr<void>{}, &machine_rows}, actor_service);
}

Note note_in(const effect_wire::Event& event) {
  if (event.has_task())
    return {.what = fact::offered,
            .other = task_id(event.task().ticket()),
            .number = event.task().ticket().attempt()};
  if (event.type() == names::response)
    return note_of_response(effect_rows::parse<workflow_wire::Response>(event.body()));
  if (event.type() != names::ended)
    return decode_value<Note>(event.body()).value();
  const auto end = effect_rows::parse<workflow_wire::Ended>(event.body());
  return {.what = fact::ended,
          .value = end.result().empty() ? 0 : decode_value<std::int64_t>(end.result()).value_or(-1),
          .number = end.status()};
}

group_notes read_notes(bool central, const store_view& machine_rows) {
  const auto machine = payments_machine();
  dynamic_cast<shard_aware&>(*machine).set_shard(central ? "" : bank_keyspace, 0);
  const auto query = [&](const client_call& call) {
    auto answer = machine->query(call.body, machine_rows);
    ENSURE(answer.code == errc::ok, "a query of the audit has failed: " + answer.body);
    return std::move(answer.body);
  };
  group_notes group;
  group.balance = decode_value<std::int64_t>(query(ledger_call(central, Total{}))).value_or(0);
  workflow_wire::List all;
  all.set_limit(limits::listed_runs_max);
  (central ? group.reviews : group.payments) = effect_rows::parse<workflow_wire::Listing>(query(
      call_for(workflow_request(central ? review_name : payment_name, names::list, std::nullopt, all))));
  const auto rows = rows_of_actors(machine_rows);
  group.dead = read_dead_letters(*rows);
  rows->scan(effect_rows::event, store_keys::end_of(effect_rows::event),
             [&](std::string_view, std::string_view row) {
               const auto event = effect_rows::parse<effect_wire::Event>(row);
               const auto& actor = event.from().actor();
               if (event.has_from() && actor != review_name && actor != appraisal_name)
                 (actor == auction_name  ? group.auction_notes
                  : actor == errand_name ? group.errand_notes
                                         : group.notes)
                     .push_back({note_in(event), event.from().key(), actor == payment_name,
                                 static_cast<std::int64_t>(event.time_ms())});
               return true;
             });
  return group;
}

/// What the workloads of one simulation share.
struct shared_state {
  bank_options how;
  const scenario& plan;
  const sim_context* context = nullptr;
  std::vector<group_notes> groups = {};
  std::set<std::string> known_tickets = {};
  std::vector<effect_wire::Event> tasks = {};  ///< each attempt once, in the order of their first execution

  [[nodiscard]] bool has_reached(time_point when) const {
    return context != nullptr && context->events.now() >= when;
  }
};

/// Shows the worker each task that a replica has stored.
class task_tap final : public machine_wrapper {
public:
  task_tap(std::unique_ptr<state_machine> whole, shared_state& shared)
      : machine_wrapper(std::move(whole)), shared_(shared) {}

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    machine_wrapper::apply(index, commands, state, answers);
    const auto from = unread_;
    state_of_service(state, actor_service)
        ->scan(from, store_keys::end_of(effect_rows::event), [&](std::string_view key, std::string_view row) {
          unread_ = std::string{key} + '\0';
          auto event = effect_rows::parse<effect_wire::Event>(row);
          if (event.has_task() &&
              shared_.known_tickets.insert(event.task().ticket().SerializeAsString()).second)
            shared_.tasks.push_back(std::move(event));
          return true;
        });
  }

private:
  shared_state& shared_;
  std::string unread_{effect_rows::event};
};

class notes_reader final : public check {
public:
  notes_reader(verdict& result, shared_state& shared, bool central)
      : check(result), shared_(shared), central_(central) {}
  [[nodiscard]] std::string_view name() const override { return "bank"; }

  void ended(const run_outcome& end) override {
    const auto replica = std::ranges::find(end.nodes, false, &node_outcome::wiped);
    if (replica == end.nodes.end())
      return fail("a group has no replica");
    shared_.groups.push_back(read_notes(central_, machine_view{*replica->state}));
  }

private:
  shared_state& shared_;
  bool central_;
};

class payment_clients final : public workload {
public:
  explicit payment_clients(shared_state& shared) : shared_(shared) {}

  void run_in(const keyspace_spec&) override { central_ = false; }
  [[nodiscard]] machine_factory make_machine() const override {
    return [&shared = shared_]() -> std::unique_ptr<state_machine> {
      const auto is_upgraded = shared.how.upgrades && shared.has_reached(shared.plan.faults.front().at);
      return std::make_unique<task_tap>(
          payments_machine(is_upgraded ? 2 : 1, shared.how.damage_actor, shared.how.has_split_rules), shared);
    };
  }
  [[nodiscard]] std::string machine() const override { return std::string{actor_machine_name}; }

  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t) override {
    const auto id = static_cast<std::int64_t>(number) * ids_per_operation;
    const auto kind = random.below(100);
    // The probes after the faults need a command that is never rejected.
    if (kind < 10 || (central_ && kind < 70) || shared_.has_reached(shared_.plan.faults_for))
      return ledger_call(central_,
                         Move{draw_account(central_, random), draw_target(random.chance(30), random), id,
                              draw(random, 1, 1'000), random.chance(30) ? draw(random, 1, 200) : 0});
    if (shared_.how.auctions && !central_)
      return call_for(auctions_.next(random, id, shared_.tasks));
    if (shared_.how.errands && !central_)
      return call_for(errand_request(random, id));
    // With few keys, runs follow each other closely.
    const auto key = "p" + std::to_string(random.below(8));
    if (kind < 15 || central_)
      return ledger_call(central_, Forward{{key, draw_account(central_, random), id}});
    if (!shared_.tasks.empty() && kind >= (next_task_ < shared_.tasks.size() ? 50U : 92U))
      return report_task(random, id);
    if (kind < 50)
      return call_for(encode_request<workflow<payment>>(payment_name, draw_payment(key, id, random)));
    if (kind < 72)
      return call_for(encode_request<workflow<payment>>(payment_name, Approve{key, {}, id}));
    if (kind >= 80 && kind < 85)
      return call_for(erase_run_request(payment_name, key));
    workflow_wire::Control control;
    control.set_reason(std::to_string(number));
    const auto verb = kind < 77 ? names::cancel : kind < 80 ? names::terminate : names::retry;
    return call_for(workflow_request(payment_name, verb, key, control));
  }
  [[nodiscard]] client_call read(prng& random) override {
    return {request_kind::read, actor_name(central_) + "/" + draw_account(central_, random),
            static_cast<char>(actor_service) + std::string{last_event_query}};
  }
  [[nodiscard]] client_call read_all() override { return ledger_call(central_, Total{}); }

  [[nodiscard]] bool joins_shards() const override { return true; }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return std::make_unique<notes_reader>(result, shared_, central_);
  }
  [[nodiscard]] std::string work_left(const store_view& machine_rows, duration calendar) const override {
    return pending_effects(*rows_of_actors(machine_rows), calendar);
  }

private:
  static std::int64_t draw(prng& random, std::uint64_t least, std::uint64_t most) {
    return static_cast<std::int64_t>(random.between(least, most));
  }
  static std::string draw_target(bool central, prng& random) {
    const auto account = draw_account(central, random);
    return random.chance(15) ? account + "x" : account;
  }
  static Payment draw_payment(const std::string& key, std::int64_t id, prng& random) {
    Payment input{key, draw_target(random.chance(30), random), {}, id, draw(random, 1, 1'000)};
    for (auto left = random.between(1, 3); left > 0; --left)
      input.payees.push_back(draw_target(false, random));
    input.rounds = random.chance(40) ? draw(random, 2, 3) : 1;
    input.probe_ms = random.chance(50) ? draw(random, 1, 10) : 500;
    input.wait_ms = draw(random, 0, 150);
    return input;
  }

  /// Most requests are for one of the latest keys.
  [[nodiscard]] actor_request errand_request(prng& random, std::int64_t id) {
    errands_ += random.chance(30) ? 1U : 0U;
    const auto key = std::to_string(errands_ + random.below(chores_of_clients));
    if (chore_of(key) == chore::leaves_signals && random.chance(60))
      return encode_request<workflow<errand>>(errand_name, Approve{key, {}, id});
    if (chore_of(key) == chore::calls_for_long && random.chance(50))
      return workflow_request(errand_name, names::cancel, key, workflow_wire::Control{});
    return encode_request<workflow<errand>>(errand_name, Errand{key, draw(random, 0, 1)});
  }

  /// The worker handles the next attempt, or one of the last ones again. Each report has another result.
  [[nodiscard]] client_call report_task(prng& random, std::int64_t id) {
    const auto& tasks = shared_.tasks;
    const auto& task = next_task_ < tasks.size() && random.chance(75)
                           ? tasks[next_task_++]
                           : tasks[tasks.size() - 1 - random.below(std::min<std::size_t>(tasks.size(), 4))];
    effect_wire::Answer answer;
    *answer.mutable_ticket() = task.task().ticket();
    auto& given = *answer.mutable_outcome();
    if (random.chance(40)) {
      given.set_type(task.task().result_type());
      given.set_body(encode_value(id));
    } else {
      given.set_kind(random.chance(10) ? effect_wire::Outcome::REJECTED : effect_wire::Outcome::FAILED);
      given.set_body(std::to_string(id));
    }
    return call_for(workflow_request(payment_name, names::task_done, task.from().key(), answer));
  }

  shared_state& shared_;
  bool central_ = true;
  std::size_t next_task_ = 0;
  std::uint64_t errands_ = 0;
  auction_clients auctions_;
};

/// The balance of a shard that has been split is in its first descendant, so only the whole keyspace adds up.
void join_shards(std::vector<group_notes>& groups) {
  for (; groups.size() > 2; groups.pop_back()) {
    auto& into = groups[groups.size() - 2];
    std::ranges::move(groups.back().notes, std::back_inserter(into.notes));
    std::ranges::move(groups.back().auction_notes, std::back_inserter(into.auction_notes));
    std::ranges::move(groups.back().errand_notes, std::back_inserter(into.errand_notes));
    into.balance += groups.back().balance;
    into.payments.MergeFrom(groups.back().payments);
    into.dead.MergeFrom(groups.back().dead);
  }
}

void count_notes(std::span<const group_notes> groups, report& to) {
  for (const auto& group : groups)
    for (const auto& note : group.notes) {
      const auto count = [&](const std::string& name, bool applies) {
        to.rare["payments: " + name] += applies ? 1U : 0U;
      };
      const auto is_ok = note.how == outcome::ok;
      if (note.what == fact::ended)
        count(workflow_wire::Status_Name(static_cast<workflow_wire::Status>(note.number)), true);
      count("an account gets a reply", note.what == fact::answered && !note.is_of_payment && is_ok);
      count("a question fails", note.what == fact::answered && note.how == outcome::failed);
      count("a question times out", note.what == fact::answered && note.how == outcome::timed_out);
      count("a stopped run continues", note.what == fact::received && debit_has_bug(note.id));
      count("a signal is received", note.what == fact::received && is_ok);
      count("a task is repeated", note.what == fact::offered && note.number > 0);
      count("a task succeeds", note.what == fact::performed && is_ok);
      count("a call returns", note.what == fact::reviewed && is_ok);
      count("a task is abandoned", note.is_abandoned);
      count("a run is erased", note.what == fact::erased);
      count("a call cancels its run",
            note.what == fact::reviewed && !is_ok && review_hangs(note.id) && cancels_review(note.id));
      count("a run compensates", note.what == fact::interrupted);
      count("a run restarts", note.what == fact::restarted);
      count("version 2", note.what == fact::answered && note.version == 2);
    }
}

void count_auction_notes(std::span<const group_notes> groups, report& to) {
  for (const auto& group : groups)
    for (const auto& note : group.auction_notes) {
      const auto count = [&](const std::string& name, fact what, bool applies) {
        to.rare["auctions: " + name] += note.what == what && applies ? 1U : 0U;
      };
      count("a bid gets a response", fact::delivered, note.how == outcome::ok);
      count("a bid is rejected", fact::delivered, note.how == outcome::rejected);
      count("a step succeeds", fact::won, note.how == outcome::ok);
      count("a step is cancelled", fact::won, note.how == outcome::cancelled);
      count("a step times out", fact::won, note.how == outcome::timed_out);
      count("a worker learns of a cancellation", fact::beat, note.how == outcome::cancelled);
      count("a later attempt gets the progress", fact::beat, note.id > 0 && !note.other.empty());
    }
}

}  // namespace

report run_payments(const scenario& plan, const protocol& ordering, bank_options how) {
  shared_state shared{std::move(how), plan};
  shared.how.simulation.work = [&shared] { return std::make_unique<payment_clients>(shared); };
  shared.how.simulation.drive = [&shared](cluster&, sim_context& context) { shared.context = &context; };
  auto seen = run(plan, ordering, shared.how.simulation);
  if (!seen.ok)
    return seen;
  const auto& shards = seen.map->find(bank_keyspace)->shards;
  const auto lacks = [&](fault_kind kind) {
    return std::ranges::count(plan.faults, kind, &fault::kind) == 0;
  };
  const auto is_restored = !has_splits(plan) && std::ranges::any_of(shards, [](const auto& shard) {
    return shard->first().number() > 0;
  });
  verdict result;
  if (shared.groups.size() != shards.size() + 1)
    result.fail("bank", "not every group was audited");
  if (has_splits(plan))
    join_shards(shared.groups);
  const audit_scope scope{!is_restored,
                          lacks(fault_kind::calendar_ahead) && lacks(fault_kind::calendar_behind)};
  audit_payments(shared.groups, scope, result);
  audit_auctions(shared.groups, scope, result);
  if (scope.is_whole)
    seen.rare.merge(audit_errands(shared.groups, result));
  count_notes(shared.groups, seen);
  count_auction_notes(shared.groups, seen);
  seen.ok = !result.failed();
  seen.failure = result.why();
  return seen;
}

}  // namespace quorate::testing::bank::payments
