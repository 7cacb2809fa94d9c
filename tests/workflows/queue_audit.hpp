// SPDX-License-Identifier: BSD-3-Clause
// Checks the grants of a task queue against its promises. It knows the rows of tasks, but not the queue's indexes.
#pragma once

#include "runtime/framework/queues/queue_rows.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace workflows_test {

/// What a run has asked for, by its key.
struct task_wish {
  int priority = 0;
  std::string group;
};

/// 0 stands for no limit.
struct model_limits {
  std::uint32_t concurrency = 0;
  std::uint32_t group_concurrency = 0;
  std::uint32_t per_second = 0;
  std::uint32_t group_per_second = 0;

  [[nodiscard]] bool has_any() const {
    return concurrency + group_concurrency + per_second + group_per_second > 0;
  }
};

class queue_audit {
public:
  using task = quorate::queue_wire::Task;

  std::map<std::string, task_wish> wishes;
  model_limits limits;
  std::set<std::string> broken;  ///< the names of the checks that have failed

  void need(bool holds, const std::string& check) {
    if (!holds)
      broken.insert(check);
  }
  [[nodiscard]] const task_wish& wish_of(const task& one) const {
    return wishes.at(one.event().from().key());
  }

  [[nodiscard]] static std::vector<task> waiting_in(const quorate::queue_rows& queue) {
    std::vector<task> tasks;
    queue.scan(quorate::queue_table::age, {}, [&](std::string_view, std::string_view id) {
      tasks.push_back(queue.read<task>(quorate::queue_table::task, id).value());
      return true;
    });
    return tasks;
  }

  /// `left` still wait after the grant.
  void check_grant(const task& granted, const std::vector<task>& left, std::uint64_t now_ms) {
    const auto& own = wish_of(granted);
    check_rate(starts_[{}], limits.per_second, now_ms);
    check_rate(starts_['/' + own.group], limits.group_per_second, now_ms);
    const auto has_group_limits = limits.group_concurrency + limits.group_per_second > 0;
    for (const auto& other : left) {
      if (other.event().type() != granted.event().type() || other.is_suspect() || granted.is_suspect())
        continue;
      const auto& theirs = wish_of(other);
      need(theirs.priority <= own.priority || (has_group_limits && theirs.group != own.group), "priority");
      need(theirs.priority != own.priority || theirs.group != own.group || other.serial() > granted.serial(),
           "age");
    }
    if (!has_group_limits && !granted.is_suspect())
      check_turns(granted, left);
  }

  /// `groups` has an entry for each handler that runs under a lease.
  void check_running(const std::multiset<std::string>& groups) {
    need(limits.concurrency == 0 || groups.size() <= limits.concurrency, "concurrency");
    for (const auto& group : groups)
      need(limits.group_concurrency == 0 || groups.count(group) <= limits.group_concurrency, "concurrency");
  }

  /// After a restore, or a change of the limits.
  void forget_history() {
    starts_.clear();
    passed_by_.clear();
  }

private:
  void check_rate(std::vector<std::uint64_t>& starts_ms, std::uint32_t per_second, std::uint64_t now_ms) {
    for (auto later = starts_ms.size(); const auto start_ms : starts_ms)
      need(per_second == 0 || later-- * 1'000 <= (now_ms - start_ms + 50) * per_second, "rate");
    starts_ms.push_back(now_ms);
  }

  /// While a task is the oldest of its lane, no other group gets two turns.
  void check_turns(const task& granted, const std::vector<task>& left) {
    const auto& own = wish_of(granted);
    std::set<std::string> seen{own.group};
    for (const auto& other : left) {
      const auto& theirs = wish_of(other);
      if (other.event().type() != granted.event().type() || other.is_suspect() ||
          theirs.priority != own.priority)
        continue;
      if (theirs.group == own.group)
        passed_by_.erase(other.serial());
      else if (seen.insert(theirs.group).second)
        need(passed_by_[other.serial()].insert(own.group).second, "turns");
    }
    passed_by_.erase(granted.serial());
  }

  std::map<std::string, std::vector<std::uint64_t>> starts_;
  std::map<std::uint64_t, std::set<std::string>> passed_by_;  ///< by the serial of a waiting task
};

}  // namespace workflows_test
