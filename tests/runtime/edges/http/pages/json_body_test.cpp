// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/json_body.hpp"

#include <doctest/doctest.h>

namespace quorate::json_body_test {

namespace {

std::string list_of(std::size_t objects) {
  std::string out = "[{}";
  for (std::size_t i = 1; i < objects; ++i)
    out += ",{}";
  return out + "]";
}

std::string nested(std::size_t depth) {
  return std::string(depth, '[') + std::string(depth, ']');
}

}  // namespace

TEST_CASE("a valid body is parsed as the library parses it, up to the limits") {
  for (const auto& body :
       {std::string{R"({"a":[1,-2,1.5,null,true,{"a":{"a":[[],"\u00e9"]}}],"b":18446744073709551615})"},
        std::string{"\xef\xbb\xbf{}\r\n"}, std::string{"7"}, nested(limits::json_depth_max),
        list_of(limits::json_values_max - 1),
        std::string{R"([-0,-0.0,1e-999,5e-324,0.1,1E2,-9223372036854775808,9223372036854775808])"},
        std::string{R"([18446744073709551616,-9223372036854775809])"},
        std::string{R"({"":"\u0000\ud83d\ude00","\u0061":"\/"})"}})
    CHECK(parse_json_body(body).dump() == nlohmann::json::parse(body).dump());
}

TEST_CASE("a rejected body is reported with its cause and position, and parsing stops there") {
  struct rejection {
    std::string body;
    unsigned status;
    std::string_view code;
    std::string_view text;
  };
  const std::vector<rejection> table{
      {"", 400, "malformed_json", "ends unexpectedly at byte 1 (line 1, column 1)"},
      {R"({"a":[1,]})", 400, "malformed_json", "not valid JSON at byte 9 (line 1, column 9)"},
      {"{\n \"a\": 1,\n b}", 400, "malformed_json", "at byte 13 (line 3, column 2)"},
      {R"({"a":{"b":1,"b":2}})", 400, "malformed_json", "duplicate field \"b\" at byte 15"},
      {"[\"\xc3\x28\"]", 400, "malformed_json", "not valid UTF-8 at byte 4"},
      {R"({"a":1,"\u0061":2})", 400, "malformed_json", "duplicate field \"a\" at byte 15"},
      {R"(["\udc00"])", 400, "malformed_json", "not valid JSON at byte 8"},
      {R"(["\ud83dx"])", 400, "malformed_json", "not valid JSON at byte 9"},
      {std::string{"7\0", 2}, 400, "malformed_json", "not valid JSON at byte 2"},
      {std::string{"true\0", 5}, 400, "malformed_json", "not valid JSON at byte 5"},
      {"[1e999]", 400, "malformed_json", "too large at byte 6"},
      {std::string{"{}\0x", 4}, 400, "malformed_json", "not valid JSON at byte 3"},
      {std::string(1'000'000, '['), 400, "too_deep", "(64 levels) at byte 65"},
      {list_of(120'000), 413, "too_large", "(32768 values) at byte 98303"},
  };
  for (const auto& row : table) {
    const auto fault = json_fault_of(row.body);
    CAPTURE(fault.message);
    CHECK(parse_json_body(row.body).is_discarded());
    CHECK(fault.code == row.code);
    CHECK(fault.message.find(row.text) != std::string::npos);
    CHECK(body_error_answer(fault).status == row.status);
  }
}

}  // namespace quorate::json_body_test
