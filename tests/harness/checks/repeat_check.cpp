// SPDX-License-Identifier: BSD-3-Clause
#include "balancers/messages.hpp"
#include "protocols/messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "tests/harness/checks/checks.hpp"
#include "tests/harness/protocols/protocol_rows.hpp"

#include <utility>

namespace quorate::testing {

namespace {

class repeated_commands : public check {
public:
  repeated_commands(verdict& result, const ledger& ordered)
      : check(result), ordered_(ordered), checked_(ordered.list().size()) {}
  [[nodiscard]] std::string_view name() const override { return "delivery"; }

  void started(const role_start& role) override {
    if (role.epoch >= ordered_.epoch() && role.role == role_kind::proposer)
      open_.erase(role.node);
  }

  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    if (std::exchange(epoch_, ordered_.epoch()) != ordered_.epoch()) {
      checked_ = std::min<std::uint64_t>(checked_, ordered_.start().value);
      std::erase_if(places_, [&](const auto& one) { return one.second >= ordered_.start().value; });
    }
    if (const auto* next = message.get<delivered>()) {
      const auto index = ordered_.find(from.epoch, next->at);
      if (!index || from.epoch != epoch_)
        return;
      for (; checked_ <= index->value; ++checked_)
        check_entry(checked_);
      for (const auto& c : ordered_.list()[index->value].commands)
        open_[from.node].erase(c.what.id);
    } else if (const auto* given = message.get<handover>()) {
      for (const auto& c : given->commands)
        excused_.insert(c.id);
    } else if (const auto* back = message.get<proposal_withdrawn>()) {
      for (const auto& id : back->ids)
        open_[from.node].erase(id);
    }
  }

  void taken(const role_start& by, node_id from, const box& message) override {
    // A router sends a command again if the response is late, and each copy may be ordered.
    if (const auto* given = by.group == group_id{0} ? nullptr : message.get<submission>())
      for (const auto& c : given->commands)
        if (!submitted_.insert(c.id).second)
          excused_.insert(c.id);
    // A Raft leader recognizes a repeated batch only while its log has the entry.
    const auto& type = message.type().name;
    if (message.get<forget>() != nullptr)
      truncated_.insert(by.node);
    else if (type == "Forward" || type == "Relayed")
      forwarded_late_ = forwarded_late_ || truncated_.contains(by.node);
    if (by.epoch < ordered_.epoch())
      return;
    // With "Advanced", the proposer hears of a fast-forward a little later than its learner.
    if (from == by.node && (message.get<fast_forward>() != nullptr || type == "Advanced"))
      excused_.insert(open_[by.node].begin(), open_[by.node].end());
    else if (by.role == role_kind::proposer)
      taken_by_proposer(by.node, message);
  }

private:
  void taken_by_proposer(node_id node, const box& message) {
    for (const auto& id : commands_handed_on(message))
      excused_.insert(id);
    if (const auto* asked = message.get<propose>())
      for (const auto& c : asked->commands) {
        open_[node].insert(c.id);
        // After the hold of a cut, the replica itself asks for a second copy.
        if (!proposed_.emplace(node, c.id).second && has_cuts_)
          excused_.insert(c.id);
      }
  }

  void check_entry(std::uint64_t index) {
    const auto& entry = ordered_.list()[index];
    for (const auto& c : entry.commands) {
      has_cuts_ = has_cuts_ || c.what.kind == command_kind::cut;
      if (c.what.kind != command_kind::machine)
        continue;
      const auto [place, fresh] = places_.emplace(c.what.id, index);
      const auto same_batch = forwarded_late_ && place->second != index &&
                              ordered_.list()[place->second].value.id == entry.value.id;
      if (!fresh && !same_batch && !excused_.contains(c.what.id))
        fail(text(entry.by) + " delivers command " + text(c.what.id) + " again at index " +
             std::to_string(index) + ", it stands at " + std::to_string(place->second));
    }
  }

  const ledger& ordered_;
  epoch_id epoch_;
  std::uint64_t checked_;  ///< entries of the ledger
  std::set<node_id> truncated_;
  bool forwarded_late_ = false;  ///< a node has received a forwarded batch after truncating its log
  bool has_cuts_ = false;
  std::set<std::pair<node_id, command_id>> proposed_;
  std::map<command_id, std::uint64_t> places_;
  std::map<node_id, std::set<command_id>> open_;  ///< proposed, and not delivered on that node
  std::set<command_id> submitted_;                ///< to any replica of a shard
  std::set<command_id> excused_;                  ///< may be ordered again
};

}  // namespace

std::unique_ptr<check> repeat_check(verdict& result, const ledger& ordered) {
  return std::make_unique<repeated_commands>(result, ordered);
}

}  // namespace quorate::testing
