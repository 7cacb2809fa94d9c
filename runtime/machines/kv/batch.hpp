// SPDX-License-Identifier: BSD-3-Clause
// Changes the key-value store.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/machines/kv/count_index.hpp"
#include "runtime/machines/kv/empty_ranges.hpp"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/machines/kv/reading.hpp"

#include <set>

namespace quorate::kvs {

/// From this feature level on, a command's read counts only the keys that it returns against `command_keys_max`, and
/// deletes and revocations can proceed in parts.
inline constexpr std::uint32_t large_ranges_level = 6;
/// What one part deletes at most. Changing these numbers needs a new feature level.
inline constexpr std::size_t part_keys_max = 10'000;
inline constexpr std::size_t part_bytes_max = 16u << 20;

/// From this feature level on, the last `reserved_leases` are for users who hold fewer than `reserved_leases_of_user`,
/// so that a few users cannot lock out the others.
inline constexpr std::uint32_t reserved_leases_level = 6;
inline constexpr std::uint64_t reserved_leases = 100'000;
inline constexpr std::uint64_t reserved_leases_of_user = 10;

/// The commands of one batch on their way into the store. Each command first finds out whether it can be executed, then changes
/// what it changes: one that is refused has changed nothing.
/// Invariants: the revision grows by one with each command that changes something, and with each key or lease that ends by itself;
/// all changes of a revision stand in the history, with what was there before.
class batch {
public:
  batch(machine_state& rows, const history_limits& history);

  /// `from_node`: of a role of a node, not of a client. `who`: who has sent it; empty where nobody is judged.
  [[nodiscard]] machine_answer execute(const msg::Command& command, bool from_node,
                                       const principal_view& who = {});
  /// Does what `execute` does for a put with only a key and a value, without Protobuf objects.
  /// \pre the key and the value are within their limits
  [[nodiscard]] machine_answer put_plain(std::string_view key, std::string_view value);
  /// For a revocation in a keyspace: false if the user can see the lease, and `command.writable` lacks one of its keys.
  [[nodiscard]] bool may_delete_keys_of(const msg::Command& command, const principal_view& who);
  /// Reserves memory for the history of these commands.
  void expect(std::span<const command_view> commands);
  /// Writes what the batch has in common, and erases some of what is forgotten.
  void finish();

  /// Erases a bounded number of foreign keys, then of foreign leases, and then of foreign changes.
  void prune();

  [[nodiscard]] const head& state() const { return head_; }

  // --- for imports, from feature level 5 on; these check nothing ---
  [[nodiscard]] machine_state& rows() { return rows_; }
  /// A closed store refuses all commands but imports, and its clock stands still.
  void set_closed(bool closed) { head_.closed = closed; }
  /// Erases all keys, values, changes and leases, and skips to `revision`.
  void clear(std::uint64_t revision);
  /// Continues at `revision`, with everything before it compacted. \pre there is no history
  void skip_to(std::uint64_t revision);
  /// Writes a key with its metadata as given, and no history. `e.mod.sub` is ignored. The lease need not
  /// exist yet.
  void load(std::string_view key, entry e);
  /// Undoes `load`, if the key is there.
  void unload(std::string_view key);
  /// Puts or deletes a key in revision `e.mod.main`. \pre that is the open revision, or the next one
  void replay(std::string_view key, const entry& e);
  /// Marks the last change of the open revision, if there is one.
  void end_revision();
  /// Leaves the open revision to a later command. \returns the argument for `resume_revision`
  [[nodiscard]] std::uint32_t suspend_revision();
  /// \pre a change follows in this command
  void resume_revision(std::uint32_t changes);
  /// Creates a lease without an owner.
  [[nodiscard]] std::optional<failure> grant(std::int64_t id, std::int64_t ttl_seconds);
  /// The bytes of changes and of long values that this batch has written.
  [[nodiscard]] std::size_t history_written() const { return written_ + changes_.bytes(); }

private:
  /// What is wrong with a request, found before anything is changed.
  using refusal = std::optional<failure>;

  // --- changes of one key ---
  struct pair {
    std::optional<std::string> row;  ///< its current one, perhaps of a deletion
    std::optional<entry>
        live;  ///< points into `row`, whose bytes stay where they are: it is longer than short strings
  };
  [[nodiscard]] pair find(std::string_view key) const;
  void write(std::string_view key, entry next, const pair& before);
  /// Encodes an entry, and writes its value to a row of its own if the layout calls for that.
  [[nodiscard]] std::string store(entry e);
  void write_current(std::string_view key, const entry& next, std::string row, const pair& before);
  /// Deletes a key in the open revision. A foreign key is dropped instead.
  void erase(std::string_view key, const pair& before);
  void move_ties(std::string_view key, const entry& before, const entry& next);
  [[nodiscard]] std::uint64_t next_revision() const { return head_.revision + (changing_ ? 0 : 1); }
  void write_changes();
  [[nodiscard]] bool has_value_rows() const { return head_.layout != row_layout::inline_values; }
  [[nodiscard]] std::size_t command_bytes_max() const {
    return has_value_rows() ? command_rows_max_at_level_5 : command_rows_max;
  }

  // --- commands ---
  [[nodiscard]] refusal check(const msg::Put& put) const;
  [[nodiscard]] refusal check_quota() const;
  /// These two are for a put with a lease; see lock_keys.hpp.
  [[nodiscard]] refusal check_contenders(const msg::Put& put) const;
  void show_holder_to_contender(const msg::Put& put);
  /// What a command reads and deletes.
  struct extent {
    std::size_t keys = 0;
    std::size_t bytes = 0;
    row_budget rows = {};
    std::size_t deleted_keys = 0;  ///< see `large_deletes_level`
  };
  [[nodiscard]] refusal check(const msg::Range& range, extent& all) const;
  using found_rows = std::vector<std::pair<std::string, std::string>>;
  /// `found`, if set, gets the keys and their rows, which saves a delete its second scan.
  [[nodiscard]] refusal count(const key_range& range, extent& all, place before = now,
                              found_rows* found = nullptr) const;
  [[nodiscard]] refusal count_delete(const msg::DeleteRange& range, extent& all,
                                     found_rows* found = nullptr) const;
  [[nodiscard]] refusal count_read(const msg::Range& range, extent& all) const;
  /// Refuses a command that has passed too much.
  [[nodiscard]] refusal check(const extent& all) const;
  [[nodiscard]] moment moment_at(place before, row_budget* budget = nullptr) const;
  [[nodiscard]] refusal check_path(const msg::Txn& txn, extent& all) const;
  void decide(const msg::Txn& txn);

  void put(const msg::Put& put, msg::PutAnswer& out);
  void delete_range(const msg::DeleteRange& range, msg::DeleteAnswer& out);
  void delete_found(const msg::DeleteRange& range, found_rows keys, msg::DeleteAnswer& out);
  /// Deletes the range with one scan, unless it is too large for one command.
  [[nodiscard]] refusal delete_whole(const msg::DeleteRange& range, msg::DeleteAnswer& out);
  [[nodiscard]] bool may_delete_in_parts(const msg::DeleteRange& range) const;
  /// Deletes the whole range if one command can, and otherwise its first part. \pre may_delete_in_parts
  void delete_in_parts(const msg::DeleteRange& range, msg::DeleteAnswer& out);
  void run(const msg::Txn& txn, msg::TxnAnswer& out);

  [[nodiscard]] refusal execute(const msg::Put& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::DeleteRange& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::Txn& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::Compact& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::KeepHistory& command);
  [[nodiscard]] refusal execute(const msg::Increment& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::LeaseGrant& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::LeaseRevoke& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::KeepAlive& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::Advance& command, msg::Answer& out);
  [[nodiscard]] refusal execute(const msg::Import& command, msg::Answer& out);
  [[nodiscard]] refusal dispatch(const msg::Command& command, bool from_node, msg::Answer& out);

  // --- leases and what ends by itself ---
  [[nodiscard]] std::optional<lease_row> find_row(std::uint64_t id) const;
  /// Nothing where it has ended, also while some of its keys are still there; or where it is somebody else's.
  /// In a keyspace, also nothing if `key` has another routing key than the lease.
  [[nodiscard]] std::optional<lease_row> find_lease(std::uint64_t id, std::string_view key) const;
  /// The same, but also a lease that has ended and still has keys.
  [[nodiscard]] std::optional<lease_row> find_accessible_row(std::uint64_t id, std::string_view key) const;
  [[nodiscard]] std::uint64_t leases_of(std::string_view owner) const;
  void set_leases_of(std::string_view owner, std::uint64_t count);
  void set_due(std::uint64_t at, due_kind kind, std::string_view name);
  void clear_due(std::uint64_t at, due_kind kind, std::string_view name);
  /// Deletes its keys, in one revision; of very many a part, and the rest with the next commands of the clock. \returns how many
  std::size_t end_lease(std::uint64_t id, lease_row lease);
  /// An Advance with `at_revision`.
  [[nodiscard]] refusal skip_clock(const msg::Advance& command);
  /// Sets the clock, and ends what is due by then.
  void move_clock_to(std::uint64_t ms);

  // --- compaction ---
  void forget_old();
  void sweep();
  /// Takes one step from history_measure::stored_rows to `versions`.
  void recount_some();
  /// Replaces a stored row of changes by one with the same positions and less content.
  void shrink_changes(std::string key, std::string_view before, std::string after);

  /// Moves the long values of some current rows, written below feature level 5, to rows of their own.
  void convert_some();

  // --- pruning after a split ---
  /// Erases a foreign key's row with its value, deadline and attachment. Makes no revision and no change.
  void drop_foreign(std::string_view key, const pair& before);
  /// Takes one bounded step. \returns whether no foreign key is left
  [[nodiscard]] bool prune_keys();
  /// The same for the leases of foreign tags. \pre no foreign key is left
  [[nodiscard]] bool prune_leases();
  /// The same for the inherited history, whose foreign changes become blank.
  [[nodiscard]] bool prune_changes();

  machine_state& rows_;
  head head_;
  std::uint64_t history_bytes_before_ = head_.history_bytes;
  principal_view who_ = {};  ///< who has sent the command
  bool is_large_ = false;    ///< the command has the field `large`
  bool changing_ = false;    ///< the command has a revision
  std::uint32_t sub_ = 0;    ///< changes in it
  /// The command's `lease_key`, while it is executed.
  std::string_view named_key_;
  change_writer changes_;
  count_index counts_;
  std::size_t written_ = 0;       ///< bytes of rows of changes and of long values
  std::size_t referenced_ = 0;    ///< bytes of the long values that `changes_` refers to
  std::size_t replaced_ = 0;      ///< bytes of the long values that this batch has replaced or deleted
  std::size_t changed_ = 0;       ///< changes in this batch
  std::string unconverted_from_;  ///< while converting: the first key whose row may be in the old layout
  answer_room room_;              ///< of the command that is executed
  std::size_t shown_ = 0;         ///< bytes of entries that the batch's answers have
  std::vector<bool> path_;        ///< which branch each transaction takes, in the order in which they are met
  std::size_t at_path_ = 0;
  mutable empty_ranges empty_ranges_{rows_};  ///< scans extend them, also those of a command that is refused
};

[[nodiscard]] inline failure invalid(std::string message) {
  return {errc::invalid_command, std::move(message)};
}
/// What is wrong with a transaction, whatever the store holds.
[[nodiscard]] std::optional<failure> check_shape(const msg::Txn& txn);
/// The same for other commands.
[[nodiscard]] std::optional<failure> check_shape(const msg::Put& put);
[[nodiscard]] std::optional<failure> check_shape(const msg::Put& put, bool is_large);
[[nodiscard]] std::optional<failure> check_shape(const msg::LeaseGrant& grant, bool allows_negative_id);
[[nodiscard]] std::optional<failure> check_shape(const msg::KeepAlive& renewal);
[[nodiscard]] std::optional<failure> check_shape(const msg::KeepHistory& history);
[[nodiscard]] failure unreadable_command();
[[nodiscard]] failure unknown_command();
[[nodiscard]] failure advance_of_client();
[[nodiscard]] std::optional<failure> check_key(std::string_view key);
/// Takes out what is only shown. \returns whether there was something
bool strip(msg::Answer& answer);
bool strip(msg::TxnAnswer& answer);

/// Whether `a` and `b` compare as is asked. \pre to compare values, `e` contains its value
[[nodiscard]] bool compares(const msg::Compare& asked, const std::optional<entry>& e);

}  // namespace quorate::kvs
