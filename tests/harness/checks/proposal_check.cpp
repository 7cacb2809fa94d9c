// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "tests/harness/checks/checks.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

namespace {

class proposals : public check {
public:
  proposals(verdict& result, const ledger& ordered) : check(result), ordered_(ordered) {}
  [[nodiscard]] std::string_view name() const override { return "proposal"; }

  void started(const role_start& p) override {
    // What its last start was asked for is forgotten with it.
    if (p.role == role_kind::proposer)
      open_.erase(p.node);
  }
  void wiped(node_id node, disk_id) override { open_.erase(node); }
  void erased(node_id node, disk_id) override {
    open_.erase(node);
    epochs_.erase(node);
  }

  void taken(const role_start& by, node_id, const box& message) override {
    const auto* m = message.get<propose>();
    if (m == nullptr || by.role != role_kind::proposer || by.epoch < epochs_[by.node])
      return;
    // An operator's wish is proposed whenever the cluster is ready for it, also just before the end; and then whoever has
    // become a member opens its session.
    const auto changed = epochs_[by.node] > epoch_id{0};
    for (const auto& c : m->commands)
      if (c.kind == command_kind::machine || (c.kind == command_kind::open_session && !changed))
        open_[by.node].emplace(c.id, c.kind);
  }

  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    if (std::exchange(epoch_, ordered_.epoch()) != ordered_.epoch())
      seen_ = std::min<std::uint64_t>(seen_, ordered_.start().value);
    if (const auto* m = message.get<proposal_withdrawn>()) {
      for (const auto& id : m->ids)
        open_[from.node].erase(id);
    } else if (const auto* began = message.get<epoch_began>()) {
      // What the last epoch's proposer still has is void, and is asked of the new one.
      open_.erase(from.node);
      epochs_[from.node] = epoch_id{began->record.number()};
    } else if (message.get<delivered>() != nullptr) {
      for (; seen_ < ordered_.list().size(); ++seen_)
        for (const auto& c : ordered_.list()[seen_].commands)
          for (auto& [node, commands] : open_)
            commands.erase(c.what.id);
    }
  }

  [[nodiscard]] bool pending() const override {
    return std::any_of(open_.begin(), open_.end(), [](const auto& node) { return !node.second.empty(); });
  }

  void ended(const run_outcome&) override {
    for (const auto& [node, commands] : open_)
      if (!commands.empty())
        fail(quorate::text(node) + " was asked for " + std::to_string(commands.size()) + " commands, " +
             quorate::text(commands.begin()->first) + " the first of them, that were never ordered");
  }

private:
  const ledger& ordered_;
  epoch_id epoch_;
  std::uint64_t seen_ = 0;
  std::map<node_id, epoch_id> epochs_;  ///< the newest that a node's replica has begun
  std::map<node_id, std::map<command_id, command_kind>> open_;
};

}  // namespace

std::unique_ptr<check> proposal_check(verdict& result, const ledger& ordered) {
  return std::make_unique<proposals>(result, ordered);
}

}  // namespace quorate::testing
