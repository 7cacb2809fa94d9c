// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/failure_latch.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/thread_hook.hpp>

#include <optional>

namespace quorate {

namespace {

thread_local std::optional<storage_failure_scope> actor_thread_scope;

class storage_failure_hook final : public caf::thread_hook {
public:
  explicit storage_failure_hook(failure_latch* latch) : latch_(latch) {}

  void init(caf::actor_system&) override {}
  void thread_started() override {
    actor_thread_scope.emplace(std::bind_front(&failure_latch::fail, latch_));
  }
  void thread_terminates() override { actor_thread_scope.reset(); }

private:
  failure_latch* latch_;
};

}  // namespace

void failure_latch::fail(const std::string& why) {
  // In this order: if the owner ends the process, other threads must not get there first with a follow-up error.
  report_(why);
  set();
}

void failure_latch::guard(const std::function<void()>& work) {
  const storage_failure_scope scope{std::bind_front(&failure_latch::fail, this)};
  try {
    work();
  } catch (const storage_failure&) {
    // The scope has reported it.
  }
}

void failure_latch::guard_threads(caf::actor_system_config& config) {
  config.add_thread_hook<storage_failure_hook>(this);
}

}  // namespace quorate
