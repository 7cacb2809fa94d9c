// SPDX-License-Identifier: BSD-3-Clause
#include "actors/spelling.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace spelling_test {

using namespace quorate::spelling;
using namespace std::chrono_literals;

TEST_CASE("sizes are exact, and ambiguous or overflowing ones are refused") {
  const std::pair<std::string_view, std::int64_t> sizes[] = {{"256MiB", 256 << 20},
                                                             {"256 mib", 256 << 20},
                                                             {"256Mi", 256 << 20},
                                                             {"1.5GiB", 1'610'612'736},
                                                             {"2MB", 2'000'000},
                                                             {"0.1KiB", 102},
                                                             {"7B", 7},
                                                             {"1TiB", 1LL << 40}};
  for (const auto& size : sizes)
    CHECK_MESSAGE(parse_size(size.first) == size.second, size.first);
  for (const auto* text : {"", "256", "256M", "1G", "MiB", "1,5GiB", "1.GiB", ".5GiB", "-1MiB", "1MiB1", "1s",
                           "8388608TiB", "99999999999999999999B", "1e3MB"})
    CHECK_MESSAGE(!parse_size(text), text);
}

TEST_CASE("durations take fractions, spaces and several units") {
  const std::pair<std::string_view, std::chrono::nanoseconds> durations[] = {
      {"1.5s", 1500ms}, {"0.1s", 100ms},     {"100 ms", 100ms},
      {"1h30m", 90min}, {"5SEC", 5s},        {"2d", 48h},
      {"0s", 0s},       {"1.001ms", 1001us}, {"0.33333333333333333333333h", 1200s - 1ns}};
  for (const auto& time : durations)
    CHECK_MESSAGE(parse_duration(time.first) == time.second, time.first);
  for (const auto* text :
       {"", "5", "s", "5M", "1h30", "1,5s", "1.5.5s", "-1s", "5s ", "1MiB", "106752d", "106751d106751d"})
    CHECK_MESSAGE(!parse_duration(text), text);
  CHECK(parse_milliseconds("ttl_ms", "1.5s") == 1500U);
  CHECK(!parse_milliseconds("ttl_ms", "1.5ms"));
  CHECK(!parse_milliseconds("limit", "1s"));
}

TEST_CASE("a name resolves to the identical one, or else to the only similar one") {
  const std::vector<std::string> known{"push-pull", "raft", "a-b", "a_b"};
  CHECK(resolve("Raft", known) == "raft");
  CHECK(resolve("PUSH_PULL", known) == "push-pull");
  CHECK(resolve("a_b", known) == "a_b");
  CHECK(resolve("A_B", known) == "A_B");
  CHECK(resolve("Rafts", known) == "Rafts");
}

TEST_CASE("options are respelled only if the plug-in rejects them, and never merged") {
  const option_map given{{"Resend-After-ms", "1.5s"}, {"sources", "N-1"}};
  const auto rejects = [](const option_map&) { return false; };
  CHECK(respell_options(given, [](const option_map&) { return true; }) == given);
  CHECK(respell_options(given, rejects) == option_map{{"resend_after_ms", "1500"}, {"sources", "N-1"}});
  const option_map twice{{"a-b", "1"}, {"a_b", "2"}};
  CHECK(respell_options(twice, rejects) == twice);
}

}  // namespace spelling_test
