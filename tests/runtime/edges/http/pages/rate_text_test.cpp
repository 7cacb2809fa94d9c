// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/rate_text.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace quorate::rate_text_test {

TEST_CASE("a rate has several spellings, and is printed in one that reads as the same") {
  for (const auto& [given, printed] : {std::pair<std::string, std::string>{"10/s", "10/s"},
                                       {" 10 / sec ", "10/s"},
                                       {"100/m", "100/min"},
                                       {"100/60s", "100/min"},
                                       {"5 per hour", "5/h"},
                                       {"1/Day", "1/d"},
                                       {"3/10s", "3/10s"},
                                       {"3/1.5s", "3/1500ms"},
                                       {"0.5/s", "1/2s"},
                                       {"2.50/min", "5/2min"},
                                       {"1000000/ms", "1000000/ms"}}) {
    const auto rate = pages::parse_rate(given).value_or(queue_wire::Rate{});
    CHECK(pages::rate_text(rate) == printed);
    CHECK(pages::parse_rate(printed).value_or(queue_wire::Rate{}).SerializeAsString() ==
          rate.SerializeAsString());
  }
}

TEST_CASE("a rate needs a positive count and a period of up to a day") {
  for (const std::string text :
       {"", "10", "/s", "./s", "10/", "10/5", "0/s", "-1/s", "1e3/s", "1.2.3/s", "1/0s", "1/us", "1/2d",
        "0.5/d", "1/week", "1/s/s", "1000001/s", "99999999999999999999/s"})
    CHECK_MESSAGE(!pages::parse_rate(text), text);
}

}  // namespace quorate::rate_text_test
