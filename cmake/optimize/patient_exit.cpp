// SPDX-License-Identifier: BSD-3-Clause
// Linked only into instrumented programs. A node that stops too slowly ends with _exit, which writes no profile, so
// this wraps quorate::end_after of runtime/base/log/last_line.hpp and extends its deadline.

// The symbol is weak, because a project may also have programs without a node.
[[gnu::weak]] void real_end_after(unsigned seconds, const char* line, int exit_code) noexcept
    asm("__real__ZN7quorate9end_afterEjPKci");
void patient_end_after(unsigned seconds, const char* line, int exit_code) noexcept
    asm("__wrap__ZN7quorate9end_afterEjPKci");

void patient_end_after(unsigned seconds, const char* line, int exit_code) noexcept {
  constexpr unsigned slowdown_max = 12;
  real_end_after(seconds * slowdown_max, line, exit_code);
}
