// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/mencius/options.hpp"

#include "actors/number_options.hpp"
#include "actors/wording.hpp"

namespace quorate::mencius {

status read_options(const std::map<std::string, std::string>& from, options& out) {
  auto numbers = from;
  if (const auto given = numbers.find("pace"); given != numbers.end()) {
    const std::map<std::string, pace_mode> modes{{"auto", pace_mode::automatic},
                                                 {"on", pace_mode::on},
                                                 {"true", pace_mode::on},
                                                 {"off", pace_mode::off},
                                                 {"false", pace_mode::off}};
    const auto mode = modes.find(given->second);
    if (mode == modes.end())
      return failure{errc::bad_config,
                     "mencius: option pace must be auto, on or off, not " + quorate::quoted(given->second)};
    out.pace = mode->second;
    numbers.erase(given);
  }
  return read_number_options("mencius",
                             {{"window", 1, 64, [&](std::uint64_t n) { out.window = n; }},
                              {"revoke_after_ms", 5, 10'000, milliseconds_into(out.revoke_after)},
                              {"resend_after_ms", 5, 10'000, milliseconds_into(out.resend_after)},
                              {"yield_after_ms", 1, 10'000, milliseconds_into(out.yield_after)},
                              {"pace", 0, 0, nullptr}},  // only for the list of known options
                             numbers);
}

}  // namespace quorate::mencius
