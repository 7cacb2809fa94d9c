// SPDX-License-Identifier: BSD-3-Clause
// Records which command or query a thread is executing, for the message of a crash.
#pragma once

#include "actors/ids.hpp"

#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// While it lives, the constructing thread executes a batch or a query. The texts must outlive it. Scopes nest.
/// Nothing that a state machine computes may depend on it.
class execution_scope {
public:
  enum class kind : bool { command, query };
  struct position {
    group_id group;
    log_index index;
    std::string_view shard = {};  ///< the group as users know it; may be empty
  };
  /// Enough for `describe` with names of any valid length.
  static constexpr std::size_t text_bytes_max = 640;

  execution_scope(kind what, std::string_view machine, const position& at) noexcept;
  ~execution_scope();
  execution_scope(const execution_scope&) = delete;
  execution_scope& operator=(const execution_scope&) = delete;

  /// Names the actor's handler that runs from now on. Does nothing outside a scope.
  static void enter_handler(std::string_view actor, std::string_view message) noexcept;
  /// Not called during unwinding, so that the code that catches an exception can still name the handler.
  static void leave_handler() noexcept;

  /// Records that a read has failed, even if the state machine swallows the exception.
  static void note_storage_failure() noexcept;
  [[nodiscard]] static bool storage_has_failed() noexcept;
  [[nodiscard]] static bool in_query() noexcept;

  /// Writes " while executing the command ... at index I of group G" into `buffer`, and returns the text. It is
  /// empty outside a scope. Async-signal-safe.
  [[nodiscard]] static std::string_view describe(std::span<char> buffer) noexcept;
  [[nodiscard]] static std::string describe();
  /// "index I of group G", with the last handler that has run in this scope, if any.
  [[nodiscard]] std::string summary() const;

  /// Makes each thread call `prepare` before its next scope, once.
  static void prepare_threads_with(void (*prepare)() noexcept) noexcept;
  /// Calls it now, unless this thread has.
  static void prepare_thread() noexcept;

private:
  class writer;
  void write_position(writer& out) const noexcept;
  void write_handler(writer& out) const noexcept;

  kind kind_;
  std::string_view machine_;
  position at_;
  std::string_view actor_;
  std::string_view message_;
  bool in_handler_ = false;
  bool storage_failed_ = false;
  execution_scope* outer_;
};

}  // namespace quorate
