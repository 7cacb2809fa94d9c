// SPDX-License-Identifier: BSD-3-Clause
// The operator and the faults of the startup model.
#include "tests/runtime/members/startup_model.hpp"

#include "tests/runtime/members/startup_nodes.hpp"

namespace quorate::testing::startup_model {

namespace {

using restore_mode = start_flags::restore_mode;

class world {
public:
  world(std::uint64_t seed, mutant fault, std::map<std::string, int>& events)
      : random_(seed), nodes_(cluster_, rules_, random_, fault, events) {
    const std::size_t count = random_.chance(60) ? 3 : hosts_max;
    for (std::size_t i = 0; i < hosts_max; ++i) {
      auto& node = cluster_.hosts[i];
      node.mounted = nodes_.new_volume("n" + std::to_string(i));
      node.unmounted = nodes_.new_volume(node.self().name);
      node.flags = {.automatic = true, .replace_empty = true, .is_first_voter = i == 0};
      node.file_count = count;
      nodes_.start(node);
    }
  }

  std::string run() {
    nodes_.pass(8);
    nodes_.back_up(cluster_.hosts[0]);
    nodes_.set_slow_disks(random_.chance(50));
    if (random_.chance(50))
      for (auto& node : cluster_.hosts)
        node.flags.restore = restore_mode::if_all_empty;
    for (auto left = random_.between(2, 16); left > 0; --left) {
      disturb();
      nodes_.pass(random_.chance(50) ? random_.below(3) : random_.below(12));
    }
    nodes_.set_slow_disks(false);
    for (auto& node : cluster_.hosts) {
      node.side = false;
      if (random_.chance(25))
        enter(node, host::stage::down);
      else if (node.at == host::stage::down)
        nodes_.start(node);
    }
    nodes_.pass(35);
    rules_.check_outcome();
    return rules_.broken();
  }

private:
  void boot_once_without_volume(host& node) {
    for (const auto ticks : {random_.below(4), std::uint64_t{0}}) {
      std::swap(node.mounted, node.unmounted);
      nodes_.start(node);
      nodes_.pass(ticks);
    }
  }

  void grow_without(host& absent) {
    enter(absent, host::stage::down);
    for (auto& added : std::span{cluster_.hosts}.subspan(3)) {
      added.file_count = hosts_max;
      nodes_.start(added);
    }
  }

  /// Some of the nodes that were given up boot later. The operator may then prefer their history after all.
  void recover_after_power_loss(host& survivor) {
    for (auto& node : cluster_.hosts)
      enter(node, host::stage::down);
    nodes_.recover(survivor, survivor.self(), "offline");
    nodes_.start(survivor);
    nodes_.pass(random_.below(12));
    for (auto& node : cluster_.hosts)
      if (&node != &survivor && random_.chance(60))
        nodes_.start(node);
    if (random_.chance(60))
      return;
    nodes_.pass(random_.below(6));
    for (auto& node : cluster_.hosts)
      &node == &survivor ? enter(node, host::stage::down) : nodes_.start(node);
  }

  void disturb() {
    const auto what = random_.below(15);
    auto& chosen = cluster_.hosts[random_.below(3)];
    const auto count = random_.chance(40) ? hosts_max : random_.between(1, hosts_max);
    const auto force_once = node_driver::flag_for(chosen);
    if (what == 12)
      return boot_once_without_volume(chosen);
    if (what == 13)
      return grow_without(chosen);
    if (what == 14)
      return chosen.has_data() ? recover_after_power_loss(chosen) : nodes_.start(chosen);
    if (what == 0) {
      chosen.mounted = nodes_.new_volume(chosen.self().name);
      chosen.flags.restore = restore_mode::now;
      return nodes_.start(chosen);
    }
    if (what == 1 && chosen.has_data()) {
      nodes_.recover(chosen, chosen.self(), "offline");
      return nodes_.start(chosen);
    }
    const auto share = random_.chance(40) ? 100 : 40;
    for (auto& node : cluster_.hosts) {
      if (!random_.chance(share))
        continue;
      if (what == 2) {
        node.side = !node.side;
        continue;
      }
      if (what == 3) {
        node.mounted = nodes_.new_volume(node.self().name);
      } else if (what == 4 || what == 5) {
        std::swap(node.mounted, node.unmounted);
      } else if (what == 6) {
        node.file_count = count;
      } else if (what == 7 && node.flags.force_once != force_once) {
        node.flags.force_once = force_once;
        node.mounted.state.force_is_spent = node.unmounted.state.force_is_spent = false;
        node.mounted.force_was_needless = node.unmounted.force_was_needless = false;
      } else if (what == 8 && &node != &chosen && node.flags.join.empty()) {
        node.flags.join = chosen.self().name;
        node.flags.restore = restore_mode::none;
      }
      if (what == 9 || random_.chance(10))
        enter(node, host::stage::down);
      else if (node.at != host::stage::down || !node.has_data() || random_.chance(50))
        nodes_.start(node);
    }
  }

  prng random_;
  abstract_cluster cluster_;
  rule_checker rules_{cluster_};
  node_driver nodes_;
};

}  // namespace

std::string run(std::uint64_t seed, mutant fault, std::map<std::string, int>& events) {
  return world{seed, fault, events}.run();
}

}  // namespace quorate::testing::startup_model
