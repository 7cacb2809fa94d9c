// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/checks/checks.hpp"

#include "tests/harness/core/transcript.hpp"

#include <map>
#include <set>

namespace quorate::testing {

namespace {

class states : public check {
public:
  using check::check;
  [[nodiscard]] std::string_view name() const override { return "state"; }

  // Not when the replica starts: it has applied its saved log again by then.
  void crashed(node_id node) override { last_.erase(node); }
  void erased(node_id node, disk_id) override { last_.erase(node); }

  void stored(const role_start& p, log_index index, std::optional<std::uint64_t> sum) override {
    const auto last = last_.find(p.node);
    if (sum && last != last_.end() && index != last->second.next())
      fail(text(p) + " goes from index " + std::to_string(last->second.value) + " to " +
           std::to_string(index.value));
    last_[p.node] = index;
    if (!sum)
      return;
    const auto [known, fresh] = sums_.emplace(index, *sum);
    if (!fresh && known->second != *sum)
      fail(text(p) + " changes its state at index " + std::to_string(index.value) + " as nobody else did");
  }

  void stands(const role_start& p, log_index index, std::uint64_t sum) override {
    const auto [known, fresh] = states_.emplace(index, sum);
    if (!fresh && known->second != sum && !forced_.contains({index, sum}))
      fail(text(p) + " has another state at index " + std::to_string(index.value) + " than others");
  }

  void forced(const role_start&, log_index index, std::uint64_t sum) override { forced_.emplace(index, sum); }

  void ended(const run_outcome& outcome) override {
    const node_outcome* first = nullptr;
    for (const auto& n : outcome.nodes) {
      if (n.wiped)
        continue;
      if (first == nullptr)
        first = &n;
      else if (sum_of(*first->state) != sum_of(*n.state))
        fail(quorate::text(n.node) + " and " + quorate::text(first->node) + " end with different states");
    }
  }

private:
  static std::uint64_t sum_of(const store& state) {
    digest sum;
    state.scan("", "", [&](std::string_view key, std::string_view value) {
      sum.mix(key);
      sum.mix(value);
      return true;
    });
    return sum.value();
  }

  std::map<log_index, std::uint64_t> sums_;
  std::map<log_index, std::uint64_t> states_;
  std::set<std::pair<log_index, std::uint64_t>> forced_;
  std::map<node_id, log_index> last_;
};

class wipes : public check {
public:
  using check::check;
  [[nodiscard]] std::string_view name() const override { return "wiped disk"; }

  void wiped(node_id node, disk_id) override { wiped_.insert(node); }

  void sent(const role_start& from, const std::vector<node_id>& to, const box& message) override {
    if (!wiped_.contains(from.node) || from.role == role_kind::founding || from.role == role_kind::membership)
      return;
    for (const auto n : to)
      if (n != from.node)
        fail(text(from) + " has lost its disk and sends " + message.text() + " to " + quorate::text(n));
  }

private:
  std::set<node_id> wiped_;
};

class notes : public check {
public:
  using check::check;
  [[nodiscard]] std::string_view name() const override { return "note"; }

  void wiped(node_id node, disk_id) override { wiped_.insert(node); }
  void noted(const role_start& p, severity level, const std::string& line) override {
    // Whoever has lost a disk is right to complain.
    if (level != severity::error || wiped_.contains(p.node))
      return;
    // Users' tests, like the released samples, search the failure for "differ" or "not deterministic".
    const auto diverged =
        line.find("diverged") != std::string::npos || line.find("states differ") != std::string::npos;
    fail(text(p) + ": " + line + (diverged ? "; replicas differ if their machine is not deterministic" : ""));
  }

private:
  std::set<node_id> wiped_;
};

}  // namespace

std::unique_ptr<check> state_check(verdict& result) {
  return std::make_unique<states>(result);
}
std::unique_ptr<check> wiped_check(verdict& result) {
  return std::make_unique<wipes>(result);
}
std::unique_ptr<check> note_check(verdict& result) {
  return std::make_unique<notes>(result);
}

void add_group_checks(watchers& to, verdict& result, const checked_group& group,
                      const std::set<std::string, std::less<>>& without) {
  auto book = std::make_unique<ledger>(result);
  if (group.restored != nullptr)
    book->start_with(*group.restored);
  const auto& ordered = *book;
  to.add(std::move(book));
  const auto add = [&](std::unique_ptr<check> one) {
    if (!without.contains(one->name()))
      to.add(std::move(one));
  };
  add(delivery_check(result, ordered));
  if (!without.contains("repeats"))
    add(repeat_check(result, ordered));
  add(execution_check(result, ordered, group.sessions, group.users));
  add(state_check(result));
  add(restart_check(result));
  add(refusal_check(result));
  add(barrier_check(result, ordered));
  add(forget_check(result, ordered, group.members));
  add(proposal_check(result, ordered));
  add(origin_check(result));
  add(wiped_check(result));
  add(note_check(result));
  add(epoch_check(result));
}

}  // namespace quorate::testing
