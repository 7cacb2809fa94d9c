// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/member_trim.hpp"

#include "runtime/cli/keyspace_info.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/reconfiguration.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>

namespace quorate::cli {

namespace {

constexpr std::string_view index_placeholder = "{i}";

/// Returns the index for which `pattern` expands to `name`.
std::optional<std::uint64_t> index_in_name(std::string pattern, const std::string& name) {
  std::uint64_t index = 0;
  const auto at = pattern.find(index_placeholder);
  const auto fixed = pattern.size() - index_placeholder.size();
  if (name.size() <= fixed ||
      std::from_chars(name.data() + at, name.data() + at + (name.size() - fixed), index).ec != std::errc{})
    return std::nullopt;
  pattern.replace(at, index_placeholder.size(), std::to_string(index));
  return pattern == name ? std::optional{index} : std::nullopt;
}

struct trim_survey {
  std::map<std::string, bool> holds_shards;  ///< by node name
  std::vector<keyspace_info> keyspaces;
};

/// Merges the views of all endpoints, because one that lags may not know the newest nodes.
trim_survey survey_for_trim(common settings) {
  trim_survey survey;
  std::string faults;
  for (const auto& address : http_client::parse_addresses(settings.nodes)) {
    settings.nodes = endpoint_text(address);
    auto node = settings.cluster();
    try {
      const auto view = parse_object(ask(node, {"GET", "/cluster"}).body);
      if (!view.contains("protocol"))
        throw std::runtime_error{"it has not joined a cluster"};
      for (const auto* list : {"members", "observers"})
        for (const auto& entry : list_of(view, list))
          survey.holds_shards[text_of(entry, "name")] = entry.value("holds_shards", true);
      if (survey.keyspaces.empty())
        survey.keyspaces = parse_keyspaces(local_keyspaces(node));
    } catch (const std::runtime_error& e) {
      faults.append("; ").append(address.text()).append(": ").append(e.what());
    }
  }
  if (survey.holds_shards.empty())
    throw std::runtime_error{"no endpoint lists the cluster's nodes" + faults};
  return survey;
}

/// Returns the nodes to remove, the highest first. Throws if only some of them could be removed.
std::vector<std::string> surplus_nodes(const trim_survey& survey, const std::string& pattern,
                                       std::uint64_t count) {
  std::vector<std::string> surplus;
  std::size_t holders = 0;
  auto has_match = false;
  for (const auto& [name, holds_shards] : survey.holds_shards) {
    const auto index = index_in_name(pattern, name);
    has_match = has_match || index.has_value();
    if (index && *index >= count)
      surplus.push_back(name);
    else if (holds_shards)
      ++holders;
  }
  if (!has_match)
    throw refusal(404, "no node's name matches " + pattern + ": see quorate member list");
  if (surplus.size() == survey.holds_shards.size())
    throw std::runtime_error{"no node would remain: raise the count; {i} counts from 0"};
  for (const auto& keyspace : survey.keyspaces)
    if (!surplus.empty() && !keyspace.dropping && keyspace.replicas > holders)
      throw std::runtime_error{
          "the keyspace " + keyspace.name + " has " + count_text(keyspace.replicas, "replica") +
          ", but only " + count_text(holders, "node") + " would remain for them: lower its replicas first"};
  std::ranges::sort(surplus, [&](const std::string& left, const std::string& right) {
    return index_in_name(pattern, left) > index_in_name(pattern, right);
  });
  return surplus;
}

}  // namespace

int run_member_trim(const invocation& args) {
  const auto pattern = args.utf8("pattern");
  if (const auto at = pattern.find(index_placeholder);
      at == std::string::npos || at != pattern.rfind(index_placeholder))
    throw std::invalid_argument{"the pattern \"" + pattern + "\" must contain {i} once, as in quorate-{i}"};
  const auto surplus = surplus_nodes(survey_for_trim(args.settings()), pattern, args.number("count"));
  table rows{{"REMOVED"}};
  for (const auto& name : surplus) {
    auto removal = args;
    removal.values["name"] = {name};
    try {
      static_cast<void>(reconfigure(removal, {"DELETE", "/cluster/nodes/" + percent_encoded(name)}));
    } catch (const std::runtime_error&) {
      print_note("stopped at " + name + ", after removing " + count_text(rows.size() - 1, "node"));
      throw;
    }
    rows.push_back({name});
  }
  print_listing(args.as_json(), nlohmann::json{{"removed", surplus}}.dump(), rows);
  return done;
}

}  // namespace quorate::cli
