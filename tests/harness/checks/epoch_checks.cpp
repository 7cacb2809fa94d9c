// SPDX-License-Identifier: BSD-3-Clause
#include "actors/members.hpp"
#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/checks/checks.hpp"
#include "tests/harness/core/transcript.hpp"
#include "tests/harness/protocols/protocol_rows.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace quorate::testing {

namespace {

/// One check of a protocol per epoch: it only ever sees that epoch's roles.
class by_epoch : public check {
public:
  by_epoch(verdict& result, std::unique_ptr<check> first)
      : check(result), result_(result), name_(first->name()) {
    all_[epoch_id{0}].push_back(std::move(first));
  }
  /// For a shard.
  by_epoch(verdict& result, const wire::Epoch& first) : check(result), result_(result), name_(shard_name) {
    begin(first);
  }
  [[nodiscard]] std::string_view name() const override { return name_; }

  void started(const role_start& p) override { tell_one(p.epoch, &check::started, p); }
  void crashed(node_id n) override { tell_all(&check::crashed, n); }
  void wiped(node_id n, disk_id fresh) override { tell_all(&check::wiped, n, fresh); }
  void sent(const role_start& from, const std::vector<node_id>& to, const box& message) override {
    // Who has died between the two says the first of them only, and its roles begin with its next start.
    if (const auto* began = message.get<epoch_began>())
      begin(began->record);
    else if (const auto* figures = message.get<replica_stats>(); figures != nullptr && figures->epoch)
      begin(*figures->epoch);
    else if (lives_in_epoch(from.role))
      tell_one(from.epoch, &check::sent, from, to, message);
    else
      tell_all(&check::sent, from, to, message);
  }
  void taken(const role_start& by, node_id from, const box& message) override {
    tell_one(by.epoch, &check::taken, by, from, message);
  }
  void heard(const role_start& by, const origin& from) override {
    tell_one(by.epoch, &check::heard, by, from);
  }
  void executed(node_id n, log_index at, std::span<const command_view> list) override {
    tell_all(&check::executed, n, at, list);
  }
  void stored(const role_start& p, log_index at, std::optional<std::uint64_t> sum) override {
    tell_all(&check::stored, p, at, sum);
  }
  void durable(node_id n, log_index at) override { tell_all(&check::durable, n, at); }
  void noted(const role_start& p, severity level, const std::string& line) override {
    tell_one(p.epoch, &check::noted, p, level, line);
  }
  void invoked(const operation& op) override { tell_all(&check::invoked, op); }
  void returned(const operation& op) override { tell_all(&check::returned, op); }
  void ended(const run_outcome& outcome) override { tell_all(&check::ended, outcome); }

private:
  static constexpr std::string_view shard_name = "protocols";

  void begin(const wire::Epoch& record) {
    const epoch_id number{record.number()};
    if (all_.contains(number))
      return;
    auto& list = all_[number];
    if (name_ == shard_name) {
      for (const auto& make : checks_of_members(record.protocol(), ids_of(members_of(record))))
        list.push_back(make(result_));
      return;
    }
    // Mencius' check counts lanes by the numbers of the first members.
    std::uint32_t expected = 0;
    for (const auto& m : record.members())
      if (m.id() != ++expected && record.protocol() == "mencius")
        return;
    for (const auto& make : checks_of(record.protocol(), static_cast<std::size_t>(record.members_size())))
      if (auto one = make(result_); one->name() == name_ || record.protocol() != first_protocol())
        list.push_back(std::move(one));
  }
  [[nodiscard]] std::string_view first_protocol() const { return name_ == "paxos" ? "paxos" : "mencius"; }

  template <class... Ps, class... As>
  void tell_one(epoch_id epoch, void (check::*hook)(Ps...), const As&... arguments) {
    if (const auto found = all_.find(epoch); found != all_.end())
      for (auto& one : found->second)
        (one.get()->*hook)(arguments...);
  }
  template <class... Ps, class... As>
  void tell_all(void (check::*hook)(Ps...), const As&... arguments) {
    for (auto& [epoch, list] : all_)
      for (auto& one : list)
        (one.get()->*hook)(arguments...);
  }

  verdict& result_;
  std::string_view name_;
  std::map<epoch_id, std::vector<std::unique_ptr<check>>> all_;
};

/// One seal per epoch, nobody speaks too early, nothing is retired too early, who joins has caught up, and no number has two disks: by
/// the truth over all disks.
class epochs : public check {
public:
  using check::check;
  [[nodiscard]] std::string_view name() const override { return "epochs"; }

  void durable(node_id node, log_index index) override {
    durable_[node] = index;
    furthest_[node] = std::max(furthest_[node], index);
  }
  void erased(node_id node, disk_id) override {
    durable_.erase(node);
    told_.erase(node);
    retired_.erase(node);
  }

  /// The votes of a retired epoch are erased, so its roles must never run again on that disk.
  void started(const role_start& role) override {
    const auto was_queued = queued_starts_.erase({role.disk, role.boot, role.epoch, role.role}) > 0;
    if (lives_in_epoch(role.role) && is_retired(role, role.epoch) && !was_queued)
      fail(text(role) + " starts in epoch " + std::to_string(role.epoch.value) +
           ", which its node has retired");
  }

  void taken(const role_start& by, node_id, const box& message) override {
    if (by.role != role_kind::replica)
      return;
    if (const auto* m = message.get<delivered>())
      look_for_changes(m->value);
    else if (const auto* entries = message.get<apply_entries>())
      for (const auto& e : entries->entries)
        look_for_changes(e.value);
  }

  void sent(const role_start& from, const std::vector<node_id>& to, const box& message) override {
    if (const auto* began = message.get<epoch_began>()) {
      learn(from, began->record);
      if (const epoch_id epoch{began->record.number()}; !is_retired(from, epoch))
        for (const auto role : {role_kind::proposer, role_kind::acceptor, role_kind::learner})
          queued_starts_.emplace(from.disk, from.boot, epoch, role);
    } else if (const auto* figures = message.get<replica_stats>()) {
      if (figures->epoch && figures->epoch->number() > 0)
        learn(from, *figures->epoch);
    } else if (const auto* told = message.get<wire::Applied>()) {
      told_[from.node] = std::max(told_[from.node], log_index{told->durable()});
    } else if (const auto* retired = message.get<epochs_retired>()) {
      judge_retired(from, retired->below.value);
      retired_[from.node] = {from.disk, retired->below};
    } else if (lives_in_epoch(from.role) && from.epoch > epoch_id{0}) {
      const auto record = records_.find(from.epoch.value);
      const auto outside = std::ranges::any_of(to, [&](node_id n) { return n != from.node; });
      if (outside && record != records_.end() && durable_[from.node].value < record->second.start())
        fail(text(from) + " speaks in epoch " + std::to_string(from.epoch.value) +
             ", and of what lies below only " + std::to_string(durable_[from.node].value) +
             " batches are durable there");
    }
  }

private:
  [[nodiscard]] bool is_retired(const role_start& at, epoch_id epoch) const {
    const auto known = retired_.find(at.node);
    return known != retired_.end() && known->second.disk == at.disk && epoch < known->second.below;
  }

  static bool same_members(const wire::Epoch& a, const wire::Epoch& b) {
    // Where they can be reached may have changed since.
    return std::ranges::equal(a.members(), b.members(),
                              [](const auto& x, const auto& y) {
                                return x.id() == y.id() && x.name() == y.name() && x.disk() == y.disk();
                              }) &&
           a.protocol() == b.protocol();
  }

  void learn(const role_start& from, const wire::Epoch& record) {
    const auto [known, fresh] = records_.emplace(record.number(), record);
    if (!fresh && (known->second.start() != record.start() || !same_members(known->second, record)))
      fail(text(from) + " begins epoch " + std::to_string(record.number()) + " as nobody else did");
    if (fresh) {
      judge_joined(from, record);
      judge_made(from, record);
    }
    for (const auto& m : record.members())
      if (const auto [id, first] = disks_.emplace(m.id(), m.disk()); !first && id->second != m.disk())
        fail("#" + std::to_string(m.id()) + " has two disks");
  }

  void look_for_changes(const batch& value) {
    // A journal keeps a batch once, by its id.
    if (const auto [known, fresh] = batches_.emplace(value.id, digest_of(value.body.view()));
        !fresh && known->second != digest_of(value.body.view()))
      fail("two batches have the id " + text(value.id));
    const auto commands = decode_commands(value.body.view());
    for (const auto& c : commands ? *commands : std::vector<command_view>{})
      if (wire::Change asked; c.kind == command_kind::change_cluster &&
                              asked.ParseFromArray(c.body.data(), static_cast<int>(c.body.size())) &&
                              asked.kind() == wire::Change::RECONFIGURE)
        made_for_.insert(asked.expect());
  }

  /// What ends an epoch was made for that one.
  void judge_made(const role_start& from, const wire::Epoch& now) {
    const auto before = records_.find(now.number() - 1);
    const auto forced = before != records_.end() && before->second.sessions_from() != now.sessions_from();
    if (before != records_.end() && !forced && !made_for_.contains(now.number() - 1))
      fail(text(from) + " begins epoch " + std::to_string(now.number()) +
           ", and nobody has asked for a change of the one before");
  }

  /// Nobody becomes a member who is further behind than the record allows.
  void judge_joined(const role_start& from, const wire::Epoch& now) {
    const auto before = records_.find(now.number() - 1);
    if (before == records_.end() && now.number() > 1)
      return;  // whoever began that one has died before saying so
    for (const auto& m : now.members()) {
      const auto was_member =
          before != records_.end() ? is_member(before->second, node_id{m.id()}) : now.number() <= 1;
      const auto known = std::max(durable_[node_id{m.id()}], told_[node_id{m.id()}]).value;
      if (!was_member && known + now.lag_max() + 1 < now.start())
        fail(text(from) + " begins epoch " + std::to_string(now.number()) + " at index " +
             std::to_string(now.start()) + " with " + m.name() + ", where only " + std::to_string(known) +
             " batches are durable");
    }
  }

  /// A shard's former member may have erased its replica since.
  log_index passed_by(node_id node, const role_start& in) {
    return in.group == group_id{0} ? durable_[node] : furthest_[node];
  }

  /// That an epoch is retired proves that a majority of the next one has all before that.
  void judge_retired(const role_start& from, std::uint64_t below) {
    const auto next = records_.find(below);
    if (next == records_.end()) {
      fail(text(from) + " retires the epochs below " + std::to_string(below) + ", which nobody has begun");
      return;
    }
    if (durable_[from.node].value < next->second.start())
      fail(text(from) + " retires the epochs below " + std::to_string(below) +
           ", and has not all of them itself");
    std::size_t passed = 0;
    for (const auto& m : next->second.members())
      passed += passed_by(node_id{m.id()}, from).value >= next->second.start() ? 1 : 0;
    if (!majority{static_cast<std::size_t>(next->second.members_size())}.reached(passed))
      fail(text(from) + " retires the epochs below " + std::to_string(below) + ", and only " +
           std::to_string(passed) + " members of that one have all before it");
  }

  struct retirement {
    disk_id disk;
    epoch_id below;
  };

  std::map<std::uint64_t, wire::Epoch> records_;
  std::map<node_id, retirement> retired_;
  /// A node handles its replica's messages in order, so it starts these roles before a later retirement erases any vote.
  std::set<std::tuple<disk_id, boot_id, epoch_id, role_kind>> queued_starts_;
  std::map<batch_id, std::uint64_t> batches_;  ///< digests of those that were executed
  std::set<std::uint64_t>
      made_for_;  ///< epochs for which somebody has ordered a change of members or protocol
  std::map<std::uint32_t, std::uint64_t> disks_;
  std::map<node_id, log_index> durable_;
  std::map<node_id, log_index> furthest_;  ///< that was ever durable
  std::map<node_id, log_index>
      told_;  ///< what the nodes have said of it; that this is true is another check's business
};

}  // namespace

std::unique_ptr<check> check_by_epoch(verdict& result, std::unique_ptr<check> first) {
  return std::make_unique<by_epoch>(result, std::move(first));
}

std::unique_ptr<check> protocol_checks_by_epoch(verdict& result, const wire::Epoch& first) {
  return std::make_unique<by_epoch>(result, first);
}

std::unique_ptr<check> epoch_check(verdict& result) {
  return std::make_unique<epochs>(result);
}

}  // namespace quorate::testing
