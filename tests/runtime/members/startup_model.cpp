// SPDX-License-Identifier: BSD-3-Clause
// The nodes decide with the product's decide_start, history_arbiter and vote_on_node. Consensus is abstract: connected nodes of
// one history copy its epoch record from one another, and a connected majority can change it.
#include "tests/runtime/members/startup_model.hpp"

#include "actors/prng.hpp"
#include "runtime/members/epoch_lookup.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/history_arbiter.hpp"
#include "runtime/members/start_decision.hpp"
#include "runtime/shards/surplus_nodes.hpp"

#include <algorithm>
#include <array>

namespace quorate::testing::startup_model {

namespace {

using action = start_decision::action;
using restore_mode = start_flags::restore_mode;

constexpr duration tick = std::chrono::seconds{1};
constexpr int hello_rounds_per_tick = 2;
constexpr std::size_t hosts_max = 5;

struct volume {
  start_state state;
  std::size_t count = 0;        ///< the highest that it has run with, until the surplus nodes are gone
  std::uint64_t fenced_by = 0;  ///< the key of a history
  bool force_was_needless = false;
};

struct host {
  enum class stage : std::uint8_t { down, deciding, downloading, running };

  volume mounted;
  volume unmounted;
  start_flags flags;
  std::size_t file_count = 0;
  bool side = false;  ///< of a partition
  // Of its process:
  stage at = stage::down;
  std::size_t count = 0;
  duration age{};         ///< of the stage
  duration served_for{};  ///< without interruption
  duration loads_for{};   ///< it opens its data or replays its log, and answers only surveys
  bool watches = false;
  /// A node of a later history that has served within reach ever since before this process began.
  const host* returned_beside = nullptr;
  history_arbiter arbiter{{}, {}};

  [[nodiscard]] const start_state& self() const { return mounted.state; }
  [[nodiscard]] bool has_data() const { return self().phase == wire::Hello::FOUNDED; }
  [[nodiscard]] bool is_loading() const { return loads_for > duration{}; }
  [[nodiscard]] bool says_loading() const {
    return is_loading() && (at == stage::running || flags.join.empty());
  }
  [[nodiscard]] bool shakes_hands() const { return at == stage::running && !is_loading(); }
  [[nodiscard]] bool works() const {
    return shakes_hands() && has_data() && self().fence == fence_kind::none;
  }
  [[nodiscard]] std::uint64_t key() const { return history_key(self().lineage); }

  [[nodiscard]] wire::History hello() const {
    wire::History out;
    *out.mutable_lineage() = self().lineage;
    out.set_has_peers(self().has_peers);
    *out.mutable_standing() = arbiter.standing(!works(), age);
    return out;
  }
};

/// The truth, which no node sees.
struct history {
  wire::Epoch record;
  std::size_t order = 0;
  std::string origin;
};

class world {
public:
  world(std::uint64_t seed, mutant fault, std::map<std::string, int>& events)
      : random_(seed), fault_(fault), events_(events) {
    const std::size_t count = random_.chance(60) ? 3 : hosts_max;
    for (std::size_t i = 0; i < hosts_max; ++i) {
      auto& node = hosts_[i];
      node.mounted = new_volume("n" + std::to_string(i));
      node.unmounted = new_volume(node.self().name);
      node.flags = {.automatic = true, .replace_empty = true, .is_first_voter = i == 0};
      node.file_count = count;
      start(node);
    }
  }

  std::string run() {
    pass(8);
    backup_ = hosts_[0].self();
    has_slow_disks_ = random_.chance(50);
    if (random_.chance(50))
      for (auto& node : hosts_)
        node.flags.restore = restore_mode::if_all_empty;
    for (auto left = random_.between(2, 16); left > 0; --left) {
      disturb();
      pass(random_.chance(50) ? random_.below(3) : random_.below(12));
    }
    has_slow_disks_ = false;
    for (auto& node : hosts_) {
      node.side = false;
      if (random_.chance(25))
        enter(node, host::stage::down);
      else if (node.at == host::stage::down)
        start(node);
    }
    pass(35);
    check_outcome();
    return broken_;
  }

private:
  void require(bool holds, const char* rule) {
    if (!holds && broken_.empty())
      broken_ = rule;
  }

  volume new_volume(const std::string& name) { return {{.name = name, .disk = disk_id{random_.next()}}}; }

  [[nodiscard]] std::size_t number_of(const host& node) const {
    return static_cast<std::size_t>(&node - hosts_.data());
  }

  static void enter(host& node, host::stage next) {
    node.at = next;
    node.age = node.served_for = node.loads_for = {};
  }

  /// A cold disk makes either half of a start slow: before the node decides, and after it has begun to count its time.
  void maybe_load_slowly(host& node) {
    if (node.at != host::stage::down && node.has_data() && node.self().fence == fence_kind::none &&
        has_slow_disks_ && random_.chance(50))
      node.loads_for =
          tick * (random_.chance(60) ? 7 : random_.between(1, 9));  // equal disks finish together
  }

  void start(host& node) {
    node.count = node.file_count;
    node.flags.is_unattended = false;
    node.flags.forces_here = node.has_data() && node.flags.force_once == flag_for(node);
    enter(node, number_of(node) < node.count ? host::stage::deciding : host::stage::down);
    maybe_load_slowly(node);
    forget_witness(node);
    node.returned_beside = nullptr;
    for (const auto& peer : hosts_)
      if (node.has_data() && peer.side == node.side && serves(peer) && peer.age > tick &&
          peer.self().lineage.bootstrap() == node.self().lineage.bootstrap() &&
          is_later_lineage(peer.self().lineage, node.self().lineage) &&
          !has_origin(peer.self().lineage, automatic_restore))
        node.returned_beside = &peer;
  }

  void forget_witness(const host& stopped) {
    for (auto& node : hosts_)
      if (node.returned_beside == &stopped)
        node.returned_beside = nullptr;
  }

  static std::string flag_for(const host& node) {
    return node.self().name + ":" + std::to_string(node.self().record.number());
  }

  // The operator and the faults.

  void boot_once_without_volume(host& node) {
    for (const auto ticks : {random_.below(4), std::uint64_t{0}}) {
      std::swap(node.mounted, node.unmounted);
      start(node);
      pass(ticks);
    }
  }

  void grow_without(host& absent) {
    enter(absent, host::stage::down);
    for (auto& added : std::span{hosts_}.subspan(3)) {
      added.file_count = hosts_max;
      start(added);
    }
  }

  /// Some of the nodes that were given up boot later. The operator may then prefer their history after all.
  void recover_after_power_loss(host& survivor) {
    for (auto& node : hosts_)
      enter(node, host::stage::down);
    recover(survivor, survivor.self(), "offline");
    start(survivor);
    pass(random_.below(12));
    for (auto& node : hosts_)
      if (&node != &survivor && random_.chance(60))
        start(node);
    if (random_.chance(60))
      return;
    pass(random_.below(6));
    for (auto& node : hosts_)
      &node == &survivor ? enter(node, host::stage::down) : start(node);
  }

  void disturb() {
    const auto what = random_.below(15);
    auto& chosen = hosts_[random_.below(3)];
    const auto count = random_.chance(40) ? hosts_max : random_.between(1, hosts_max);
    const auto force_once = flag_for(chosen);
    if (what == 12)
      return boot_once_without_volume(chosen);
    if (what == 13)
      return grow_without(chosen);
    if (what == 14)
      return chosen.has_data() ? recover_after_power_loss(chosen) : start(chosen);
    if (what == 0) {
      chosen.mounted = new_volume(chosen.self().name);
      chosen.flags.restore = restore_mode::now;
      return start(chosen);
    }
    if (what == 1 && chosen.has_data()) {
      recover(chosen, chosen.self(), "offline");
      return start(chosen);
    }
    const auto share = random_.chance(40) ? 100 : 40;
    for (auto& node : hosts_) {
      if (!random_.chance(share))
        continue;
      if (what == 2) {
        node.side = !node.side;
        continue;
      }
      if (what == 3) {
        node.mounted = new_volume(node.self().name);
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
        start(node);
    }
  }

  // The network and consensus.

  [[nodiscard]] bool accepts(const host& node, const host& peer) const {
    return fault_ == mutant::any_peer_is_let_in ||
           find_disk(node.self().record, peer.self().disk) != nullptr ||
           (fault_ != mutant::unknown_peers_are_refused && node.arbiter.is_ahead(node.hello(), peer.hello()));
  }

  [[nodiscard]] static bool are_together(const host& one, const host& other) {
    return one.works() && other.works() && one.side == other.side && one.key() == other.key();
  }

  /// Whether a majority of the voters of the node's history runs beside it, and satisfies `counts`.
  template <class Predicate>
  [[nodiscard]] bool has_majority(const host& node, Predicate counts) const {
    if (!node.works())
      return false;
    const auto& record = histories_.at(node.key()).record;
    const auto voters = std::ranges::count_if(hosts_, [&](const host& peer) {
      return are_together(node, peer) && find_disk(record, peer.self().disk) != nullptr && counts(peer);
    });
    return find_disk(record, node.self().disk) != nullptr && 2 * voters > record.members_size();
  }

  [[nodiscard]] bool is_current(const host& node) const {
    return node.self().record.number() == histories_.at(node.key()).record.number();
  }

  [[nodiscard]] bool serves(const host& node) const {
    return has_majority(node, [&](const host& peer) { return is_current(peer); }) && is_current(node);
  }

  static void learn(host& node, const wire::Epoch& record) {
    node.mounted.state.record = record;
    node.arbiter.set_record(record);
  }

  static void add_voter(wire::Epoch& record, const host& node) {
    *record.add_members() = to_wire({node_id{record.next_node()}, node.self().name, node.self().disk});
    record.set_next_node(record.next_node() + 1);
  }

  /// Removes the voter `name` if there is one, and adds `added` unless it is null.
  void reconfigure(const host& via, const std::string& name, const host* added) {
    auto& record = histories_.at(via.key()).record;
    auto& members = *record.mutable_members();
    if (const auto old = std::ranges::find(members, name, &wire::Member::name); old != members.end()) {
      *record.add_former() = *old;
      members.erase(old);
    }
    if (added != nullptr)
      add_voter(record, *added);
    record.set_number(record.number() + 1);
    for (auto& node : hosts_)
      if (are_together(node, via) && node.self().record.number() + 1 == record.number())
        learn(node, record);
  }

  void pass(std::uint64_t ticks) {
    for (; ticks > 0; --ticks) {
      const auto first = random_.below(hosts_max);
      for (auto& node : hosts_) {
        node.age += tick;
        node.served_for = serves(node) ? node.served_for + tick : duration{};
        if (const auto* peer = node.returned_beside;
            peer != nullptr && (peer->side != node.side || !serves(*peer)))
          node.returned_beside = nullptr;
      }
      for (auto& node : hosts_)
        node.loads_for -= std::min(node.loads_for, tick);
      for (std::size_t i = 0; i < hosts_max; ++i)
        step(hosts_[(first + i) % hosts_max]);
    }
  }

  void receive_hello(host& node, const host& peer) {
    if (node.key() == peer.key()) {
      node.mounted.state.has_peers = true;
      node.arbiter.heard(peer.self().name, peer.self().disk, peer.hello(), node.age);
      if (peer.works() && peer.self().record.number() > node.self().record.number() && accepts(node, peer))
        learn(node, peer.self().record);
      const auto& record = node.self().record;
      require(!is_current(node) || find_disk(record, peer.self().disk) != nullptr || !accepts(node, peer),
              "2: a removed node is let in");
      return;
    }
    require(!node.arbiter.is_ahead(node.hello(), peer.hello()), "2: another history's node is let in");
    auto theirs = peer.hello();
    if (fault_ == mutant::return_ends_by_the_clock && node.age >= history_arbiter::settling_time)
      theirs.mutable_standing()->set_running_ms(0);
    const auto withstands = [&] {
      return std::ranges::count(node.hello().standing().withstood(), peer.key()) > 0;
    };
    const auto has_withstood = withstands();
    auto fence = kind_of_fence(node.arbiter.meet(node.hello(), peer.self().name, theirs, node.age));
    require(node.returned_beside != &peer || node.key() == peer.key() || has_withstood || !withstands(),
            "4: a node that returns overrules the recovery");
    if (fault_ == mutant::later_history_always_wins &&
        is_later_lineage(peer.self().lineage, node.self().lineage))
      fence = fence_kind::superseded;
    if (fence == fence_kind::none ||
        (fault_ == mutant::later_history_never_stops && fence == fence_kind::overruled))
      return;
    if (const auto& other = histories_.at(peer.key()); other.order > histories_.at(node.key()).order) {
      require(node.served_for <= history_arbiter::settling_time, "1: a serving majority is overruled");
      require(other.origin != automatic_restore, "1: an automatic restore stops a node with data");
    }
    ++events_[fence == fence_kind::superseded ? "superseded" : "overruled"];
    node.mounted.state.fence = fence;
    node.mounted.fenced_by = peer.key();
    enter(node, host::stage::deciding);
  }

  void listen_while_fenced(host& node) {
    for (const auto& peer : hosts_) {
      if (!peer.shakes_hands() || peer.side != node.side)
        continue;
      if (peer.key() == node.key())
        node.arbiter.heard(peer.self().name, peer.self().disk, peer.hello(), node.age);
      if (peer.key() == node.mounted.fenced_by && node.arbiter.has_yielded(peer.hello())) {
        node.mounted.state.fence = fence_kind::none;
        return enter(node, host::stage::deciding);
      }
    }
  }

  // A node's own steps. The operator can end its process between any two.

  [[nodiscard]] bool surveys(const host& node, const host& peer) const {
    return &peer != &node && (number_of(peer) < node.count || peer.self().name == node.flags.join);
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
    for (const auto& other : hosts_)
      if (are_together(peer, other))
        report.voters_up[other.self().name] = other.self().disk;
    return report;
  }

  [[nodiscard]] start_decision decide(const host& node) const {
    auto flags = node.flags;
    auto self = node.self();
    self.waited = node.age;
    self.serves = serves(node);
    std::vector<peer_report> reports;
    for (const auto& peer : hosts_)
      if (surveys(node, peer) && needs_survey(flags, self))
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
      check_nobody_serves(node);
      recover(node, backup_,
              node.flags.restore == restore_mode::now ? "restore" : std::string{automatic_restore});
      return launch(node, false);
    case action::force:
      require(!node.self().force_is_spent, "1: a forgotten flag forces a recovery");
      require(!node.mounted.force_was_needless, "1: a flag that was found needless forces a recovery");
      check_nobody_serves(node);
      return recover(node, node.self(), node.flags.force_once);
    case action::set_aside:
      ++events_["set aside"];
      require(find_disk(histories_.at(node.key()).record, node.self().disk) == nullptr,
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
        check_no_majority_is_loading(node);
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
    node.flags.is_unattended = true;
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
      listen_while_fenced(node);
    for (const auto& peer : hosts_)
      if (node.works() && &peer != &node && peer.shakes_hands() && peer.has_data() && peer.side == node.side)
        receive_hello(node, peer);
    for (int round = 0; round < hello_rounds_per_tick; ++round)
      node.arbiter.count_round(node.age);
    if (serves(node)) {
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
    const auto founders = std::span{hosts_}.first(node.count);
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
    histories_.emplace(history_key(lineage), history{record, histories_.size(), "bootstrap"});
    for (auto& peer : founders)
      belong(peer, lineage, record);
  }

  void recover(host& node, const start_state& from, const std::string& origin) {
    ++events_[origin == node.flags.force_once ? "forced once" : origin];
    auto lineage = from.lineage;
    lineage.set_recoveries(lineage.recoveries() + 1);
    lineage.set_begun_ms(histories_.size());
    lineage.set_id(lineage_id_for(origin, random_.next()));
    const auto alone = to_wire({node_id{from.record.next_node()}, node.self().name, node.self().disk});
    const auto record = forced_epoch(from.record, alone, {});
    histories_.emplace(history_key(lineage), history{record, histories_.size(), origin});
    belong(node, lineage, record);
  }

  void join(host& node, const std::string& address) {
    const auto& via = hosts_.at(number_in_name("n{i}", address).value_or(hosts_max));
    if (via.side != node.side || !serves(via))
      return;
    const auto& target = histories_.at(via.key());
    if (node.has_data() && node.key() != via.key()) {
      ++events_["adopted"];
      const auto by_force = node.flags.force_once == target.origin && !node.self().force_is_spent;
      const auto by_join =
          !node.flags.join.empty() &&
          !(node.self().join_is_spent && (target.origin == automatic_restore || node.flags.is_unattended));
      require(by_force || by_join, "1: data is given up unasked");
    }
    reconfigure(via, node.self().name, &node);
    belong(node, via.self().lineage, target.record);
    node.mounted.state.has_peers = true;
    launch(node, false);
  }

  void scale_down(host& node) {
    const auto& record = node.self().record;
    trim_request request{"n{i}", node.count, node.mounted.count};
    std::vector<std::size_t> counts;
    const auto heard = node.arbiter.node_counts(node.age);
    for (const auto& peer : hosts_) {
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
    require(has_majority(node, [&](const host& peer) { return peer.count <= number; }),
            "3: a minority's files remove a node");
    reconfigure(node, plan.surplus.front(), nullptr);
  }

  // The checks that are not tied to one step.

  void check_nobody_serves(const host& node) {
    for (const auto& peer : hosts_)
      require(!surveys(node, peer) || peer.side != node.side || !serves(peer),
              "1: a history is begun beside a serving majority");
    check_no_majority_is_loading(node);
  }

  /// With quick disks these nodes would serve by now, and `node` would give way to them.
  void check_no_majority_is_loading(const host& node) {
    for (const auto& slow : hosts_) {
      if (!slow.says_loading() || !surveys(node, slow) || slow.side != node.side)
        continue;
      const auto& record = histories_.at(slow.key()).record;
      const auto voters = std::ranges::count_if(hosts_, [&](const host& peer) {
        return surveys(node, peer) && peer.side == node.side && (peer.says_loading() || peer.works()) &&
               peer.key() == slow.key() && find_disk(record, peer.self().disk) != nullptr &&
               find_disk(peer.self().record, peer.self().disk) != nullptr;
      });
      require(voters < 2 || 2 * voters <= record.members_size(),
              "4: a recovery does not wait for a slow majority");
    }
  }

  void check_fence_is_needed(const host& node) {
    const auto has_stopped = [&](const host& peer) {
      return peer.at == host::stage::running && peer.key() == node.mounted.fenced_by && !peer.works();
    };
    const auto has_withstood = [&](const host& peer) {
      return peer.works() && peer.key() == node.key() &&
             std::ranges::count(peer.hello().standing().withstood(), node.mounted.fenced_by) > 0;
    };
    require(std::ranges::none_of(hosts_, has_stopped) || std::ranges::none_of(hosts_, has_withstood),
            "2: two histories stop each other");
  }

  void check_outcome() {
    for (const auto& node : hosts_) {
      if (node.at == host::stage::running && node.self().fence == fence_kind::superseded)
        check_fence_is_needed(node);
      const auto runs = has_majority(node, [](const host&) { return true; });
      require(!runs || !is_current(node) || serves(node), "2: a running majority does not serve");
      if (!serves(node))
        continue;
      const auto& own = histories_.at(node.key());
      for (const auto& peer : hosts_) {
        if (serves(peer) && is_later_lineage(node.self().lineage, peer.self().lineage))
          require(node.self().has_peers && own.origin != automatic_restore,
                  "1: a needless recovery goes on serving");
        if (const auto* voter = member_named(own.record, peer.self().name);
            voter != nullptr && are_together(node, peer) && surveys(peer, node))
          require(disk_id{voter->disk()} == peer.self().disk, "3: a replaced volume stays out");
      }
    }
  }

  prng random_;
  mutant fault_;
  std::map<std::string, int>& events_;
  std::array<host, hosts_max> hosts_;
  std::map<std::uint64_t, history> histories_;
  start_state backup_;
  bool has_slow_disks_ = false;
  std::string broken_;
};

}  // namespace

std::string run(std::uint64_t seed, mutant fault, std::map<std::string, int>& events) {
  return world{seed, fault, events}.run();
}

}  // namespace quorate::testing::startup_model
