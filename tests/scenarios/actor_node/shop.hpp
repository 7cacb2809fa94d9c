// SPDX-License-Identifier: BSD-3-Clause
// The program that main.cpp runs if SHOP is set, for the console's tests. Its faults go away when the data is corrected.
#pragma once

#include "quorate/messages.hpp"
#include "quorate/process.hpp"
#include "quorate/replicate.hpp"
#include "quorate/workflow.hpp"

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <string_view>

struct Restock {
  std::string item;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Restock, item, amount)
};
struct Take {
  std::string item;
  QUORATE_FIELDS(Take, item)
};
struct TakeLater {
  std::string item;
  QUORATE_FIELDS(TakeLater, item)
};
struct Smash {
  std::string item;
  QUORATE_FIELDS(Smash, item)
};
struct GetStock {
  std::string item;
  QUORATE_FIELDS(GetStock, item)
};
struct Purchase {
  std::string order, item, tenant;
  QUORATE_FIELDS(Purchase, order, item, tenant)
  QUORATE_DEFAULTS(item, tenant)
};
struct Pay {
  std::string order;
  QUORATE_FIELDS(Pay, order)
};
QUORATE_MESSAGE_BLOCK(5, Restock, Take, TakeLater, Smash, GetStock, Purchase, Pay)

namespace shop {

struct stock {
  using stored = quorate::stored_types<quorate::stored_value<"count", std::int64_t>>;
  static constexpr std::string_view keyspace = "trips";
  template <class Message>
  static auto key(const Message& message) -> decltype(message.item) {
    return message.item;
  }

  [[nodiscard]] std::int64_t on(const Restock& restock, quorate::state& state) const {
    if (restock.amount < 1)
      throw quorate::rejection{"The amount must be positive."};
    auto count = state.entity().value<std::int64_t>("count");
    count.put(count.get_or() + restock.amount);
    state.publish(restock);
    return count.get_or();
  }
  /// Fails for an item that is not in stock.
  void on(const Take&, quorate::state& state) const {
    auto count = state.entity().value<std::int64_t>("count");
    if (count.get_or() < 1)
      throw std::runtime_error{"the item is not in stock"};
    count.put(count.get_or() - 1);
  }
  void on(const TakeLater& later, quorate::state& state) const {
    state.schedule("take", std::chrono::milliseconds{0}, Take{later.item});
  }
  /// Crashes for an item that is not in stock.
  void on(const Smash&, quorate::state& state) const {
    if (state.entity().value<std::int64_t>("count").get_or() < 1)
      std::abort();
  }
  [[nodiscard]] std::int64_t on(const GetStock&, const quorate::state& state) const {
    return state.entity().value<std::int64_t>("count").get_or();
  }
};

/// Takes its item, if it has one, and waits for the payment. It stops if the item is not in stock.
struct purchase {
  using signals = quorate::messages<Pay>;
  static constexpr std::string_view keyspace = "trips";
  static std::string key(const Purchase& input) { return input.order; }
  static std::string key(const Pay& pay) { return pay.order; }

  [[nodiscard]] std::string run(const Purchase& input, quorate::flow& flow) const {
    flow.set_attribute("tenant", input.tenant);
    if (!input.item.empty())
      flow.ask<stock>("stock", Take{input.item}).value();
    flow.set_status("unpaid");
    flow.receive<Pay>();
    return "paid";
  }
};

inline void add_to(quorate::program_parts& parts) {
  parts.actors.push_back(quorate::replicate<stock, Restock, Take, TakeLater, Smash, GetStock>("stock"));
  parts.actors.push_back(quorate::make_workflow<purchase>("purchase"));
}

}  // namespace shop
