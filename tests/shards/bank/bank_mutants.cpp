// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/bank_mutants.hpp"

#include "actors/machine_wrapper.hpp"
#include "protocols/messages.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/majority_clock.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/shards/bank/bank.hpp"
#include "tests/shards/bank/bank_shapes.hpp"

namespace quorate::testing::bank {

namespace {

using effect_wire::Request;

std::optional<Request> request_in(std::string_view body) {
  return parse_effects_request(body.substr(std::min<std::size_t>(body.size(), 1)));
}

// --- the machine ---------------------------------------------------------------------------------

/// One command that is about to be executed.
struct execution {
  command_view command;
  std::optional<Request> request;  ///< if it is for the actors' service itself
  machine_state& rows;             ///< of that service
  std::uint64_t replica;           ///< differs between machines
  std::function<void(const command_view&)> proceed;
};

class defective_machine final : public machine_wrapper {
public:
  defective_machine(std::unique_ptr<state_machine> whole, void (*defect)(execution&), std::uint64_t replica)
      : machine_wrapper(std::move(whole)), defect_(defect), replica_(replica) {}

  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    const auto rows = state_of_service(state, actor_service);
    const auto proceed = [&](const command_view& command) {
      std::vector<machine_answer> answer;
      machine_wrapper::apply(index, {&command, 1}, state, answer);
      answers.push_back(std::move(answer.front()));
    };
    for (const auto& command : commands) {
      execution next{command, request_in(command.body), *rows, replica_, proceed};
      defect_(next);
    }
  }

private:
  void (*defect_)(execution&);
  std::uint64_t replica_;
};

template <void (*Defect)(execution&)>
void in_machine(bank_options& how) {
  how.damage = [replicas = std::uint64_t{0}](std::unique_ptr<state_machine> whole) mutable {
    return std::make_unique<defective_machine>(std::move(whole), Defect, ++replicas);
  };
}

void erase_table(machine_state& rows, std::string_view table) {
  rows.erase_range(std::string{table}, store_keys::end_of(table));
}

/// Returns the last letter of a Deliver if its handler rejects it.
std::optional<effect_wire::Letter> rejected_letter(const execution& next) {
  if (!next.request || next.request->deliver().letters().empty())
    return std::nullopt;
  const auto& last = *next.request->deliver().letters().rbegin();
  return !last.returned() && is_closed(last.to().key()) ? std::optional{last} : std::nullopt;
}

void keeps_rejected_effects(execution& next) {
  next.proceed(next.command);
  if (const auto letter = rejected_letter(next)) {
    effect_tables tables{next.rows};
    effect_wire::Event event;
    event.set_body(letter->body());
    event_table{next.rows, tables.head()}.append(event);
    tables.save();
  }
}

void time_is_no_maximum(execution& next) {
  effect_tables tables{next.rows};
  tables.head().clear_now_ms();
  tables.save();
  next.proceed(next.command);
}

void tick_reads_own_clock(execution& next) {
  if (next.request && next.request->has_tick())
    next.command.time_ms += next.replica;
  next.proceed(next.command);
}

void replaced_timer_stays(execution& next) {
  erase_table(next.rows, effect_rows::timer_name);
  next.proceed(next.command);
}

void tick_is_early(execution& next) {
  if (next.request && next.request->has_tick())
    next.command.time_ms += 300;
  next.proceed(next.command);
}

void failed_timer_loses_name(execution& next) {
  next.proceed(next.command);
  const auto dead = read_dead_letters(next.rows);
  for (const auto& timer : dead.letters())
    next.rows.erase(timer_names_of(timer.to()) + timer.timer());
}

void dead_letter_is_dropped(execution& next) {
  next.proceed(next.command);
  if (effect_tables tables{next.rows}; dead_letters_in(tables.head()) > 0) {
    tables.erase_dead_letter(tables.head().dead_first());
    tables.save();
  }
}

void marks_are_lost(execution& next) {
  erase_table(next.rows, effect_rows::mark);
  next.proceed(next.command);
}

void rejection_leaves_mark(execution& next) {
  next.proceed(next.command);
  if (const auto letter = rejected_letter(next))
    next.rows.put(effect_rows::key(effect_rows::mark, letter->source()), ordered_key(letter->number()));
}

void loses_balance(execution& next) {
  const auto envelope = parse_envelope(next.command.body.substr(1));
  next.proceed(next.command);
  if (!envelope || envelope->message_name != message_name<Release>())
    return;
  std::vector<std::string> balances;
  next.rows.scan("a", "", [&](std::string_view key, std::string_view) {
    if (key.find("balance") != std::string_view::npos)
      balances.emplace_back(key);
    return true;
  });
  for (auto& key : balances)
    next.rows.erase(std::move(key));
}

void old_epoch_moves_cursor(execution& next) {
  next.proceed(next.command);
  if (!next.request || !next.request->has_consume())
    return;
  const auto& asked = next.request->consume();
  auto key = std::string{effect_rows::consumer} + asked.actor() + "/" + asked.name();
  auto consumer = effect_rows::parse<effect_wire::Consumer>(next.rows.get(key).value_or(""));
  consumer.set_cursor(std::max(consumer.cursor(), asked.done()));
  next.rows.put(std::move(key), consumer.SerializeAsString());
}

void retention_passes_cursor(execution& next) {
  if (next.request && next.request->has_consume())
    erase_table(next.rows, effect_rows::event);
  next.proceed(next.command);
}

void numbers_restart(bank_options& how) {
  struct keeps_source final : machine_wrapper {
    using machine_wrapper::machine_wrapper;
    void skip_past(machine_state&, std::uint64_t) const override {}
  };
  how.damage = [](std::unique_ptr<state_machine> whole) {
    return std::make_unique<keeps_source>(std::move(whole));
  };
}

// --- the replica ---------------------------------------------------------------------------------

/// `Defect` changes what a replica asks for, after each of its steps.
template <void (*Defect)(effects&, const role_identity&)>
void in_replica(bank_options& how) {
  how.simulation.mutants.replace_role = [](std::unique_ptr<any_role> whole,
                                           const role_identity& who) -> std::unique_ptr<any_role> {
    if (whole->kind() != role_kind::replica)
      return whole;
    return std::make_unique<faulty_role>(std::move(whole),
                                         defect{.state = [who](any_role& role) { Defect(role.out(), who); }});
  };
}

void stamps_own_clock(effects& out, const role_identity&) {
  change<propose>(out.list(), [&](propose& fresh) {
    for (auto& one : fresh.commands)
      if (one.time_ms != 0)
        one.time_ms = majority_clock::to_ms(out.wall_time());
  });
}

void stamps_old_report(effects& out, const role_identity&) {
  change<propose>(out.list(), [](propose& fresh) {
    for (auto& one : fresh.commands)
      one.time_ms -= std::min<std::uint64_t>(one.time_ms, 50);
  });
}

void has_no_alarm(effects& out, const role_identity&) {
  std::erase_if(out.list(), [](const effect& one) {
    const auto* timer = std::get_if<timer_effect>(&one);
    return timer != nullptr && timer->is_alarm;
  });
}

void never_woken(bank_options& how) {
  in_replica<has_no_alarm>(how);
  how.late_holds = 50;
}

/// An alarm of a sleeping shard stands for its pending timer.
void timer_prevents_sleep(effects& out, const role_identity&) {
  if (std::ranges::any_of(out.list(), [](const effect& one) {
        const auto* timer = std::get_if<timer_effect>(&one);
        return timer != nullptr && timer->is_alarm;
      }))
    drop<shard_sleeps>(out.list(), [](const shard_sleeps& sleeps) { return sleeps.asleep; });
}

/// Calls `f` with each Deliver for a keyspace, and sends the result.
template <class F>
void change_deliveries(effects& out, F f) {
  change<keyspace_requests>(out.list(), [&](keyspace_requests& sent) {
    for (auto& one : sent.list)
      if (auto request = request_in(one.body.view()); request && request->has_deliver()) {
        f(one.id, *request);
        one.body = encode_effects_request(*request);
      }
  });
}

void skips_a_letter(effects& out, const role_identity&) {
  change_deliveries(out, [](token, Request& request) {
    auto& deliver = *request.mutable_deliver();
    if (deliver.letters_size() > 1)
      deliver.mutable_letters()->DeleteSubrange(0, 1);
  });
}

void reorders_letters(effects& out, const role_identity&) {
  change_deliveries(out, [](token, Request& request) {
    auto& letters = *request.mutable_deliver()->mutable_letters();
    if (letters.size() < 2)
      return;
    const auto first = letters[0].number();
    letters[0].set_number(letters[1].number());
    letters[1].set_number(first);
    letters.SwapElements(0, 1);
  });
}

void omits_versions(effects& out, const role_identity&) {
  change_deliveries(out, [](token, Request& request) { request.clear_versions(); });
}

void upgrades_without_versions(bank_options& how) {
  in_replica<omits_versions>(how);
  how.upgrades = true;
}

void returns_as_rejection(effects& out, const role_identity&) {
  change_deliveries(out, [](token, Request& request) {
    for (auto& letter : *request.mutable_deliver()->mutable_letters())
      if (letter.returned()) {
        letter.set_type(undelivered_name(message_name<Credit>()));
        letter.set_body(encode_returned({"refused", decode_returned(letter.body()).message}));
      }
  });
}

void omits_caller(effects& out, const role_identity&) {
  change_deliveries(out, [](token, Request& request) {
    for (auto& letter : *request.mutable_deliver()->mutable_letters())
      letter.clear_from();
  });
}

void workflows_without_callers(bank_options& how) {
  in_replica<omits_caller>(how);
  how.workflows = true;
}

/// Once the courier knows the number of shards, it takes a Deliver for executed as soon as it is sent.
void acknowledges_early(effects& out, const role_identity& who) {
  courier_replies forged;
  change_deliveries(out, [&](token id, const Request& request) {
    const auto& deliver = request.deliver();
    effect_wire::Receipt receipt;
    receipt.set_last(deliver.letters().rbegin()->number());
    receipt.set_source(deliver.letters().rbegin()->source());
    if (deliver.shards() > 1)
      forged.list.push_back({id, errc::ok, payload{receipt.SerializeAsString()}});
  });
  if (!forged.list.empty())
    out.list().emplace_back(send_effect{{who.self.node}, box::of(std::move(forged)), true});
}

constexpr bank_mutant all_bank_mutants[] = {
    {"effects of a rejected handler are kept", "atomicity", in_machine<keeps_rejected_effects>, busy},
    {"the stamp is the proposer's own clock", "time", in_replica<stamps_own_clock>, one_clock_ahead},
    {"the time is not a maximum", "time", in_machine<time_is_no_maximum>, all_clocks_ahead},
    {"a Tick reads the node's clock", "state", in_machine<tick_reads_own_clock>, busy},
    {"a replaced timer keeps its index row", "timers", in_machine<replaced_timer_stays>, busy},
    {"a sleeping shard is not woken", "idle", never_woken, one_clock_behind},
    {"a pending timer keeps a shard awake", "sleep", in_replica<timer_prevents_sleep>, busy},
    {"a Deliver skips a message", "messages", in_replica<skips_a_letter>, busy},
    {"a Deliver reorders messages", "messages", in_replica<reorders_letters>, busy},
    {"the courier acknowledges before the commit", "messages", in_replica<acknowledges_early>, unsteady},
    {"marks are lost", "messages", in_machine<marks_are_lost>, unsteady},
    {"a rejected message does not raise the mark", "messages", in_machine<rejection_leaves_mark>, unsteady},
    {"numbers restart after a restore", "messages", numbers_restart, restored_shard},
    {"the stamp is an old report", "real time", in_replica<stamps_old_report>, frozen},
    {"a Tick is early", "real time", in_machine<tick_is_early>, busy},
    {"a failed timer loses its name", "timers", in_machine<failed_timer_loses_name>, frozen},
    {"a dead letter is dropped", "timers", in_machine<dead_letter_is_dropped>, busy},
    {"an exception returns as a rejection", "failures", in_replica<returns_as_rejection>, busy},
    {"a Deliver names no versions", "versions", upgrades_without_versions, rolling_restart},
    {"a balance is lost", "money", in_machine<loses_balance>, busy},
    {"a cursor moves with an old epoch", "consumers", in_machine<old_epoch_moves_cursor>, busy},
    {"retention passes a cursor", "events", in_machine<retention_passes_cursor>, busy},
    {"a Deliver names no caller", "callers", workflows_without_callers, busy},
};

}  // namespace

std::span<const bank_mutant> bank_mutants() {
  return all_bank_mutants;
}

}  // namespace quorate::testing::bank
