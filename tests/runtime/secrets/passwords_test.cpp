// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/secrets/passwords.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace quorate;

namespace passwords_test {

TEST_CASE("a password matches its own hash alone, and the hash says nothing of it") {
  const secret_text right{"correct horse"};
  const auto hash = hash_password(right);
  CHECK(hash.starts_with("$argon2id$"));
  CHECK(hash.find("horse") == std::string::npos);
  CHECK(hash != hash_password(right));
  CHECK(password_matches(hash, right));
  CHECK_FALSE(password_matches(hash, secret_text{"correct hors"}));
  CHECK_FALSE(password_matches("", right));
  CHECK_FALSE(password_matches("nonsense", right));
}

TEST_CASE("a token is read back as it was made, and no other text is one") {
  std::set<std::uint64_t> numbers;
  for (int i = 0; i < 100; ++i) {
    const auto made = make_token();
    numbers.insert(made.number);
    CHECK(made.number < std::uint64_t{1} << 53);
    const auto read = read_token(made.text.reveal());
    REQUIRE(read);
    CHECK(read->number == made.number);
    CHECK(read->hash == made.hash);
  }
  CHECK(numbers.size() == 100);
  for (const auto* text :
       {"", "qt_", "qt_5", "qt_x_abc", "qt_0_abc", "qt_99999999999999999999999_a", "pt_5_abc"})
    CHECK_FALSE(read_token(text));
  CHECK(decode_secret("YWxpY2U6cHc=")->reveal() == "alice:pw");
  CHECK_FALSE(decode_secret("YWxpY2U6cHc"));
  CHECK_FALSE(decode_secret("a b"));
}

TEST_CASE("the same secret has the same hash in one process, and another one in the next") {
  const secret_hasher a;
  const secret_hasher b;
  CHECK(a("x") == a("x"));
  CHECK(a("x") != a("y"));
  CHECK(a("x") != b("x"));
}

}  // namespace passwords_test
