// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/group_repairs.hpp"

#include "runtime/cli/output.hpp"
#include "runtime/cli/split_following.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

/// Repeats the request until the group is done. Adds the number of changed entries to `count`.
void add_repairs(endpoints& to, const common& group, const std::string& method, const std::string& target,
                 std::uint64_t& count) {
  for (auto step = target;;) {
    const auto result = parse_object(ask(to, {method, group.scoped(step)}).body);
    count += result.value("count", std::uint64_t{0});
    if (result.value("more", false))
      continue;
    if (!result.contains("next"))
      return;
    step = with_parameter(with_parameter(target, "from", result["next"].dump()), "before",
                          result["before"].dump());
  }
}

}  // namespace

std::vector<nlohmann::json> groups_in(const std::string& response) {
  const auto body = parse_object(response);
  if (!body.contains("shards"))
    return std::vector<nlohmann::json>(1, body);
  const auto& shards = list_of(body, "shards");
  return std::vector<nlohmann::json>(shards.begin(), shards.end());
}

common settings_for_group(common settings, const nlohmann::json& group, std::size_t count) {
  if (group.contains("shard") && settings.shard.empty()) {
    settings.shard = group["shard"].dump();
    settings.shards = std::to_string(count);
  }
  return settings;
}

std::string with_parameter(const std::string& target, const std::string& name, const std::string& value) {
  const auto pair = value.empty() ? name + "=" : parameters({{name, value}}).substr(1);
  return target + (target.contains('?') ? '&' : '?') + pair;
}

std::uint64_t repair_group(endpoints& to, const common& group, const std::string& method,
                           const std::string& target) {
  std::uint64_t count = 0;
  add_repairs(to, group, method, target, count);
  return count;
}

std::uint64_t repair_groups(const common& settings, const std::string& method, const std::string& target,
                            const std::string& needed) {
  auto to = settings.cluster();
  std::uint64_t count = 0;
  const auto groups = groups_in(ask(to, {"GET", settings.scoped("/actors/backlog")}).body);
  for (const auto& group : groups)
    if (needed.empty() || group.value(needed, std::uint64_t{0}) > 0)
      follow_splits(settings_for_group(settings, group, groups.size()),
                    [&](const common& shard) { add_repairs(to, shard, method, target, count); });
  return count;
}

int print_repaired(const invocation& args, std::uint64_t count) {
  print(args.as_json() ? nlohmann::json{{"count", count}}.dump() + "\n" : std::to_string(count) + "\n");
  return done;
}

}  // namespace quorate::cli
