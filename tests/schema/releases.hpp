// SPDX-License-Identifier: BSD-3-Clause
// An actor whose releases differ in the type that it stores.
#pragma once

#include "quorate/quorate.hpp"
#include "quorate/test_cluster.hpp"

#include <doctest/doctest.h>

namespace schema_test {

struct Touch {
  std::string id;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Touch, id, amount)
};
struct Show {
  std::string id;
  QUORATE_FIELDS(Show, id)
};

}  // namespace schema_test

QUORATE_MESSAGES(schema_test::Touch, schema_test::Show)

namespace schema_test {

using namespace quorate;
using namespace std::chrono_literals;

struct by_id {
  static std::string key(const auto& message) { return message.id; }
};

/// Value has `touch` and `text`.
template <class Value>
struct keeper : by_id {
  void on(const Touch& message, state& rows) const {
    auto stored = rows.entity().value<Value>("kept");
    auto value = stored.get_or();
    value.touch(message.amount);
    stored.put(value);
  }
  [[nodiscard]] std::string on(const Show&, const state& rows) const {
    return rows.entity().value<Value>("kept").get_or().text();
  }
};

template <class Value, auto... Conversions>
struct declared_keeper : keeper<Value> {
  using stored = stored_types<stored_value<"kept", Value, Conversions...>>;
};

template <class Class>
std::vector<replicated_actor> release() {
  return {replicate<Class>("keeper")};
}

/// Returns the response, or the error's text.
template <class Class, class Message>
std::string outcome(test_cluster& cluster, const Message& message, const std::string& actor = "keeper") {
  const auto response = cluster.call(cluster.actor<Class>(actor), message);
  if (!response)
    return error_message(response.error());
  if constexpr (std::is_void_v<response_t<Class, Message>>)
    return "ok";
  else
    return *response;
}

/// Returns why the first node refuses the release; empty if all run it.
std::string refusal_of(auto&& cluster, const std::vector<replicated_actor>& actors) try {
  cluster.roll_out(actors);
  return "";
} catch (const std::runtime_error& e) {
  return e.what();
}

#define CHECK_CONTAINS(text, part)                                                                           \
  do {                                                                                                       \
    const std::string& whole = text;                                                                         \
    CHECK_MESSAGE(whole.contains(part), whole);                                                              \
  } while (false)

}  // namespace schema_test
