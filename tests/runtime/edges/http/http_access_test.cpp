// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_access.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::http_access_test {

TEST_CASE("who may guess no more learns nothing from what others have proven") {
  access_rules rules{true};
  http_access access;
  const time_point now{std::chrono::hours{1}};
  const auto ask = [&](const std::string& address, const std::string& encoded) {
    request_fields fields;
    fields.authorization = encoded;
    return access.recognize(rules, fields, {{}, address}, true, now);
  };
  // admin:right and admin:wrong, in base64.
  const std::string right = "Basic YWRtaW46cmlnaHQ=";
  const std::string wrong = "Basic YWRtaW46d3Jvbmc=";
  const auto first = ask("10.0.0.1", right);
  REQUIRE(first.check);
  CHECK(first.check->password.reveal() == "right");
  access.accept(*first.check, now);
  CHECK(ask("10.0.0.1", right).who.name == "user/admin");
  // From elsewhere it is looked at as any other, for as long as that is allowed there.
  auto looked_at = 0;
  while (ask("10.0.0.2", wrong).check)
    REQUIRE(++looked_at < 100);
  const auto guessed = ask("10.0.0.2", right);
  CHECK(guessed.who.name.empty());
  REQUIRE(guessed.answer);
  CHECK(guessed.answer->status == 429);
  CHECK(ask("10.0.0.1", right).who.name == "user/admin");
}

}  // namespace quorate::testing::http_access_test
