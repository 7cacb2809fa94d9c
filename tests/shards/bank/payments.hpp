// SPDX-License-Identifier: BSD-3-Clause
// The bank's actors that ask, and its workflows. They publish a Note of everything that they observe.
#pragma once

#include "quorate/workflow.hpp"
#include "tests/shards/bank/bank.hpp"
#include "tests/shards/bank/notes.hpp"

namespace quorate::testing::bank::payments {

/// An ID is `1000 * the client's operation + 100 * round + slot`, where each `restart_with` begins a round.
inline constexpr std::int64_t ids_per_operation = 1'000;
inline constexpr std::int64_t ids_per_round = 100;
namespace slot {
inline constexpr std::int64_t probe = 1;
inline constexpr std::int64_t debit = 2;
inline constexpr std::int64_t task = 3;
inline constexpr std::int64_t review = 4;
inline constexpr std::int64_t quote = 5;
inline constexpr std::int64_t refund = 6;
inline constexpr std::int64_t first_credit = 10;
}  // namespace slot

/// A response is `1000 * the question's ID + a detail`. The details from `booked` on count the group's bookings.
inline constexpr std::int64_t details = 1'000;
namespace detail_of {
inline constexpr std::int64_t wrong_caller = 0;
inline constexpr std::int64_t right_caller = 1;
inline constexpr std::int64_t booked = 2;
}  // namespace detail_of

inline constexpr std::string_view payment_name = "payment";
inline constexpr std::string_view review_name = "review";
inline constexpr std::chrono::milliseconds retention{200};
inline constexpr std::uint32_t task_attempts = 3;

/// The debit of this payment throws an exception for a while, which stops the run until a retry.
[[nodiscard]] inline bool debit_has_bug(std::int64_t id) {
  return id / ids_per_operation % 8 == 1;
}
/// The workflow's own function throws, so that only a termination ends the run.
[[nodiscard]] inline bool function_has_bug(std::int64_t id) {
  return id / ids_per_operation % 32 == 2;
}

/// This payment's review never ends by itself, so the call times out or is interrupted.
[[nodiscard]] inline bool review_hangs(std::int64_t id) {
  return id / ids_per_operation % 4 == 3;
}
[[nodiscard]] inline bool cancels_review(std::int64_t id) {
  return id / ids_per_operation % 8 >= 4;
}

struct Question {
  std::string account;
  std::int64_t id = 0;
  std::string asker, asker_key;
  QUORATE_FIELDS(Question, account, id, asker, asker_key)
};
/// A command that adds to a balance. A closed account rejects it.
struct Book {
  Question head;
  std::int64_t amount = 0;
  std::int64_t throws_until_ms = 0;
  QUORATE_FIELDS(Book, head, amount, throws_until_ms)
};
/// A query that actors may ask.
struct Quote {
  Question head;
  QUORATE_FIELDS(Quote, head)
};
/// Has an account ask `to` for a Book and a Quote, from a timer if there is a delay.
struct Move {
  std::string account, to;
  std::int64_t id = 0, amount = 0, delay_ms = 0;
  QUORATE_FIELDS(Move, account, to, id, amount, delay_ms)
};
struct MoveNow {
  Move move;
  QUORATE_FIELDS(MoveNow, move)
};
struct Total {
  QUORATE_FIELDS(Total)
};

/// Pays `amount` to each payee, which are all in the keyspace.
struct Payment {
  std::string key, payer;
  std::vector<std::string> payees;
  std::int64_t id = 0, amount = 0, rounds = 1, probe_ms = 0, wait_ms = 0;
  QUORATE_FIELDS(Payment, key, payer, payees, id, amount, rounds, probe_ms, wait_ms)
};
/// A signal from a client, or else from the account `by`.
struct Approve {
  std::string key, by;
  std::int64_t id = 0;
  QUORATE_FIELDS(Approve, key, by, id)
};
struct Forward {
  Approve signal;
  QUORATE_FIELDS(Forward, signal)
};
/// A task.
struct Screen {
  std::int64_t id = 0;
  QUORATE_FIELDS(Screen, id)
};

}  // namespace quorate::testing::bank::payments

QUORATE_MESSAGE_BLOCK(1, quorate::testing::bank::payments::Question, quorate::testing::bank::payments::Book,
                      quorate::testing::bank::payments::Quote, quorate::testing::bank::payments::Move,
                      quorate::testing::bank::payments::MoveNow, quorate::testing::bank::payments::Total,
                      quorate::testing::bank::payments::Payment, quorate::testing::bank::payments::Approve,
                      quorate::testing::bank::payments::Forward, quorate::testing::bank::payments::Screen,
                      quorate::testing::bank::payments::Note)

namespace quorate::testing::bank::payments {

[[nodiscard]] inline caller_info account_caller(const std::string& account) {
  return {caller_info::kind::actor, actor_name(is_central(account)), account};
}
[[nodiscard]] inline bool is_from_asker(const Question& question, const caller_info& caller) {
  return caller == caller_info{caller_info::kind::actor, question.asker, question.asker_key};
}
[[nodiscard]] inline std::int64_t echo(const Question& question, const caller_info& caller) {
  return question.id * details +
         (is_from_asker(question, caller) ? detail_of::right_caller : detail_of::wrong_caller);
}

template <bool Central>
struct ledger {
  static constexpr std::string_view keyspace = Central ? "" : bank_keyspace;
  using internal = messages<Book, MoveNow>;
  using asked = messages<Quote>;
  static std::string key(const Book& m) { return m.head.account; }
  static std::string key(const Quote& m) { return m.head.account; }
  static std::string key(const Move& m) { return m.account; }
  static std::string key(const Forward& m) { return m.signal.by; }

  std::int64_t on(const Book& m, state& rows) const {  // NOLINT(modernize-use-nodiscard)
    const auto response = book(rows, m.head.id, m.amount, is_from_asker(m.head, rows.caller()));
    if (rows.now().time_since_epoch().count() < m.throws_until_ms)
      throw std::logic_error{"a bug in a booking"};
    if (is_closed(m.head.account))
      throw rejection{"the account is closed"};
    return response;
  }
  [[nodiscard]] std::int64_t on(const Quote& m, const state& rows) const {
    return echo(m.head, rows.caller());
  }
  [[nodiscard]] std::int64_t on(const Total&, const state& rows) const {
    return rows.value<std::int64_t>("balance").get_or();
  }

  void on(const Move& m, state& rows) const {
    if (m.delay_ms > 0)
      rows.schedule(std::to_string(m.id), std::chrono::milliseconds{m.delay_ms}, MoveNow{m});
    else
      move(m, rows, {});
  }
  void on(const MoveNow& m, state& rows) const {
    move(m.move, rows, {caller_info::kind::timer, std::to_string(m.move.id)});
  }
  void on(const Forward& m, state& rows) const;

  void on(const reply<Book, std::int64_t>& m, state& rows) const {
    note_answer(rows, m.question.head, outcome::ok, m.response);
  }
  void on(const reply<Quote, std::int64_t>& m, state& rows) const {
    note_answer(rows, m.question.head, outcome::ok, m.response);
  }
  void on(const undelivered<Book>& m, state& rows) const {
    take_back(rows, m.message, m.rejected() ? outcome::rejected : outcome::failed);
  }
  void on(const handler_failed<Book>& m, state& rows) const { take_back(rows, m.message, outcome::failed); }
  void on(const undelivered<Quote>& m, state& rows) const {
    note_answer(rows, m.message.head, outcome::failed, 0);
  }

private:
  static std::int64_t book(state& rows, std::int64_t id, std::int64_t amount, bool has_right_caller) {
    auto balance = rows.value<std::int64_t>("balance");
    balance.put(balance.get_or() + amount);
    auto count = rows.value<std::int64_t>("count");
    count.put(count.get_or() + 1);
    const auto response = id * details + detail_of::booked + count.get_or() % (details - detail_of::booked);
    rows.publish(Note{fact::booked, id, outcome::ok, response, {}, amount, 0, has_right_caller});
    return response;
  }

  static void take_back(state& rows, const Book& failed, outcome how) {
    note_answer(rows, failed.head, how, 0);
    book(rows, failed.head.id - slot::first_credit + slot::refund, failed.amount, true);
  }

  static void note_answer(state& rows, const Question& head, outcome how, std::int64_t response) {
    const auto is_right = rows.caller() == account_caller(head.account) && rows.key() == head.asker_key;
    rows.publish(Note{fact::answered, head.id, how, response, head.account, 0, 0, is_right});
  }

  void move(const Move& m, state& rows, const caller_info& expected) const {
    book(rows, m.id + slot::debit, -m.amount, rows.caller() == expected);
    const auto head = [&](std::int64_t slot) {
      return Question{m.to, m.id + slot, actor_name(Central), m.account};
    };
    ask(rows, Book{head(slot::first_credit), m.amount, debit_has_bug(m.id) ? INT64_MAX : 0});
    ask(rows, Quote{head(slot::quote)});
  }

  template <class Message>
  void ask(state& rows, const Message& question) const {
    rows.publish(Note{fact::asked, question.head.id});
    if (is_central(question.head.account))
      rows.ask<ledger<true>>(*this, actor_name(true), question);
    else
      rows.ask<ledger<false>>(*this, actor_name(false), question);
  }
};

/// The workflow in group 0 that a payment calls. It fails for a closed account.
struct review {
  static constexpr std::string_view keyspace{};
  static std::string key(const Question& m) { return std::to_string(m.id); }

  std::int64_t run(const Question& m, flow& steps) const {  // NOLINT(modernize-use-nodiscard)
    if (m.id / ids_per_operation % 2 == 0)
      steps.sleep(std::chrono::milliseconds{10});
    if (review_hangs(m.id))
      steps.sleep(std::chrono::days{7});
    if (is_closed(m.account))
      throw rejection{"the account is closed"};
    return echo(m, steps.caller());
  }
};

/// One execution of a payment's function. It holds the payer's money from the debit until the credits or the refund.
class payment_round {
public:
  payment_round(const Payment& input, flow& steps) : input_(input), steps_(steps) {}

  /// Returns the sum of the credits that have succeeded.
  [[nodiscard]] std::int64_t run() {
    steps_.set_retention(retention);
    note({fact::began, input_.id});
    // The reply to a probe that has timed out finds the next round waiting at the same step.
    const auto is_prompt = ask(Quote{head(input_.payer, slot::probe)}, input_.probe_ms).has_value();
    const auto paid = is_prompt || input_.rounds == 1 ? pay() : 0;
    if (input_.rounds == 1)
      return paid;
    auto next = input_;
    next.id += ids_per_round;
    --next.rounds;
    note({fact::restarted, input_.id});
    steps_.restart_with(next);
  }

private:
  [[nodiscard]] std::int64_t pay() {
    const auto total = input_.amount * std::ssize(input_.payees);
    if (!ask(Book{head(input_.payer, slot::debit), -total,
                  debit_has_bug(input_.id) ? after(bug_lasts_ms) : 0}))
      throw rejection{"the debit was rejected"};
    try {
      wait_for_clearance();
    } catch (const cancelled&) {
      note({fact::interrupted, input_.id});
      ask(Book{head(input_.payer, slot::refund), total});
      throw;
    }
    if (steps_.version() >= 2)
      ask(Quote{head(input_.payer, slot::quote)});
    const auto paid = credit_payees();
    if (paid < total)
      ask(Book{head(input_.payer, slot::refund), total - paid});
    return paid;
  }

  /// Takes each kind of step that a cancellation interrupts.
  void wait_for_clearance() {
    const std::chrono::milliseconds wait{input_.wait_ms};
    for (int count = 0; count < 2; ++count) {
      Note seen{
          .what = fact::received, .id = input_.id, .how = outcome::timed_out, .due_ms = after(wait.count())};
      if (const auto signal = steps_.receive<Approve>(wait)) {
        seen.how = outcome::ok;
        seen.value = signal->id;
        seen.has_right_caller =
            steps_.caller() == (signal->by.empty() ? caller_info{} : account_caller(signal->by));
      }
      note(seen);
    }
    const auto awake_ms = after(wait.count());
    steps_.sleep(wait);
    note({.what = fact::slept, .id = input_.id, .how = outcome::timed_out, .due_ms = awake_ms});
    if (function_has_bug(input_.id))
      throw std::logic_error{"a bug in a workflow"};

    const std::chrono::milliseconds timeout{500};
    const auto due_ms = after(timeout.count());
    const Screen task{input_.id + slot::task};
    note_result(fact::performed, Question{{}, task.id, {}, {}}, due_ms,
                steps_.perform<std::int64_t>(task, {task_attempts, std::chrono::milliseconds{10}, timeout}));
    const auto subject = head(input_.payees.front(), slot::review);
    call_options options{.cancel_abandoned = cancels_review(input_.id)};
    if (review_hangs(input_.id))
      options.timeout = wait;
    note_result(fact::reviewed, subject, 0, steps_.call<review>(review_name, subject, options));
  }

  [[nodiscard]] std::int64_t credit_payees() {
    std::vector<Book> credits;
    credits.reserve(input_.payees.size());
    for (const auto& payee : input_.payees)
      credits.push_back({head(payee, slot::first_credit + std::ssize(credits)), input_.amount});
    const auto results = steps_.ask_all<ledger<false>>(actor_name(false), credits);
    std::int64_t paid = 0;
    for (std::size_t item = 0; item < credits.size(); ++item) {
      note_result(fact::answered, credits[item].head, 0, results.at(item));
      paid += results.at(item) ? input_.amount : 0;
    }
    return paid;
  }

  template <class Message>
  std::optional<std::int64_t> ask(const Message& question, std::int64_t timeout_ms = 0) {
    const auto due_ms = after(timeout_ms);
    const auto timeout =
        timeout_ms > 0 ? std::optional<flow_duration>{std::chrono::milliseconds{timeout_ms}} : std::nullopt;
    const auto result = is_central(question.head.account)
                            ? steps_.ask<ledger<true>>(actor_name(true), question, timeout)
                            : steps_.ask<ledger<false>>(actor_name(false), question, timeout);
    note_result(fact::answered, question.head, timeout ? due_ms : INT64_MAX, result);
    return result ? std::optional{*result} : std::nullopt;
  }

  [[nodiscard]] Question head(const std::string& account, std::int64_t slot) const {
    return {account, input_.id + slot, std::string{payment_name}, input_.key};
  }
  [[nodiscard]] std::int64_t after(std::int64_t delay_ms) const {
    return steps_.now().time_since_epoch().count() + delay_ms;
  }

  void note_result(fact what, const Question& head, std::int64_t due_ms,
                   const step_result<std::int64_t>& result) {
    const auto failure = result.timed_out() ? outcome::timed_out : outcome::rejected;
    note({what, head.id, result ? outcome::ok : failure, result ? *result : 0, head.account, input_.amount,
          due_ms});
  }
  void note(Note seen) {
    seen.version = steps_.version();
    steps_.publish(seen);
  }

  const Payment& input_;
  flow& steps_;
};

struct payment {
  static constexpr std::string_view keyspace = bank_keyspace;
  using signals = messages<Approve>;
  static std::string key(const Payment& m) { return m.key; }
  static std::string key(const Approve& m) { return m.key; }

  std::int64_t run(const Payment& input, flow& steps) const {  // NOLINT(modernize-use-nodiscard)
    return payment_round{input, steps}.run();
  }
};

template <bool Central>
void ledger<Central>::on(const Forward& m, state& rows) const {
  rows.send<workflow<payment>>(payment_name, m.signal);
}

}  // namespace quorate::testing::bank::payments
