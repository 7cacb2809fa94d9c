// SPDX-License-Identifier: BSD-3-Clause
// Remembers which call of user code each thread of a node is in, beyond the death of the process.
#pragma once

#include "actors/ids.hpp"

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// One call of an actor's handler.
struct guarded_call {
  std::string_view actor;
  std::string_view message;
  std::string_view key;
  std::uint64_t id = 0;  ///< distinguishes the calls of one batch
  bool is_client = true;
  bool is_workflow = false;
};

/// A call that a thread is in, or was in when the process died.
struct noted_call {
  group_id group;
  log_index index;  ///< of the batch; 0 for a query
  bool is_query = false;
  /// Outside a handler: the hash of the command's ID or of the query. 0 if the state machine had several commands.
  std::uint64_t id = 0;
  std::string actor = {};  ///< empty outside a handler
  std::string message = {};
  std::string key = {};
  /// How often the process has died in it. A fatal signal counts as `crash_notes::crash_deaths`.
  std::uint64_t deaths = 0;
  std::uint64_t key_hash = 0;  ///< of the whole key

  [[nodiscard]] bool is(const guarded_call& call) const;
  /// Compares all but `deaths`.
  [[nodiscard]] bool is(const noted_call& other) const;
};

struct slow_query {
  noted_call call;
  duration running_for{};
};

/// The notes lie in memory that outlives the process, such as a mapped file. They need no signal handler, and so they also
/// survive SIGKILL. Thread-safe.
/// Durability: none against a power loss. A lost note only means that the call crashes once more.
class crash_notes {
public:
  using word = std::atomic<std::uint64_t>;
  static constexpr std::size_t word_count = std::size_t{256} * 64;
  /// A process can be killed in any call, but hardly twice in the same.
  static constexpr std::uint64_t crash_deaths = 2;
  static constexpr std::size_t message_bytes_max = 128;  ///< longer names and keys are cut
  static constexpr std::size_t key_bytes_max = 256;
  /// No younger query is shown or aborted. A query delays nothing else, so it may well take longer than a command.
  static constexpr duration slow_query_min = std::chrono::seconds{5};

  /// Collects what the last process has left in the `word_count` words of `memory`, which may have any content. The notes of
  /// another program are discarded, since this one may have the fix.
  crash_notes(std::shared_ptr<word[]> memory, std::uint64_t program);

  /// The calls that have crashed, and are not forgotten.
  [[nodiscard]] std::vector<noted_call> crashes() const;
  [[nodiscard]] bool has_crash(group_id group, log_index index) const;
  /// Forgets the calls of the group's batches below `next`.
  void forget(group_id group, log_index next);
  void forget_queries();

  /// The call of a batch that the group is executing. The fields may be mixed up unless it is a slow one.
  [[nodiscard]] std::optional<noted_call> running(group_id group) const;
  /// Counts that call as crashed. Returns false if there is none.
  bool mark_running(group_id group);

  /// Adds to the time of all running queries. Counting it this way, a freeze of the process blames none.
  void age_queries(duration passed);
  [[nodiscard]] std::vector<slow_query> queries_older_than(duration age) const;
  /// Counts these queries as crashed, and returns them.
  std::vector<slow_query> mark_queries_older_than(duration age);

  /// One thread's note, for one batch or query. It does nothing if `notes` is null or all slots are in use.
  class slot {
  public:
    slot(crash_notes* notes, group_id group, log_index index, bool is_query) noexcept;
    ~slot();
    slot(const slot&) = delete;
    slot& operator=(const slot&) = delete;

    void enter_machine(std::uint64_t id) noexcept;
    void leave_machine() noexcept;
    void enter_handler(const guarded_call& call) noexcept;
    void leave_handler() noexcept;
    /// Counts the current call as crashed, and keeps its note from now on. Async-signal-safe.
    void mark_crash() noexcept;

  private:
    [[nodiscard]] bool is_writable() const noexcept;
    void set_place(std::uint64_t place) noexcept;

    word* words_ = nullptr;
  };

private:
  struct entry {
    noted_call call;
    word* words = nullptr;

    [[nodiscard]] bool is_crash() const;
  };

  [[nodiscard]] word* running_slot(group_id group) const;
  [[nodiscard]] std::vector<word*> query_slots(duration age_min) const;

  std::shared_ptr<word[]> memory_;
  std::vector<entry> entries_;  ///< constant after construction; forgetting clears an entry's first word
};

}  // namespace quorate
