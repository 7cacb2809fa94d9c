// SPDX-License-Identifier: BSD-3-Clause
// Lets a thread survive an exception that may not leave a noexcept function or a destructor.
#pragma once

#include <exception>
#include <functional>

namespace quorate {

/// While it lives, an exception that would end the process with std::terminate on this thread is discarded, and `leave` is
/// called. That must `longjmp` to a function in which this object is still alive. Scopes nest.
/// The process still ends for a std::bad_alloc, if the C++ runtime tells which exception it was, and for a call of
/// std::terminate without an exception.
class terminate_scope {
public:
  terminate_scope(std::function<void()> leave, bool is_enabled) noexcept;
  ~terminate_scope();
  terminate_scope(const terminate_scope&) = delete;
  terminate_scope& operator=(const terminate_scope&) = delete;

  /// Installs the terminate handler without which a scope has no effect. It passes all other calls on to the present
  /// handler. Only the first call in a process counts.
  static void install_handler() noexcept;

private:
  [[noreturn]] static void on_terminate() noexcept;
  [[nodiscard]] bool may_leave() const noexcept;
  void discard_exceptions() const noexcept;

  std::function<void()> leave_;
  bool is_enabled_;
  std::exception_ptr caught_before_ = std::current_exception();
  int uncaught_before_ = std::uncaught_exceptions();
  terminate_scope* outer_;
};

}  // namespace quorate
