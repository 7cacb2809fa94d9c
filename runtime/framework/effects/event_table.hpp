// SPDX-License-Identifier: BSD-3-Clause
// The events that a group's actors have published, and the cursors of their consumers.
#pragma once

#include "actors/access.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/state/row_outline.hpp"

#include <set>

namespace quorate {

/// The feature level from which consumers record their types, choose their start and hand over leases.
inline constexpr std::uint32_t shared_consumers_level = 7;

/// How much a group retains, unless its Retention is higher. It must be equal on all replicas.
struct event_retention {
  std::uint64_t events_max = 1'000'000;
  std::uint64_t bytes_max = std::uint64_t{1} << 30;
};

/// Whether a consumer at `cursor` keeps the group from making room for another event.
[[nodiscard]] bool blocks_publishing(const effect_wire::Head& head, std::uint64_t cursor);

/// Returns the position up to which all consumers have handled the events.
[[nodiscard]] std::uint64_t handled_position(const store_view& rows, const effect_wire::Head& head);
/// Updates the head for the erasure of the oldest event, whose row this is.
void count_erased_event(effect_wire::Head& head, std::string_view key, std::string_view row);
/// Returns a StreamPosition.
[[nodiscard]] std::string encode_stream_position(std::uint64_t after, std::uint32_t shard,
                                                 std::uint64_t wait);
/// Whether an event of the command's key can end this wait; see StreamPosition.
[[nodiscard]] bool ends_wait(const effect_wire::Event& event, std::uint64_t wait);

/// Invariants: positions and epochs ascend, and are not reused after a restore while the clocks are right. No event above a
/// cursor is erased. A cursor moves only forward, and only with its current holder and epoch or by `skip`. A worker that
/// names its types never moves a cursor that has others. An event becomes a dead letter in the command that moves
/// the cursor past it, and so only once.
class event_table {
public:
  static constexpr std::size_t consumers_of_actor_max = 64;

  /// `head` is that of `rows`, with the current time. The caller saves it.
  event_table(machine_state& rows, effect_wire::Head& head, const event_retention& retention = {})
      : rows_(rows), head_(head), retention_(retention) {}

  /// Erases old events if the table is full. Returns false if a consumer still needs them.
  [[nodiscard]] bool make_room();
  void append(effect_wire::Event event);
  /// Fails with precondition_failed if it would exceed the number of consumers, or skip events of other types.
  [[nodiscard]] std::variant<effect_wire::Grant, failure> consume(effect_wire::Request::Consume request);
  /// The dead letters that `consume` has produced. The caller stores them.
  [[nodiscard]] const std::vector<effect_wire::Letter>& set_aside() const { return set_aside_; }
  /// Appends an event that offers this dead letter to its consumer. Returns false if that no longer exists.
  [[nodiscard]] bool retry(effect_wire::Letter dead);

  /// Returns whether the consumer existed.
  bool erase_consumer(const std::string& actor, const std::string& name);
  /// Moves the cursor to `position` and takes the consumer from its holder. Returns false if it is there already, or
  /// there is no such consumer or event.
  bool skip(const std::string& actor, const std::string& name, std::uint64_t position);
  /// After the time was set back.
  void shorten_leases();
  /// After a restore: the stored epochs may have been superseded in the lost history.
  void forget_holders();

private:
  using cursor_row = std::pair<std::string, effect_wire::Consumer>;

  /// Returns the row "NAME", and the rows "NAME#TYPE" of workers that use this name for other types.
  [[nodiscard]] std::vector<cursor_row> cursors_of(const effect_wire::Request::Consume& request) const;
  /// Returns a type that this program does not publish, and of which the consumer has an unhandled event.
  [[nodiscard]] std::optional<std::string> stranded_type(const std::string& actor,
                                                         const effect_wire::Consumer& consumer) const;
  /// Offers the consumer the next events that its cursor had passed before it took their type. \pre it has a Backfill
  void backfill(effect_wire::Consumer& consumer, const effect_wire::Request::Consume& request);
  void offer_again(effect_wire::Consumer& consumer, effect_wire::Letter letter);
  /// Adds the request's `recorded_types` to its `types`. Returns the first that no cursor has recorded, if any.
  [[nodiscard]] std::optional<std::string> add_recorded_types(effect_wire::Request::Consume& request) const;
  /// Returns the row for the request's types, which may not be stored yet.
  [[nodiscard]] std::variant<cursor_row, failure>
  find_cursor(const effect_wire::Request::Consume& request) const;
  [[nodiscard]] effect_wire::Grant update_lease(effect_wire::Consumer& consumer,
                                                const effect_wire::Request::Consume& request) const;
  /// Applies the holder's report, after the cursor has moved on from `before`.
  [[nodiscard]] status update_jobs(effect_wire::Consumer& consumer,
                                   const effect_wire::Request::Consume& request, std::uint64_t before);
  void change_consumers(const std::function<void(effect_wire::Consumer&)>& change);

  machine_state& rows_;
  effect_wire::Head& head_;
  event_retention retention_;
  std::vector<effect_wire::Letter> set_aside_;
};

/// Returns the type with this full name, or else the only one that has it as the last part of its name.
[[nodiscard]] std::optional<std::string> find_event_type(const std::set<std::string>& types,
                                                         const std::string& name);

/// The row_outliner for the events of actors. Its keys are those of `qualified_key`.
[[nodiscard]] std::optional<row_outline> outline_of_actor_event(std::string_view row);

/// Returns an event that has only the place of this one in the stream.
[[nodiscard]] effect_wire::Event place_of_event(const effect_wire::Event& event);

/// The same for storing it.
[[nodiscard]] effect_wire::Event without_content(const effect_wire::Event& event);
/// Overwrites the stored event at its position. The caller saves `head`.
void replace_event(machine_state& rows, effect_wire::Head& head, const effect_wire::Event& event,
                   std::size_t earlier_bytes);

/// The event_expander of a group that was split or has erasures. It adds the origin and the visibility, and reduces the events of
/// other shards and the erased ones that no consumer needs to their place.
[[nodiscard]] std::optional<std::string> expand_actor_event(std::string_view prefix, std::string_view row,
                                                            const store_view& state, const event_filter&);

[[nodiscard]] bool is_task_event(const effect_wire::Event& event);

/// Returns the ID of an event from the stream of `shard`, unless it is a task. Retries and splits do not change it.
[[nodiscard]] std::string event_id(std::string_view keyspace, std::uint32_t shard,
                                   const effect_wire::Event& event);

/// Returns the stored event if its key is readable, and otherwise only its place in the stream. A task, and an event without a
/// key or that is not OPEN, needs all keys of its actor.
[[nodiscard]] std::string redact_actor_event(std::string_view row, std::span<const access_need> readable);

}  // namespace quorate
