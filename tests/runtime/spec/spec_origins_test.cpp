// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_check.hpp"
#include "tests/runtime/spec/spec_fixture.hpp"

namespace quorate::testing::spec_origins_test {

using namespace spec_fixture;

namespace {

std::string with_origin(const std::string& origin) {
  return with("protocol = \"paxos\"", "allowed-origins = [\"" + origin + "\"]");
}

}  // namespace

TEST_CASE("an allowed origin is stored as a browser sends it") {
  CHECK(spec_of(valid_text).allowed_origins.empty());
  for (const auto& [written, sent] :
       std::map<std::string, std::string>{{"https://app.example.com", "https://app.example.com"},
                                          {" HTTPS://App.Example.com:443/ ", "https://app.example.com"},
                                          {"http://app.example.com:443", "http://app.example.com:443"},
                                          {"http://LocalHost:80", "http://localhost"},
                                          {"http://127.0.0.1:8000/", "http://127.0.0.1:8000"},
                                          {"http://[0:0::1]", "http://[::1]"},
                                          {"http://[::1]:8000", "http://[::1]:8000"}}) {
    auto spec = spec_of(with_origin(written));
    CHECK((spec.allowed_origins == std::vector{sent}));
    spec.allowed_origins = {written};
    CHECK((std::get<cluster_spec>(check_spec(spec, known())).allowed_origins == std::vector{sent}));
  }
}

TEST_CASE("anything but one exact origin is refused, with what to write") {
  for (const auto& [written, hint] : std::map<std::string, std::string>{
           {"*", "wildcard"},
           {"https://*.example.com", "wildcard"},
           {"Null", "sandboxed"},
           {"file:///index.html", "sandboxed"},
           {"", "must begin with"},
           {"app.example.com", "must begin with"},
           {"https://app.example.com/chat", R"(write "https://app.example.com")"},
           {"https://", "not one origin"},
           {"https://ada@example.com", "not one origin"},
           {"https://example.com:70000", "not one origin"},
           {"https://a.example, https://b.example", "not one origin"}}) {
    const auto message = message_of(parse_spec(with_origin(written), known()));
    CAPTURE(message);
    CHECK(message.find("cluster.allowed-origins[0]: ") != std::string::npos);
    CHECK(message.find(hint) != std::string::npos);
  }
}

}  // namespace quorate::testing::spec_origins_test
