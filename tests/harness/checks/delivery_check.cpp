// SPDX-License-Identifier: BSD-3-Clause
#include "balancers/messages.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/checks/checks.hpp"
#include "tests/harness/core/transcript.hpp"
#include "tests/harness/protocols/protocol_rows.hpp"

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
    else if (p.role == role_kind::proposer)
      open_.erase(p.node);
  }

  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    mind_epoch();
    if (const auto* m = message.get<delivered>()) {
      // What an epoch has ordered behind its end counts for nobody.
      if (from.epoch == ordered_.epoch())
        judge(from, *m);
    } else if (const auto* given = message.get<handover>()) {
      for (const auto& c : given->commands)
        copied_.insert(c.id);
    } else if (const auto* back = message.get<proposal_withdrawn>()) {
      for (const auto& id : back->ids)
        open_[from.node].erase(id);
    } else if (const auto* figures = message.get<replica_stats>()) {
      stands_[from.node] = log_index{figures->next + figures->backlog};
    }
  }

  void taken(const role_start& by, node_id from, const box& message) override {
    // A router sends a command again if the response is late, and each copy may be ordered.
    if (const auto* given = by.group == group_id{0} ? nullptr : message.get<submission>())
      for (const auto& c : given->commands)
        if (!submitted_.insert(c.id).second)
          copied_.insert(c.id);
    // A Raft leader recognizes a repeated batch only while its log has the entry.
    if (message.get<forget>() != nullptr)
      truncated_.insert(by.node);
    else if (const auto name = message.type().name; name == "Forward" || name == "Relayed")
      forwarded_late_ = forwarded_late_ || truncated_.contains(by.node);
    if (by.epoch < ordered_.epoch())
      return;
    if (by.role == role_kind::learner) {
      if (const auto* m = message.get<fast_forward>(); m != nullptr && from == by.node) {
        begin_at({by.node, by.epoch}, ordered_.upto(by.epoch, m->at));
        doubt(by.node);
      }
      return;
    }
    if (by.role != role_kind::proposer)
      return;
    if (const auto* m = message.get<propose>()) {
      for (const auto& c : m->commands) {
        open_[by.node].insert(c.id);
        // After the hold of a cut, the replica itself asks for a second copy.
        if (!proposed_.emplace(by.node, c.id).second && has_cuts_)
          copied_.insert(c.id);
      }
    } else if (message.type().name == "Advanced" && from == by.node) {
      // In every protocol: the proposer hears a little later than its learner of where that goes on.
      doubt(by.node);
    } else {
      // Commands that another member is to order, and who cannot say that it has: both may order them.
      for (const auto& id : commands_handed_on(message))
        copied_.insert(id);
    }
  }

private:
  void mind_epoch() {
    if (std::exchange(epoch_, ordered_.epoch()) == ordered_.epoch())
      return;
    judged_ = std::min<std::uint64_t>(judged_, ordered_.start().value);
    std::erase_if(places_, [&](const auto& one) { return one.second >= ordered_.start().value; });
  }
  /// A learner: a node has one for each epoch that is not closed, and the old ones go on for a while.
  using place = std::pair<node_id, epoch_id>;

  void begin_at(const place& which, log_index where) {
    last_.erase(which);
    begins_.insert_or_assign(which, where);
  }
  /// What this node's proposer was asked for, and its learner has not delivered: whether it stands in what is
  /// skipped now nobody there can know.
  void doubt(node_id n) {
    const auto& list = open_[n];
    doubtful_.insert(list.begin(), list.end());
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
      judge_first(ordered_.list()[judged_], judged_);
    if (const auto next = expected({from.node, from.epoch}); next && *index != *next)
      fail(text(from) + " delivers index " + std::to_string(index->value) + ", and index " +
           std::to_string(next->value) + " was its next");
    last_[{from.node, from.epoch}] = *index;
    for (const auto& c : entry.commands)
      open_[from.node].erase(c.what.id);
  }

  void judge_first(const ledger::entry& e, std::uint64_t index) {
    const auto who = text(e.by) + " delivers ";
    if (e.commands.empty())
      fail(who + "bytes that are no batch at " + std::to_string(e.at.value));
    for (const auto& c : e.commands) {
      has_cuts_ = has_cuts_ || c.what.kind == command_kind::cut;
      if (c.what.kind != command_kind::machine)
        continue;
      if (!asked_.contains(c.sum))
        fail(who + "command " + text(c.what.id) + ", which nobody asked for");
      const auto [place, fresh] = places_.emplace(c.what.id, index);
      const auto same_batch =
          forwarded_late_ && place->second != index && ordered_.list()[place->second].value.id == e.value.id;
      if (!fresh && !same_batch && !doubtful_.contains(c.what.id) && !copied_.contains(c.what.id))
        fail(who + "command " + text(c.what.id) + " again at index " + std::to_string(index) +
             ", it stands at " + std::to_string(place->second));
    }
  }

  const ledger& ordered_;
  std::set<node_id> truncated_;
  bool forwarded_late_ = false;  ///< a node has received a forwarded batch after truncating its log
  bool has_cuts_ = false;
  std::set<std::pair<node_id, command_id>> proposed_;
  epoch_id epoch_;
  std::set<std::uint64_t> asked_;
  std::uint64_t judged_;  ///< entries that were looked at when they were new
  std::map<command_id, std::uint64_t> places_;
  std::map<place, log_index> last_;      ///< delivered since the learner's start, or its last fast-forward
  std::map<place, log_index> begins_;    ///< where that was
  std::map<node_id, log_index> stands_;  ///< the ends of the replicas' logs
  std::map<node_id, std::set<command_id>> open_;  ///< asked of proposers, and not delivered there
  std::set<command_id> copied_;                   ///< were handed to another node, which may propose them too
  std::set<command_id> submitted_;                ///< to any replica of a shard
  std::set<command_id> doubtful_;                 ///< were open when a fast-forward passed them
};

}  // namespace

std::unique_ptr<check> delivery_check(verdict& result, const ledger& ordered) {
  return std::make_unique<deliveries>(result, ordered);
}

}  // namespace quorate::testing
