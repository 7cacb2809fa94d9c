// SPDX-License-Identifier: BSD-3-Clause
#include "actors/terminate_scope.hpp"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csetjmp>
#include <csignal>
#include <new>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

namespace quorate::terminate_scope_test {

namespace {

// NOLINTNEXTLINE(bugprone-exception-escape): that is under test
[[gnu::noinline]] void call_without_exceptions(void (*function)()) noexcept {
  function();
}

struct variable {
  ~variable() { static_cast<void>(std::uncaught_exceptions()); }
};

// NOLINTNEXTLINE(bugprone-exception-escape): that is under test
[[gnu::noinline]] void call_beside_a_variable(void (*function)()) noexcept {
  const variable own;
  function();
}

[[noreturn]] void throw_number() {
  throw 1;
}

bool jumps_out(void (*function)(), bool is_enabled = true) {
#ifdef __SANITIZE_ADDRESS__
  // The C++ runtime does not always tell which exception to free.
  const __lsan::ScopedDisabler leaks_expected;
#endif
  terminate_scope::install_handler();
  std::jmp_buf way_out;
  const terminate_scope scope{[&] { std::longjmp(way_out, 1); }, is_enabled};
  if (setjmp(way_out) != 0)
    return true;
  function();
  return false;
}

bool aborts(void (*function)(), bool is_enabled) {
  const auto child = ::fork();
  if (child == 0) {
    const rlimit no_core{};
    ::setrlimit(RLIMIT_CORE, &no_core);
    std::signal(SIGABRT, SIG_DFL);
    ::close(STDERR_FILENO);
    ::_exit(jumps_out(function, is_enabled) ? 0 : 1);
  }
  auto status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  return WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT;
}

}  // namespace

TEST_CASE("a terminate scope survives an exception in a noexcept function, and forgets it") {
  CHECK(!jumps_out([] {}));
  CHECK(jumps_out([] { call_without_exceptions(throw_number); }));
  CHECK(jumps_out([] { call_beside_a_variable(throw_number); }));
  CHECK(jumps_out([] {
    try {
      throw_number();
    } catch (int) {
      call_without_exceptions([] { throw; });
    }
  }));
  CHECK(std::uncaught_exceptions() == 0);
  CHECK(!std::current_exception());
}

TEST_CASE("a terminate scope keeps the exception that was being handled before it") {
  try {
    throw 7;
  } catch (int) {
    CHECK(jumps_out([] { call_without_exceptions(throw_number); }));
    try {
      throw;
    } catch (int number) {
      CHECK(number == 7);
    }
  }
}

TEST_CASE("a terminate scope lets the process end if it is disabled, lacks memory, or has no exception") {
  CHECK(aborts([] { call_without_exceptions(throw_number); }, false));
  CHECK(aborts([] { call_without_exceptions([] { throw std::bad_alloc{}; }); }, true));
  CHECK(aborts([] { std::terminate(); }, true));
}

}  // namespace quorate::terminate_scope_test
