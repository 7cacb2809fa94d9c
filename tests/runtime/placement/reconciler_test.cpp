// SPDX-License-Identifier: BSD-3-Clause
// The reconciler starts and erases replicas as the shard map says, and only after saving why.
#include "runtime/placement/reconciler.hpp"

#include "actors/memory/memory_journal.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/shards/map_editor.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::reconciler_test {

namespace {

constexpr node_id self{1};
constexpr std::uint64_t move_bytes = 8'000'000;

member node_number(std::uint32_t id) {
  return {node_id{id}, "n" + std::to_string(id), disk_id{id}};
}

std::vector<wire::Member> nodes(std::initializer_list<std::uint32_t> ids) {
  std::vector<wire::Member> all;
  for (const auto id : ids)
    all.push_back(to_wire(node_number(id)));
  return all;
}

/// A reconciler on a journal, and the maps of a keyspace whose shards begin on nodes 1, 2 and 3.
class fixture {
public:
  explicit fixture(std::uint32_t shard_count = 1) {
    shards::Keyspace keyspace;
    keyspace.set_name("users");
    keyspace.set_shards(shard_count);
    keyspace.set_replicas(3);
    edit([&](map_editor& editor) {
      editor.put(keyspace);
      for (std::uint32_t shard = 0; shard < shard_count; ++shard)
        editor.put(editor.new_row(keyspace, shard, nodes({1, 2, 3})));
    });
    restart();
  }

  template <class Change>
  shared_map edit(Change change) {
    map_editor editor{*map, *record_, ++version_};
    change(editor);
    store_batch writes;
    map = std::move(editor).finish(writes);
    return map;
  }
  /// A finished plan with these holders.
  shared_map settle(std::initializer_list<std::uint32_t> ids, std::uint64_t epoch) {
    return edit([&](map_editor& editor) {
      auto next = *row();
      const auto holders = nodes(ids);
      *next.mutable_holders() = {holders.begin(), holders.end()};
      *next.mutable_target() = next.holders();
      next.set_plan(editor.version());
      next.set_stable_plan(editor.version());
      next.set_stable_epoch(epoch);
      editor.put(next);
    });
  }
  /// Replaces the map by one with these rows, which need not form a keyspace that the map's commands could make.
  void show_rows(const std::vector<shards::Shard>& rows) {
    keyspace_entry keyspace;
    keyspace.settings.set_name("users");
    ++version_;
    for (auto one : rows) {
      one.set_version(version_);
      keyspace.shards.push_back(std::make_shared<const shards::Shard>(std::move(one)));
    }
    map = std::make_shared<const shard_map>(shard_map::of(version_, {keyspace}));
    show(map);
  }
  [[nodiscard]] shard_row row(std::size_t shard = 0) const { return map->find("users")->shards.at(shard); }
  [[nodiscard]] group_id group(std::size_t shard = 0) const { return group_id{row(shard)->group()}; }

  void restart() {
    role_.emplace(reconciler_setup{self, move_bytes});
    role_->recover(*journal_.view(space_));
    out_.clear();
    role_->start(out_);
  }
  void show(const shared_map& which) {
    deliver(cluster_changed{which, record_, std::make_shared<const access_rules>()});
  }
  template <class M>
  void deliver(const M& msg, group_id from = {}) {
    out_.clear();
    out_.set_sender(lasting_role(role_kind::replica, from));
    role_->on(self, msg, out_);
    role_->verify();
    std::vector<journal_op> ops;
    const auto prefix = key_prefix_of(space_);
    for (const auto& e : out_.list())
      if (const auto* saved = std::get_if<save_effect>(&e))
        ops.push_back({prefix + saved->key, saved->value, std::nullopt, false});
      else if (const auto* erased = std::get_if<erase_effect>(&e))
        ops.push_back({prefix + erased->from, prefix + erased->to, std::nullopt, true});
    if (!ops.empty())
      REQUIRE(!journal_.commit(std::move(ops), true));
  }

  template <class M>
  [[nodiscard]] std::vector<M> sent() const {
    std::vector<M> found;
    for (const auto& e : out_.list())
      if (const auto* send = std::get_if<send_effect>(&e); send != nullptr && send->message.get<M>())
        found.push_back(*send->message.get<M>());
    return found;
  }
  /// Whether the first M waits for an earlier save.
  template <class M>
  [[nodiscard]] bool sent_after_save() const {
    auto saved = false;
    for (const auto& e : out_.list()) {
      saved = saved || std::holds_alternative<save_effect>(e);
      if (const auto* send = std::get_if<send_effect>(&e); send != nullptr && send->message.get<M>())
        return saved && !send->now;
    }
    return false;
  }

  shared_map map = std::make_shared<const shard_map>();

private:
  std::shared_ptr<const wire::Epoch> record_ = std::make_shared<const wire::Epoch>(
      founding_epoch({node_number(1), node_number(2), node_number(3), node_number(4)}, "paxos", {}));
  std::uint64_t version_ = 0;
  memory_journal journal_;
  role_address space_ = lasting_role(role_kind::reconciler);
  reconciler::out out_;
  std::optional<reconciler> role_;
};

/// A stable row on nodes 1, 2 and 3, whose shard has the parity of its group.
shards::Shard split_row(std::uint32_t group, std::uint32_t parent, std::uint32_t first_child = 0) {
  shards::Shard row;
  row.set_keyspace("users");
  row.set_group(group);
  row.set_shard(group % 2);
  row.set_parent(parent);
  row.set_first_child(first_child);
  row.set_plan(1);
  row.set_stable_plan(1);
  const auto holders = nodes({1, 2, 3});
  *row.mutable_holders() = {holders.begin(), holders.end()};
  *row.mutable_first()->mutable_members() = row.holders();
  return row;
}

shard_progress prepared_progress(std::uint32_t sealed_for = 0) {
  shard_progress progress;
  progress.plan = 1;
  progress.member = progress.prepared = true;
  progress.members = {node_id{1}, node_id{2}, node_id{3}};
  progress.first_child = group_id{sealed_for};
  progress.ended = sealed_for != 0;
  return progress;
}

/// The groups that the last step has started, and whether each is to be cloned.
using starts = std::map<std::uint32_t, bool>;
starts starts_of(const fixture& f) {
  starts all;
  for (const auto& start : f.sent<start_shard>())
    all.emplace(start.row->group(), start.from_parent);
  return all;
}

std::set<std::uint32_t> seals_granted(const fixture& f) {
  std::set<std::uint32_t> groups;
  for (const auto& assigned : f.sent<shard_assignment>())
    if (assigned.may_seal)
      groups.insert(assigned.row->group());
  return groups;
}

}  // namespace

TEST_CASE("children wait for their parent's seal, also after a restart and over two generations") {
  fixture f;
  f.show_rows({split_row(1, 0, 10), split_row(10, 1, 20), split_row(11, 1), split_row(20, 10)});
  CHECK(starts_of(f) == starts{{1, false}});
  CHECK(f.sent<own_replicas>().at(0).opening == std::set{group_id{1}});
  f.restart();
  CHECK(starts_of(f) == starts{{1, false}});
  f.deliver(prepared_progress(), group_id{1});
  CHECK(starts_of(f).empty());
  f.deliver(prepared_progress(10), group_id{1});
  CHECK(starts_of(f) == starts{{10, true}, {11, true}});
  f.deliver(prepared_progress(20), group_id{10});
  CHECK(starts_of(f) == starts{{20, true}});
}

TEST_CASE("a child that has run starts at a boot without its parent's seal, and is not cloned again") {
  fixture f;
  f.show_rows({split_row(1, 0, 10), split_row(10, 1), split_row(11, 1)});
  f.deliver(prepared_progress(10), group_id{1});
  f.deliver(shard_progress{}, group_id{10});
  f.restart();
  CHECK(starts_of(f) == starts{{1, false}, {10, false}});
}

TEST_CASE("a child starts without state if the node has no parent, or is no first member") {
  fixture f;
  auto joined = split_row(11, 1);
  joined.mutable_first()->mutable_members()->DeleteSubrange(0, 1);
  f.show_rows({split_row(1, 0, 10), split_row(10, 1), joined, split_row(12, 2)});
  CHECK(starts_of(f) == starts{{1, false}, {11, false}, {12, false}});

  auto elsewhere = split_row(1, 0, 10);
  elsewhere.mutable_holders()->DeleteSubrange(0, 1);
  f.show_rows({elsewhere, split_row(10, 1), joined, split_row(12, 2)});
  CHECK(starts_of(f) == starts{{10, false}});
}

TEST_CASE("a waiting child that the map has lost is released once its parent has other children") {
  fixture f;
  f.show_rows({split_row(1, 0, 10), split_row(10, 1)});
  f.show_rows({split_row(1, 0)});
  CHECK(f.sent<erase_shard>().empty());
  f.deliver(prepared_progress(30), group_id{1});
  CHECK(starts_of(f).empty());
  f.show_rows({split_row(1, 0, 30)});
  CHECK(f.sent<erase_shard>().at(0).group == group_id{10});
}

TEST_CASE("a lost child is cloned only on a node that runs its parent") {
  fixture f;
  f.show_rows({split_row(1, 0)});
  f.deliver(prepared_progress(10), group_id{1});
  std::vector rows{split_row(1, 0, 10), split_row(10, 1), split_row(12, 2)};
  for (auto& row : rows)
    row.set_lost(true);
  f.show_rows(rows);
  CHECK(starts_of(f) == starts{{10, true}});
}

TEST_CASE("two parents may seal at a time, and a turn lasts until the children have started") {
  fixture f;
  f.show_rows(
      {split_row(1, 0, 10), split_row(2, 0, 12), split_row(3, 0, 14), split_row(10, 1), split_row(11, 1)});
  for (const std::uint32_t group : {1U, 2U}) {
    f.deliver(prepared_progress(), group_id{group});
    CHECK(seals_granted(f) == std::set{group});
  }
  f.deliver(prepared_progress(), group_id{3});
  CHECK(seals_granted(f).empty());
  f.deliver(prepared_progress(10), group_id{1});
  CHECK(seals_granted(f).empty());
  f.deliver(shard_progress{}, group_id{10});
  CHECK(seals_granted(f).empty());
  f.deliver(shard_progress{}, group_id{11});
  CHECK(seals_granted(f) == std::set{3U});
}

TEST_CASE("a replica that has missed a split is set aside if a restore has replaced a child") {
  for (const auto is_restored : {false, true}) {
    fixture f;
    f.show(f.map);
    const auto parent = f.group();
    f.deliver(prepared_progress(), parent);
    f.edit([&](map_editor& editor) {
      auto keyspace = f.map->find("users")->settings;
      keyspace.set_shards(2);
      editor.put_without_rows(keyspace);
      for (const std::uint32_t shard : {0U, 1U}) {
        auto row = editor.new_row(keyspace, shard, nodes({2, 3, 4}));
        row.set_parent(is_restored && shard == 1 ? 0 : parent.value);
        editor.put(row);
      }
    });
    f.show(f.map);
    REQUIRE(f.sent<erase_shard>().size() == 1);
    CHECK(f.sent<erase_shard>()[0].set_aside == is_restored);
  }
}

TEST_CASE("a child does not prune while full disks leave it no majority with room") {
  fixture f;
  f.show_rows({split_row(10, 1)});
  auto progress = prepared_progress();
  progress.pruning = true;
  f.deliver(progress, group_id{10});
  CHECK(f.sent<shard_assignment>().at(0).may_prune);
  health_changed health;
  health.nodes[node_id{2}] = health.nodes[node_id{3}] = {true, false, disk_level::full};
  f.deliver(health);
  CHECK_FALSE(f.sent<shard_assignment>().at(0).may_prune);
  health.nodes[node_id{3}].disk = disk_level::low;
  f.deliver(health);
  CHECK(f.sent<shard_assignment>().at(0).may_prune);
}

TEST_CASE("a parent without a reachable majority takes no turn") {
  fixture f;
  f.show_rows({split_row(1, 0, 10)});
  health_changed health;
  health.nodes[node_id{2}].reachable = health.nodes[node_id{3}].reachable = false;
  f.deliver(health);
  f.deliver(prepared_progress(), group_id{1});
  CHECK(seals_granted(f).empty());
  health.nodes[node_id{3}].reachable = true;
  f.deliver(health);
  CHECK(seals_granted(f) == std::set{1U});
}

TEST_CASE("a refused split, the end of pruning and a seal are reported") {
  fixture f;
  auto row = split_row(1, 0);
  row.set_split_step(7);
  row.set_pruning(true);
  f.show_rows({row, split_row(2, 0, 10)});
  auto progress = prepared_progress();
  progress.split_step = 6;
  progress.pruning = true;
  f.deliver(progress, group_id{1});
  CHECK(f.sent<shard_reports>().empty());

  progress.split_step = 7;
  progress.split_refusal = "no";
  progress.prepared = progress.pruning = false;
  f.deliver(progress, group_id{1});
  const auto refused = f.sent<shard_reports>().at(0).reports.list(0);
  CHECK(refused.split_step() == 7);
  CHECK(refused.split_refusal() == "no");
  CHECK(refused.pruned());

  f.deliver(prepared_progress(10), group_id{2});
  const auto sealed = f.sent<shard_reports>().at(0).reports.list(0);
  CHECK(sealed.ended());
  CHECK(sealed.first_child() == 10);
}

TEST_CASE("a replica starts after its assignment is saved, and after a restart without group 0") {
  fixture f;
  f.show(f.map);
  CHECK(f.sent_after_save<start_shard>());
  CHECK(f.sent<shard_peers>().at(0).nodes == std::set{node_id{2}, node_id{3}});
  f.restart();
  CHECK(f.sent<start_shard>().at(0).row->group() == f.group().value);
}

TEST_CASE("a replica is erased after its tombstone is saved, and a restart finishes the erasure") {
  fixture f;
  f.show(f.map);
  f.show(f.settle({2, 3, 4}, 1));
  CHECK(f.sent_after_save<erase_shard>());
  f.restart();
  CHECK(f.sent<erase_shard>().size() == 1);
  CHECK(f.sent<start_shard>().empty());
}

TEST_CASE("a replica that returns waits for the erasure, and may not vote in the earlier epochs") {
  fixture f;
  f.show(f.map);
  f.show(f.settle({2, 3, 4}, 5));
  f.show(f.settle({1, 2, 3}, 6));
  CHECK(f.sent<start_shard>().empty());
  f.deliver(shard_erased{f.group()});
  CHECK(f.sent<start_shard>().at(0).retired_below == epoch_id{5});
}

TEST_CASE("an older map neither erases a replica nor revives a dropped one") {
  fixture f;
  const auto first = f.map;
  const auto away = f.settle({2, 3, 4}, 1);
  f.show(f.settle({1, 2, 3}, 2));
  f.restart();
  f.show(away);
  CHECK(f.sent<erase_shard>().empty());

  const auto group = f.group();
  f.show(f.edit([](map_editor& editor) { editor.erase("users"); }));
  CHECK(f.sent<erase_shard>().size() == 1);
  f.deliver(shard_erased{group});
  f.restart();
  f.show(first);
  CHECK(f.sent<start_shard>().empty());
}

TEST_CASE("two replicas copy at a time and share the rate limit") {
  fixture f{3};
  f.show(f.map);
  shard_progress copying;
  copying.copying = true;
  f.deliver(copying, f.group(0));
  CHECK(f.sent<shard_assignment>().at(0).copy_bytes == move_bytes);
  f.deliver(copying, f.group(1));
  CHECK(f.sent<shard_assignment>().at(1).copy_bytes == move_bytes / 2);
  f.deliver(copying, f.group(2));
  CHECK(f.sent<shard_assignment>().at(0).copy_bytes == 0);
  f.deliver(shard_progress{}, f.group(0));
  CHECK(f.sent<shard_assignment>().back().row == f.row(2));
  CHECK(f.sent<shard_assignment>().back().copy_bytes == move_bytes / 2);
}

TEST_CASE("a plan is reported only once its epoch is closed") {
  fixture f;
  f.show(f.edit([&](map_editor& editor) {
    auto next = *f.row();
    next.set_plan(editor.version());
    editor.put(next);
  }));
  shard_progress progress{f.row()->plan(), epoch_id{1}, true};
  f.deliver(progress, f.group());
  CHECK(f.sent<shard_reports>().empty());
  progress.closed = true;
  f.deliver(progress, f.group());
  CHECK(f.sent<shard_reports>().at(0).reports.list(0).epoch() == 1);
}

}  // namespace quorate::testing::reconciler_test
