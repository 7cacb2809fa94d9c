// SPDX-License-Identifier: BSD-3-Clause
// The processes of the startup model's nodes.
#pragma once

#include "actors/prng.hpp"
#include "runtime/shards/surplus_nodes.hpp"
#include "tests/runtime/members/startup_hellos.hpp"

#include <span>
#include <utility>

namespace quorate::testing::startup_model {

/// Starts the nodes and runs their steps, which the product's `decide_start` and `vote_on_node` choose. The operator can end a
/// process between any two steps.
class node_driver {
public:
  node_driver(abstract_cluster& cluster, rule_checker& rules, prng& random, mutant fault,
              std::map<std::string, int>& events)
      : cluster_(cluster), rules_(rules), random_(random), fault_(fault), events_(events),
        hellos_(cluster, rules, fault, events) {}

  /// Later restores begin from the present state of `node`.
  void back_up(const host& node) { backup_ = node.self(); }
  void set_slow_disks(bool are_slow) { has_slow_disks_ = are_slow; }

  volume new_volume(const std::string& name) { return {{.name = name, .disk = disk_id{random_.next()}}}; }

  static std::string flag_for(const host& node) {
    return node.self().name + ":" + std::to_string(node.self().record.number());
  }

  void start(host& node) {
    node.count = node.file_count;
    node.flags.forces_here = node.has_data() && node.flags.force_once == flag_for(node);
    enter(node, cluster_.number_of(node) < node.count ? host::stage::deciding : host::stage::down);
    maybe_load_slowly(node);
    forget_witness(node);
    node.returned_beside = nullptr;
    for (const auto& peer : cluster_.hosts)
      if (node.has_data() && peer.side == node.side && cluster_.serves(peer) && peer.age > tick &&
          peer.self().lineage.bootstrap() == node.self().lineage.bootstrap() &&
          is_later_lineage(peer.self().lineage, node.self().lineage) &&
          !has_origin(peer.self().lineage, automatic_restore))
        node.returned_beside = &peer;
  }

  void pass(std::uint64_t ticks) {
    for (; ticks > 0; --ticks) {
      const auto first = random_.below(hosts_max);
      for (auto& node : cluster_.hosts) {
        node.age += tick;
        node.served_for = cluster_.serves(node) ? node.served_for + tick : duration{};
        if (const auto* peer = node.returned_beside;
            peer != nullptr && (peer->side != node.side || !cluster_.serves(*peer)))
          node.returned_beside = nullptr;
      }
      for (auto& node : cluster_.hosts)
        node.loads_for -= std::min(node.loads_for, tick);
      for (std::size_t i = 0; i < hosts_max; ++i)
        step(cluster_.hosts[(first + i) % hosts_max]);
    }
  }

  void recover(host& node, const start_state& from, const std::string& origin) {
    ++events_[origin == node.flags.force_once ? "forced once" : origin];
    auto lineage = from.lineage;
    lineage.set_recoveries(lineage.recoveries() + 1);
    lineage.set_begun_ms(cluster_.histories.size());
    lineage.set_id(lineage_id_for(origin, random_.next()));
    const auto alone = to_wire({node_id{from.record.next_node()}, node.self().name, node.self().disk});
    const auto record = forced_epoch(from.record, alone, {});
    cluster_.histories.emplace(history_key(lineage), history{record, cluster_.histories.size(), origin});
    belong(node, lineage, record);
  }

private:
  using action = start_decision::action;
  using restore_mode = start_flags::restore_mode;

  static constexpr int hello_rounds_per_tick = 2;

  /// A cold disk makes either half of a start slow: before the node decides, and after it has begun to count its time.
  void maybe_load_slowly(host& node) {
    if (node.at != host::stage::down && node.has_data() && node.self().fence == fence_kind::none &&
        has_slow_disks_ && random_.chance(50))
      node.loads_for =
          tick * (random_.chance(60) ? 7 : random_.between(1, 9));  // equal disks finish together
  }

  void forget_witness(const host& stopped) {
    for (auto& node : cluster_.hosts)
      if (node.returned_beside == &stopped)
        node.returned_beside = nullptr;
  }

  [[nodiscard]] peer_report report_of(const host& peer, const host& asking) const {
    using finding = peer_report::finding;
    peer_report report{peer.self().name, peer.self().name, peer.self().name == asking.flags.join};
    if (peer.at == host::stage::down || peer.side != asking.side)
      return report;
    const auto is_listed = peer.works() && find_disk(peer.self().record, peer.self().disk) != nullptr;
    report.what = is_listed ? finding::running : peer.has_data() ? finding::stopped : finding::empty;
    if (peer.is_loading() && peer.at != host::stage::running)
      report.what = finding::silent;
    report.is_loading = peer.says_loading() && fault_ != mutant::loading_peers_count_as_lost;
    report.lineage = peer.self().lineage;
    report.record = peer.self().record;
    for (const auto& other : cluster_.hosts)
      if (are_together(peer, other))
        report.voters_up[other.self().name] = other.self().disk;
    return report;
  }

  [[nodiscard]] start_decision decide(const host& node) const {
    auto flags = node.flags;
    auto self = node.self();
    self.waited = node.age;
    self.serves = cluster_.serves(node);
    std::vector<peer_report> reports;
    for (const auto& peer : cluster_.hosts)
      if (cluster_.surveys(node, peer) && needs_survey(flags, self))
        reports.push_back(report_of(peer, node));

    if (fault_ == mutant::flags_are_never_spent)
      self.join_is_spent = self.force_is_spent = false;
    if (fault_ == mutant::replaced_volume_stays_out)
      flags.replace_empty = false;
    if (fault_ == mutant::force_asks_nobody && flags.forces_here)
      return {action::force};
    if (fault_ == mutant::restore_checks_only_before_download && node.at == host::stage::downloading)
      return {action::restore};
    if (fault_ == mutant::discovery_adopts_later_history && node.has_data()) {
      flags.join = "all";
      for (auto& report : reports)
        report.is_join_target = true;
    }
    return decide_start(flags, self, reports);
  }

  void step(host& node) {
    if (node.is_loading())
      return;
    if (node.at == host::stage::running)
      return keep_running(node);
    if (node.at == host::stage::down || (node.at == host::stage::downloading && node.age < 4 * tick))
      return;
    const auto decision = decide(node);
    const auto has_downloaded = std::exchange(node.at, host::stage::deciding) == host::stage::downloading;
    switch (decision.what) {
    case action::wait:
      return;
    case action::refuse:
      ++events_["refused"];
      return enter(node, host::stage::down);
    case action::restore:
      if (!has_downloaded)
        return enter(node, host::stage::downloading);
      rules_.check_no_peer_serves(node);
      recover(node, backup_,
              node.flags.restore == restore_mode::now ? "restore" : std::string{automatic_restore});
      return launch(node, false);
    case action::force:
      rules_.require(!node.self().force_is_spent, "1: a forgotten flag forces a recovery");
      rules_.require(!node.mounted.force_was_needless, "1: a flag that was found needless forces a recovery");
      rules_.check_no_peer_serves(node);
      return recover(node, node.self(), node.flags.force_once);
    case action::set_aside:
      ++events_["set aside"];
      rules_.require(find_disk(cluster_.histories.at(node.key()).record, node.self().disk) == nullptr,
                     "1: a member's disk is set aside");
      node.mounted = new_volume(node.self().name);
      node.flags.forces_here = false;
      return;
    case action::fence:
    case action::lift_fence:
      ++events_[decision.what == action::fence ? "fenced at start" : "fence lifted"];
      node.mounted.state.fence =
          decision.what == action::fence ? kind_of_fence(decision.reason) : fence_kind::none;
      return;
    case action::join:
    case action::adopt_history:
      return join(node, decision.peers.empty() ? node.flags.join : decision.peers.front());
    case action::run:
      if (decision.reason.ends_with("nothing to recover"))
        node.mounted.force_was_needless = true;
      if (decision.spends_flags && fault_ != mutant::flags_are_spent_late)
        spend_flags(node);
      if (node.self().lineage.recoveries() > 0 && !node.self().has_peers &&
          node.self().fence == fence_kind::none)
        rules_.check_no_majority_is_loading(node);
      launch(node, !decision.is_final);
      return maybe_load_slowly(node);
    }
  }

  static void spend_flags(host& node) {
    node.mounted.state.join_is_spent = !node.flags.join.empty();
    node.mounted.state.force_is_spent = !node.flags.force_once.empty();
  }

  static void launch(host& node, bool watches) {
    enter(node, host::stage::running);
    node.watches = watches;
    node.flags.forces_here = false;
    if (node.flags.restore == restore_mode::now)
      node.flags.restore = restore_mode::none;
    node.mounted.count = std::max(node.mounted.count, node.count);
    wire::NodeStanding configured;
    configured.set_node_count(static_cast<std::uint32_t>(node.count));
    node.arbiter = {node.self().disk, configured};
    if (node.works())
      node.arbiter.set_record(node.self().record);
  }

  void keep_running(host& node) {
    if (!node.has_data())
      bootstrap(node);
    if (node.self().fence == fence_kind::superseded && fault_ != mutant::fences_stay)
      hellos_.listen_while_fenced(node);
    for (const auto& peer : cluster_.hosts)
      if (node.works() && &peer != &node && peer.shakes_hands() && peer.has_data() && peer.side == node.side)
        hellos_.receive_hello(node, peer);
    for (int round = 0; round < hello_rounds_per_tick; ++round)
      node.arbiter.count_round(node.age);
    if (cluster_.serves(node)) {
      spend_flags(node);
      scale_down(node);
    }
    if (node.at != host::stage::running || !node.watches)
      return;
    const auto decision = decide(node);
    node.watches = !decision.is_final;
    if (decision.needs_restart())
      enter(node, host::stage::deciding);
  }

  static void belong(host& node, const wire::Lineage& lineage, const wire::Epoch& record) {
    auto& self = node.mounted.state;
    self.phase = wire::Hello::FOUNDED;
    self.lineage = lineage;
    self.fence = fence_kind::none;
    self.has_peers = false;
    node.flags.forces_here = false;
    learn(node, record);
  }

  void bootstrap(const host& node) {
    const auto founders = std::span{cluster_.hosts}.first(node.count);
    wire::Epoch record;
    record.set_level(level_newest);
    record.set_next_node(1);
    for (const auto& peer : founders) {
      if (peer.at != host::stage::running || peer.has_data() || peer.side != node.side ||
          peer.count != node.count)
        return;
      add_voter(record, peer);
    }
    wire::Lineage lineage;
    lineage.set_bootstrap(random_.next());
    cluster_.histories.emplace(history_key(lineage), history{record, cluster_.histories.size(), "bootstrap"});
    for (auto& peer : founders)
      belong(peer, lineage, record);
  }

  void join(host& node, const std::string& address) {
    const auto& via = cluster_.hosts.at(number_in_name("n{i}", address).value_or(hosts_max));
    if (via.side != node.side || !cluster_.serves(via))
      return;
    const auto& target = cluster_.histories.at(via.key());
    if (node.has_data() && node.key() != via.key()) {
      ++events_["adopted"];
      const auto by_force = node.flags.force_once == target.origin && !node.self().force_is_spent;
      const auto by_join = !node.flags.join.empty() && !node.self().join_is_spent;
      rules_.require(by_force || by_join, "1: data is given up unasked");
    }
    cluster_.reconfigure(via, node.self().name, &node);
    belong(node, via.self().lineage, target.record);
    node.mounted.state.has_peers = true;
    launch(node, false);
  }

  void scale_down(host& node) {
    const auto& record = node.self().record;
    trim_request request{"n{i}", node.count, node.mounted.count};
    std::vector<std::size_t> counts;
    const auto heard = node.arbiter.node_counts(node.age);
    for (const auto& peer : cluster_.hosts) {
      if (member_named(record, peer.self().name) != nullptr)
        request.holds_shards[peer.self().name] = true;
      if (const auto* voter = find_disk(record, peer.self().disk);
          voter != nullptr && are_together(node, peer) && heard.contains(node_id{voter->id()}))
        counts.push_back(heard.at(node_id{voter->id()}));
    }
    const auto plan = plan_trim(request);
    if (plan.surplus.empty()) {
      node.mounted.count = node.count;
      return;
    }
    const auto number = number_in_name("n{i}", plan.surplus.front()).value_or(0);
    if (fault_ != mutant::one_count_removes_nodes &&
        vote_on_node(number, counts, request.holds_shards.size()) != count_vote::leaves)
      return;
    ++events_["removed"];
    rules_.require(cluster_.has_majority(node, [&](const host& peer) { return peer.count <= number; }),
                   "3: a minority's files remove a node");
    cluster_.reconfigure(node, plan.surplus.front(), nullptr);
  }

  abstract_cluster& cluster_;
  rule_checker& rules_;
  prng& random_;
  mutant fault_;
  std::map<std::string, int>& events_;
  hello_exchange hellos_;
  start_state backup_;
  bool has_slow_disks_ = false;
};

}  // namespace quorate::testing::startup_model
