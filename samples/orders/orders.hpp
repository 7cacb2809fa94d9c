// SPDX-License-Identifier: BSD-3-Clause
// An order reserves an item, and is paid or expires. Each step is a message between actors, so no crash leaves one half done.
#pragma once
#include <quorate/quorate.hpp>

namespace shop {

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
struct Status {
  std::string order;
  QUORATE_FIELDS(Status, order)
};
/// Adds to the stock of an item or to a customer's balance, and returns the new amount.
struct Add {
  std::string name;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Add, name, amount)
};
/// Takes from one of them for an order, and reports back with Advance.
struct Take {
  std::string name, order;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Take, name, order, amount)
};
struct Advance {
  std::string order;
  QUORATE_FIELDS(Advance, order)
};
struct Expire {
  QUORATE_FIELDS(Expire)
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

}  // namespace shop

QUORATE_MESSAGES(shop::Place, shop::Pay, shop::Status, shop::Add, shop::Take, shop::Advance, shop::Expire,
                 shop::Paid, shop::Reserved, shop::Failed)

namespace shop {

/// Amounts that never fall below zero. It runs twice: as "stock" and as "payments".
struct amounts {
  static constexpr std::string_view keyspace = "amounts";
  using internal = quorate::messages<Take>;
  static std::string key(const Add& add) { return add.name; }
  static std::string key(const Take& take) { return take.name; }

  std::int64_t on(const Add& add, quorate::state& state) const {
    auto amount = state.entity().value<std::int64_t>("amount");
    std::int64_t sum = 0;
    if (__builtin_add_overflow(amount.get_or(), add.amount, &sum) || sum < 0)
      throw quorate::rejection{"not enough"};
    amount.put(sum);
    return sum;
  }
  void on(const Take& take, quorate::state& state) const;
};

/// reserving -> unpaid -> paying -> paid. An order can also end as sold out, expired, declined or failed.
struct orders {
  static constexpr std::string_view keyspace = "orders";
  using internal = quorate::messages<Advance, Expire>;
  static std::string key(const Place& place) { return place.order; }
  static std::string key(const Pay& pay) { return pay.order; }
  static std::string key(const Status& status) { return status.order; }
  static std::string key(const Advance& advance) { return advance.order; }
  static constexpr std::uint32_t version = 2;  // adds the events Reserved and Failed

  void on(const Place& place, quorate::state& state) const {
    if (status(state).has_value() || place.price < 0)
      throw quorate::rejection{"the order exists, or its price is negative"};
    state.entity().value<Place>("order").put(place);
    status(state).put("reserving");
    state.send<amounts>("stock", Take{place.item, place.order, 1});  // exactly once, to any shard
  }
  void on(const Pay& pay, quorate::state& state) const {
    if (status(state).get() != "unpaid")
      throw quorate::rejection{"the order is " + status(state).get_or("unknown")};
    state.cancel("expiry");
    status(state).put("paying");
    state.send<amounts>("payments", Take{placed(state).customer, pay.order, placed(state).price});
  }
  void on(const Advance&, quorate::state& state) const {
    if (status(state).get() == "reserving") {
      status(state).put("unpaid");
      state.schedule("expiry", std::chrono::seconds{placed(state).seconds_to_pay}, Expire{});
      if (state.version() >= 2)
        state.publish(Reserved{placed(state).order});
    } else {
      status(state).put("paid");
      state.publish(Paid{placed(state).order, placed(state).customer});
    }
  }
  void on(const Expire&, quorate::state& state) const { give_back(state, "expired"); }
  void on(const quorate::undelivered<Take>&, quorate::state& state) const {
    if (status(state).get() == "reserving")
      fail(state, "sold out");
    else
      give_back(state, "declined");
  }
  [[nodiscard]] std::string on(const Status&, const quorate::state& state) const {
    return state.entity().value<std::string>("status").get_or("unknown");
  }

private:
  static quorate::state_value<std::string> status(quorate::state& state) {
    return state.entity().value<std::string>("status");
  }
  static Place placed(quorate::state& state) { return state.entity().value<Place>("order").get_or(); }
  static void fail(quorate::state& state, const std::string& why) {
    status(state).put(why);
    if (state.version() >= 2)
      state.publish(Failed{placed(state).order, why});
  }
  static void give_back(quorate::state& state, const std::string& why) {
    fail(state, why);
    state.send<amounts>("stock", Add{placed(state).item, 1});
  }
};

inline void amounts::on(const Take& take, quorate::state& state) const {
  on(Add{take.name, -take.amount}, state);
  state.send<orders>("orders", Advance{take.order});
}

inline std::vector<quorate::replicated_actor> actors() {
  return {quorate::replicate<orders, Place, Pay, Status>("orders"), quorate::replicate<amounts, Add>("stock"),
          quorate::replicate<amounts, Add>("payments")};
}

}  // namespace shop
