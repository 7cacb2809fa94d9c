// SPDX-License-Identifier: BSD-3-Clause
// What users write: a deterministic state machine on an ordered store.
#pragma once

#include "actors/command.hpp"
#include "actors/service.hpp"
#include "actors/store.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace quorate {

/// A state machine's own part of the store while a batch is applied: `get`, `scan` and `last` see the batch's own writes.
/// Nothing may be written from within a `scan`. Used by `apply` alone, on one thread.
class machine_state : public store_view {
public:
  virtual void put(std::string key, std::string value) = 0;
  virtual void erase(std::string key) = 0;
  /// Erases every key in [from, to), however many there are, at the price of one; an empty `to` means to the end.
  virtual void erase_range(std::string from, std::string to);
  /// These keys will be read in this call: they are fetched in one go. Nothing else changes.
  virtual void prefetch(std::vector<std::string> keys);
  /// The cluster's: what a later one has brought must be refused, since members may run programs that do not know it.
  [[nodiscard]] virtual std::uint32_t level() const { return UINT32_MAX; }

  /// A test double may implement only `get`, `put` and `erase`. Range operations on it then fail an ENSURE.
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override;
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view from,
                                                                        std::string_view upto) const override;
};

/// The answer to one command.
struct machine_answer {
  errc code = errc::ok;
  /// At most limits::outcome_bytes_max to a command, however long to a query. Remembered: a command that comes twice is answered
  /// with it twice.
  std::string body;
  /// To a command: what only the one who waits for the first answer gets, at most limits::shown_bytes_max. Whoever asks again is
  /// told that there was something, and can make it again by a query. Empty: there was nothing.
  std::string shown = {};
  bool more = false;  ///< there is something to show that was too much to be made here: a query has to
  /// For the key-value store's large transactions; see limits::large_outcome_bytes_max.
  bool is_large = false;
};

/// A clock that a state machine keeps in its state. It stands still until a command of a node moves it: see timekeeper.
struct machine_clock {
  service_id service = 0;   ///< of several machines in one cluster, the one that keeps it
  std::uint64_t ms = 0;     ///< where it stands
  node_id keeper;           ///< who has moved it last
  bool awaited = false;     ///< something happens when it goes on
  bool unfinished = false;  ///< something is left to be done, whatever the time is
  /// Changes whenever a deadline is set or removed. 0: unknown, so the clock never rests. See machine_extensions::skip_clock.
  std::uint64_t version = 0;
  /// Not 0: the clock rests, and nothing happens before it reaches this value. It is then not `awaited`.
  std::uint64_t rests_until_ms = 0;
};

/// How much of an event its subscribers need. The key and the metadata are always delivered.
enum class event_detail : std::uint8_t { metadata, value, value_and_previous };
/// The detail that is needed for the events of a key. An empty function asks for everything.
using event_filter = std::function<event_detail(std::string_view key)>;

/// Returns an event row as subscribers receive it, or nothing if it is stored in that form. A stored row may
/// refer to other rows, so `state` is a view that contains `row` under `prefix`. Values that `wanted` does not
/// ask for may be left empty. Called from any thread, also within a scan. Throws if the state is damaged.
using event_expander = std::optional<std::string> (*)(std::string_view prefix, std::string_view row,
                                                      const store_view& state, const event_filter& wanted);

/// Rows of a machine that tell what has happened, for event streams.
struct event_rows {
  service_id service = 0;  ///< of several machines in one cluster, the one that writes them
  /// Their keys begin with it. Behind it such a key has eight bytes that ascend in the order in which rows are written
  /// (ordered_key), and perhaps some more, that ascend among equal ones.
  std::string prefix;
  /// Null if subscribers receive the rows as they are stored. It travels with the rows, so that a machine that
  /// forwards another's `events()` forwards this too, also under a longer prefix.
  event_expander expand = nullptr;
  /// If not empty, `expand` is needed only in a state that has a row with this key. That is checked once, so a group must
  /// have the row from its start or never.
  std::string expand_if = {};
  /// Returns a stored row with placeholders for the events that a split has given to another shard. Called before `expand`,
  /// with its arguments, and only for rows before event_window::inherited_end.
  std::string (*hide_foreign)(std::string_view prefix, std::string_view row,
                              const store_view& state) = nullptr;
  /// If not empty, `expand` is also needed in a state with this row, and may give other results whenever the row changes.
  std::string expansion_version = {};
};

/// Replicated by applying the same commands in the same order everywhere.
/// Invariant: `apply` depends on nothing but its arguments: no clock, no randomness, no unordered iteration,
/// no member variables that outlive a call (a restart would lose them).
///
/// Exceptions. What `apply` throws is the answer of one command: its writes are undone, it is answered `invalid_command` with
/// the exception's text, and all others of its batch are executed, on every replica alike. The same holds of an answer that is
/// too long. To find that command, a batch in which something was thrown is applied again, each command in a call of its own
/// with the same `index`: so a batch must do what its commands do one after the other. What `query` throws is that query's
/// answer, whatever its type. `std::bad_alloc` from `apply` stops the node, because another replica may have enough memory.
/// Below feature level 6, so does a type that is not derived from `std::exception`.
class state_machine {
public:
  virtual ~state_machine() = default;

  /// The name in a cluster spec.
  [[nodiscard]] virtual std::string_view name() const = 0;

  /// Executes the commands of one batch, or some of them. \post `answers` has one entry per command, in order.
  virtual void apply(log_index index, std::span<const command_view> commands, machine_state& state,
                     std::vector<machine_answer>& answers) = 0;

  /// Its rows that tell what has happened. Such a row is not changed once it is written, and may be erased later, the oldest
  /// first.
  [[nodiscard]] virtual std::vector<event_rows> events() const { return {}; }

  /// The cluster goes on from an earlier moment than some clients have seen (a forced recovery): what was given out since, such as
  /// numbers, must not be given out again.
  virtual void go_on_from_earlier(machine_state& /*state*/) const {}
  /// Called instead of `go_on_from_earlier` from feature level 4 on. `floor` grows with the time of the recovery, so numbers
  /// that start above it also differ from those of an earlier recovery from the same state.
  virtual void skip_past(machine_state& state, std::uint64_t /*floor*/) const { go_on_from_earlier(state); }

  /// Whether the command releases space or keeps existing data alive, as a delete or a lease renewal does. Such a command is
  /// still accepted when the disks are full. Called from any thread.
  [[nodiscard]] virtual bool frees_space(const command_view& /*command*/) const { return false; }

  /// The clocks in its state.
  [[nodiscard]] virtual std::vector<machine_clock> clocks(const store_view& /*state*/) const { return {}; }
  /// The command by which node `by` says that so many ms have passed since the clock stood there.
  [[nodiscard]] virtual std::string move_clock(const machine_clock& /*from*/, std::uint64_t /*ms*/,
                                               node_id /*by*/) const {
    return {};
  }

  /// What whoever sends this command has to be allowed, all of it together; nothing: anybody may whom the cluster knows. Called
  /// where users are judged, and from any thread. The same on all replicas, as `apply` is.
  [[nodiscard]] virtual std::vector<access_need> needs(const command_view& /*command*/) const {
    return {{access_verb::write}};
  }
  /// The same of a query.
  [[nodiscard]] virtual std::vector<access_need> needs_to_ask(std::string_view /*request*/) const {
    return {{access_verb::read}};
  }
  /// Further rights that a command needs because of what `state` holds, such as the keys attached to a lease. Checked when
  /// the command is executed, from feature level 4 on.
  [[nodiscard]] virtual std::vector<access_need> needs_in_state(const command_view& /*command*/,
                                                                const store_view& /*state*/) const {
    return {};
  }

  /// How it stands, for the node's metrics: names of small letters and underscores, with their values. Called from any thread.
  [[nodiscard]] virtual std::vector<std::pair<std::string, double>>
  figures(const store_view& /*state*/) const {
    return {};
  }

  /// Answers a query from a frozen view. Called from any thread, also at the same time as `apply` and as other queries.
  [[nodiscard]] virtual machine_answer query(std::string_view request, const store_view& view) const = 0;
};

/// Makes a fresh instance for one replica.
using machine_factory = std::function<std::unique_ptr<state_machine>()>;

}  // namespace quorate
