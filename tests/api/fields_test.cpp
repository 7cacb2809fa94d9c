// SPDX-License-Identifier: BSD-3-Clause
// Types that QUORATE_FIELDS accepts. tests/package/wrong_types.sh has those that it rejects.
#include "quorate/codec.hpp"
#include "quorate/messages.hpp"

#include <doctest/doctest.h>

#include <unordered_map>

namespace api_test::fields {

enum class colour : std::uint8_t { red, green = 200 };
QUORATE_ENUM(colour)

struct tag {};
struct derived : tag {
  int number = 0;
  QUORATE_FIELDS(derived, number)
};

struct tree {
  std::vector<tree> children;
  QUORATE_FIELDS(tree, children)
};

struct mixed {
  colour paint = colour::red;
  std::vector<colour> palette;
  int corners[2] = {};  // NOLINT(modernize-avoid-c-arrays)
  std::unordered_map<int, std::optional<colour>> by_number;
  derived inner;
  tree root;
  QUORATE_FIELDS(mixed, paint, palette, corners, by_number, inner, root)
};

struct cached {
  int kept = 0;
  int scratch = 0;
  QUORATE_SOME_FIELDS(cached, kept)
};

TEST_CASE("a struct may have enums, arrays, a base class and members that are left out on purpose") {
  using quorate::decode_value;
  using quorate::encode_value;
  const auto bytes =
      encode_value(mixed{colour::green, {colour::green}, {1, 2}, {{3, colour::green}}, {}, {}});
  const auto back = decode_value<mixed>(bytes).value_or(mixed{});
  CHECK(back.paint == colour::green);
  CHECK(encode_value(back) == bytes);
  CHECK(encode_value(colour::green) == encode_value(200));
  CHECK(!decode_value<colour>(encode_value(300)));
  CHECK(encode_value(cached{1, 2}) == encode_value(cached{1, 3}));
}

}  // namespace api_test::fields
