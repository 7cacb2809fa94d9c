// SPDX-License-Identifier: BSD-3-Clause
#include "actors/limits.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/shards/cuts.pb.h"
#include "tests/harness/checks/access_model.hpp"
#include "tests/harness/checks/checks.hpp"
#include "tests/harness/core/transcript.hpp"

#include <set>

namespace quorate::testing {

namespace {

/// The sessions as their specification has them: which commands of a batch are to be executed.
class session_model {
public:
  session_model(const session_limits& limits, bool users) : limits_(limits), access_(users) {}

  /// An epoch has begun by force: nobody has a session any more, and numbers go on from here.
  void force(std::uint64_t from) {
    open_.clear();
    from_ = from;
  }

  struct step {
    const ledger::line* what;
    bool by_machine = true;  ///< else it changes users or the shard map
  };
  [[nodiscard]] std::vector<step> execute(std::uint64_t index, const ledger::entry& e) {
    std::vector<step> out;
    const auto was_held = held_;
    std::size_t skipped = 0;
    for (std::size_t i = 0; i < e.commands.size(); ++i) {
      const auto& c = e.commands[i].what;
      if (c.kind == command_kind::cut) {
        follow_cut(c);
        out.push_back({&e.commands[i], false});
        continue;
      }
      if (was_held && c.kind != command_kind::open_session && c.kind != command_kind::change_cluster) {
        ++skipped;
        continue;
      }
      if (wire::Change change;
          c.kind == command_kind::change_cluster && change.ParseFromString(std::string{c.body}))
        follow_change(change);
      if (ended_)
        continue;
      if (c.kind == command_kind::open_session) {
        open_[session_id{(from_ + index + 1) * limits::batch_commands_max + i - skipped}].used = index;
        close_one_too_many();
        continue;
      }
      if (c.kind == command_kind::node) {
        out.push_back({&e.commands[i], c.body != "?prune"});  // of no session: as often as it is ordered
        continue;
      }
      const auto found = open_.find(c.id.session);
      if (found == open_.end())
        continue;
      auto& s = found->second;
      const auto number = c.id.number.value;
      s.used = index;
      s.low = std::max(s.low, c.done_below & ~chained_bit);
      if (number >= limits_.window)
        s.low = std::max(s.low, number - limits_.window + 1);
      if (number < s.low || !s.executed.insert(number).second)
        continue;
      if (c.kind == command_kind::access) {
        access_.change(c, index * limits::batch_commands_max + i + 1);
        out.push_back({&e.commands[i], false});
      } else if (c.kind == command_kind::shard_map) {
        out.push_back({&e.commands[i], false});
      } else if (access_.may_write(c.who)) {
        out.push_back({&e.commands[i]});
      }
    }
    return out;
  }

private:
  struct session {
    std::uint64_t low = 0;
    std::uint64_t used = 0;
    std::set<std::uint64_t> executed;
  };

  /// No replica proposes a seal for a step that the machine has refused.
  void follow_change(const wire::Change& change) {
    const auto kind = change.kind();
    if ((kind == wire::Change::PREPARE_SPLIT || kind == wire::Change::CANCEL_SPLIT) &&
        change.plan() > split_step_) {
      split_step_ = change.plan();
      prepared_ = kind == wire::Change::PREPARE_SPLIT;
    }
    ended_ = ended_ || kind == wire::Change::END ||
             (kind == wire::Change::SEAL && prepared_ && change.plan() == split_step_);
  }

  void follow_cut(const command_view& c) {
    using cuts::Command;
    Command given;
    if (!given.ParseFromString(std::string{c.body}))
      return;
    const auto what = given.step();
    if (given.id() > cut_ && (what == Command::HOLD || what == Command::ABANDON)) {
      cut_ = given.id();
      held_ = what == Command::HOLD;
    } else if (given.id() == cut_ && what > Command::HOLD && what != Command::RENEW) {
      held_ = false;
    }
  }

  void close_one_too_many() {
    if (open_.size() <= limits_.open_max)
      return;
    auto oldest = open_.begin();
    for (auto i = open_.begin(); i != open_.end(); ++i)
      if (i->second.used < oldest->second.used)
        oldest = i;
    open_.erase(oldest);
  }

  session_limits limits_;
  access_model access_;
  std::map<session_id, session> open_;
  std::uint64_t from_ = 0;
  std::uint64_t cut_ = 0;
  std::uint64_t split_step_ = 0;
  bool prepared_ = false;
  bool held_ = false;
  bool ended_ = false;  ///< the group is a shard that has ordered its end mark or its seal
};

class executions : public check {
public:
  executions(verdict& result, const ledger& ordered, const session_limits& limits, bool users)
      : check(result), ordered_(ordered), model_(limits, users) {}
  [[nodiscard]] std::string_view name() const override { return "execution"; }

  void executed(node_id node, log_index index, std::span<const command_view> commands) override {
    auto& now = running_[node];
    for (const auto& c : commands)
      now.commands.emplace_back(c.id, digest_of(c.body));
    now.index = index;
  }

  void stored(const role_start& p, log_index index, std::optional<std::uint64_t> changes) override {
    const auto done = std::exchange(running_[p.node], {});
    stands_[p.node] = index;
    if (!changes || index == log_index{0})
      return;
    const auto at = index.value - 1;
    const auto where = " at index " + std::to_string(at);
    if (!know(at)) {
      fail(text(p) + " applies a batch" + where + ", where nothing was delivered yet");
      return;
    }
    if (!done.commands.empty() && done.index.value != at)
      fail(text(p) + " tells its machine of index " + std::to_string(done.index.value) + where);
    if (done.commands != expected_[at])
      fail(text(p) + " executes " + list(done.commands) + where + " instead of " + list(expected_[at]));
  }

  void crashed(node_id node) override { running_.erase(node); }

  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    // Not from epoch_began: who restarts after a forced recovery, and executes at once, has not said that yet.
    if (const auto* figures = message.get<replica_stats>(); figures != nullptr && figures->epoch)
      forced_.emplace(figures->epoch->sessions_from(), figures->epoch->start());
    const auto* m = message.get<outcomes>();
    if (m == nullptr || from.role != role_kind::replica)
      return;
    for (const auto& result : m->list)
      if (result.code == errc::ok && result.id.session != session_id{0})
        answered(from, result);
  }

private:
  using names = std::vector<std::pair<command_id, std::uint64_t>>;
  struct batch_at {
    log_index index;
    names commands;
  };

  /// Runs the model up to this index; false where the ledger does not reach so far.
  bool know(std::uint64_t index) {
    if (index >= ordered_.list().size())
      return false;
    while (expected_.size() <= index) {
      const auto at = expected_.size();
      auto& list = expected_.emplace_back();
      for (const auto& [from, start] : forced_)
        if (from > 0 && start == at)
          model_.force(from);
      for (const auto& [line, by_machine] : model_.execute(at, ordered_.list()[at])) {
        if (by_machine)
          list.emplace_back(line->what.id, line->sum);
        places_.emplace(line->what.id, log_index{at});
        if (line->what.kind == command_kind::cut)
          about_cuts_.insert(line->what.id);
      }
    }
    return true;
  }

  void answered(const role_start& from, const outcome& result) {
    const auto place = places_.find(result.id);
    const auto stands = stands_.find(from.node);
    if (place == places_.end() || stands == stands_.end() || place->second >= stands->second)
      fail(text(from) + " answers " + text(result.id) + ", which it has not executed");
    const auto [known, fresh] = answers_.emplace(result.id, digest_of(result.body.view()));
    if (!fresh && !about_cuts_.contains(result.id) && known->second != digest_of(result.body.view()))
      fail(text(from) + " answers " + text(result.id) + " in another way than before");
  }

  static std::string list(const names& commands) {
    std::string out;
    for (const auto& [id, sum] : commands)
      out += (out.empty() ? "" : ", ") + quorate::text(id);
    return out.empty() ? "nothing" : out;
  }

  const ledger& ordered_;
  session_model model_;
  std::vector<names> expected_;  ///< by index
  /// The first epoch with these sessions began here, by what numbers its sessions have.
  std::map<std::uint64_t, std::uint64_t> forced_;
  std::map<command_id, log_index> places_;
  std::map<command_id, std::uint64_t> answers_;
  std::set<command_id> about_cuts_;  ///< each execution responds with the state of that moment
  std::map<node_id, batch_at> running_;
  std::map<node_id, log_index> stands_;
};

}  // namespace

std::unique_ptr<check> execution_check(verdict& result, const ledger& ordered, const session_limits& limits,
                                       bool users) {
  return std::make_unique<executions>(result, ordered, limits, users);
}

}  // namespace quorate::testing
