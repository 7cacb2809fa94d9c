// SPDX-License-Identifier: BSD-3-Clause
// Reading a stored struct with the type of another release.
#include "actors/probe_view.hpp"
#include "quorate/messages.hpp"
#include "quorate/state.hpp"
#include "runtime/state/machine_view.hpp"

#include <doctest/doctest.h>

namespace quorate::missing_fields_test {

struct first {
  int amount = 0;
  std::optional<int> bonus = 5;
  QUORATE_FIELDS(first, amount, bonus)
};
struct extended {
  std::string note = "none";
  int amount = 0;
  std::optional<int> bonus = 5;
  std::variant<int, std::string> choice = "text";
  first nested = {3};
  QUORATE_FIELDS(extended, note, amount, bonus, choice, nested)
};
struct renamed {
  int total = 0;
  QUORATE_FIELDS(renamed, total)
};
struct retyped {
  double amount = 0;
  QUORATE_FIELDS(retyped, amount)
};
struct handwritten {
  int amount = 0;
  int inner = 0;
  template <class Inspector>
  friend bool inspect(Inspector& f, handwritten& x) {
    return f.object(x).fields(f.field("amount", x.amount), f.field("inner", x.inner));
  }
};
template <class Inner>
struct outer {
  Inner inner;
  QUORATE_FIELDS(outer, inner)
};

namespace {

/// Stores a `first` without a bonus, and reads it as another type.
template <class Inner>
Inner read_as(std::uint32_t level = field_defaults_level, bool is_query = false) {
  const probe_view empty;
  batch_state rows{&empty, level};
  handler_call call{"shop", "ada", {}, rows, &rows};
  const std::pair<std::string, int> entry{"tea", 2};
  state{call}.map<std::pair<std::string, int>, outer<first>>("cart").put(entry, {{4, std::nullopt}});
  if (is_query)
    call.writable = nullptr;
  const state reader{call};
  return reader.map<std::pair<std::string, int>, outer<Inner>>("cart").scan().at(0).second.inner;
}

}  // namespace

TEST_CASE(
    "a field that a stored struct lacks keeps its member's default, and an empty optional stays empty") {
  const auto read = read_as<extended>();
  CHECK(encode_value(read) == encode_value(extended{.amount = 4, .bonus = std::nullopt}));
}

TEST_CASE("below feature level 9, only a query uses a member's default") {
  CHECK_THROWS_WITH(read_as<extended>(8),
                    R"(the data in "cart" of the actor "shop" does not have the requested type)");
  CHECK(read_as<extended>(8, true).note == "none");
}

TEST_CASE("a renamed field, a field of another type and a field without a default are named") {
  CHECK_THROWS_WITH(read_as<renamed>(),
                    doctest::Contains(R"(lacks the field "inner.total" and has an unknown one)"));
  CHECK_THROWS_WITH(read_as<retyped>(), doctest::Contains(R"(its field "inner.amount" has another type)"));
  CHECK_THROWS_WITH(read_as<retyped>(), doctest::Contains(R"(for the key "ada", in the entry "tea", 2: )"));
  // The missing field has the name of the field that contains it.
  CHECK_THROWS_AS(read_as<handwritten>(), std::runtime_error);
}

TEST_CASE("decode_value refuses a missing field") {
  CHECK(!decode_value<extended>(encode_value(first{})));
}

}  // namespace quorate::missing_fields_test
