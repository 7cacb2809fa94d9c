// SPDX-License-Identifier: BSD-3-Clause
// Compares the settings that are fixed at bootstrap, and describes the first difference.
#include "actors/wording.hpp"
#include "runtime/members/founding.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string options_text(const wire::Founding& f) {
  std::string out;
  for (const auto& option : f.options())
    out += (out.empty() ? "" : ", ") + option.name() + " = " + option.value();
  return out.empty() ? "none" : out;
}

bool numbered_alike(const wire::Founding& a, const wire::Founding& b) {
  return std::all_of(a.members().begin(), a.members().end(), [&](const auto& m) {
    return std::any_of(b.members().begin(), b.members().end(),
                       [&](const auto& n) { return n.name() == m.name() && n.id() == m.id(); });
  });
}

}  // namespace

std::string founder_names(const wire::Founding& list) {
  std::vector<std::string> names;
  for (const auto& m : list.members())
    names.push_back(m.name());
  std::sort(names.begin(), names.end());
  return listed(names);
}

std::string founding_difference(const wire::Founding& ours, const wire::Founding& theirs) {
  auto differ = [](std::string_view what, const std::string& a, const std::string& b) {
    return std::string{what} + " differs: here " + a + ", there " + b;
  };
  if (ours.cluster() != theirs.cluster())
    return differ("cluster.name", ours.cluster(), theirs.cluster());
  if (founder_names(ours) != founder_names(theirs))
    return differ("cluster.nodes", founder_names(ours), founder_names(theirs));
  if (!numbered_alike(ours, theirs))
    return "cluster.nodes differs: the names match but the node IDs do not";
  if (ours.protocol() != theirs.protocol())
    return differ("cluster.protocol", ours.protocol(), theirs.protocol());
  if (options_text(ours) != options_text(theirs))
    return differ("cluster." + ours.protocol(), options_text(ours), options_text(theirs));
  if (ours.machine() != theirs.machine())
    return differ("cluster.machine", ours.machine(), theirs.machine());
  if (ours.users() != theirs.users())
    return differ("cluster.access", ours.users() ? "users" : "open", theirs.users() ? "users" : "open");
  return {};
}

std::string origin_difference(const wire::Founding& ours, const wire::Founding& theirs) {
  const auto shown = [](const wire::Founding& list) {
    return list.snapshot().empty() ? "none" : list.snapshot();
  };
  if (ours.snapshot() != theirs.snapshot())
    return "has imported a different etcd snapshot: here " + shown(ours) + "; there " + shown(theirs) +
           ". Restore the same snapshot file on every member";
  return ours.token() == theirs.token() ? "" : "has a different --initial-cluster-token";
}

std::string joining_difference(const wire::Founding& ours, const wire::Founding& theirs) {
  // This node would execute the cluster's log on a state that the cluster never had.
  if (!ours.snapshot().empty() && ours.snapshot() != theirs.snapshot())
    return "this node has imported an etcd snapshot, and can join only with an empty data directory";
  if (theirs.machine() != ours.machine())
    return "this node runs the state machine " + quoted(ours.machine()) + ", but the cluster runs " +
           quoted(theirs.machine()) + " (cluster.machine)";
  if (theirs.users() != ours.users())
    return std::string{"this node's spec sets cluster.access = "} +
           (ours.users() ? "\"users\"" : "\"open\"") +
           ", but the cluster was bootstrapped with a different mode";
  return {};
}

}  // namespace quorate
