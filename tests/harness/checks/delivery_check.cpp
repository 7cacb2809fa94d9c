// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/checks/checks.hpp"
#include "tests/harness/core/transcript.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace quorate::testing {

namespace {

bool same(const batch& a, const batch& b) {
  const auto x = a.body.view();
  const auto y = b.body.view();
  // Most often it is the very same buffer.
  return a.id == b.id && x.size() == y.size() && (x.data() == y.data() || x == y);
}

class deliveries : public check {
public:
  deliveries(verdict& result, const ledger& ordered)
      : check(result), ordered_(ordered), judged_(ordered.list().size()) {}
  [[nodiscard]] std::string_view name() const override { return "delivery"; }

  void invoked(const operation& op) override {
    if (op.kind == request_kind::write)
      asked_.insert(digest_of(op.argument));
  }

  void started(const role_start& p) override {
    if (p.epoch < ordered_.epoch())
      return;  // for its neighbours' sake only
    if (p.role == role_kind::learner)
      begin_at({p.node, p.epoch}, stands_[p.node]);
  }

  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    mind_epoch();
    if (const auto* m = message.get<delivered>()) {
      // What an epoch has ordered behind its end counts for nobody.
      if (from.epoch == ordered_.epoch())
        judge(from, *m);
    } else if (const auto* figures = message.get<replica_stats>()) {
      stands_[from.node] = log_index{figures->next + figures->backlog};
    }
  }

  void taken(const role_start& by, node_id from, const box& message) override {
    const auto* m = message.get<fast_forward>();
    if (m != nullptr && from == by.node && by.epoch >= ordered_.epoch())
      begin_at({by.node, by.epoch}, ordered_.upto(by.epoch, m->at));
  }

private:
  void mind_epoch() {
    if (std::exchange(epoch_, ordered_.epoch()) == ordered_.epoch())
      return;
    judged_ = std::min<std::uint64_t>(judged_, ordered_.start().value);
  }
  /// A learner: a node has one for each epoch that is not closed, and the old ones go on for a while.
  using place = std::pair<node_id, epoch_id>;

  void begin_at(const place& which, log_index where) {
    last_.erase(which);
    begins_.insert_or_assign(which, where);
  }
  /// The index that the learner must deliver next; nothing before its replica has said where it stands.
  [[nodiscard]] std::optional<log_index> expected(const place& which) const {
    if (const auto last = last_.find(which); last != last_.end())
      return last->second.next();
    const auto begin = begins_.find(which);
    if (begin == begins_.end())
      return std::nullopt;
    return begin->second;
  }

  void judge(const role_start& from, const delivered& m) {
    const auto where = " at " + std::to_string(m.at.value);
    if (m.value.is_noop())
      fail(text(from) + " delivers a no-op" + where);
    const auto index = ordered_.find(from.epoch, m.at);
    if (!index) {
      fail(text(from) + " delivers " + text(m.value.id) + where + ", where others had nothing to deliver");
      return;
    }
    const auto& entry = ordered_.list()[index->value];
    if (!same(entry.value, m.value))
      fail(text(from) + " delivers " + text(m.value.id) + where + ", others " + text(entry.value.id));
    for (; judged_ <= index->value; ++judged_)
      judge_first(ordered_.list()[judged_]);
    if (const auto next = expected({from.node, from.epoch}); next && *index != *next)
      fail(text(from) + " delivers index " + std::to_string(index->value) + ", and index " +
           std::to_string(next->value) + " was its next");
    last_[{from.node, from.epoch}] = *index;
  }

  void judge_first(const ledger::entry& e) {
    const auto who = text(e.by) + " delivers ";
    if (e.commands.empty())
      fail(who + "bytes that are no batch at " + std::to_string(e.at.value));
    for (const auto& c : e.commands) {
      if (c.what.kind != command_kind::machine)
        continue;
      if (!asked_.contains(c.sum))
        fail(who + "command " + text(c.what.id) + ", which nobody asked for");
    }
  }

  const ledger& ordered_;
  epoch_id epoch_;
  std::set<std::uint64_t> asked_;
  std::uint64_t judged_;                 ///< entries that were looked at when they were new
  std::map<place, log_index> last_;      ///< delivered since the learner's start, or its last fast-forward
  std::map<place, log_index> begins_;    ///< where that was
  std::map<node_id, log_index> stands_;  ///< the ends of the replicas' logs
};

}  // namespace

std::unique_ptr<check> delivery_check(verdict& result, const ledger& ordered) {
  return std::make_unique<deliveries>(result, ordered);
}

}  // namespace quorate::testing
