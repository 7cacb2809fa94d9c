// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/codec.hpp"

#include "actors/prng.hpp"
#include "actors/protobuf_versions.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"

#include <doctest/doctest.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/wrappers.pb.h>

#include <map>
#include <unordered_map>
#include <variant>

namespace quorate::testing::codec_test {

namespace {

using namespace std::string_literals;
namespace pb = google::protobuf;

struct order_v1 {
  static constexpr std::string_view message_name = "order";
  std::string item;
  std::int32_t count = 0;
};
template <class Inspector>
bool inspect(Inspector& f, order_v1& x) {
  return f.object(x).fields(f.field("item", x.item), f.field("count", x.count));
}

/// Reordered, widened, and with two more fields.
struct order_v2 {
  std::int64_t count = 0;
  std::optional<std::string> note;
  std::uint8_t priority = 0;
  std::string item;
};
template <class Inspector>
bool inspect(Inspector& f, order_v2& x) {
  return f.object(x).fields(f.field("count", x.count), f.field("note", x.note),
                            f.field("priority", x.priority).fallback(std::uint8_t{5}),
                            f.field("item", x.item));
}

struct tree {
  std::variant<std::int32_t, std::string> label;
  std::map<std::string, double> weights;
  std::vector<bool> marks;
  std::vector<tree> children;
  bool operator==(const tree&) const = default;
};
template <class Inspector>
bool inspect(Inspector& f, tree& x) {
  return f.object(x).fields(f.field("label", x.label), f.field("weights", x.weights),
                            f.field("marks", x.marks), f.field("children", x.children));
}

struct nested {
  std::vector<nested> in;
};
template <class Inspector>
bool inspect(Inspector& f, nested& x) {
  return f.apply(x.in);
}

struct misnamed {
  int a = 1;
  int b = 2;
};
template <class Inspector>
bool inspect(Inspector& f, misnamed& x) {
  return f.object(x).fields(f.field("a", x.a), f.field("a", x.b));
}

template <class T>
bool survives(const T& value) {
  const auto decoded = decode_value<T>(encode_value(value));
  return decoded.has_value() && *decoded == value;
}

tree sample_tree() {
  return {"root"s, {{"a", 0.5}, {"b", -2}}, {true, false, true}, {{7, {}, {}, {}}, {-70'000, {}, {}, {{}}}}};
}

}  // namespace

TEST_CASE("typed values survive encoding") {
  for (const auto number : {INT64_MIN, std::int64_t{-65}, std::int64_t{-1}, std::int64_t{64}, INT64_MAX})
    CHECK(survives(number));
  CHECK(survives(UINT64_MAX));
  CHECK(survives(true));
  CHECK(survives(-0.25F));
  CHECK(survives("a\0\xff"s));
  CHECK(survives(std::u16string{u"\u20ac"}));
  CHECK(survives(std::optional<int>{}));
  CHECK(survives(std::pair{1, "x"s}));
  CHECK(survives(sample_tree()));
}

TEST_CASE("the stored format of structs is fixed") {
  CHECK(encode_value(order_v1{"tea", -100}) == "\x13\x04item\x04\x03tea\x05"
                                               "count\x02\xc7\x01");
  CHECK(encode_value(1.0) == "\0\0\0\0\0\0\xf0\x3f"s);
}

TEST_CASE("a message is named explicitly, by Protobuf or by its CAF name") {
  CHECK(message_name<order_v1>() == "order");
  CHECK(message_name<pb::Timestamp>() == "google.protobuf.Timestamp");
  CHECK(message_name<std::string>() == "std::string");
}

TEST_CASE("a struct can gain, reorder and widen fields") {
  const auto old_bytes = encode_value(order_v1{"tea", 3});
  const auto upgraded = decode_value<order_v2>(old_bytes).value();
  CHECK(upgraded.item == "tea");
  CHECK(upgraded.count == 3);
  CHECK(upgraded.priority == 5);
  CHECK(!upgraded.note);
  // Old and new programs store the same bytes until a new field is used.
  CHECK(encode_value(upgraded) == old_bytes);
  CHECK(decode_value<order_v1>(encode_value(order_v2{3, "hot", 1, "tea"})).value().item == "tea");
  CHECK(!decode_value<order_v1>(encode_value(order_v2{INT64_MAX, {}, 5, "tea"})));
  CHECK(!decode_value<order_v1>(encode_value(sample_tree())));
  CHECK(!decode_value<std::uint64_t>(encode_value(-1)));
}

TEST_CASE("hash tables encode the same in any insertion order") {
  std::unordered_map<int, int> up;
  std::unordered_map<int, int> down;
  for (int i = 0; i < 200; ++i)
    up[i] = down[199 - i] = 1;
  CHECK(encode_value(up) == encode_value(down));
  CHECK(survives(up));
}

// With ThreadSanitizer, Protobuf's headers give a map another layout than the installed library has.
#ifndef __SANITIZE_THREAD__
TEST_CASE("Protobuf maps encode the same in any insertion order") {
  pb::Struct up;
  pb::Struct down;
  for (int i = 0; i < 200; ++i) {
    (*up.mutable_fields())[std::to_string(i)].set_bool_value(true);
    (*down.mutable_fields())[std::to_string(199 - i)].set_bool_value(true);
  }
  CHECK(encode_value(up) == encode_value(down));
}
#endif

TEST_CASE("a Protobuf message keeps the fields that this program does not know") {
  pb::Timestamp newer;
  newer.set_seconds(5);
  newer.set_nanos(7);
  const auto older = decode_value<pb::Int64Value>(encode_value(newer)).value();
  CHECK(older.value() == 5);
  CHECK(encode_value(older) == encode_value(newer));
}

TEST_CASE("a value that could not be read back is not encoded") {
  silence_protobuf_log();
  pb::StringValue text;
  text.set_value("\xff");
  CHECK_THROWS_AS((void)encode_value(text), std::invalid_argument);
  CHECK_THROWS_AS((void)encode_value(misnamed{}), std::invalid_argument);
  nested deep;
  for (int i = 0; i < 100; ++i)
    deep = nested{std::vector{deep}};
  CHECK_THROWS_AS((void)encode_value(deep), std::invalid_argument);
  CHECK(decode_value<nested>(encode_value(deep.in.front())).has_value());
}

TEST_CASE("malformed values are rejected without deep recursion or large allocations") {
  CHECK(!decode_value<nested>(std::string(1'000'000, '\x01') + '\0'));
  const auto huge = "\xff\xff\xff\xff\xff\xff\xff\x7f"s;
  CHECK(!decode_value<std::vector<std::string>>(huge));
  CHECK(!decode_value<std::vector<bool>>(huge));
  CHECK(!decode_value<std::string>(huge));
  const auto bytes = encode_value(sample_tree());
  CHECK(!decode_value<tree>(bytes + "x"));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK(!decode_value<tree>(bytes.substr(0, size)));
  prng random{1};
  for (int round = 0; round < 3000; ++round) {
    auto damaged = bytes;
    damaged[random.below(damaged.size())] = static_cast<char>(random.next());
    if (const auto value = decode_value<tree>(damaged))
      CHECK(decode_value<tree>(encode_value(*value)).has_value());
  }
}

TEST_CASE("responses of basic types have a JSON form") {
  CHECK(response_to_json(detail::response_name<void>(), "") == "{}");
  CHECK(response_to_json(detail::response_name<bool>(), encode_value(true)) == "true");
  CHECK(response_to_json(detail::response_name<short>(), encode_value(short{-3})) == "-3");
  CHECK(response_to_json(detail::response_name<std::size_t>(), encode_value(UINT64_MAX)) ==
        "18446744073709551615");
  CHECK(response_to_json(detail::response_name<float>(), encode_value(0.5F)) == "0.5");
  CHECK(response_to_json(detail::response_name<std::string>(), encode_value("a\""s)) == R"("a\"")");
  CHECK(!response_to_json("int64", ""));
  CHECK(!has_json_form(detail::response_name<tree>()));
}

}  // namespace quorate::testing::codec_test
