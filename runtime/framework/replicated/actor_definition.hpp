// SPDX-License-Identifier: BSD-3-Clause
// The type-erased definition of a replicated actor, which quorate::replicate builds and a node runs.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/framework/schema/stored_type.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace google::protobuf {
class Message;
}

namespace quorate {

namespace limits {

inline constexpr std::size_t actor_name_bytes_max = 64;
inline constexpr std::size_t message_name_bytes_max = 255;
inline constexpr std::size_t actor_key_bytes_max = 4000;  ///< the key of a message, or of a map entry
/// Of the names of all actors and "ACTOR/MESSAGE" pairs of a program, which members advertise to each other.
inline constexpr std::size_t actor_names_bytes_max = std::size_t{16} * 1024;

}  // namespace limits

/// Thrown by a handler to reject its message. The handler's writes are undone, and the sender receives the
/// text with the code errc::precondition_failed. The text is replicated, so it must be deterministic.
class rejection : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

namespace detail {
/// The library's own `rejection`, for a limit or a mistake in the program. Another actor does not get it as a refusal.
class misuse : public rejection {
public:
  using rejection::rejection;
};
}  // namespace detail

class handler_effects;
struct replicated_actor;
struct workflow_definition;

namespace detail {
struct inspected_type;

/// How one of an actor's own maps or values is divided among more shards; see quorate/split.hpp.
struct collection_split {
  enum class method : std::uint8_t { by_key, copied, first };
  /// How the keys of a map begin with the key of a message. The numbers are stored. Only the library's own maps have the last two
  /// forms: the whole key, or its end from the offset that its first two bytes give.
  enum class key_form : std::uint8_t { string = 0, integer = 1, raw = 2, at_offset = 3 };

  std::string name;
  method how = method::by_key;
  key_form keys = key_form::string;
};

/// The types of a value or a map; see quorate/stored.hpp.
struct stored_collection {
  /// An element of a map's key.
  struct key_part {
    bool is_string = true;
    std::int64_t least = 0;
    std::uint64_t most = 0;
  };

  std::string name;
  bool is_map = false;
  std::vector<key_part> key = {};
  /// At most one is set. Without either, the value has no JSON form.
  const inspected_type* type = nullptr;
  const google::protobuf::Message* prototype = nullptr;
  bool is_own = false;          ///< of the actor as a whole, and not of its entities
  type_getter value = nullptr;  ///< without the key
  type_getter current = nullptr;
  type_getter with_conversions = nullptr;
};

}  // namespace detail

/// One invocation of a handler.
struct handler_call {
  std::string_view actor;
  std::optional<std::string_view>
      key;                   ///< as the request states it; the handler checks it against the message
  std::string_view message;  ///< encoded
  const store_view& rows;
  machine_state* writable = nullptr;   ///< the same object as `rows`; null for a query
  std::uint32_t version = 1;           ///< see state::version
  handler_effects* effects = nullptr;  ///< time, timers and messages
  bool is_local = false;    ///< a timer or a returned message: `key` is that of the handler which caused it
  std::uint32_t shard = 0;  ///< set for a query
  /// Set while `rows` has entities or entries of the actor that belong to other shards. It takes a row's key.
  std::function<bool(std::string_view)> is_foreign = {};
  const replicated_actor* definition = nullptr;  ///< for its `stored` and `split`; may be null
  bool is_in_keyspace = false;
  /// Set if a client has sent the message, which must then have no unknown field. It gets the reason why it is malformed.
  std::string* fault = nullptr;
  std::uint32_t shards = 1;  ///< set for a query
};

/// One `on` overload of an actor's class.
struct message_handler {
  std::string name;           ///< the stable name of the message type
  std::string response_name;  ///< a Protobuf full name, a basic type such as "int64", "void", or "struct"
  bool is_query = false;
  const google::protobuf::Message* prototype =
      nullptr;  ///< null unless the message type is a Protobuf message
  /// Returns the encoded response, or nothing if the message is malformed. Throws what the handler throws.
  std::function<std::optional<std::string>(const handler_call&)> run = {};
  /// Returns the key of an encoded message, or nothing if it is malformed. Unset if the class defines no key
  /// for this type.
  std::function<std::optional<std::string>(std::string_view message)> key_of = {};
  /// Whether an encoded command is accepted while the disks are full. Unset if the class defines no
  /// `frees_space` for this type.
  std::function<bool(std::string_view message)> frees_space = {};
  bool is_internal = false;  ///< only timers and other actors can send it
  /// For the conversion from and to JSON. Null for void and for Protobuf messages.
  const detail::inspected_type* message_type = nullptr;
  const detail::inspected_type* response_type = nullptr;
  bool is_asked = false;  ///< a query that other actors may ask, and that is then executed like a command
  /// Like `key_of`, for an object of `message_type`.
  std::optional<std::string> (*key_of_object)(const void* message) = nullptr;
  /// For the schema. Null for the library's own messages.
  type_getter message_shape = nullptr;
  type_getter response_shape = nullptr;
  /// Says why the receiving node refuses a client's encoded message. Unlike `run`, it may depend on that node.
  std::optional<std::string> (*check_on_arrival)(std::string_view message) = nullptr;
  bool starts_run = false;  ///< it takes a workflow's input
};

/// A replicated actor without its C++ types. Copies share one immutable instance of the user's class.
struct replicated_actor {
  std::string name;
  std::uint32_t version = 1;
  std::vector<message_handler> handlers = {};
  std::optional<std::string> keyspace = {};  ///< the only one that it runs in; an empty name means group 0
  std::shared_ptr<const workflow_definition> workflow = {};  ///< null unless it is one
  std::vector<detail::collection_split> splits = {};
  std::vector<detail::stored_collection> stored = {};
  std::vector<std::string> retired = {};  ///< the names of maps and values whose data it has given up
  bool is_in_every_keyspace = false;      ///< it has an instance in each; `keyspace` is then unset
  type_getter result_shape = nullptr;     ///< of a workflow
  /// Of a schedule: the workflow that it starts, and the name of the input.
  std::optional<std::pair<std::string, std::string>> scheduled = {};

  /// Returns null if the actor does not handle a message type of this name.
  [[nodiscard]] const message_handler* find(std::string_view message) const;
  /// Returns null unless `stored` has such a map or value.
  [[nodiscard]] const detail::stored_collection* find_stored(std::string_view collection, bool is_map,
                                                             bool is_own = false) const;
};

/// Returns null if there is no actor of this name.
[[nodiscard]] const replicated_actor* find_actor(std::span<const replicated_actor> actors,
                                                 std::string_view name);

/// Fails with bad_config if a name is invalid or used twice, or a limit is exceeded.
[[nodiscard]] status check_actors(const std::vector<replicated_actor>& actors);

}  // namespace quorate
