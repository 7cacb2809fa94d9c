// SPDX-License-Identifier: BSD-3-Clause
// The actors of the model of splits. Their handlers report to an audit, which is safe because each group has one replica.
#pragma once

#include "tests/harness/core/offered_tasks.hpp"
#include "tests/runtime/machines/split_group.hpp"

#include <array>
#include <set>

namespace quorate::testing::actor_split {

inline constexpr std::array<std::string_view, 2> ledger_keyspaces{"east", "west"};
inline constexpr std::array<std::string_view, 2> ledger_names{"eastern", "western"};
inline constexpr std::uint64_t model_keys = 12;

/// A group of the model, with what the audit knows of it. A child begins with its parent's knowledge.
struct model_group : split_group {
  using split_group::split_group;
  std::map<std::string, std::int64_t> last_sent;  ///< by "ACTOR/KEY" of the target
};

struct split_audit {
  explicit split_audit(std::uint64_t seed) : random(seed) {}

  void need(bool holds, std::string_view check) {
    if (!holds && violation.empty())
      violation = check;
  }
  [[nodiscard]] std::string any_key() { return std::to_string(random.below(model_keys)); }
  /// Returns the ID of a message whose handler must run once.
  std::int64_t expect() { return *pending.insert(++ids).first; }
  std::int64_t expect_letter(std::string_view actor, const std::string& key) {
    const auto id = expect();
    predecessor[id] = std::exchange(current->last_sent[std::string{actor} + '/' + key], id);
    return id;
  }
  void record_run(std::int64_t id) { need(pending.erase(id) == 1, "once"); }
  /// Checks the order of a letter, and sometimes makes it a dead letter.
  void admit(std::int64_t id, const state& rows) {
    const auto earlier = predecessor[id];
    need(!pending.contains(earlier) || failed.contains(earlier), "order");
    if (has_faults && rows.caller().what != caller_info::kind::anonymous && random.chance(6) &&
        pending.contains(id) && failed.insert(id).second)
      throw rejection{"not yet"};
    record_run(id);
  }

  prng random;
  bool has_faults = true;
  std::string violation;           ///< the first check that has failed
  model_group* current = nullptr;  ///< the group that executes a command
  std::int64_t ids = 0;
  std::set<std::int64_t> pending, failed, unhandled_events;
  std::map<std::int64_t, std::int64_t> predecessor;
  std::map<std::string, std::vector<std::int64_t>> published;   ///< by "ACTOR/KEY"
  std::array<std::map<std::string, std::int64_t>, 2> balances;  ///< by ledger
  std::array<std::int64_t, 2> bookings{};
};

/// Credits an account, which passes money on while it has hops left.
struct Credit {
  static constexpr std::string_view message_name = "split.Credit";
  std::int64_t id = 0;
  std::string key;
  std::int64_t amount = 0, hops = 0;
  QUORATE_FIELDS(Credit, id, key, amount, hops)
};
struct Quote {
  static constexpr std::string_view message_name = "split.Quote";
  std::int64_t id = 0, reply_id = 0;
  std::string key;
  QUORATE_FIELDS(Quote, id, reply_id, key)
};
struct SetRate {
  static constexpr std::string_view message_name = "split.SetRate";
  std::int64_t rate = 0;
  QUORATE_FIELDS(SetRate, rate)
};
struct ShowBooks {
  static constexpr std::string_view message_name = "split.ShowBooks";
  bool reverse = false;
  QUORATE_FIELDS(ShowBooks, reverse)
};
struct Books {
  std::map<std::string, std::int64_t> balances;
  std::int64_t bookings = 0, rate = 0;
  QUORATE_FIELDS(Books, balances, bookings, rate)
};
struct Noted {
  static constexpr std::string_view message_name = "split.Noted";
  std::int64_t id = 0;
  QUORATE_FIELDS(Noted, id)
};
struct Sweep {
  static constexpr std::string_view message_name = "split.Sweep";
  std::int64_t id = 0, hops = 0;
  QUORATE_FIELDS(Sweep, id, hops)
};
/// Its run sends a Quote with this ID, and has the ID as its key. With `calls`, a second run does so with the next ID.
struct Review {
  static constexpr std::string_view message_name = "split.Review";
  std::int64_t id = 0;
  bool calls = false;
  QUORATE_FIELDS(Review, id, calls)
};

template <std::size_t Side>
struct ledger {
  static constexpr std::string_view keyspace = ledger_keyspaces[Side];
  using split = quorate::split_rules<quorate::split_by_key<"balances">, quorate::split_copied<"rate">,
                                     quorate::split_first<"bookings">>;
  static std::string key(const Credit& credit) { return credit.key; }
  static std::string key(const Quote& quote) { return quote.key; }
  static std::string key(const SetRate&) { return {}; }

  void on(const Credit& credit, state& rows) const {
    audit->need(audit->current->holds(ledger_names[Side], credit.key), "shard");
    audit->admit(credit.id, rows);
    book(rows, credit.amount);
    rows.entity().value<std::int64_t>("last").put(credit.id);
    rows.publish(Noted{credit.id});
    audit->published[std::string{ledger_names[Side]} + '/' + credit.key].push_back(credit.id);
    audit->unhandled_events.insert(credit.id);
    if (credit.hops == 0)
      return;
    if (const auto id = audit->random.chance(30) ? audit->expect() : 0; id != 0)
      rows.schedule(std::to_string(id), std::chrono::milliseconds{audit->random.below(8'000)},
                    Credit{id, credit.key, 0, credit.hops - 1});
    for (auto count = audit->random.below(4); count > 0; --count)
      if (audit->random.chance(70))
        pay<Side>(rows, credit.hops - 1);
      else
        pay<1 - Side>(rows, credit.hops - 1);
    if (audit->random.chance(20))
      rows.ask<ledger>(*this, ledger_names[Side], Quote{audit->expect(), audit->expect(), audit->any_key()});
  }
  std::int64_t on(const Quote& quote, state&) const {  // NOLINT(modernize-use-nodiscard)
    audit->record_run(quote.id);
    return quote.reply_id;
  }
  void on(const reply<Quote, std::int64_t>& answer, state&) const { audit->record_run(answer.response); }
  void on(const undelivered<Quote>&, state&) const { audit->need(false, "undelivered"); }
  void on(const SetRate& set, state& rows) const { rows.value<std::int64_t>("rate").put(set.rate); }
  [[nodiscard]] Books on(const ShowBooks& show, const state& rows) const {
    const auto entries = rows.map<std::string, std::int64_t>("balances").scan({.reverse = show.reverse});
    return {{entries.begin(), entries.end()},
            rows.value<std::int64_t>("bookings").get_or(),
            rows.value<std::int64_t>("rate").get_or()};
  }

  split_audit* audit = nullptr;

private:
  void book(state& rows, std::int64_t amount) const {
    const std::string account{rows.key()};
    auto balances = rows.map<std::string, std::int64_t>("balances");
    balances.put(account, balances.get_or(account) + amount);
    auto bookings = rows.value<std::int64_t>("bookings");
    bookings.put(bookings.get_or() + 1);
    audit->balances[Side][account] += amount;
    ++audit->bookings[Side];
  }

  template <std::size_t To>
  void pay(state& rows, std::int64_t hops) const {
    const auto account = audit->any_key();
    const auto id = audit->expect_letter(ledger_names[To], account);
    book(rows, -id);
    rows.send<ledger<To>>(ledger_names[To], Credit{id, account, id, hops});
  }
};

/// Has timers, dead letters and events without a key.
struct sweeper {
  void on(const Sweep& sweep, state& rows) const {
    audit->admit(sweep.id, rows);
    rows.publish(Noted{sweep.id});
    audit->unhandled_events.insert(sweep.id);
    if (const auto id = sweep.hops > 0 ? audit->expect() : 0; id != 0)
      rows.schedule(std::to_string(id), std::chrono::milliseconds{audit->random.below(8'000)},
                    Sweep{id, sweep.hops - 1});
  }

  split_audit* audit = nullptr;
};

struct reviewer {
  static constexpr std::string_view keyspace = ledger_keyspaces[0];
  static std::int64_t key(const Review& review) { return review.id; }

  void run(const Review& review, flow& steps) const {
    steps.set_retention(std::chrono::seconds{5});
    steps.ask<ledger<1>>(ledger_names[1], Quote{review.id, 0, std::to_string(review.id % 12)}).value();
    steps.sleep(std::chrono::seconds{2});
    if (review.calls)
      steps.call<reviewer>("reviewer", Review{review.id + 1}).value();
    steps.perform(Sweep{review.id}).value();
  }
};

template <std::size_t Side>
[[nodiscard]] replicated_actor replicate_ledger(split_audit& audit) {
  ledger<Side> instance;
  instance.audit = &audit;
  return replicate<ledger<Side>, Credit, Quote, reply<Quote, std::int64_t>, undelivered<Quote>, SetRate,
                   ShowBooks>(std::string{ledger_names[Side]}, instance);
}

[[nodiscard]] inline actor_host::actor_list model_program(split_audit& audit) {
  return program_of({replicate_ledger<0>(audit), replicate_ledger<1>(audit),
                     replicate<sweeper, Sweep>("sweeper", {&audit}),
                     testing::publishing_offers(make_workflow<reviewer>("reviewer"))});
}

}  // namespace quorate::testing::actor_split
