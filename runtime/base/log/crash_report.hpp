// SPDX-License-Identifier: BSD-3-Clause
// Names the command or query in which a process crashes.
#pragma once

namespace quorate {

/// Gives every thread that executes commands or queries a separate stack for signal handlers, so that handlers
/// with SA_ONSTACK also run after a stack overflow.
void use_signal_stacks() noexcept;

/// For a program that owns its signals. Installs handlers for SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP and
/// SIGABRT, once per process. If the signal arises in a command or a query, they write one line to stderr. Then
/// the signal gets its previous treatment. It also installs the handler of `terminate_scope`.
void install_crash_report() noexcept;

}  // namespace quorate
