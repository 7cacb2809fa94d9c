// SPDX-License-Identifier: BSD-3-Clause
// An order as a workflow: it reserves an item, waits for the payment, and has a worker send the receipt.
#pragma once
#include <quorate/quorate.hpp>

namespace store {

struct Place {
  std::string order, customer, item;
  std::int64_t price = 0, seconds_to_pay = 900;
  QUORATE_FIELDS(Place, order, customer, item, price, seconds_to_pay)
  QUORATE_DEFAULTS(seconds_to_pay)
};
struct Pay {
  std::string order;
  QUORATE_FIELDS(Pay, order)
};
/// Adds to the stock of an item or to a customer's balance, and returns the new amount.
struct Add {
  std::string name;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Add, name, amount)
};
struct Reserved {
  std::string order;
  QUORATE_FIELDS(Reserved, order)
};
struct Failed {
  std::string order, reason;
  QUORATE_FIELDS(Failed, order, reason)
};
struct Paid {
  std::string order, customer;
  QUORATE_FIELDS(Paid, order, customer)
};
/// A task for mailer.py.
struct SendMail {
  std::string order, customer;
  QUORATE_FIELDS(SendMail, order, customer)
};

}  // namespace store

QUORATE_MESSAGES(store::Place, store::Pay, store::Add, store::Reserved, store::Failed, store::Paid,
                 store::SendMail)

namespace store {

/// Amounts that never fall below zero. It runs twice: as "stock" and as "payments".
struct amounts {
  using stored = quorate::stored_types<quorate::stored_value<"amount", std::int64_t>>;
  static constexpr std::string_view keyspace = "amounts";
  static std::string key(const Add& add) { return add.name; }

  std::int64_t on(const Add& add, quorate::state& state) const {
    auto amount = state.entity().value<std::int64_t>("amount");
    const auto before = amount.get_or();
    if (before < 0) {
      state.log("the stored amount is ", before, ", so ", add.amount, " cannot be added");
      throw std::logic_error{"a negative amount"};
    }
    std::int64_t sum = 0;
    if (__builtin_add_overflow(before, add.amount, &sum) || sum < 0)
      throw quorate::rejection{"not enough"};
    amount.put(sum);
    return sum;
  }
};

struct checkout {
  static constexpr std::string_view keyspace = "checkouts";
  using signals = quorate::messages<Pay>;
  static std::string key(const Place& place) { return place.order; }
  static std::string key(const Pay& pay) { return pay.order; }

  std::string run(const Place& place, quorate::flow& flow) const {
    if (place.price < 0 || place.seconds_to_pay > 31'536'000)
      throw quorate::rejection{"the price is negative, or the time to pay exceeds a year"};
    flow.set_attribute("customer", place.customer);
    flow.discard_signals<Pay>();  // a second or late one takes no money
    if (!flow.ask<amounts>("stock", Add{place.item, -1}))
      return fail(flow, place, "sold out");
    flow.publish(Reserved{place.order});
    flow.set_status("unpaid");
    if (const auto outcome = collect(flow, place); outcome != "paid") {
      flow.send<amounts>("stock", Add{place.item, 1});  // may arrive after the run's result
      return fail(flow, place, outcome);
    }
    flow.publish(Paid{place.order, place.customer});
    flow.set_status("paid");
    try {
      if (!flow.perform(SendMail{place.order, place.customer}))
        flow.set_status("paid, without a receipt");
    } catch (const quorate::cancelled&) {
      flow.set_status("paid, without a receipt");  // it is too late to cancel the order
    }
    return "paid";
  }

private:
  static std::string collect(quorate::flow& flow, const Place& place) try {
    if (!flow.receive<Pay>(std::chrono::seconds{place.seconds_to_pay}))
      return "expired";
    return flow.ask<amounts>("payments", Add{place.customer, -place.price}) ? "paid" : "declined";
  } catch (const quorate::cancelled&) {
    return "cancelled";
  }

  static std::string fail(quorate::flow& flow, const Place& place, const std::string& why) {
    flow.publish(Failed{place.order, why});
    flow.set_status(why);
    return why;
  }
};

inline std::vector<quorate::replicated_actor> actors() {
  return {quorate::make_workflow<checkout>("checkout"), quorate::replicate<amounts, Add>("stock"),
          quorate::replicate<amounts, Add>("payments")};
}

}  // namespace store
