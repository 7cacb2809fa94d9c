// SPDX-License-Identifier: BSD-3-Clause
#include "actors/fatal_storage_error.hpp"

#include "actors/ensure.hpp"
#include "actors/execution_scope.hpp"
#include "actors/storage_failure.hpp"

#include <atomic>
#include <utility>

namespace quorate {

namespace {

std::atomic<fatal_storage_error_handler> installed{nullptr};
thread_local const storage_failure_scope::reporter* thread_reporter = nullptr;

}  // namespace

storage_failure_scope::storage_failure_scope(reporter report)
    : report_(std::move(report)), outer_(std::exchange(thread_reporter, &report_)) {}

storage_failure_scope::~storage_failure_scope() {
  thread_reporter = outer_;
}

void set_fatal_storage_error_handler(fatal_storage_error_handler handler) {
  installed = handler;
}

void fatal_storage_error(const std::string& why) {
  if (thread_reporter != nullptr) {
    (*thread_reporter)(why);
    execution_scope::note_storage_failure();
    throw storage_failure{};
  }
  if (auto* handler = installed.load())
    handler(why);
  ensure_failed("storage gives back what was saved", "storage", why);
}

}  // namespace quorate
