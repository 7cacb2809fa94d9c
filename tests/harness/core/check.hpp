// SPDX-License-Identifier: BSD-3-Clause
// What is watched while a cluster is simulated. A protocol, or a user's state machine, adds its own.
#pragma once

#include "actors/command.hpp"
#include "actors/journal.hpp"
#include "actors/message.hpp"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"
#include "actors/store.hpp"
#include "actors/wording.hpp"
#include "tests/harness/core/history.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <span>

namespace quorate {
struct feed_row;
}

namespace quorate::testing {

/// A role of one start of one node.
struct role_start {
  node_id node;
  disk_id disk;
  boot_id boot;
  role_kind role = role_kind::node;
  epoch_id epoch = {};  ///< of one that lives in an epoch
  group_id group = {};
};

[[nodiscard]] inline std::string text(const role_start& p) {
  return quorate::text(p.node) + "." + std::to_string(p.boot.value) + " " + std::string{to_string(p.role)} +
         (p.group == group_id{0} ? "" : " g" + std::to_string(p.group.value));
}

/// The first failure of a run, and how many searches for an order of its history had no verdict.
class verdict {
public:
  void fail(std::string_view check, const std::string& why) {
    if (why_.empty())
      why_ = std::string{check} + ": " + printable(why);
  }
  [[nodiscard]] bool failed() const { return !why_.empty(); }
  [[nodiscard]] const std::string& why() const { return why_; }

  /// A check has searched for an order that explains the history; `gave_up`: without a verdict.
  void searched(bool gave_up) {
    ++searches_;
    gave_up_ += gave_up ? 1 : 0;
  }
  [[nodiscard]] std::uint64_t searches() const { return searches_; }
  [[nodiscard]] std::uint64_t gave_up() const { return gave_up_; }

private:
  std::string why_;
  std::uint64_t searches_ = 0;
  std::uint64_t gave_up_ = 0;
};

/// How a node stands when a run has come to its end.
struct node_outcome {
  node_id node;
  bool wiped = false;  ///< or no member for another reason
  const store* state = nullptr;
};

/// What is left of a run.
struct run_outcome {
  const history* operations = nullptr;
  std::vector<node_outcome> nodes;
};

/// Watches one group of a run; each hook is called right after what it names has happened.
class check {
public:
  explicit check(verdict& result) : result_(result) {}
  virtual ~check() = default;
  check(const check&) = delete;
  check& operator=(const check&) = delete;

  /// By which failures and tests name it.
  [[nodiscard]] virtual std::string_view name() const = 0;

  /// A role starts to run.
  virtual void started(const role_start&) {}
  /// The process of this node ended.
  virtual void crashed(node_id) {}
  /// The node has lost its disk and will start with this one.
  virtual void wiped(node_id, disk_id /*fresh*/) {}
  /// The node has ended its replica of this shard and erases it. It may get a new, empty one later, even in the same boot.
  virtual void erased(node_id, disk_id) {}
  /// The message left the role, after everything that it had to wait for.
  virtual void sent(const role_start& /*from*/, const std::vector<node_id>& /*to*/, const box&) {}
  /// A role is about to handle the message.
  virtual void taken(const role_start& /*by*/, node_id /*from*/, const box&) {}
  /// The same message, where it came from another node: its origin counted.
  virtual void heard(const role_start& /*by*/, const origin& /*from*/) {}
  /// A state machine is about to execute these commands, as (a part of) the batch at `index`.
  virtual void executed(node_id, log_index, std::span<const command_view>) {}
  /// A replica has brought its state to `index` by changes with this digest (a snapshot: nothing).
  virtual void stored(const role_start&, log_index, std::optional<std::uint64_t> /*digest*/) {}
  /// That state as a whole has this digest, whichever way it came to be.
  virtual void stands(const role_start&, log_index, std::uint64_t /*digest*/) {}
  /// An epoch that begins there by force has changed that state, without a batch.
  virtual void forced(const role_start&, log_index, std::uint64_t /*digest*/) {}
  /// What the node's replica has applied below `index` would survive a crash of the node now.
  virtual void durable(node_id, log_index) {}
  virtual void noted(const role_start&, severity, const std::string&) {}
  /// A batch has got so far at this role's node, by its clock.
  virtual void marked(const role_start&, const batch_id&, batch_stage, time_point) {}
  /// A subscriber has been sent this row of the machine's events, and has had all that lie before it. It may come again.
  virtual void followed(const feed_row&) {}
  /// The group is the child of a split. A workload's check is then told of its ancestors' operations on the child's keys,
  /// and of the rows that subscribers were sent there. It never learns of the operations on the other keys.
  virtual void inherits() {}
  /// A client asked, and got an answer (or gave up: nothing).
  virtual void invoked(const operation&) {}
  virtual void returned(const operation&) {}
  /// Whether `ended` would fail on work that may still be in progress. The simulator waits for it, up to a deadline.
  [[nodiscard]] virtual bool pending() const { return false; }
  /// The faults are over, and what had to end has ended.
  virtual void ended(const run_outcome&) {}

protected:
  void fail(const std::string& why) { result_.fail(name(), why); }
  void searched(bool gave_up) { result_.searched(gave_up); }

private:
  verdict& result_;
};

using check_factory = std::function<std::unique_ptr<check>(verdict&)>;

/// All checks of one run.
class watchers {
public:
  void add(std::unique_ptr<check> one) { list_.push_back(std::move(one)); }

  template <class... Ps, class... As>
  void tell(void (check::*hook)(Ps...), const As&... arguments) {
    for (auto& one : list_)
      (one.get()->*hook)(arguments...);
  }
  [[nodiscard]] bool pending() const {
    return std::any_of(list_.begin(), list_.end(), [](const auto& one) { return one->pending(); });
  }

private:
  std::vector<std::unique_ptr<check>> list_;
};

}  // namespace quorate::testing
