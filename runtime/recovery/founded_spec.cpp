// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/founded_spec.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"

#include <algorithm>

namespace quorate {

namespace {

using option_map = std::map<std::string, std::string>;

option_map options_of(const wire::Founding& list) {
  option_map out;
  for (const auto& option : list.options())
    out[option.name()] = option.value();
  return out;
}

void add(std::string& line, const std::string& part) {
  if (part.empty())
    return;
  line += (line.empty() ? "" : "; ") + part;
}

/// `key`: what was founded, what the spec says.
std::string differing(const std::string& key, const std::string& founded, const std::string& spec) {
  return key + " is " + founded + " (the config file says " + spec + ")";
}

std::string protocol_differences(const cluster_spec& spec, const wire::Founding& list) {
  if (spec.protocol != list.protocol())
    return spec.named.contains("protocol")
               ? differing("cluster.protocol", quoted(list.protocol()), quoted(spec.protocol))
               : std::string{};
  std::string out;
  const auto founded = options_of(list);
  for (const auto& [name, value] : spec.protocol_options) {
    const auto found = founded.find(name);
    if (found == founded.end() || found->second != value)
      add(out, differing("cluster." + spec.protocol + "." + name,
                         found == founded.end() ? "the default" : found->second, value));
  }
  return out;
}

std::string node_differences(const std::vector<node_spec>& nodes) {
  std::vector<std::string> unfounded;
  std::vector<std::string> silent;
  for (const auto& n : nodes) {
    if (n.founded_without && n.votes)
      unfounded.push_back(n.name);
    else if (!n.founded_without && n.host.empty())
      silent.push_back(n.name);
  }
  std::string out;
  if (!unfounded.empty())
    add(out, "cluster.nodes lists " + listed(unfounded) + ", not among the bootstrapped members");
  if (!silent.empty())
    add(out, "cluster.nodes omits " + listed(silent) +
                 ", still a member, so this node cannot initiate a connection to it");
  return out;
}

std::vector<node_spec> nodes_of(const cluster_spec& spec, const wire::Founding& list) {
  std::vector<node_spec> out;
  std::uint32_t number = limits::node_numbers_max - 1'000;
  for (const auto& m : list.members()) {
    auto& n = out.emplace_back();
    if (const auto* known = spec.find(m.name()))
      n = *known;
    n.name = m.name();
    n.id = node_id{m.id()};
    n.founded_without = false;
  }
  auto others = spec.nodes;
  std::sort(others.begin(), others.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  for (auto& n : others) {
    if (std::any_of(out.begin(), out.end(), [&](const auto& m) { return m.name == n.name; }))
      continue;
    // Above all numbers that are ever given: who joins later gets the next one.
    n.id = node_id{number++};
    n.founded_without = true;
    out.push_back(n);
  }
  return out;
}

status check_known(const wire::Founding& list, const known_names& known) {
  const auto check = [&](const std::string& what, const std::string& name,
                         const std::vector<std::string>& names) {
    if (std::find(names.begin(), names.end(), name) != names.end())
      return status{};
    return status{
        failure{errc::bad_config, "the cluster was bootstrapped with cluster." + what + " = " + quoted(name) +
                                      ", which this program does not support; supported: " + listed(names)}};
  };
  if (founding_level(list) > level_newest)
    return failure{errc::bad_config, level_unsupported(founding_level(list), level_newest)};
  if (auto problem = check("protocol", list.protocol(), known.protocols))
    return problem;
  if (auto problem = check("machine", list.machine(), known.machines))
    return problem;
  if (known.check_options)
    if (const auto problem = known.check_options(list.protocol(), options_of(list)))
      return failure{errc::bad_config,
                     "the cluster was bootstrapped with options for cluster." + list.protocol() +
                         " that this program does not accept: " + printable(problem->message)};
  return {};
}

}  // namespace

founded_spec_result spec_as_founded(cluster_spec spec, const std::string& node, const wire::Founding& list,
                                    const known_names& known, bool joined) {
  if (const auto problem = check_known(list, known))
    return *problem;
  if (!joined && std::none_of(list.members().begin(), list.members().end(),
                              [&](const auto& m) { return m.name() == node; }))
    return failure{errc::corrupt, "the bootstrap record in this data directory does not list " +
                                      quoted(node) + ": the directory belongs to another node"};
  founded_spec result;
  add(result.warning, protocol_differences(spec, list));
  if (spec.named.contains("machine") && spec.machine != list.machine())
    add(result.warning, differing("cluster.machine", quoted(list.machine()), quoted(spec.machine)));
  if (spec.named.contains("access") && spec.users != list.users())
    add(result.warning,
        differing("cluster.access", list.users() ? "users" : "open", spec.users ? "users" : "open"));
  spec.nodes = nodes_of(spec, list);
  // Who has joined later need not be in anybody's spec, and spec and founding differ from then on.
  if (!joined)
    add(result.warning, node_differences(spec.nodes));
  spec.protocol = list.protocol();
  spec.protocol_options = options_of(list);
  spec.machine = list.machine();
  spec.users = list.users();
  if (!result.warning.empty())
    result.warning =
        "the config file differs from the settings fixed at bootstrap, which remain in effect: " +
        result.warning;
  result.spec = std::move(spec);
  return result;
}

founded_spec_result spec_as_founded(cluster_spec spec, const std::string& node, const journal& saved,
                                    const known_names& known) {
  const auto state = founding::saved_in(*saved.view(lasting_role(founding::kind)));
  if (!state)
    return failure{errc::corrupt, "the bootstrap record in the journal cannot be read"};
  if (state->phase() == wire::Hello::BLANK)
    return founded_spec{std::move(spec), {}};
  auto result = spec_as_founded(std::move(spec), node, state->founding(), known, state->admitted() != 0);
  if (auto* founded = std::get_if<founded_spec>(&result)) {
    founded->self = node_id{state->admitted()};
    founded->told = state->epoch();
  }
  return result;
}

}  // namespace quorate
