// SPDX-License-Identifier: BSD-3-Clause
// What the conformance suites of balancers and sync strategies share.
#pragma once

#include "tests/harness/core/invariant_trap.hpp"
#include "tests/harness/sim/explore.hpp"

namespace quorate::testing {

/// A row of a contract in the manual.
struct plugin_rule {
  std::string name;
  std::function<std::string(std::uint64_t seed)> violation;  ///< empty if the rule holds
};

/// Returns a line for the first broken rule, since the later ones build on it. Seeds run in other processes, so that a crash is reported too.
[[nodiscard]] inline std::vector<std::string> broken_rules(const std::vector<plugin_rule>& rules,
                                                           const std::string& manual, std::uint64_t first,
                                                           std::uint64_t seeds) {
  exploration what;
  what.first = first;
  what.seeds = seeds;
  for (const auto& rule : rules) {
    const auto found = explore(what, [&](std::uint64_t seed, std::size_t) {
      report result;
      try {
        const invariant_trap trap;
        result.failure = rule.violation(seed);
      } catch (const std::exception& error) {
        result.failure = std::string{"exception: "} + error.what();
      }
      result.ok = result.failure.empty();
      return result;
    });
    if (!found.failures.empty())
      return {"rule " + rule.name + " (" + manual + "), seed " + std::to_string(found.failures.front().seed) +
              ": " + found.failures.front().failure};
  }
  return {};
}

template <class Plugin>
[[nodiscard]] std::string options_violation(const Plugin& plugin, std::map<std::string, std::string> given) {
  if (plugin.check_options == nullptr)
    return given.empty() ? "" : "there is no check_options, so a node rejects these options";
  if (const auto wrong = plugin.check_options(given))
    return "the options of this run are rejected: " + wrong->message;
  given["no_such_option"] = "1";
  const auto wrong = plugin.check_options(given);
  return wrong && wrong->message.find("no_such_option") != std::string::npos
             ? ""
             : "an unknown option is not rejected by name";
}

}  // namespace quorate::testing
