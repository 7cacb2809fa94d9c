// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/struct_json.hpp"

#include "quorate/messages.hpp"
#include "quorate/replicate.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"

#include <doctest/doctest.h>
#include <google/protobuf/source_context.pb.h>
#include <nlohmann/json.hpp>

#include <map>
#include <set>
#include <variant>

namespace json_test {

enum class colour : std::uint8_t { red, green };
QUORATE_ENUM(colour)

struct Credit {
  long long amount = 7;
  QUORATE_FIELDS(Credit, amount)
  QUORATE_DEFAULTS(amount)
};
struct Debit {
  long long amount = 0;
  std::optional<std::string> note;
  QUORATE_FIELDS(Debit, amount, note)
  QUORATE_DEFAULTS(amount)
};
struct Tree {
  std::vector<std::variant<std::int32_t, Tree>> parts;
  QUORATE_FIELDS(Tree, parts)
  QUORATE_DEFAULTS(parts)
};

struct Checked {
  int count = 1;
  int priority = 0;
};
template <class Inspector>
bool inspect(Inspector& f, Checked& x) {
  return f.object(x).fields(f.field("count", x.count).invariant([](int n) { return n > 0; }),
                            f.field("priority", x.priority).fallback(5));
}

struct Everything {
  bool flag = false;
  std::int8_t small = 0;
  std::uint64_t large = 0;
  float ratio = 0;
  double real = 0;
  std::string text;
  std::u16string wide;
  colour paint = colour::green;
  std::chrono::seconds delay{900};
  std::set<int> numbers{1, 2};
  std::vector<bool> marks;
  std::pair<int, std::string> pair;
  std::map<int, Credit> by_number;
  std::vector<Credit> lines;
  std::optional<int> limit = 10;
  std::vector<std::optional<int>> gaps;
  std::variant<double, std::int32_t, std::string, Credit, Debit> choice;
  Checked checked;
  google::protobuf::SourceContext source;
  QUORATE_FIELDS(Everything, flag, small, large, ratio, real, text, wide, paint, delay, numbers, marks, pair,
                 by_number, lines, limit, gaps, choice, checked, source)
  QUORATE_DEFAULTS(flag, small, large, ratio, real, text, wide, paint, delay, numbers, marks, pair, by_number,
                   lines, gaps, choice, checked, source)
};

enum flags { readable = 1, writable = 2, hidden = 1 << 20 };
enum class mark : char { comma = ',', quote = '\'' };
enum class code : int { below = -3, not_found = 404, far = 5'000 };
QUORATE_ENUM(flags)
QUORATE_ENUM(mark)
QUORATE_ENUM(code, {code::far, "far"})

struct Strict {
  quorate::extended_double ceiling;
  flags access = readable;
  mark separator = mark::comma;
  code result = code::below;
  QUORATE_FIELDS(Strict, ceiling, access, separator, result)
  QUORATE_RENAMED(ceiling, "limit")
  QUORATE_RETIRED("fax")
};

struct Renamed {
  static constexpr std::string_view message_name = "json_test.Shipped";
  int parcel = 0;
  QUORATE_FIELDS(Renamed, parcel)
};

struct WriteOnly {
  static constexpr std::string_view message_name = "json_test.WriteOnly";
  explicit WriteOnly(int n) : number(n) {}
  int number;
  QUORATE_SOME_FIELDS(WriteOnly, number)
};

}  // namespace json_test

QUORATE_MESSAGE_BLOCK(14, json_test::Credit, json_test::Debit, json_test::Tree)

namespace json_test {

namespace {

using nlohmann::json;
using namespace quorate;

struct ledger {
  std::vector<WriteOnly> on(const Credit&, state& rows) const {
    rows.publish(Renamed{});
    rows.publish(WriteOnly{1});
    return {};
  }
  [[nodiscard]] std::vector<Credit> on(const Debit&, const state&) const { return {}; }
};

/// Returns what a client reads back after sending `given`, or the error.
template <class T = Everything>
json echo(const json& given) try {
  const auto& type = *detail::describe<T>();
  return json::parse(detail::struct_to_json(type, detail::struct_from_json(type, given.dump())).value().text);
} catch (const std::invalid_argument& e) {
  return e.what();
}

constexpr auto all_fields =
    R"({"flag":true,"small":-128,"large":18446744073709551615,"ratio":0.5,"real":1e-300,
  "text":{"base64":"/wA="},"wide":[8364],"paint":"red","delay":3,"numbers":[5],"marks":[true,false],"pair":[1,"zoë\u0000"],
  "by_number":[[-1,{"amount":2}]],"lines":[{"amount":-9223372036854775808}],"limit":0,"gaps":[{},{"value":1}],
  "@choice-type":"json_test::Debit","choice":{"amount":1},"checked":{"count":2,"priority":1},
  "source":{"file_name":"a"}})";

}  // namespace

TEST_CASE("struct JSON: every kind of member survives") {
  CHECK(echo(json::parse(all_fields)).dump() == json::parse(all_fields).dump());
  for (const auto* choice : {"1", "1.0", R"("1")"})
    CHECK(echo({{"choice", json::parse(choice)}})["choice"].dump() == choice);
}

TEST_CASE("struct JSON: a field of QUORATE_DEFAULTS may be omitted, but a stored struct needs it") {
  CHECK(detail::struct_from_json(*detail::describe<Everything>(), "{}") == encode_value(Everything{}));
  CHECK(echo({{"limit", nullptr}}).at("limit").is_null());
  CHECK(echo<Renamed>(json::object()) == R"(the field "parcel" is missing.)");
  CHECK(!decode_value<Credit>(encode_value(Renamed{})));
}

TEST_CASE("struct JSON: other spellings are accepted") {
  for (const auto& [given, expected] : std::map<std::string, std::string>{
           {R"({"large":"18446744073709551615","small":1e2})",
            R"({"large":18446744073709551615,"small":100})"},
           {R"({"real":2,"ratio":"-0.5","paint":1})", R"({"real":2.0,"ratio":-0.5,"paint":"green"})"},
           {R"({"numbers":null,"lines":[{}]})", R"({"numbers":[],"lines":[{"amount":7}]})"},
           {R"({"by_number":{"2":{},"1":{"amount":1}}})",
            R"({"by_number":[[1,{"amount":1}],[2,{"amount":7}]]})"},
           {R"({"choice":{"note":""}})", R"({"@choice-type":"json_test::Debit"})"},
           {R"({"choice":{},"@choice-type":"Credit"})", R"({"choice":{"amount":7}})"}}) {
    const auto result = echo(json::parse(given));
    REQUIRE_MESSAGE(result.is_object(), result.dump());
    auto with_expected = result;
    with_expected.update(json::parse(expected));
    CHECK(result.dump() == with_expected.dump());
  }
}

TEST_CASE("struct JSON: an error names the field") {
  for (const auto& [given, expected] : std::map<std::string, std::string>{
           {"[]", "it must be an object"},
           {R"({"flga":true})", R"("flga" is unknown; the fields are: flag, small)"},
           {R"({"lines":[{},{"amonut":1}]})", R"("lines[1].amonut" is unknown; the fields are: amount.)"},
           {R"({"lines":[{"amount":"many"}]})", R"("lines[0].amount" must be an integer)"},
           {R"({"lines":{}})", R"("lines" must be an array)"},
           {R"({"flag":1})", R"("flag" must be true or false)"},
           {R"({"small":128})", R"("small" must be an integer from -128 to 127)"},
           {R"({"small":1.5})", R"("small" must)"},
           {R"({"small":null})", R"("small" must)"},
           {R"({"large":-1})", R"("large" must)"},
           {R"({"large":18446744073709551616})", R"("large" must)"},
           {R"({"large":9007199254740993.0})", R"("large" must)"},
           {R"({"ratio":1e39})", R"("ratio" must be a number that fits a float)"},
           {R"({"real":"NaN"})", R"("real" must be a finite number)"},
           {R"({"ratio":"-Infinity"})", R"("ratio" must be a finite number)"},
           {R"({"paint":2})", R"("paint" must be one of: red, green)"},
           {R"({"paint":"blue"})", R"("paint" must be one of)"},
           {R"({"text":5})", R"("text" must be a string)"},
           {R"({"text":{"base64":"?"}})", R"("text" is not valid base64)"},
           {R"({"pair":[1]})", R"("pair" must be an array of 2)"},
           {R"({"by_number":{"x":{}}})", R"("by_number.x" must be an integer)"},
           {R"({"by_number":[[1,{}],[1,{}]]})", R"("by_number[1][1]" repeats a key)"},
           {R"({"choice":{"amount":1}})", R"(name it in "@choice-type")"},
           {R"({"choice":1,"@choice-type":2})", R"("choice" must be exactly one of)"},
           {R"({"checked":{}})", R"("checked.count" is missing)"},
           {R"({"checked":{"count":0}})", R"("checked.count")"},
           {R"({"source":{"file":1}})", R"("source" is wrong)"}}) {
    const auto result = echo(json::parse(given));
    CHECK_MESSAGE((result.is_string() && result.get<std::string>().find(expected) != std::string::npos),
                  result.dump());
  }
}

TEST_CASE("struct JSON: enums have names, and fields their old and new ones") {
  CHECK(echo<Strict>(
            json::parse(R"({"ceiling":"Infinity","access":3,"separator":39,"result":5000,"fax":1})")) ==
        json::parse(R"({"limit":"Infinity","access":3,"separator":"quote","result":"far"})"));
  const auto named =
      json::parse(R"({"limit":1.5,"access":"hidden","separator":"comma","result":"not_found"})");
  CHECK(echo<Strict>(named) == named);
  auto twice = named;
  twice["ceiling"] = 2;
  CHECK(echo<Strict>(twice).get<std::string>().starts_with(R"(the field "ceiling" is unknown)"));
  CHECK(response_to_json("string", encode_value(std::string{"\xff"})) == R"({"base64":"/w=="})");
}

TEST_CASE("struct JSON: nested variants take no exponential time") {
  auto tree = json::object();
  for (int depth = 0; depth < 21; ++depth)  // up to json_depth_max
    tree = {{"parts", json::array({{{"value", tree}}})}};
  CHECK(echo<Tree>(tree).is_object());
}

TEST_CASE("struct JSON: any value in any place is stored or refused") {
  const auto valid = json::parse(all_fields);
  const auto leaves = valid.flatten();
  for (const auto& leaf : leaves.items())
    for (json::json_pointer place{leaf.key()}; !place.empty(); place.pop_back())
      for (const auto& value : json::parse(R"([null,true,-1,1e99,"",[],[[]],[1,2],{},{"value":{}}])")) {
        auto changed = valid;
        changed[place] = value;
        const auto result = echo(changed);
        CHECK((result.is_object() || result.get<std::string>().starts_with("the field")));
      }
}

TEST_CASE("struct JSON: responses and events need no CAF type") {
  const auto actor = replicate<ledger, Credit, Debit>("ledger");
  CHECK(actor.handlers[0].response_type == nullptr);
  CHECK(response_to_json("struct", encode_value(std::vector{Credit{}}), actor.handlers[1].response_type) ==
        R"([{"amount":7}])");
  CHECK(stored_body_fields("json_test.Shipped", encode_value(Renamed{3}))
            .starts_with(R"("body":{"parcel":3},"body_base64":")"));
  CHECK(stored_body_fields("json_test::Credit", encode_value(Credit{})) == R"("body":{"amount":7})");
  CHECK(stored_body_fields("json_test::Credit", "x") == R"("body_base64":"eA==")");
}

}  // namespace json_test
