// SPDX-License-Identifier: BSD-3-Clause
#include "actors/terminate_scope.hpp"

#include <cxxabi.h>

#include <atomic>
#include <cstdlib>
#include <new>
#include <utility>

namespace quorate {

namespace {

/// A thread's exceptions. Source: Itanium C++ ABI, Exception Handling, section 2.2.2.
struct thread_exceptions {
  void* caught;
  unsigned int uncaught;
};

thread_local terminate_scope* innermost_terminate_scope = nullptr;
std::atomic<std::terminate_handler> earlier_terminate_handler = nullptr;

/// \pre an exception is being handled
bool is_handling_bad_alloc() noexcept {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    return true;
  } catch (...) {
    return false;
  }
}

}  // namespace

terminate_scope::terminate_scope(std::function<void()> leave, bool is_enabled) noexcept
    : leave_(std::move(leave)), is_enabled_(is_enabled),
      outer_(std::exchange(innermost_terminate_scope, this)) {}

terminate_scope::~terminate_scope() {
  innermost_terminate_scope = outer_;
}

void terminate_scope::install_handler() noexcept {
  static std::atomic<bool> is_installed = false;
  if (!is_installed.exchange(true))
    earlier_terminate_handler = std::set_terminate(&on_terminate);
}

void terminate_scope::on_terminate() noexcept {
  if (const auto* scope = innermost_terminate_scope; scope != nullptr && scope->may_leave()) {
    scope->discard_exceptions();
    scope->leave_();
  }
  if (const auto earlier = earlier_terminate_handler.load(); earlier != nullptr)
    earlier();
  std::abort();
}

bool terminate_scope::may_leave() const noexcept {
  if (!is_enabled_)
    return false;
  if (std::current_exception() != caught_before_)
    return !is_handling_bad_alloc();
  // Where it has variables to destroy, GCC calls std::terminate without catching the exception first.
  return std::uncaught_exceptions() > uncaught_before_;
}

void terminate_scope::discard_exceptions() const noexcept {
  while (std::current_exception() != caught_before_)
    abi::__cxa_end_catch();
  reinterpret_cast<thread_exceptions*>(abi::__cxa_get_globals())->uncaught =
      static_cast<unsigned int>(uncaught_before_);
}

}  // namespace quorate
