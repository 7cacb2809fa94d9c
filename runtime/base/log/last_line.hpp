// SPDX-License-Identifier: BSD-3-Clause
// The last line of a process, which says why it ends.
#pragma once

#include <string_view>

namespace quorate {

/// From now on last lines go to `descriptor` and look like lines of the log of `node`. Before the first call they
/// go to stderr and begin with the program's name.
void last_lines_to(int descriptor, std::string_view node) noexcept;

/// Ends the process with exit code 1 and one last line, "<why><detail>", whatever the log's level is. The first
/// who calls it is heard, from whatever thread; the others wait for the end. Does not allocate, takes no lock
/// and may be called by a signal handler. Waits a moment for what the log has still to write, never for ever.
[[noreturn]] void end_process(std::string_view why, std::string_view detail = {}) noexcept;

/// Calls `execve`. From then on, other threads that would end the process wait, as they do for `end_process`: during an `execve`,
/// the kernel refuses to create their threads. Returns only if it fails, and the caller must then end the process.
void replace_process(const char* program, char* const* arguments, char* const* environment) noexcept;

/// Says `line`, in the form of a start that has failed ("node_runtime: …") or as a line of the log, behind what
/// the log has still to write and whatever its level is. Control characters become "?".
enum class line_form : bool { of_program, of_log };
void say_last(std::string_view line, line_form form) noexcept;

/// Makes whatever ends a process say so in one line: no memory (std::new_handler), exceptions that nobody takes,
/// a broken invariant and exit() of a library end it with exit code 1; abort(), SIGSEGV and their like end it by
/// the signal, after the line. The line names the command or query that the thread was executing. In a query of a
/// user's machine, a lack of memory throws std::bad_alloc instead.
void install_endings() noexcept;

/// From now on, a process that ends because of a call of user code calls `restart` after its last line, while its other threads
/// that crash wait. `signal` is 0 if there is none. `restart` is async-signal-safe, or null.
void on_handler_crash(void (*restart)(int signal) noexcept) noexcept;

/// Ends the process as this signal does by default. Async-signal-safe.
[[noreturn]] void end_by_signal(int signal) noexcept;

/// Ends the process with `exit_code` and this last line, unless it has ended by itself after so many seconds. Needs no
/// thread, which there may be none for. \pre `line` lives for ever
void end_after(unsigned seconds, const char* line, int exit_code) noexcept;

/// What `end_after` was to see to has come about, and the process goes on.
void has_ended_in_time() noexcept;

/// The process is about to end as it should: exit() is no surprise any more.
void expect_exit() noexcept;

}  // namespace quorate
