// SPDX-License-Identifier: BSD-3-Clause
// A box office: an actor that gives each seat to one buyer, and a workflow that waits for the payment.
#pragma once
#include <quorate/quorate.hpp>

struct Reserve {
  std::string seat, buyer;
  QUORATE_FIELDS(Reserve, seat, buyer)
};
struct Release {
  std::string seat;
  QUORATE_FIELDS(Release, seat)
};
struct Owner {
  std::string seat;
  QUORATE_FIELDS(Owner, seat)
};
struct Order {
  std::string id, seat, buyer;
  QUORATE_FIELDS(Order, id, seat, buyer)
};
struct Pay {
  std::string id;
  QUORATE_FIELDS(Pay, id)
};
QUORATE_MESSAGES(Reserve, Release, Owner, Order, Pay)

/// A replicated actor. Every replica runs its handlers, so they use nothing but the message and the state.
struct seats {
  static constexpr std::string_view keyspace = "seats";
  static std::string key(const auto& message) { return message.seat; }

  void on(const Reserve& reserve, quorate::state& state) const {  // a command
    auto owner = state.entity().value<std::string>("owner");
    if (owner.has_value())
      throw quorate::rejection{"seat " + reserve.seat + " is taken"};
    owner.put(reserve.buyer);
  }
  void on(const Release&, quorate::state& state) const { state.entity().value<std::string>("owner").erase(); }
  std::string on(const Owner&, const quorate::state& state) const {  // a query
    return state.entity().value<std::string>("owner").get_or("nobody");
  }
};

/// A workflow, with one run for each order. A run goes on after any crash or restart.
struct sale {
  static constexpr std::string_view keyspace = "sales";
  using signals = quorate::messages<Pay>;
  static std::string key(const auto& message) { return message.id; }

  std::string run(const Order& order, quorate::flow& flow) const {
    if (!flow.ask<seats>("seats", Reserve{order.seat, order.buyer}))
      return "taken";
    if (!is_paid_in_time(flow)) {
      flow.ask<seats>("seats", Release{order.seat}).value();
      return "unpaid";
    }
    return "sold";
  }

  static bool is_paid_in_time(quorate::flow& flow) try {
    return flow.receive<Pay>(std::chrono::minutes{15}).has_value();
  } catch (const quorate::cancelled&) {
    return false;
  }
};

inline std::vector<quorate::replicated_actor> actors() {
  return {quorate::replicate<seats>("seats"), quorate::make_workflow<sale>("sale")};
}
