// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/host/actor_move.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_split.hpp"
#include "runtime/framework/host/program_schema.hpp"
#include "runtime/framework/replicated/actor_features.hpp"
#include "runtime/state/store_keys.hpp"

#include <map>

namespace quorate {

namespace {

using effect_wire::Letter;

// One command sends this much, and none while the outbox has ten times as much.
constexpr std::size_t moved_rows_max = 1'000;
constexpr std::size_t moved_bytes_max = std::size_t{512} << 10;

std::string move_key(std::string_view actor) {
  return std::string{effect_rows::move}.append(actor);
}

/// What the rows of an actor's parked letters begin with.
std::string parked_letters_of(std::string_view actor) {
  return move_key(actor) + '/';
}

void write_move(machine_state& rows, const std::string& actor, const effect_wire::Move& move) {
  rows.put(move_key(actor), move.SerializeAsString());
  if (auto feature = actor_features::read(rows, actor); !std::exchange(feature.has_moved, true))
    actor_features::write(rows, actor, feature);
}

machine_answer refuse_move(const std::string& actor, const std::string& why) {
  return {errc::precondition_failed, "The actor " + quoted(actor) + " cannot be moved: " + why + "."};
}

/// One command of a move.
class actor_mover {
public:
  actor_mover(machine_state& rows, std::string actor, std::string keyspace, std::uint64_t time_ms,
              std::uint64_t seed)
      : rows_(rows), tables_(rows), actor_(std::move(actor)), keyspace_(std::move(keyspace)), seed_(seed) {
    tables_.advance_time(time_ms);
  }

  /// Returns how many rows, timers and messages it has sent; nothing if the outbox has no room for them.
  std::optional<std::size_t> send_next() {
    if (tables_.head().letters() > 10 * moved_rows_max ||
        tables_.head().letter_bytes() > 10 * moved_bytes_max)
      return std::nullopt;
    pack_rows();
    if (count_ == 0)
      pack_fences();
    if (count_ == 0)
      pack_timers();
    for (const auto& [key, parcel] : parcels_) {
      Letter letter;
      letter.mutable_to()->set_actor(actor_);
      if (key)
        letter.mutable_to()->set_key(*key);
      letter.set_type(std::string{parcel_type});
      letter.set_body(parcel.SerializeAsString());
      post(std::move(letter));
    }
    if (count_ == 0)
      for (const auto& [key, row] :
           take_rows(parked_letters_of(actor_), [](std::string_view) { return true; }))
        post(effect_rows::parse<Letter>(row));
    tables_.save();
    return count_;
  }

  void post(Letter letter) {
    letter.mutable_to()->set_keyspace(keyspace_);
    post_letter(tables_, {}, std::move(letter), seed_);
  }
  void save() { tables_.save(); }

private:
  /// Erases and returns the next rows with this prefix that `is_wanted`.
  template <class Filter>
  std::vector<std::pair<std::string, std::string>> take_rows(const std::string& prefix, Filter is_wanted) {
    std::vector<std::pair<std::string, std::string>> taken;
    rows_.scan(prefix, store_keys::end_of(prefix), [&](std::string_view key, std::string_view row) {
      return !is_wanted(key) || (taken.emplace_back(key, row), add_size(key.size() + row.size()));
    });
    for (const auto& [key, row] : taken)
      rows_.erase(key);
    return taken;
  }
  /// Returns whether there is room for more.
  bool add_size(std::size_t bytes) {
    bytes_ += bytes;
    return ++count_ < moved_rows_max && bytes_ < moved_bytes_max;
  }
  void pack(const std::optional<std::string>& owner, const std::string& key, const std::string& value) {
    auto& row = *parcels_[owner].add_rows();
    row.set_key(key);
    row.set_value(value);
  }

  void pack_rows() {
    const auto owner_of = routing_keys_of_rows(rows_, actor_);
    for (const auto& [key, row] : take_rows(actor_ + '\0', [](std::string_view) { return true; }))
      pack(owner_of(key), key, row);
  }
  void pack_fences() {
    const auto owner = '/' + actor_ + '/';
    const auto is_own = [&](std::string_view key) { return key.substr(key.find('/')).starts_with(owner); };
    for (const auto& [key, row] : take_rows(std::string{effect_rows::fence}, is_own))
      pack(key.substr(key.find('/') + owner.size()), key, row);
  }
  void pack_timers() {
    std::vector<Letter> timers;
    const auto names = timer_names_of(actor_);
    rows_.scan(names, store_keys::end_of(names), [&](std::string_view, std::string_view position) {
      if (has_timer_failed(position))
        return true;
      const auto row = rows_.get(std::string{effect_rows::timer}.append(position)).value();
      timers.push_back(effect_rows::parse<Letter>(row));
      return add_size(row.size());
    });
    for (auto& timer : timers) {
      tables_.cancel(timer.to(), timer.timer());
      *parcels_[timer.to().has_key() ? std::optional{timer.to().key()} : std::nullopt].add_timers() = timer;
    }
  }

  machine_state& rows_;
  effect_tables tables_;
  std::string actor_;
  std::string keyspace_;
  std::uint64_t seed_;
  std::map<std::optional<std::string>, effect_wire::Parcel> parcels_;  ///< by the key of their messages
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

std::optional<std::string> obstacle_to_move(const store_view& rows, const std::string& actor) {
  if (!actor_features::is_actor(actor) || actor_features::version_of(rows, actor) == 0)
    return "this cluster has no such actor";
  if (actor_features::version_for_actors(rows, actor, workflow_messages::wake) != 0)
    return "it is a workflow. Start new runs under another name, whose class has the keyspace";
  if (const auto collection = collection_without_keys(rows, actor))
    return "its own map or value " + quoted(*collection) +
           " belongs to no key. Deploy a release that gives it the rule split_by_key, or erases it";
  return std::nullopt;
}

/// Whether a letter to the actor, up to the move's last one, is still in the outbox.
bool has_undelivered_letters(const store_view& rows, const std::string& actor, std::uint64_t before) {
  auto found = false;
  rows.scan(effect_rows::key(effect_rows::outbox, read_effects_head(rows).outbox_first()),
            effect_rows::key(effect_rows::outbox, before), [&](std::string_view, std::string_view row) {
              found = effect_rows::parse<Letter>(row).to().actor() == actor;
              return !found;
            });
  return found;
}

}  // namespace

std::optional<effect_wire::Move> read_move(const store_view& rows, std::string_view actor) {
  return rows.get(move_key(actor)).transform(effect_rows::parse<effect_wire::Move>);
}

machine_answer move_actor(const effect_wire::Repair& request, machine_state& rows, std::uint64_t time_ms,
                          std::uint64_t seed) {
  const auto& actor = request.of().actor();
  auto move = read_move(rows, actor);
  if (!move) {
    if (const auto obstacle = obstacle_to_move(rows, actor))
      return refuse_move(actor, *obstacle);
    move.emplace().set_keyspace(request.name());
    record_keyspace(rows, actor, request.name());
  }
  if (move->keyspace() != request.name())
    return refuse_move(actor, "it is in the keyspace " + quoted(move->keyspace()) + " already");
  effect_wire::Repaired result;
  if (!move->is_done()) {
    const auto sent = actor_mover{rows, actor, move->keyspace(), time_ms, seed}.send_next();
    result.set_count(sent.value_or(0));
    move->set_is_done(sent == 0);
    move->set_outbox_next(read_effects_head(rows).outbox_next());
    write_move(rows, actor, *move);
  }
  if (!move->is_done() || has_undelivered_letters(rows, actor, move->outbox_next()))
    result.set_next(0);
  return {errc::ok, result.SerializeAsString()};
}

machine_answer open_moved_actor(const effect_wire::Repair& request, machine_state& rows,
                                const group_location& at) {
  const auto& actor = request.of().actor();
  if (!actor_features::is_actor(actor) || actor_features::version_of(rows, actor) == 0)
    return refuse_move(actor, "this keyspace does not run it");
  effect_wire::Move move;
  move.set_keyspace(at.keyspace);
  move.set_is_done(true);
  write_move(rows, actor, move);
  effect_wire::Repaired result;
  result.set_count(1);
  return {errc::ok, result.SerializeAsString()};
}

void forward_letter(Letter letter, machine_state& rows, std::uint64_t time_ms, std::uint64_t seed) {
  const auto actor = letter.to().actor();
  auto move = read_move(rows, actor).value();
  if (move.is_done()) {
    actor_mover mover{rows, actor, move.keyspace(), time_ms, seed};
    mover.post(std::move(letter));
    return mover.save();
  }
  rows.put(effect_rows::key(parked_letters_of(actor), move.parked()), letter.SerializeAsString());
  move.set_parked(move.parked() + 1);
  write_move(rows, actor, move);
}

machine_answer unpack_parcel(const Letter& letter, machine_state& rows, const group_location& at,
                             std::uint64_t time_ms) {
  const auto& actor = letter.to().actor();
  const auto parcel = effect_rows::parse<effect_wire::Parcel>(letter.body());
  if (!read_move(rows, actor)) {
    effect_wire::Move move;
    move.set_keyspace(at.keyspace);
    write_move(rows, actor, move);
  }
  for (const auto& row : parcel.rows())
    if (rows.get(row.key()))
      return {errc::invalid_command,
              "This shard has data of its own for a key that was moved here. Erase that, "
              "and retry this dead letter, which holds the moved data."};
  for (const auto& row : parcel.rows())
    rows.put(row.key(), row.value());
  effect_tables tables{rows};
  tables.advance_time(time_ms);
  tables.head().set_keyspace(at.keyspace);
  for (auto timer : parcel.timers()) {
    timer.mutable_to()->set_keyspace(at.keyspace);
    tables.schedule(std::move(timer));
  }
  tables.save();
  return {};
}

}  // namespace quorate
