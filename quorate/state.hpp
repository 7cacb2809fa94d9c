// SPDX-License-Identifier: BSD-3-Clause
// The replicated state of an actor: named, typed maps and values.
//
//   auto counts = state.map<std::string, std::int64_t>("counts");
//   counts.put("home", counts.get_or("home", 0) + 1);
//
// Everything lives in the node's store, so it may exceed memory, and snapshots, catch-up and divergence
// checks cover it. A handler sees its own writes, which take effect together when it returns and are undone
// if it throws. A query sees one consistent snapshot. Each actor has its own names, and a map or value that
// was never written is empty. The objects below are valid only until the handler returns.
//
// Values are the types of quorate/codec.hpp. A group records the type of each name at its first write. Using the name with a
// type that would misread that data throws std::runtime_error, which rejects the message. In a keyspace, so does writing to
// one of the actor's own maps or values without a rule of quorate/split.hpp, or using another key's entries.
#pragma once

#include "quorate/actor_traits.hpp"
#include "quorate/codec.hpp"
#include "runtime/framework/replicated/event_types.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/framework/replicated/typed_collection.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate {

namespace detail {

template <class Value>
Value decode_or_throw(std::string_view bytes, std::string_view what, bool allows_missing_fields) {
  std::string cause;
  auto value = decode_compatible<Value>(bytes, {allows_missing_fields, &cause});
  if (!value)
    throw std::runtime_error{std::string{what} + " does not have the expected type" +
                             (cause.empty() || !allows_missing_fields ? "" : ": " + cause)};
  return std::move(*value);
}

template <class Class, class Message>
[[nodiscard]] outgoing_message message_for(std::string_view actor, const Message& message) {
  return {message_name<Message>(),     encode_value(message),      actor,
          message_key<Class>(message), keyspace_of_actor<Class>(), is_in_every_keyspace<Class>};
}

template <class Event>
[[nodiscard]] outgoing_message message_for_event(const Event& event) {
  static_cast<void>(is_event_type<&message_name<Event>>);
  return {
      .type = message_name<Event>(), .body = encode_value(event), .event_type = recorded_event_type<Event>()};
}

/// A single value is stored like a map with this key.
using no_key = std::tuple<>;

template <class Key, shape_function Value>
inline constexpr shape_function collection_shape = map_shape_of<Key, Value>;
template <shape_function Value>
inline constexpr shape_function collection_shape<no_key, Value> = Value;

template <class Value>
[[nodiscard]] std::string source_name_of() {
  return source_name(typeid(Value));
}

/// Also adds Value to the program's schema, so that a node refuses a changed struct before any handler uses it.
template <class Key, class Value>
type_getter collection_type() {
  if constexpr (!std::is_arithmetic_v<Value> && !std::is_same_v<Value, std::string>)
    static_cast<void>(is_program_type<false, source_name_of<Value>, type_of<Value>>);
  return type_with_shape<collection_shape<Key, checked_shape_of<Value>()>>;
}

}  // namespace detail

/// Selects entries of a map. The default selects all, in ascending order.
template <class Key>
struct scan_options {
  std::optional<Key> from = {};  ///< the lowest key, inclusive
  std::optional<Key> to = {};    ///< the highest key, exclusive
  std::size_t limit = SIZE_MAX;  ///< the maximum number of entries; set it if the map can be large
  bool reverse = false;          ///< start at the highest key
};

/// Read access to an ordered map. Key is a std::string (ordered by bytes), an integer, an enum, or a
/// std::pair or std::tuple of these (ordered by element).
template <class Key, class Value>
class const_state_map {
public:
  using entries = std::vector<std::pair<Key, Value>>;

  explicit const_state_map(detail::collection rows)
      : rows_(std::move(rows), detail::collection_type<Key, Value>(), !std::is_same_v<Key, detail::no_key>) {}

  [[nodiscard]] std::optional<Value> get(const Key& key) const {
    auto bytes = rows_.get(encoded(key));
    return bytes ? std::optional<Value>{std::in_place, decoded(key, *bytes)} : std::nullopt;
  }
  [[nodiscard]] Value get_or(const Key& key, Value fallback = {}) const {
    return get(key).value_or(std::move(fallback));
  }
  [[nodiscard]] bool contains(const Key& key) const { return rows_.get(encoded(key)).has_value(); }
  [[nodiscard]] bool empty() const { return rows_.rows().scan({}, {}, {}, 1, false).empty(); }

  /// Returns a copy of the selected entries, so the map may be changed while you iterate over them.
  [[nodiscard]] entries scan(const scan_options<Key>& options = {}) const { return select({}, options); }

  /// Like `scan`, for the string keys that start with `prefix`.
  [[nodiscard]] entries
  scan_prefix(std::string_view prefix,
              const scan_options<Key>& options = {}) const requires std::same_as<Key, std::string> {
    std::string bytes;
    detail::append_key_prefix(bytes, prefix);
    return select(bytes, options);
  }

  /// Like `scan`, for the pairs or tuples whose first element equals `first`.
  template <detail::composite_key Composite = Key>
  [[nodiscard]] entries scan_prefix(const std::tuple_element_t<0, Composite>& first,
                                    const scan_options<Key>& options = {}) const {
    return select(encoded(first), options);
  }

protected:
  template <class Part>
  [[nodiscard]] static std::string encoded(const Part& key) {
    std::string bytes;
    detail::append_key(bytes, key);
    return bytes;
  }

  detail::typed_collection rows_;

private:
  [[nodiscard]] Value decoded(const Key& key, std::string& bytes) const {
    std::string cause;
    auto value =
        rows_.current_form(bytes, cause)
            ? detail::decode_compatible<Value>(bytes, {allows_missing_fields(rows_.rows().call()), &cause})
            : std::nullopt;
    if (!value)
      rows_.rows().throw_wrong_type(detail::key_text(key), cause);
    return std::move(*value);
  }

  [[nodiscard]] entries select(std::string_view prefix, const scan_options<Key>& options) const {
    const auto from = options.from ? encoded(*options.from) : std::string{};
    const auto to = options.to ? std::optional{encoded(*options.to)} : std::nullopt;
    entries found;
    for (auto& [key_bytes, value_bytes] : rows_.scan(prefix, from, to, options.limit, options.reverse)) {
      std::string_view rest = key_bytes;
      Key key{};
      detail::take_key(rest, key);
      if (!rest.empty())
        rows_.rows().throw_wrong_type();
      auto value = decoded(key, value_bytes);
      found.emplace_back(std::move(key), std::move(value));
    }
    return found;
  }
};

/// Read and write access to an ordered map.
template <class Key, class Value>
class state_map : public const_state_map<Key, Value> {
public:
  using const_state_map<Key, Value>::const_state_map;

  /// Inserts or replaces an entry. Rejects the message if the encoded key exceeds 4,000 bytes.
  void put(const Key& key, const Value& value) { this->rows_.put(this->encoded(key), encode_value(value)); }
  /// Does nothing if there is no such entry.
  void erase(const Key& key) { this->rows_.erase(this->encoded(key)); }
  /// Erases the keys in [from, to) without reading them.
  void erase_range(const Key& from, const Key& to) {
    this->rows_.erase_range(this->encoded(from), this->encoded(to));
  }
  /// Erases all entries without reading them.
  void clear() { this->rows_.erase_range({}, std::nullopt); }
};

/// Read access to a single value, which may be absent.
template <class Value>
class const_state_value {
public:
  explicit const_state_value(detail::collection rows) : entry_(std::move(rows)) {}

  [[nodiscard]] std::optional<Value> get() const { return entry_.get({}); }
  [[nodiscard]] Value get_or(Value fallback = {}) const { return entry_.get_or({}, std::move(fallback)); }
  [[nodiscard]] bool has_value() const { return entry_.contains({}); }

protected:
  state_map<detail::no_key, Value> entry_;
};

/// Read and write access to a single value.
template <class Value>
class state_value : public const_state_value<Value> {
public:
  using const_state_value<Value>::const_state_value;

  void put(const Value& value) { this->entry_.put({}, value); }
  void erase() { this->entry_.erase({}); }
};

/// Read access to the maps and values of one key. Their names are separate from the actor's own, and from other keys'.
class const_entity_state {
public:
  /// \pre the call has a key
  explicit const_entity_state(const handler_call& call) : call_(&call) {}

  template <class Key, class Value>
  [[nodiscard]] const_state_map<Key, Value> map(std::string_view name) const {
    return const_state_map<Key, Value>{
        detail::collection::of_entity(*call_, detail::collection::kind::map, name)};
  }
  template <class Value>
  [[nodiscard]] const_state_value<Value> value(std::string_view name) const {
    return const_state_value<Value>{
        detail::collection::of_entity(*call_, detail::collection::kind::value, name)};
  }

private:
  const handler_call* call_;
};

/// Read and write access to the maps and values of one key.
class entity_state {
public:
  /// \pre the call is a command, and has a key
  explicit entity_state(const handler_call& call) : call_(&call) {}

  template <class Key, class Value>
  [[nodiscard]] state_map<Key, Value> map(std::string_view name) const {
    return state_map<Key, Value>{detail::collection::of_entity(*call_, detail::collection::kind::map, name)};
  }
  template <class Value>
  [[nodiscard]] state_value<Value> value(std::string_view name) const {
    return state_value<Value>{detail::collection::of_entity(*call_, detail::collection::kind::value, name)};
  }
  /// Erases all of them, and cancels the key's timers. Readers of this key alone then lose its earlier events.
  void clear() const {
    detail::collection::clear_entity(*call_);
    effects_of(*call_).end_entity(*call_);
  }

private:
  const handler_call* call_;
};

template <class Flow>
struct workflow;

/// The second argument of a handler. A command gets `state&` and a query `const state&`.
///
/// Entities, time, timers, messages and events need feature level 6; below it, they reject the command with not_spoken.
/// The last three are stored with the handler's other writes, and undone with them. A handler may have 1,000 of
/// them, of 1 MiB in all. An invalid argument throws `rejection`.
class state {
public:
  explicit state(const handler_call& call) : call_(call) {}
  state(const state&) = delete;
  state& operator=(const state&) = delete;

  template <class Key, class Value>
  [[nodiscard]] state_map<Key, Value> map(std::string_view name) {
    return state_map<Key, Value>{{call_, detail::collection::kind::map, name}};
  }
  template <class Key, class Value>
  [[nodiscard]] const_state_map<Key, Value> map(std::string_view name) const {
    return const_state_map<Key, Value>{{call_, detail::collection::kind::map, name}};
  }

  template <class Value>
  [[nodiscard]] state_value<Value> value(std::string_view name) {
    return state_value<Value>{{call_, detail::collection::kind::value, name}};
  }
  template <class Value>
  [[nodiscard]] const_state_value<Value> value(std::string_view name) const {
    return const_state_value<Value>{{call_, detail::collection::kind::value, name}};
  }

  /// The lowest `version` of this actor's class among the programs of the voting members. It changes at the
  /// same log position on every replica of a group, so use it to switch to new behaviour after a rolling upgrade. Groups
  /// change at different times, but a message never runs under a lower version than its sender's group had.
  [[nodiscard]] std::uint32_t version() const { return call_.version; }

  /// The authenticated sender of a client's command or query, the actor that sent the message, or the timer. It is the
  /// same on all replicas. For a `reply` or an `undelivered`, it is the actor that was addressed.
  [[nodiscard]] caller_info caller() const { return effects_of(call_).caller(); }

  /// Writes these strings and numbers as one line of up to 1,024 bytes, with the actor, the key and the trace ID, to the log of one node.
  /// That happens at most once, also if the handler then throws. It changes no state, so a release may add and remove calls.
  template <class... Parts>
  void log(const Parts&... parts) const {
    if (call_.effects != nullptr)
      call_.effects->log(call_, detail::log_text(parts...));
  }

  /// The key of the message. For a timer or an `undelivered`, the key of the handler that caused it. Rejects a
  /// message that has none.
  [[nodiscard]] std::string_view key() const {
    if (!call_.key)
      throw detail::misuse{"The message has no key; define key() for it in the actor's class."};
    return *call_.key;
  }
  /// The state that belongs to `key()`.
  [[nodiscard]] entity_state entity() {
    static_cast<void>(key());
    effects_of(call_).require_level();
    return entity_state{call_};
  }
  [[nodiscard]] const_entity_state entity() const {
    static_cast<void>(key());
    return const_entity_state{call_};
  }

  /// The latest time that a majority of the members' clocks had reached. For the commands of one group it never
  /// decreases, and is equal on all replicas. A query sees at least the time of the last command.
  [[nodiscard]] std::chrono::sys_time<std::chrono::milliseconds> now() const {
    return std::chrono::sys_time<std::chrono::milliseconds>{
        std::chrono::milliseconds{effects_of(call_).now_ms()}};
  }
  /// A generator that differs for each message, and is equal on all replicas. It is keyed by a secret of the group, so
  /// clients cannot predict it.
  [[nodiscard]] prng& random() { return effects_of(call_).random(); }

  /// Has this actor receive `message` with the current key, exactly once and not before `delay` has passed. It replaces
  /// the key's timer of the same name, which may have 255 bytes. The delay may be 10 years. Message must be a command or
  /// an internal message of this actor.
  template <class Message>
  void schedule(std::string_view name, std::chrono::duration<double, std::milli> delay,
                const Message& message) {
    schedule(name, std::chrono::time_point_cast<decltype(delay)>(now()) + delay, message);
  }
  /// The same for a point in time. One in the past is due at once.
  template <class Message>
  void schedule(std::string_view name, std::chrono::sys_time<std::chrono::duration<double, std::milli>> due,
                const Message& message) {
    // Far beyond the limit, and safe to convert. NaN becomes this too.
    constexpr double never_ms = 1e18;
    const auto bounded =
        decltype(due)::duration{std::max(0.0, std::min(never_ms, due.time_since_epoch().count()))};
    effects_of(call_).schedule(call_, name, std::chrono::ceil<std::chrono::milliseconds>(bounded).count(),
                               {message_name<Message>(), encode_value(message)});
  }
  /// Returns whether the current key had a timer of this name. One that has failed counts, and its dead letter is deleted.
  bool cancel(std::string_view name) { return effects_of(call_).cancel(call_, name); }

  /// Sends `message` to the actor of this name, which is a Class: in `Class::keyspace`, or else in group 0. A class
  /// that is `in_every_keyspace` gets it in the sender's.
  /// It takes effect exactly once, after this group's earlier messages to the same key. Its response is dropped. See
  /// `undelivered` for a message that is rejected. A client's command gets `overloaded` if 100,000 messages or 64 MiB wait.
  template <class Class, class Message>
  void send(std::string_view actor, const Message& message) {
    static_assert(handles<Class, Message>, "quorate: the target has no `on(const Message&, state&) const`");
    static_assert(!handles_query<Class, Message>, "quorate: an actor cannot send a query; use `ask`");
    effects_of(call_).send(call_, detail::message_for<Class>(actor, message));
  }

  /// Like `send`, and the current key gets exactly one of two messages: `reply<Question, Response>` with the target's
  /// response, or `undelivered<Question>`. Pass `*this` as `asker`, so that the compiler can check both handlers. Question is a
  /// command, or a query that Class lists in `asked`. It needs feature level 8.
  template <class Class, class Asker, class Question>
  void ask([[maybe_unused]] const Asker& asker, std::string_view actor, const Question& question) {
    detail::check_can_be_asked<Class, Question>();
    static_assert(
        handles<Asker, reply<Question, response_t<Class, Question>>> && detail::takes_reply<Asker, Question>,
        "quorate: the asker needs one `on(const quorate::reply<Question, Response>&, state&) const`, "
        "where Response is the type that the target's handler returns");
    static_assert(detail::takes_back<Asker, Question>,
                  "quorate: the asker needs `on(const quorate::undelivered<Question>&, state&) const`");
    effects_of(call_).ask(call_, detail::message_for<Class>(actor, question));
  }

  /// Appends an event with the current key to the group's stream, for `cluster_access::subscribe` and `consume`. A client's
  /// command gets `overloaded` if a consumer is a million events or 1 GiB behind.
  template <class Event>
  void publish(const Event& event) {
    effects_of(call_).publish(call_, detail::message_for_event(event));
  }

  /// Rejects the message if this entity has seen a higher token of the singleton `name`, and otherwise remembers `token`
  /// (see instance_context::token). A message without a key has a fence for its actor. With access control, it also rejects
  /// every client but that singleton. It needs feature level 8.
  void fence(std::string_view name, std::uint64_t token) { effects_of(call_).fence(call_, name, token); }
  /// The same for one key of the virtual actors `name`, whose other keys have other tokens. It needs feature level 9.
  void fence(std::string_view name, std::string_view key, std::uint64_t token) {
    effects_of(call_).fence_key(call_, name, key, token);
  }

private:
  template <class>
  friend struct workflow;

  const handler_call& call_;
};

}  // namespace quorate
