// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/history_diagnosis.hpp"

#include "actors/wording.hpp"
#include "runtime/cli/requests/value_texts.hpp"

namespace quorate::cli {

namespace {

nlohmann::json history_in(const nlohmann::json& view) {
  return view.contains("history") ? view["history"] : nlohmann::json::object();
}

std::uint64_t history_index(const node_report& node) {
  return history_in(node.view).value("index", std::uint64_t{0});
}

struct reported_history {
  std::set<std::string> names;
  const node_report* furthest = nullptr;  ///< null if only its peers have reported it
  const node_report* serving = nullptr;
  bool has_fenced_node = false;

  [[nodiscard]] std::string contents() const {
    if (furthest == nullptr)
      return "it was not checked";
    const auto history = history_in(furthest->view);
    std::string text = "begun by a bootstrap";
    if (furthest->view.contains("recovered_index"))
      text = std::string{history.value("automatic", false) ? "begun by --restore-if-empty"
                                                           : "restored or forcibly recovered"} +
             " at index " + furthest->view["recovered_index"].dump();
    if (const auto begun_ms = history.value("begun_ms", std::int64_t{0}); begun_ms > 0)
      text += " on " + time_text(begun_ms / 1'000);
    text += ", now at index " + std::to_string(history_index(*furthest));
    if (history.contains("keys"))
      text += " with " + count_text(history.value("keys", std::uint64_t{0}), "key") + " outside keyspaces";
    return text + "; it " +
           (serving != nullptr ? "serves"
            : has_fenced_node  ? "is fenced"
                               : "has no majority");
  }

  /// Whether the nodes of `other` can join it on their directories.
  [[nodiscard]] bool can_take_back(const reported_history& other) const {
    if (other.furthest == nullptr)
      return false;
    const auto own = history_in(furthest->view);
    const auto theirs = history_in(other.furthest->view);
    return text_of(own, "bootstrap") == text_of(theirs, "bootstrap") &&
           ((serving == nullptr && has_fenced_node) ||
            own.value("begun_ms", std::int64_t{0}) > theirs.value("begun_ms", std::int64_t{0}));
  }
};

using history_table = std::map<std::string, reported_history>;

std::string how_to_keep(const reported_history& kept, const history_table& all) {
  if (kept.furthest == nullptr)
    return "Add its nodes to --endpoints.";
  std::vector<std::string> returning;
  std::vector<std::string> renewed;
  for (const auto& [id, other] : all)
    if (&other != &kept)
      std::ranges::copy(other.names, std::back_inserter(kept.can_take_back(other) ? returning : renewed));
  const auto force = "node_runtime --force-new-epoch on the directory of " + kept.furthest->name();
  std::string text = "To keep this history, stop the nodes of the others.";
  if (kept.serving == nullptr)
    text += kept.has_fenced_node
                ? " Stop its own too, run " + force + ", start that node, and start the rest with --join."
                : " Start its other members on their volumes, or, if those are lost, run " + force + ".";
  const auto join =
      " with --join=" + (kept.serving != nullptr ? kept.serving : kept.furthest)->address.text();
  if (!returning.empty())
    text += " Start " + listed(returning) + " on the same directory" + join + ".";
  if (!renewed.empty())
    text += " Move the directory of " + listed(renewed) + " aside, and start on an empty one" + join +
            ", followed by quorate member replace for a member.";
  return text + " --join takes the place of any restore option. Shards that have lost their majority need "
                "quorate keyspace recover before a member can be replaced.";
}

}  // namespace

bool histories_differ(const nlohmann::json& one, const nlohmann::json& other) {
  return one.contains("history") && other.contains("history") &&
         text_of(one["history"], "id") != text_of(other["history"], "id");
}

void diagnose_histories(const std::vector<node_report>& reports, std::vector<finding>& findings) {
  history_table histories;
  for (const auto& node : reports) {
    if (!node.view.contains("history"))
      continue;
    auto& history = histories[text_of(node.view["history"], "id")];
    history.names.insert(node.name());
    history.has_fenced_node = history.has_fenced_node || node.view.value("fenced", false);
    if (history.furthest == nullptr || history_index(node) > history_index(*history.furthest))
      history.furthest = &node;
    if (node.view.value("majority", false) && node.view.value("member", false))
      history.serving = &node;
    for (const auto& met : list_of(node.view["history"], "others"))
      histories[text_of(met, "id")].names.insert(text_of(met, "node"));
    if (const auto kept = node.view["history"].value("set_aside", std::vector<std::string>{}); !kept.empty())
      findings.push_back({"earlier_data", node.name(),
                          node.name() + " keeps data that it no longer uses: " + listed(kept),
                          "It may have writes that the cluster lacks. Delete it from the data directory once "
                          "it is not needed.",
                          true});
  }
  if (histories.size() < 2)
    return;
  for (const auto& [id, history] : histories)
    findings.push_back({"history", *history.names.begin(),
                        "one of " + std::to_string(histories.size()) + " histories of this cluster is on " +
                            listed(std::vector<std::string>{history.names.begin(), history.names.end()}) +
                            ": " + history.contents(),
                        how_to_keep(history, histories)});
}

}  // namespace quorate::cli
