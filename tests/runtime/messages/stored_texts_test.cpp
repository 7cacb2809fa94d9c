// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/stored_texts.hpp"

#include "runtime/ports/gateway/reply_router.hpp"
#include "runtime/ports/http/http_answer.hpp"

#include <doctest/doctest.h>

namespace quorate::stored_texts_test {

namespace {

std::string fill_placeholders(std::string_view pattern) {
  std::string text{pattern};
  int count = 0;
  for (auto at = text.find("{}"); at != std::string::npos; at = text.find("{}"))
    text.replace(at, 2, "value." + std::to_string(++count));
  return text;
}

}  // namespace

TEST_CASE("every stored text is translated, and a second translation changes nothing") {
  REQUIRE(!stored_texts().empty());
  for (const auto& row : stored_texts()) {
    const auto expected = fill_placeholders(row.display);
    CHECK(display_text(row.code, fill_placeholders(row.stored)) == expected);
    CHECK(display_text(row.code, expected) == expected);
  }
}

TEST_CASE("translation keeps embedded names and numbers") {
  CHECK(display_text(errc::forbidden, "user:alice is not known any more as he was when he asked.") ==
        "The credentials of user:alice are no longer valid; authenticate again.");
  CHECK(display_text(errc::future_revision, "The store stands at revision 7, and 12 is still to come.") ==
        "The current revision is 7; revision 12 does not exist yet.");
  CHECK(display_text(errc::invalid_command, "the state machine has refused it: expected {}") ==
        "the state machine rejected the request: expected {}");
}

TEST_CASE("translation requires the error code and the whole text to match") {
  for (const std::string text :
       {"", "There is a lease 5", "There is a lease 5 already. More.", "x There is a lease 5 already."})
    CHECK(display_text(errc::lease_exists, text) == text);
  CHECK(display_text(errc::invalid_command, "voted twice") == "voted twice");
}

TEST_CASE("HTTP errors show the translated text") {
  CHECK(error_answer(errc::lease_exists, "There is a lease 5 already.").body ==
        R"({"status":"error","error":"lease_exists","message":"Lease 5 already exists."})");
}

TEST_CASE("the reply router translates errors and leaves successful results unchanged") {
  std::vector<client_reply> received;
  reply_router router;
  router.add(edge_id{0}, [&](std::vector<client_reply> replies) { received = std::move(replies); });
  router.deliver({{token{1}, errc::lease_exists, payload{"There is a lease 5 already."}},
                  {token{2}, errc::ok, payload{"made the token 1 of bob"}}});
  REQUIRE(received.size() == 2);
  CHECK(std::string{received[0].body.view()} == "Lease 5 already exists.");
  CHECK(std::string{received[1].body.view()} == "made the token 1 of bob");
}

}  // namespace quorate::stored_texts_test
