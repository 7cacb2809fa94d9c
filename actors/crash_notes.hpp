// SPDX-License-Identifier: BSD-3-Clause
// Remembers which call of user code each thread of a node is in, beyond the death of the process.
#pragma once

#include "actors/ids.hpp"

#include <atomic>
#include <memory>
#include <optional>
#include <span>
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
  std::uint32_t deaths = 0;    ///< of the process in it, for an unknown reason such as SIGKILL
  std::uint32_t faults = 0;    ///< those for which it is to blame, such as a fatal signal inside it
  std::uint64_t key_hash = 0;  ///< of the whole key
  bool is_in_probe = false;    ///< it is running in another process; see call_prober

  [[nodiscard]] bool has_crashed() const;
  [[nodiscard]] bool is(const guarded_call& call) const;
  /// Compares what identifies the call.
  [[nodiscard]] bool is(const noted_call& other) const;
};

/// A message type whose calls may crash this program. Without an actor, it stands for the requests of a custom state machine.
struct suspect_type {
  std::string actor;
  std::string message;
  bool is_query = false;
  std::uint64_t crashes = 0;  ///< how often it has ended this node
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
  static constexpr std::size_t word_count = std::size_t{320} * 64;
  /// A process can be killed in any call, but hardly twice in the same.
  static constexpr std::uint32_t crash_deaths = 2;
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
  /// Forgets the queries, and their suspect types.
  void forget_queries();

  /// How often calls of this type have ended the node; nothing if the type is not suspect. All messages of a workflow run the same
  /// function, so one makes them all suspect.
  [[nodiscard]] std::optional<std::uint64_t> crashes_of_type(const guarded_call& call, bool is_query) const;
  [[nodiscard]] bool has_suspect_commands() const;
  [[nodiscard]] std::vector<suspect_type> suspects() const;
  /// For a command that has crashed elsewhere. At most 64 types are kept.
  void add_suspect(std::string_view actor, std::string_view message);
  void forget_suspect_commands() { forget_suspects(false); }

  /// Whether this process has blamed a call for its coming end. Async-signal-safe.
  [[nodiscard]] static bool has_new_crash() noexcept;

  /// The call of a batch that the group is executing. The fields may be mixed up unless it is a slow one.
  [[nodiscard]] std::optional<noted_call> running(group_id group) const;
  /// Counts that call as crashed. Returns whether the node has to end for that: a probe is aborted instead.
  bool mark_running(group_id group);

  /// Adds to the time of all running queries. Counting it this way, a freeze of the process blames none.
  void age_queries(duration passed);
  [[nodiscard]] std::vector<slow_query> queries_older_than(duration age) const;
  /// Counts these queries as crashed, and returns those for which the node has to end.
  std::vector<slow_query> mark_queries_older_than(duration age);

  enum class slot_use : std::uint8_t {
    batch,
    query,
    untimed,  ///< like a query, but it may run for any time
  };

  /// One thread's note, for one batch or query. It does nothing if `notes` is null or all slots are in use.
  class slot {
  public:
    slot(crash_notes* notes, group_id group, log_index index, slot_use use) noexcept;
    ~slot();
    slot(const slot&) = delete;
    slot& operator=(const slot&) = delete;

    void enter_machine(std::uint64_t id) noexcept;
    void leave_machine() noexcept;
    void enter_handler(const guarded_call& call) noexcept;
    void leave_handler() noexcept;
    /// Shows the call as running, although it cannot end this process. Any other `enter` or `leave` ends that.
    void enter_probe(const guarded_call& call) noexcept;
    [[nodiscard]] bool is_probe_aborted() const noexcept;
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
  [[nodiscard]] std::span<word> used_suspects() const;
  /// Finds or adds the note of this type. Returns null if all are in use.
  [[nodiscard]] word* suspect_note(std::string_view actor, std::string_view message, bool is_query);
  void forget_suspects(bool is_query);

  std::shared_ptr<word[]> memory_;
  std::vector<entry> entries_;  ///< constant after construction; forgetting clears an entry's first word
  std::atomic<std::size_t> suspect_words_ = 0;  ///< the notes beyond these are vacant
};

}  // namespace quorate
