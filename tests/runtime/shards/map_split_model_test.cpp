// SPDX-License-Identifier: BSD-3-Clause
// The shard map under random orders of splits, moves, reports, recoveries of group 0 and claims. Each group is modelled as one
// atomic replica, which acts on the last row that it has seen, even if that is of a lost history. In some runs a group also
// has a replica that has fallen behind, and only claims.
#include "actors/prng.hpp"
#include "runtime/shards/map_claims.hpp"
#include "tests/runtime/shards/split_fixture.hpp"
#include "tests/tier.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

namespace quorate::testing::map_split_model_test {

using namespace split_fixture;

namespace {

constexpr std::uint32_t key_count = 8;  // also the highest number of shards
using write_counts = std::array<unsigned, key_count>;

struct model_group {
  shards::Shard row;
  std::uint64_t history = 0;  ///< of `row`
  std::uint64_t epoch = 0;
  std::uint64_t plan = 0;
  ids members = {};
  std::uint64_t step = 0;
  bool prepared = false;
  std::uint32_t first_child = 0;
  write_counts writes = {};
};

class split_model {
public:
  explicit split_model(std::uint64_t seed)
      : random_(seed), recovery_rate_(seed % 3 == 0 ? 3 : 1), has_laggards_(seed % 2 == 0) {
    m_.record.set_level(shard_split_level);
    backups_.push_back(backup_of(m_));
    REQUIRE(m_.run(creation("users", {{1, 2, 3}, {2, 3, 4}})) == errc::ok);
    for (const auto& row : m_.map->rows())
      groups_[row->group()] = {*row, 0, 0, row->plan(), ids_in(row->target())};
  }

  void take_random_step() {
    const auto choice = random_.below(200);
    if (choice < recovery_rate_ && random_.chance(60))
      recover();
    else if (choice < 5)
      backups_.push_back(backup_of(m_));
    else if (choice < 25)
      administer();
    else if (choice < 40)
      write(static_cast<std::uint32_t>(random_.below(key_count)));
    else if (choice < 80)
      deliver();
    else if (choice < 95 && has_laggards_)
      step_laggard();
    else
      step_group(std::next(groups_.begin(), static_cast<int>(random_.below(groups_.size())))->first);
    check_invariants();
  }

  /// Lets everything run without faults, after which the keyspace must be an ordinary one with all writes.
  void settle() {
    for (int round = 0; round < 100 && !is_settled(); ++round) {
      for (const auto& [id, copy] : std::map{groups_}) {
        auto& group = groups_.at(id);
        order(group, false);
        clone(group);
        send_report(group);
        for (const auto& report : std::exchange(in_flight_, {}))
          REQUIRE(m_.run(reporting(report)) == errc::ok);
        follow(id);
      }
      if (m_.map->find("users") != nullptr) {
        static_cast<void>(m_.run(splitting(m_, key_count)));
        static_cast<void>(m_.run(doubling(m_)));
      }
      REQUIRE(m_.run(removing_parents(m_)) == errc::ok);
      check_invariants();
    }
    REQUIRE(is_settled());
    for (std::uint32_t key = 0; key < key_count; ++key)
      CHECK(write(key));
  }

private:
  [[nodiscard]] bool is_settled() const {
    return m_.map->rows().size() == key_count && groups_.size() == key_count && m_.map->parents().empty() &&
           std::ranges::all_of(m_.map->rows(),
                               [](const auto& row) { return !row->lost() && is_stable(*row); });
  }

  void recover() {
    recover_from(m_, backups_[random_.below(backups_.size())]);
    in_flight_.clear();
  }

  /// Many of these commands are refused.
  void administer() {
    if (m_.map->find("users") == nullptr)
      return;
    const auto choice = random_.below(8);
    const auto& rows = m_.map->rows();
    const auto command = choice < 2   ? splitting(m_, 2U << random_.below(3))
                         : choice < 5 ? doubling(m_)
                         : choice < 7 ? removing_parents(m_)
                                      : moving(*m_.map, *rows[random_.below(rows.size())],
                                               random_.chance(50) ? ids{1, 2, 4} : ids{1, 3, 4});
    static_cast<void>(m_.run(command));
  }

  /// Routes a write as a node does. Returns whether it is acknowledged.
  bool write(std::uint32_t key) {
    if (m_.map->find("users") == nullptr)
      return false;
    const auto row = m_.row("users", key * users(m_).shards() / key_count);
    for (const auto& route : {m_.map->unsealed_parent(*row), row}) {
      const auto group = route && !row->lost() ? groups_.find(route->group()) : groups_.end();
      if (group == groups_.end() || group->second.first_child != 0)
        continue;
      REQUIRE(group->second.writes.at(key)++ == acknowledged_.at(key)++);
      return true;
    }
    return false;
  }

  void deliver() {
    if (in_flight_.empty())
      return;
    const auto report = in_flight_.begin() + static_cast<int>(random_.below(in_flight_.size()));
    REQUIRE(m_.run(reporting(*report)) == errc::ok);
    if (random_.chance(80))
      in_flight_.erase(report);
  }

  void step_group(std::uint32_t id) {
    const auto choice = random_.below(7);
    if (choice < 2)
      follow(id);
    else if (choice < 4)
      order(groups_.at(id), random_.chance(5));
    else if (choice < 5)
      clone(groups_.at(id));
    else
      send_report(groups_.at(id));
  }

  void step_laggard() {
    if (laggards_.empty() || random_.chance(15)) {
      laggards_.insert(*std::next(groups_.begin(), static_cast<int>(random_.below(groups_.size()))));
      return;
    }
    const auto laggard = std::next(laggards_.begin(), static_cast<int>(random_.below(laggards_.size())));
    if (random_.chance(5) || m_.map->was_removed(group_id{laggard->first}))
      laggards_.erase(laggard);
    else if (random_.chance(20))
      take_row(laggard->second);
    else
      send_claim(laggard->second);
  }

  void take_row(model_group& group) const {
    if (const auto row = m_.map->find(group_id{group.row.group()}); row && !row->holders().empty()) {
      group.row = *row;
      group.history = m_.map->history();
    }
  }

  void follow(std::uint32_t id) {
    if (m_.map->was_removed(group_id{id})) {
      groups_.erase(id);
      return;
    }
    take_row(groups_.at(id));
    for (const auto& child : m_.map->rows())
      if (child->parent() == id && !child->holders().empty())
        assigned_children_[child->group()] = {*child, m_.map->history()};
  }

  static void order(model_group& group, bool refuses) {
    const auto& row = group.row;
    if (group.first_child != 0)
      return;
    if (row.plan() > group.plan) {
      group.plan = row.plan();
      group.members = ids_in(row.target());
      ++group.epoch;
    } else if (row.lost()) {
      return;
    } else if (row.split_step() > group.step) {
      group.step = row.split_step();
      group.prepared = !refuses;
    } else if (row.split_step() == 0 && group.prepared && row.version() > group.step) {
      group.step = row.version();
      group.prepared = false;
    } else if (group.prepared && group.step == row.split_step() && group.plan == row.plan()) {
      group.first_child = row.first_child();
    }
  }

  void clone(const model_group& parent) {
    for (const auto id : {parent.first_child, parent.first_child + 1}) {
      const auto assigned = assigned_children_.find(id);
      if (parent.first_child == 0 || assigned == assigned_children_.end() || !cloned_.insert(id).second)
        continue;
      auto child = assigned->second;
      REQUIRE(child.row.parent() == parent.row.group());
      child.epoch = first_epoch_of_child;
      child.plan = parent.plan;
      child.members = parent.members;
      child.writes = parent.writes;
      groups_[id] = std::move(child);
    }
  }

  /// Returns whether the replica has anything to claim.
  bool send_claim(const model_group& group) {
    shards::Report report;
    report.set_group(group.row.group());
    auto& claim = *report.mutable_claim();
    *claim.mutable_row() = group.row;
    claim.set_epoch(group.epoch);
    claim.set_plan(group.plan);
    claim.set_first_child(group.first_child);
    claim.mutable_members()->Add(group.members.begin(), group.members.end());
    const auto is_foreign = group.history != m_.map->history();
    const auto is_due =
        (is_foreign || group.row.lost() || group.first_child != 0) && is_new_claim(*m_.map, m_.record, claim);
    if (is_due)
      in_flight_.push_back(report);
    return is_due;
  }

  void send_report(const model_group& group) {
    if (send_claim(group) || group.history != m_.map->history())
      return;
    shards::Report report;
    report.set_group(group.row.group());
    report.set_plan(group.plan);
    report.set_epoch(group.epoch);
    report.set_ended(group.first_child != 0);
    report.set_first_child(group.first_child);
    report.set_split_step(group.step);
    report.set_split_refusal(group.prepared ? "" : "refused");
    report.set_pruned(true);
    in_flight_.push_back(report);
  }

  void check_invariants() const {
    REQUIRE(m_.map->keyspaces().size() <= 1);
    for (const auto& row : m_.map->rows()) {
      const auto parent = m_.map->unsealed_parent(*row);
      REQUIRE((!parent || parent->first_child() + row->shard() % 2 == row->group()));
      REQUIRE((!parent || parent->lost() == row->lost()));
      REQUIRE((row->lost() || !row->target().empty()));
    }
    for (const auto& parent : m_.map->parents())
      REQUIRE((parent->lost() || is_stable(*parent)));
    // Each key's writes are in one unsealed group, or in a sealed one whose child has yet to be cloned.
    for (std::uint32_t key = 0; key < key_count; ++key) {
      const auto owns = [&](const auto& entry) {
        const auto& group = entry.second;
        const auto count = group.row.shards();
        return key * count / key_count == group.row.shard() &&
               group.writes.at(key) == acknowledged_.at(key) &&
               (group.first_child == 0 ||
                !cloned_.contains(group.first_child + 2 * key * count / key_count % 2));
      };
      REQUIRE(std::ranges::count_if(groups_, owns) == 1);
    }
  }

  prng random_;
  std::uint64_t recovery_rate_;
  bool has_laggards_;
  stored_map m_{4};
  std::map<std::uint32_t, model_group> groups_;
  std::map<std::uint32_t, model_group> laggards_;
  std::map<std::uint32_t, model_group> assigned_children_;
  std::set<std::uint32_t> cloned_;
  std::vector<shards::Report> in_flight_;
  std::vector<map_backup> backups_;
  write_counts acknowledged_ = {};
};

}  // namespace

TEST_CASE("splits keep every write and finish, whichever backups group 0 is recovered from") {
  const auto* wanted = std::getenv("QUORATE_SEEDS");
  const auto seeds = wanted != nullptr ? std::stoull(wanted) : seeds_for_tier(1'200);
  std::set<std::uint64_t> chosen{1'836};  // a replica misses two doublings
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    chosen.insert(seed);
  for (const auto seed : chosen) {
    CAPTURE(seed);
    split_model model{seed};
    for (int step = 0; step < 1'500; ++step)
      model.take_random_step();
    model.settle();
  }
}

}  // namespace quorate::testing::map_split_model_test
