// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/diagnosis.hpp"

#include "actors/wording.hpp"
#include "runtime/cli/doctor/catch_up_diagnosis.hpp"
#include "runtime/cli/doctor/history_diagnosis.hpp"
#include "runtime/cli/doctor/shard_diagnosis.hpp"
#include "runtime/cli/requests/value_texts.hpp"

#include <ctime>
#include <ranges>

namespace quorate::cli {

namespace {

using nlohmann::json;

std::uint64_t count_in(const json& object, const char* name) {
  return object.value(name, std::uint64_t{0});
}

/// Returns null if the view does not list the node.
const json* entry_for(const json& view, const char* field, const std::string& value) {
  for (const auto* list : {"members", "observers"})
    for (const auto& node : list_of(view, list))
      if (text_of(node, field) == value)
        return &node;
  return nullptr;
}

struct reported_change {
  std::string text;
  std::string node;
  bool is_copying = false;
};

std::vector<reported_change> changes_in(const json& view) {
  std::vector<reported_change> changes;
  for (const auto& [text, step] : std::views::zip(list_of(view, "changes"), list_of(view, "change_steps")))
    changes.push_back({text.get<std::string>(), text_of(step, "node"), text_of(step, "step") == "copying"});
  return changes;
}

class examination {
public:
  examination(const std::vector<node_report>& reports, const diagnosis_limits& limits)
      : reports_(reports), limits_(limits), reference_(reference_report(reports)) {}

  std::vector<finding> run() {
    diagnose_histories(reports_, findings_);
    check_loading();
    check_membership();
    if (reference_ != nullptr) {
      for (const auto& member : list_of(reference_->view, "members"))
        check_member(member);
      check_tolerance();
      check_coverage();
    }
    for (const auto* node : nodes_) {
      check_lag(*node);
      check_state(*node);
      check_resources(*node);
      check_scale_down(*node);
      check_clock(*node);
    }
    check_versions();
    check_level();
    check_endpoints();
    if (reference_ != nullptr)
      for (auto& about_shards : diagnose_shards(*reference_, nodes_, reports_))
        findings_.push_back(std::move(about_shards));
    diagnose_catch_up(nodes_, findings_);
    return std::move(findings_);
  }

private:
  [[nodiscard]] bool found(std::string_view check, const std::string& node) const {
    return std::ranges::any_of(findings_,
                               [&](const finding& f) { return f.check == check && f.node == node; });
  }

  void add(finding next) {
    if (!found(next.check, next.node))
      findings_.push_back(std::move(next));
  }

  [[nodiscard]] const node_report* report_of(const std::string& name) const {
    const auto at = std::ranges::find_if(nodes_, [&](const node_report* r) { return r->name() == name; });
    return at == nodes_.end() ? nullptr : *at;
  }

  /// Such a node is silent to its peers, but must be neither restarted nor replaced.
  void check_loading() {
    for (const auto& report : reports_)
      if (report.loading)
        add({"loading", report.name(), report.name() + " is starting: it is loading its data",
             wait_for_loading({report.name()})});
  }

  /// Selects the nodes that belong to the reference node's cluster.
  void check_membership() {
    for (const auto& report : reports_) {
      if (!report.responded() || report.loading)
        continue;
      const auto name = report.name();
      if (report.view.value("fenced", false)) {
        // The node's own message has the remedy for its case, after the first sentence.
        const auto reason = text_of(report.view, "reason");
        const auto end = std::min(reason.find(". "), reason.size());
        add({"fenced", name, name + " is fenced: " + reason.substr(0, end),
             reason.substr(std::min(end + 2, reason.size())) + "."});
      } else if (report.view.contains("loading_peer")) {
        add({"membership", name, name + " is starting: " + text_of(report.view, "reason"),
             "Wait until that node has loaded its data."});
      } else if (reference_ == nullptr || !report.view.value("founded", false)) {
        const auto* entry = reference_ == nullptr ? nullptr : entry_for(reference_->view, "name", name);
        add({"membership", name, name + " is not part of a cluster: " + text_of(report.view, "reason"),
             report.view.value("restoring", false)
                 ? "Wait for the restore, and check that its target is available."
             : entry == nullptr ? "Start all configured members to bootstrap, or start it with --join."
             : !reference_->view.value("majority", false)
                 ? "Start it on its old data directory. It cannot be replaced while there is no majority."
             : entry->contains("purpose")
                 ? "A node without a vote joins by itself with --join, once no shard needs its old disk."
                 : "If its data directory is new, run quorate member replace " + name + "."});
      } else if (entry_for(reference_->view, "disk", text_of(report.view, "disk")) != nullptr &&
                 text_of(reference_->view, "lineage") == text_of(report.view, "lineage")) {
        nodes_.push_back(&report);
      } else if (!histories_differ(reference_->view, report.view)) {
        add({"membership", name,
             name + " is not a member of " + reference_->name() +
                 "'s cluster: it was removed, or forms another cluster",
             "Stop it and remove it from the endpoints, or start it with --join."});
      }
    }
  }

  void check_member(const json& member) {
    const auto name = text_of(member, "name");
    const auto* own = report_of(name);
    std::vector<std::string> cut_off;
    auto seen = false;
    if (own != nullptr)
      check_pace(name, own->view.at("log"));
    for (const auto* node : nodes_) {
      const auto* entry = entry_for(node->view, "disk", text_of(member, "disk"));
      if (entry == nullptr || node == own || !entry->contains("reachable"))
        continue;
      // A node that is cut off itself says nothing about the others.
      if (!node->view.value("majority", false) && reference_->view.value("majority", false))
        continue;
      if (!entry->value("reachable", false)) {
        cut_off.push_back(node->name());
        continue;
      }
      seen = true;
      check_pace(name, *entry);
      if (own == nullptr)
        check_flags(name, entry->value("quarantined", false), text_of(*entry, "room"), "");
    }
    if (seen || (own != nullptr && (own == reference_ || own->view.value("majority", false)))) {
      ++voters_up_;
      voters_lagging_ += found("lag", name) ? 1 : 0;
    }
    const auto has_other_history = std::ranges::any_of(reports_, [&](const node_report& report) {
      return report.name() == name && histories_differ(reference_->view, report.view);
    });
    if (!cut_off.empty() && !found("fenced", name) && !found("loading", name) && !has_other_history)
      add({"unreachable", name, name + " is unreachable from " + listed(cut_off),
           own != nullptr || seen
               ? "It is running: check the network and the certificates between the peer ports."
           : !reference_->view.value("majority", false)
               ? "Start it, or repair the network. A member cannot be replaced while there is no majority."
               : "Start it, or repair the network. If its disk is lost, start it on an empty directory and "
                 "run quorate member replace " +
                     name + "."});
  }

  void check_pace(const std::string& name, const json& entry) {
    if (text_of(entry, "pace") == "lagging")
      add({"lag", name, name + " is lagging by " + std::to_string(count_in(entry, "lag_ms") / 1'000) + " s",
           "Route clients to other nodes. If the lag does not shrink, check its disk, CPU and network."});
  }

  /// The reports are not simultaneous, so each is compared only with itself.
  void check_lag(const node_report& source) {
    check_pace(source.name(), source.view.at("log"));
    std::map<std::string, std::uint64_t> applied{{source.name(), count_in(source.view.at("log"), "applied")}};
    auto newest = applied.begin()->second;
    for (const auto& member : list_of(source.view, "members")) {
      const auto name = text_of(member, "name");
      const auto index = count_in(member, "applied");
      newest = std::max(newest, index);
      // Of a silent node, the view has only the last known index, which is outdated if the node runs
      // elsewhere.
      if (index > 0 && (member.value("reachable", false) || report_of(name) == nullptr))
        applied.emplace(name, index);
    }
    for (const auto& [name, index] : applied)
      if (newest - index > limits_.lag_batches)
        add({"lag", name, name + " is " + std::to_string(newest - index) + " batches behind",
             "It catches up by itself. If the gap does not shrink, check its disk, CPU and network."});
  }

  void check_tolerance() {
    const auto voters = list_of(reference_->view, "members").size();
    const auto available = voters_up_ - voters_lagging_;
    const auto count = std::to_string(available) + " of " + std::to_string(voters) + " members are available";
    // A loading node that is known only by an address may be any member.
    std::vector<std::string> loading;
    for (const auto& report : reports_)
      if (report.loading &&
          std::ranges::none_of(list_of(reference_->view, "observers"),
                               [&](const json& one) { return text_of(one, "name") == report.name(); }))
        loading.push_back(report.name());
    const auto is_enough = (voters_up_ + loading.size()) * 2 > voters;
    if (voters_up_ * 2 <= voters)
      add({"majority", "", "there is no majority, so writes fail: " + count,
           loading.empty()
               ? "Start the missing members. If their disks are lost for good, recover with node_runtime "
                 "--force-new-epoch."
               : (is_enough ? "" : "Start the missing members. ") + wait_for_loading(loading)});
    else if (voters_lagging_ > 0 && available * 2 <= voters + 2)
      add({"tolerance", "",
           "no failure tolerance is left: " + count + ", and the next failure may stop writes",
           "Let the lagging members catch up before any restart or upgrade."});
    else if ((voters_up_ - 1) * 2 <= voters)
      add({"tolerance", "", "no failure tolerance is left: " + count + ", and the next failure stops writes",
           !loading.empty() && voters_up_ + loading.size() >= voters ? wait_for_loading(loading)
           : voters_up_ < voters ? "Bring back or replace the missing members before any restart or upgrade."
                                 : "Grow the cluster to three members: start nodes with --join.",
           voters == 1});
  }

  void check_scale_down(const node_report& node) {
    if (const auto reason = text_of(node.view, "scale_down_blocked"); !reason.empty())
      add({"scale_down", "", reason,
           "Keep the surplus nodes running. Remove the cause, or raise the count again."});
  }

  void check_clock(const node_report& node) {
    if (!node.view.contains("wrong_clock"))
      return;
    const auto& clock = node.view["wrong_clock"];
    const auto offset_s = clock.value("offset_s", std::int64_t{0});
    add({"clock", node.name(),
         "the clock of " + node.name() + " is " + span_text(static_cast<std::uint64_t>(std::abs(offset_s))) +
             (offset_s > 0 ? " ahead of " : " behind ") +
             (clock.value("corrected", false) ? "the majority's"
                                              : "another member's, and no majority agrees on the time"),
         "Synchronize the machines' clocks, for example with NTP.", true});
  }

  void check_coverage() {
    for (const auto* list : {"members", "observers"})
      for (const auto& node : list_of(reference_->view, list)) {
        const auto name = text_of(node, "name");
        if (std::ranges::none_of(reports_, [&](const node_report& r) { return r.name() == name; }) &&
            !found("unreachable", name))
          add({"unchecked", name,
               "the version and certificate of " + name + " were not checked: its address is unknown",
               limits_.is_run_by_node ? "Give it an http address that the other nodes can reach."
                                      : "Add it to --endpoints.",
               true});
      }
  }

  void check_flags(const std::string& name, bool quarantined, const std::string& room,
                   const std::string& figures) {
    if (quarantined)
      add({"diverged", name, name + " is quarantined: its state diverged from the majority",
           "It repairs itself from a healthy member. If it stays so, keep its data directory, which may have "
           "the only replica of a shard, start it on a new one and run "
           "quorate member replace " +
               name + "."});
    if (!room.empty() && room != "ok")
      add({"disk", name, name + (room == "low" ? " is low on disk space" : " has a full disk") + figures,
           "Enlarge the file system, or free space with quorate del, compact and trim."});
  }

  /// Nodes compare their states themselves. A majority quarantines a diverged node; without one, all keep serving.
  void check_state(const node_report& node) {
    const auto others = count_in(node.view.at("log"), "divergences");
    const auto is_settled = std::ranges::any_of(
        list_of(node.view, "members"), [](const json& member) { return member.value("quarantined", false); });
    if (others > 0 && !is_settled && !node.view.at("log").value("quarantined", false))
      add({"diverged", node.name(),
           "the state of " + node.name() + " has diverged from " + std::to_string(others) +
               " of the other members",
           "Start all members, so that a majority can decide which state is right. Look for a "
           "nondeterministic state machine, a different build or a faulty disk."});
  }

  void check_resources(const node_report& node) {
    const auto name = node.name();
    const auto& storage = node.view.at("storage");
    const auto free = count_in(storage, "free_bytes");
    const auto reserve = count_in(storage, "reserve_bytes");
    const auto* entry = entry_for(node.view, "name", name);
    const auto* estimate = free < reserve ? "full" : free / 2 < reserve ? "low" : "ok";
    check_flags(name, node.view.at("log").value("quarantined", false),
                entry != nullptr ? entry->value("room", estimate) : estimate,
                ": " + size_text(free) + " free, with a reserve of " + size_text(reserve));
    if (node.quarantines > 0)
      add({"diverged", name, name + " has repaired a diverged state since it started",
           "Find the cause in its log and its folders diverged-* and shards/*.diverged-*, then delete these.",
           true});
    if (node.certificate_expiry && *node.certificate_expiry < limits_.certificates_valid_until)
      add({"certificate", name,
           "the certificate of " + name + ", or its CA, " + expiry_text(*node.certificate_expiry),
           "Run quorate cert renew " + name +
               " and copy the files to the node. For the CA, run quorate cert authority first."});
    // Anything that the other checks have not explained.
    const auto explained = std::ranges::any_of(findings_, [&](const finding& f) {
      return !f.is_warning && (f.node == name || f.check == "majority" ||
                               (f.check == "disk" && text_of(node.readiness, "error") == "disk_full"));
    });
    if (node.readiness.is_object() && !explained)
      add({"readiness", name, name + " is not ready: " + text_of(node.readiness, "message"),
           "Route clients to other nodes, and read this node's log."});
  }

  void check_versions() {
    std::map<std::string, std::vector<std::string>> by_version;
    for (const auto* node : nodes_)
      if (!node->version.empty())
        by_version[node->version].push_back(node->name());
    std::string list;
    for (const auto& [number, names] : by_version)
      list.append(list.empty() ? "" : "; ").append(number).append(" on ").append(listed(names));
    if (by_version.size() > 1)
      add({"versions", "", "the nodes run mixed versions: " + list, "Finish the rolling upgrade."});
  }

  void check_level() {
    const auto reporter =
        std::ranges::find_if(nodes_, [](const auto* node) { return node->view.contains("next_level"); });
    if (reporter == nodes_.end())
      return;
    const auto& next = (*reporter)->view["next_level"];
    const auto level = text_of(next, "level");
    const auto present = "the cluster is at feature level " + text_of((*reporter)->view, "level") +
                         " and lacks the fixes of level " + level;
    if (next.contains("in_s"))
      add({"level", "",
           present + "; it rises by itself at " +
               time_text(std::time(nullptr) + next.value("in_s", std::int64_t{0})),
           "A rollback is possible until then. Run quorate level " + level +
               " to raise it now, or restart a node with QUORATE_LEVEL_DELAY=never to hold it.",
           true});
    else
      add({"level", "", present + "; it stays there because " + text_of(next, "held_by"),
           "Remove that cause, or run quorate level " + level + " once all nodes are upgraded.", true});
  }

  void check_endpoints() {
    for (const auto& report : reports_) {
      if (report.responded() || report.loading)
        continue;
      const auto name = report.name();
      const auto* entry = reference_ == nullptr ? nullptr : entry_for(reference_->view, "name", name);
      // The cluster may use addresses that are not meant to work from here.
      const auto is_fine = report.discovered && entry != nullptr && entry->value("reachable", false);
      if (report.rejected)
        add({"credentials", name, name + " rejects this client: " + report.error,
             "Use a user with the role admin or observer."});
      else if (!found("unreachable", name))
        add({is_fine ? "unchecked" : "unreachable", name,
             name + " is unreachable from this " + (limits_.is_run_by_node ? "node: " : "client: ") +
                 report.error,
             limits_.is_run_by_node
                 ? "Check that it is running, and that the other nodes can reach its HTTP address."
                 : "Check that it is running, that --endpoints has its HTTP address, and the TLS settings.",
             is_fine});
    }
  }

  const std::vector<node_report>& reports_;
  diagnosis_limits limits_;
  const node_report* reference_ = nullptr;  ///< the node with the most current view
  std::vector<const node_report*> nodes_;   ///< those of its cluster that have responded
  std::size_t voters_up_ = 0;
  std::size_t voters_lagging_ = 0;  ///< of those; they serve no reads, but may still vote
  std::vector<finding> findings_;
};

}  // namespace

const node_report* reference_report(const std::vector<node_report>& reports) {
  const auto rank = [](const node_report* r) {
    return std::tuple{r->view.value("member", false), r->view.value("majority", false),
                      count_in(r->view, "epoch")};
  };
  const node_report* best = nullptr;
  for (const auto& report : reports)
    if (report.responded() && report.view.value("founded", false) &&
        (best == nullptr || rank(&report) > rank(best)))
      best = &report;
  return best;
}

bool is_etcd_mode(const json& view) {
  if (view.contains("mode"))
    return text_of(view, "mode") == "etcd";
  return text_of(view, "name") == "etcd" &&
         std::ranges::any_of(list_of(view, "members"), [](const json& one) { return one.contains("etcd"); });
}

std::vector<finding> diagnose(const std::vector<node_report>& reports, const diagnosis_limits& limits) {
  return examination{reports, limits}.run();
}

std::set<std::string> pending_changes(const std::vector<node_report>& reports, bool with_copying) {
  std::set<std::string> changes;
  std::set<std::string> nodes;
  for (const auto& report : reports)
    for (auto& change : changes_in(report.view)) {
      nodes.insert(change.node);
      if (with_copying || !change.is_copying)
        changes.insert(std::move(change.text));
    }
  // A node that was admitted, but whose coordinator has given up or restarted.
  for (const auto& report : reports)
    for (const auto& node : list_of(report.view, "observers"))
      if (const auto name = text_of(node, "name");
          text_of(node, "purpose") == "joining" && !nodes.contains(name))
        changes.insert("add " + name + ": admitted, but not yet a member");
  return changes;
}

std::string wait_for_loading(const std::vector<std::string>& nodes) {
  return "Wait for " + listed(nodes) +
         " to finish loading; a restart would begin that again. If it takes long, check the disk and the "
         "log.";
}

std::string expiry_text(std::int64_t expiry) {
  return (expiry < std::time(nullptr) ? "expired on " : "expires on ") + time_text(expiry);
}

}  // namespace quorate::cli
