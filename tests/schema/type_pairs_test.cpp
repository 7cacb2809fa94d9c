// SPDX-License-Identifier: BSD-3-Clause
// Properties of random values in all pairs of a family of types.
#include "actors/wording.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"
#include "runtime/framework/schema/later_data.hpp"
#include "runtime/framework/schema/sample_value.hpp"
#include "runtime/framework/schema/shape_change.hpp"
#include "tests/schema/type_family.hpp"

#include <doctest/doctest.h>

namespace schema_test::family {

namespace {

using namespace quorate;

constexpr int values_of_pair = 40;

/// A reader may know further fields.
bool keeps_meaning(const meaning& written, const std::optional<meaning>& read) {
  return read && std::ranges::includes(*read, written);
}

using release_check = bool (*)(const any_type& recorded, const any_type& next);

bool is_accepted(const any_type& recorded, const any_type& next) {
  return !unsafe_change(recorded.stored().shape(), next.stored().shape(), false);
}

struct findings {
  int accepted_changes = 0;
  std::vector<std::string> misread;
};

findings try_releases(release_check accepts) {
  prng random{127};
  findings found;
  for (const auto& recorded : all_types())
    for (const auto& next : all_types()) {
      if (!accepts(recorded, next))
        continue;
      found.accepted_changes += &recorded != &next ? 1 : 0;
      for (auto left = values_of_pair; left > 0; --left)
        if (const auto bytes = recorded.make(random);
            !keeps_meaning(recorded.read(bytes).value(), next.read(bytes))) {
          found.misread.push_back(recorded.name + " as " + next.name);
          break;
        }
    }
  return found;
}

}  // namespace

TEST_CASE("for each pair of types, the release is refused or every value keeps its meaning") {
  const auto found = try_releases(is_accepted);
  CHECK_MESSAGE(found.misread.empty(), listed(found.misread));
  CHECK(found.accepted_changes > 150);
  CHECK(std::ranges::all_of(all_types(), [](const any_type& type) { return is_accepted(type, type); }));
}

TEST_CASE("the property catches a check that ignores names, units and order") {
  const auto found = try_releases([](const any_type& recorded, const any_type& next) {
    const auto blurred = [](schema_wire::Shape shape) {
      for (auto& type : *shape.mutable_types()) {
        type.clear_values();
        type.clear_detail();
        for (auto& field : *type.mutable_fields())
          field.set_name(type.kind() == schema_wire::Type::VARIANT ? "" : field.name());
      }
      return shape;
    };
    return !unsafe_change(blurred(recorded.stored().shape()), blurred(next.stored().shape()), false);
  });
  for (const auto* type :
       {"inserted_stage", "ratio<1l, 1000l>", "variant<schema_test::family::Debit", "std::set"})
    CHECK_MESSAGE(std::ranges::any_of(found.misread, [&](const auto& pair) { return pair.contains(type); }),
                  type);
}

TEST_CASE("after a rollback, a later value is refused or keeps its meaning, also through a write") {
  prng random{128};
  std::array<int, 3> outcomes{};  // refused reads, refused writes, and writes that have kept a field
  for (const auto& older : all_types())
    for (const auto& later : all_types())
      for (auto left = is_accepted(older, later) ? values_of_pair : 0; left > 0; --left) {
        CAPTURE(older.name);
        CAPTURE(later.name);
        const later_data shapes{later.stored().shape(), older.stored().shape(), false};
        const auto bytes = later.make(random);
        const auto read = shapes.misread_part(bytes) ? std::nullopt : older.read(bytes);
        if (!read) {
          ++outcomes[0];
          continue;
        }
        REQUIRE(keeps_meaning(*read, later.read(bytes)));
        const auto written = older.rewrite(bytes);
        const auto merged = shapes.with_unknown_fields(bytes, written);
        ++outcomes.at(merged ? 2 : 1);
        outcomes[2] -= merged == written ? 1 : 0;
        REQUIRE((!merged || later.read(*merged) == later.read(bytes)));
      }
  CHECK(std::ranges::min(outcomes) > 100);
}

TEST_CASE("what a node prints, it reads back as the same value, and a client's copy is the same or refused") {
  prng random{129};
  for (const auto& type : all_types())
    for (auto left = 200; left > 0; --left) {
      const auto bytes = type.make(random);
      const auto json = detail::struct_to_json(*type.inspected, bytes).value().text;
      CAPTURE(type.name);
      CAPTURE(json);
      REQUIRE(detail::struct_from_json(*type.inspected, json, detail::json_origin::node) == bytes);
      try {
        REQUIRE(detail::struct_from_json(*type.inspected, json) == bytes);
      } catch (const std::invalid_argument& e) {
        REQUIRE(std::string_view{e.what()}.contains("must be a finite number"));
      }
    }
}

TEST_CASE("every type reads its made-up samples") {
  for (const auto& type : all_types())
    for (unsigned number = 0; number < sample_values; ++number)
      CHECK_MESSAGE(type.read(sample_value(type.stored().shape(), number)), type.name);
}

}  // namespace schema_test::family
