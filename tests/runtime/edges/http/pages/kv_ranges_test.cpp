// SPDX-License-Identifier: BSD-3-Clause
// The ranges of keys that requests name. A zero byte and an empty text have a meaning of their own in the store's messages.
#include "runtime/machines/kv/reading.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "tests/runtime/edges/http/parsed_call.hpp"

namespace quorate::kv_ranges_test {

namespace {

const std::vector<std::string> keys{
    std::string(1, '\0'), std::string("\0a", 2), "\1", "a", "b", "b\xff", "\xff", "\xff\xff"};

std::string percent(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  for (const auto c : bytes)
    out += {'%', digits[static_cast<std::uint8_t>(c) >> 4], digits[static_cast<std::uint8_t>(c) & 15]};
  return out;
}

template <class Message>
std::vector<std::string> covered(const Message& named) {
  const auto range = kvs::key_range::of(named.key(), named.range_end());
  std::vector<std::string> out;
  std::ranges::copy_if(keys, std::back_inserter(out), [&](const auto& key) { return range.contains(key); });
  return out;
}

std::vector<std::string> wanted(std::string_view prefix, std::string_view from, const std::string* to) {
  std::vector<std::string> out;
  std::ranges::copy_if(keys, std::back_inserter(out), [&](const auto& key) {
    return key.starts_with(prefix) && key >= from && (to == nullptr || key < *to);
  });
  return out;
}

}  // namespace

TEST_CASE("a range has the keys that it names and no others, whatever bytes they are") {
  std::vector<std::string> ends = keys;
  ends.emplace_back();
  for (const auto& from : ends)
    for (const auto& to : ends) {
      CAPTURE(percent(from));
      CAPTURE(percent(to));
      const auto* end = to.empty() ? nullptr : &to;
      const auto query = "/kv?from=" + percent(from) + (end ? "&to=" + percent(to) : "");
      kvs::msg::Query q;
      REQUIRE(q.ParseFromString(std::string{accepted("GET", query).request.body.view()}));
      CHECK(covered(q.range()) == wanted("", from, end));
      kvs::msg::Txn txn;
      const auto body = R"({"success":[{"delete":{"from_base64":")" + pages::base64(from) + "\"" +
                        (end ? R"(,"to_base64":")" + pages::base64(to) + "\"" : "") + "}}]}";
      const auto is_refused = pages::read_txn_body(body, txn).has_value();
      REQUIRE(is_refused == (from.empty() && to.empty()));
      CHECK((is_refused || covered(txn.success(0).delete_range()) == wanted("", from, end)));
    }
  for (const auto& prefix : ends) {
    CAPTURE(percent(prefix));
    kvs::msg::Query q;
    REQUIRE(
        q.ParseFromString(std::string{accepted("GET", "/kv?prefix=" + percent(prefix)).request.body.view()}));
    CHECK(covered(q.range()) == wanted(prefix, "", nullptr));
    kvs::msg::Txn txn;
    const auto range =
        prefix.empty() ? R"("all":true)" : R"("prefix_base64":")" + pages::base64(prefix) + "\"";
    REQUIRE(!pages::read_txn_body(R"({"success":[{"delete":{)" + range + "}}]}", txn));
    CHECK(covered(txn.success(0).delete_range()) == wanted(prefix, "", nullptr));
  }
}

TEST_CASE("a range or a key that is named in two ways, or ends nowhere, is refused") {
  for (const auto* body : {R"({"success":[{"delete":{"from":"a","to":""}}]})",
                           R"({"success":[{"put":{"key":"a","key_base64":"Yg==","value":"x"}}]})",
                           R"({"success":[{"get":{"from":"a","from_base64":"Yg=="}}]})",
                           R"({"success":[{"delete":{"prefix":"a","key":"b"}}]})"}) {
    kvs::msg::Txn txn;
    CAPTURE(body);
    const auto fault = pages::read_txn_body(body, txn);
    REQUIRE(fault);
    CHECK(fault->code == "wrong_field");
  }
  check_error(refusal("GET", "/kv?from=a&to="), {"to", 400, "bad_parameter", "\"to\" must not be empty"});
  check_error(refusal("PUT", "/kv/"), {"no key", 400, "bad_path", "A name is missing"});
}

}  // namespace quorate::kv_ranges_test
