// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/cut_query.hpp"
#include "tests/harness/checks/checks.hpp"

#include <tuple>

namespace quorate::testing {

namespace {

class barrier_answers : public check {
public:
  barrier_answers(verdict& result, const ledger& ordered) : check(result), ordered_(ordered) {}
  [[nodiscard]] std::string_view name() const override { return "barrier"; }

  void returned(const operation& op) override {
    if (op.kind != request_kind::write || op.code != errc::ok)
      return;
    if (const auto index = ordered_.place_of(op.argument))
      acknowledged_ = std::max(acknowledged_, index->next());
  }

  void durable(node_id node, log_index index) override { durable_[node] = index; }
  void erased(node_id node, disk_id) override {
    durable_.erase(node);
    logged_.erase(node);
    reached_.erase(node);
  }
  // From its disk.
  void started(const role_start& p) override {
    if (p.role == role_kind::learner && p.epoch == ordered_.epoch())
      reached_[p.node] = std::max(durable_[p.node], logged_[p.node]);
  }

  void taken(const role_start& by, node_id, const box& message) override {
    if (const auto* m = message.get<fast_forward>(); m != nullptr && by.epoch == ordered_.epoch())
      reached_[by.node] = ordered_.upto(by.epoch, m->at);
  }

  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    if (const auto* d = message.get<delivered>()) {
      if (from.epoch == ordered_.epoch())
        reached_[from.node] = ordered_.upto(from.epoch, d->at);
    } else if (const auto* figures = message.get<replica_stats>()) {
      logged_[from.node] = log_index{figures->next + figures->backlog};
    } else if (const auto* b = message.get<barrier>()) {
      // One that is asked for again need not be behind more than it was at first.
      barriers_.emplace(key{from.node, from.boot, b->id}, acknowledged_);
    } else if (const auto* r = message.get<reached>(); r != nullptr && from.epoch == ordered_.epoch()) {
      const auto asked = barriers_.find({from.node, from.boot, r->id});
      if (asked == barriers_.end())
        fail(text(from) + " reaches a barrier that nobody has asked for");
      else if (reached_[from.node] < asked->second)
        fail(text(from) + " reaches a barrier at index " + std::to_string(reached_[from.node].value) +
             ", but " + std::to_string(asked->second.value) + " batches were acknowledged before");
    } else if (const auto* q = message.get<queries>()) {
      for (const auto& one : q->list)
        if (one.linearizable && !cuts::page_query::of(one, true))  // a cut is a past state
          reads_.emplace(key{from.node, from.boot, one.id}, acknowledged_);
    } else if (const auto* j = message.get<read_job>()) {
      for (const auto& one : j->list)
        if (const auto asked = reads_.find({from.node, from.boot, one.id});
            asked != reads_.end() && j->at < asked->second)
          fail(text(from) + " reads at index " + std::to_string(j->at.value) + ", but " +
               std::to_string(asked->second.value) + " batches were acknowledged before");
    }
  }

private:
  using key = std::tuple<node_id, boot_id, token>;

  const ledger& ordered_;
  log_index acknowledged_;  ///< batches up to the last one with a command that a client knows to be done
  std::map<node_id, log_index> durable_;
  std::map<node_id, log_index> logged_;   ///< a learner starts after its replica's backlog
  std::map<node_id, log_index> reached_;  ///< batches that the learner has delivered or was told to skip
  std::map<key, log_index> barriers_;     ///< what was acknowledged when they were asked for
  std::map<key, log_index> reads_;
};

}  // namespace

std::unique_ptr<check> barrier_check(verdict& result, const ledger& ordered) {
  return std::make_unique<barrier_answers>(result, ordered);
}

}  // namespace quorate::testing
