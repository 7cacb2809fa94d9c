// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/founded_spec.hpp"

#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/founding.hpp"

#include <algorithm>

namespace quorate {

namespace {

using option_map = std::map<std::string, std::string>;

option_map founding_options(const wire::Founding& list) {
  option_map out;
  for (const auto& option : list.options())
    out[option.name()] = option.value();
  return out;
}

void add_clause(std::string& line, const std::string& part) {
  if (part.empty())
    return;
  line += (line.empty() ? "" : "; ") + part;
}

/// `key`: what was founded, what the spec says.
std::string differing(const std::string& key, const std::string& founded, const std::string& spec) {
  return key + " is " + founded + " (the config file says " + spec + ")";
}

std::string protocol_differences(const cluster_spec& spec, const wire::Epoch& record) {
  if (spec.protocol != record.protocol())
    return spec.named.contains("protocol")
               ? differing("cluster.protocol", quoted(record.protocol()), quoted(spec.protocol))
               : std::string{};
  std::string out;
  const auto founded = quorate::options_of(record);
  for (const auto& [name, value] : spec.protocol_options) {
    const auto found = founded.find(name);
    if (found == founded.end() || found->second != value)
      add_clause(out, differing("cluster." + spec.protocol + "." + name,
                                found == founded.end() ? "the default" : found->second, value));
  }
  return out;
}

std::string node_differences(const cluster_spec& spec, const wire::Founding& list,
                             const wire::Epoch& record) {
  std::vector<std::string> unfounded;
  for (const auto& n : spec.nodes)
    if (n.votes && member_named(record, n.name) == nullptr && observer_named(record, n.name) == nullptr)
      unfounded.push_back(n.name);
  std::ranges::sort(unfounded);
  // Members that have joined later need not be in the file.
  std::vector<std::string> silent;
  for (const auto& m : list.members())
    if (const auto* known = spec.find(m.name());
        member_named(record, m.name()) != nullptr && (known == nullptr || known->host.empty()))
      silent.push_back(m.name());
  std::string out;
  if (!unfounded.empty())
    add_clause(out, "cluster.nodes lists " + listed(unfounded) + ", not among the " +
                        (record.number() == 0 ? "bootstrapped" : "current") + " members");
  if (!silent.empty())
    add_clause(out, "cluster.nodes omits " + listed(silent) +
                        ", still a member, so this node cannot initiate a connection to it");
  return out;
}

/// One line on how the config file differs from the cluster in the epoch of `record`; empty if it does not.
std::string config_warning(const cluster_spec& spec, const wire::Founding& list, const wire::Epoch& record,
                           bool joined) {
  std::string line;
  add_clause(line, protocol_differences(spec, record));
  if (spec.named.contains("machine") && spec.machine != list.machine())
    add_clause(line, differing("cluster.machine", quoted(list.machine()), quoted(spec.machine)));
  // Who has joined later need not be in anybody's spec, and spec and founding differ from then on.
  if (!joined)
    add_clause(line, node_differences(spec, list, record));
  if (line.empty())
    return line;
  return std::string{"the config file differs from the "} +
         (record.number() == 0 ? "settings fixed at bootstrap" : "cluster's current settings") +
         ", which remain in effect: " + line;
}

wire::Epoch first_record_of(const wire::Founding& list) {
  wire::Epoch record;
  *record.mutable_members() = list.members();
  record.set_protocol(list.protocol());
  *record.mutable_options() = list.options();
  return record;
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
    if (const auto problem = known.check_options(list.protocol(), founding_options(list)))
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
  result.warning_in = [spec, list, joined](const wire::Epoch& record) {
    return config_warning(spec, list, record, joined);
  };
  result.warning = result.warning_in(first_record_of(list));
  spec.nodes = nodes_of(spec, list);
  spec.protocol = list.protocol();
  spec.protocol_options = founding_options(list);
  spec.machine = list.machine();
  spec.users = list.users();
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
