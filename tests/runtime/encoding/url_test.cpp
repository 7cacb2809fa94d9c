// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/sockets/url.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::url_test {

using namespace std::string_literals;

TEST_CASE("a URL is split into its parts") {
  const auto url = split_url("HTTPS://ann@[::1]:8443/a%20b?c#d").value_or(url_parts{});
  CHECK(url.scheme == "https");
  CHECK(url.has_credentials);
  CHECK(url.host == "::1");
  CHECK(url.port == "8443");
  CHECK(url.target == "/a%20b?c#d");
  const auto bare = split_url("//db_1/").value_or(url_parts{});
  CHECK(
      (bare.scheme.empty() && !bare.has_credentials && bare.host == "db_1" && !bare.port && bare.is_root()));
  CHECK(split_url("unix:///run/${a}[%").value_or(url_parts{}).target == "/run/${a}[%");
  const auto any_host = split_url("http://:2379").value_or(url_parts{});
  CHECK((any_host.host.empty() && any_host.port == "2379"));
  for (const auto* text :
       {"", "a:1", "/a", "http://a b", "http://a:x", "http://::1:80", "http://[a]", "http://a/\r\n", "/a//b"})
    CHECK_MESSAGE(!split_url(text), text);
}

TEST_CASE("every byte survives percent encoding") {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte)
    bytes += static_cast<char>(byte);
  for (const auto& key : {""s, "\0"s, "\0\0a\0"s, "\r\n+"s, bytes})
    CHECK(percent_decoded(percent_encoded(key), true) == key);
  CHECK(percent_encoded("a-._~ /\0\xff"s) == "a-._~%20%2F%00%FF");
}

TEST_CASE("a plus is a space only in a form, and a malformed escape is refused") {
  CHECK(percent_decoded("a+%2b", true) == "a +");
  CHECK(percent_decoded("a+%2b", false) == "a++");
  for (const auto& text : {"%"s, "%4"s, "%4g"s, "%%41"s, "%41%"s, "a\0"s, "%\0x"s})
    CHECK(!percent_decoded(text, false));
}

}  // namespace quorate::testing::url_test
