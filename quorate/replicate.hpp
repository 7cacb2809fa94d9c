// SPDX-License-Identifier: BSD-3-Clause
// Turns a class into a replicated actor.
//
//   struct counter {
//     Total on(const Add& add, quorate::state& state) const;        // a command: ordered, applied once
//     Total on(const Get& get, const quorate::state& state) const;  // a query: linearizable, not logged
//     static std::string key(const Add& add);                       // optional, per message type
//     static bool frees_space(const Reset& reset);                  // optional, per command type
//     static constexpr std::uint32_t version = 1;                   // optional, see state::version
//     static constexpr std::string_view keyspace = "pages";         // optional: it runs there, and not in group 0
//     static constexpr bool in_every_keyspace = true;               // instead: each keyspace has its own instance
//     using internal = quorate::messages<Expire>;                   // optional: only timers and actors send these
//     using asked = quorate::messages<Get>;                         // optional: queries for state::ask
//     using split = quorate::split_rules<...>;                      // optional: see quorate/split.hpp
//     using stored = quorate::stored_types<...>;                    // optional: see quorate/stored.hpp
//   };
//   auto visits = quorate::replicate<counter>("visits");
//
// Handlers run on every node and on several threads, so they are const and keep all data in `state`. A
// command must be deterministic: no clock or randomness but those of `state`, no I/O, and no iteration over a hash table or a
// Protobuf map.
//
// A handler returns void or a type of quorate/codec.hpp. The encoded response of a command may have 64 KiB.
// To reject a message, throw quorate::rejection{"why"}. Any exception undoes the handler's writes and is
// reported to the sender, and the node keeps running. docs/guides/actors.md lists the exceptions to this.
//
// `key` names the entity that a message concerns, as a string or an integer. It becomes the routing key
// "ACTOR/KEY", and a grant for that key is enough to send the message. A message without a key needs a grant
// for the whole prefix "ACTOR/".
//
// While the disks are full, only commands for which `frees_space` returns true are accepted.
#pragma once

#include "quorate/codec.hpp"
#include "quorate/split.hpp"
#include "quorate/state.hpp"
#include "quorate/stored.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

namespace quorate {

namespace detail {

/// Whether Message is a client's command that no shard of the class's keyspace would accept.
template <class Class, class Message>
constexpr bool lacks_key() {
  if constexpr (handles_query<Class, Message> || is_internal<Class, Message> ||
                requires(const Message& message) { Class::key(message); })
    return false;
  else
    return requires {
      requires !std::string_view{Class::keyspace}.empty();
    };
}
}  // namespace detail

/// Encodes a message to the actor of this name, for use with the byte API. Decode the body of a successful
/// reply with `decode_value<response_t<Class, Message>>`; it is empty for void. Throws as `encode_value`
/// does.
template <class Class, class Message>
[[nodiscard]] actor_request encode_request(std::string_view actor, const Message& message) {
  static_assert(handles<Class, Message>, "quorate: the actor has no `on(const Message&, state&) const`");
  const auto name = detail::cached_message_name<Message>();
  const auto key = message_key<Class>(message);
  return make_actor_request({actor, name, key, detail::encode_for_any_release(message)},
                            handles_query<Class, Message>);
}

/// The result of `replicate`. It converts to `replicated_actor`, which has no template arguments.
template <class Class, class... Messages>
class replicated : public replicated_actor {
public:
  using actor_class = Class;

  replicated(std::string actor_name, Class instance) : replicated_actor{std::move(actor_name)} {
    detail::check_declarations<Class>();
    if constexpr (requires { std::uint32_t{Class::version}; })
      version = Class::version;
    const auto shared = std::make_shared<const Class>(std::move(instance));
    keyspace = keyspace_of_actor<Class>();
    splits = detail::declared_list<split_rules, detail::split_member, Class>().rules();
    is_in_every_keyspace = quorate::is_in_every_keyspace<Class>;
    detail::declared_list<stored_types, detail::stored_member, Class>().add_to(*this);
    (add_unless_internal<Messages>(shared), ...);
    add_internal(shared, detail::member_messages<detail::internal_member, Class>{});
    add_asked(shared, detail::member_messages<detail::asked_member, Class>{});
    [&]<int... Block>(std::integer_sequence<int, Block...>) {
      (add_returns_of_block<Block>(shared), ...);
    }
    (std::make_integer_sequence<int, detail::message_blocks_max>{});
  }

private:
  using instance_ptr = std::shared_ptr<const Class>;

  template <class Message>
  void add_unless_internal([[maybe_unused]] const instance_ptr& instance) {
    if constexpr (!detail::is_among<Message>(detail::member_messages<detail::internal_member, Class>{}))
      add_any<Message>(instance);
  }

  template <class... Internal>
  void add_internal([[maybe_unused]] const instance_ptr& instance, messages<Internal...>) {
    static_assert((!handles_query<Class, Internal> && ...),
                  "quorate: an internal message must be a command, which takes `state&`");
    (add_any<Internal>(instance), ...);
  }

  template <class Message>
  void add_any(const instance_ptr& instance) {
    if constexpr (detail::is_undelivered<Message>)
      add_return<decltype(Message::message)>(instance);
    else if constexpr (detail::is_reply<Message>)
      add_reply<typename Message::question_type>(instance);
    else
      add<Message>(instance);
  }

  template <class... Queries>
  void add_asked([[maybe_unused]] const instance_ptr& instance, messages<Queries...>) {
    static_assert((handles_query<Class, Queries> && ...),
                  "quorate: `asked` lists queries, which take `const state&`; any command can be asked");
    (add_asked_query<Queries>(instance), ...);
  }

  template <class Query>
  void add_asked_query([[maybe_unused]] const instance_ptr& instance) {
    if constexpr (!detail::is_among<Query>(messages<Messages...>{})) {
      add<Query>(instance);
      handlers.back().is_internal = true;
    }
    std::ranges::find(handlers, message_name<Query>(), &message_handler::name)->is_asked = true;
  }

  /// Finds the overloads for `undelivered` and `reply` among the types of QUORATE_MESSAGES.
  template <int Block>
  void add_returns_of_block([[maybe_unused]] const instance_ptr& instance) {
    if constexpr (requires { typename detail::message_block<Block>::types; })
      add_returns(instance, typename detail::message_block<Block>::types{});
  }

  template <class... Sent>
  void add_returns([[maybe_unused]] const instance_ptr& instance, const detail::message_list<Sent...>&) {
    (add_return<Sent>(instance), ...);
    (add_reply<Sent>(instance), ...);
  }

  template <class Sent>
  void add_return([[maybe_unused]] const instance_ptr& instance) {
    static_assert(detail::takes_back<Class, Sent> || !detail::takes_back<Class, Sent, handler_failed>,
                  "quorate: a class with an `on` for handler_failed<M> needs one for undelivered<M> too");
    add_return_as<undelivered, Sent>(instance, undelivered_name);
    add_return_as<handler_failed, Sent>(instance, handler_failed_name);
  }

  template <template <class> class Returned, class Sent>
  void add_return_as([[maybe_unused]] const instance_ptr& instance,
                     [[maybe_unused]] std::string (*name_for)(std::string_view)) {
    if constexpr (detail::takes_back<Class, Sent, Returned>)
      add_returned<Sent>(name_for(message_name<Sent>()), [instance](Sent& message, std::string_view reason,
                                                                    state& rows, bool) {
        static_cast<void>(instance->on(Returned<Sent>{std::move(message), std::string{reason}}, rows));
      });
  }

  template <class Sent>
  void add_reply([[maybe_unused]] const instance_ptr& instance) {
    if constexpr (detail::takes_reply<Class, Sent>)
      add_returned<Sent>(
          reply_name(message_name<Sent>()),
          [instance](Sent& question, std::string_view response, state& rows, bool allows_missing) {
            const detail::encoded_reply<Sent> encoded{question, response, allows_missing};
            static_cast<void>(instance->on({encoded}, rows));
          });
  }

  /// Adds the handler of a message that comes back to this actor, unless it has one.
  template <class Sent, class Handle>
  void add_returned(const std::string& type, const Handle& handle) {
    if (find(type) != nullptr)
      return;
    auto& handler = handlers.emplace_back();
    handler.name = type;
    handler.response_name = "void";
    handler.is_internal = true;
    handler.run = [handle](const handler_call& call) -> std::optional<std::string> {
      const auto returned = decode_returned(call.message);
      auto message = detail::decode_compatible<Sent>(returned.message, {allows_missing_fields(call)});
      if (!message)
        return std::nullopt;
      state rows{call};
      handle(*message, returned.reason, rows, allows_missing_fields(call));
      return std::string{};
    };
  }

  template <class Message>
  void add([[maybe_unused]] const std::shared_ptr<const Class>& instance) {
    static_assert(handles<Class, Message>, "quorate: the actor has no `on(const Message&, state&) const`");
    static_assert(
        !detail::lacks_key<Class, Message>(),
        "quorate: this class has a keyspace, so define `static key(const Message&)` for each command");
    if constexpr (handles<Class, Message>) {
      auto& handler = handlers.emplace_back();
      handler.name = message_name<Message>();
      handler.response_name = detail::response_name<response_t<Class, Message>>();
      handler.is_query = handles_query<Class, Message>;
      handler.is_internal = detail::is_internal<Class, Message>;
      handler.run = [instance](const handler_call& call) { return run<Message>(*instance, call); };
      if constexpr (detail::protobuf_message<Message>)
        handler.prototype = &Message::default_instance();
      if constexpr (!detail::is_internal<Class, Message>) {
        handler.message_type = detail::describe<Message>();
        handler.response_type = detail::describe<response_t<Class, Message>>();
      }
      handler.message_shape = detail::type_of<Message>;
      handler.response_shape = detail::type_of<response_t<Class, Message>>;
      if constexpr (requires(const Message& message) { Class::key(message); }) {
        handler.key_of = [](std::string_view bytes) {
          return inspect_message<Message>(bytes, message_key<Class, Message>);
        };
        handler.key_of_object = [](const void* message) {
          return message_key<Class>(*static_cast<const Message*>(message));
        };
      }
      if constexpr (requires(const Message& message) { Class::frees_space(message); })
        handler.frees_space = [](std::string_view bytes) {
          return inspect_message<Message>(
              bytes, [](const Message& message) -> bool { return Class::frees_space(message); });
        };
    }
  }

  /// Returns `f` of the decoded message, or an empty result if the message is malformed. Throws only
  /// std::exception.
  template <class Message, class F, class Result = std::invoke_result_t<F, const Message&>>
  static Result inspect_message(std::string_view bytes, F f) {
    try {
      const auto message = detail::decode_compatible<Message>(bytes);
      return message ? f(*message) : Result{};
    } catch (const std::exception&) {
      throw;
    } catch (...) {
      throw std::runtime_error{"the actor threw an object that is not a std::exception"};
    }
  }

  template <class Message>
  static std::optional<std::string> run(const Class& instance, const handler_call& call) {
    const auto message = detail::decode_compatible<Message>(
        call.message,
        {allows_missing_fields(call), call.fault, level_of(call) >= schema_level, call.fault != nullptr});
    // The grants were checked against the request's key. A request without one needed them for all keys.
    if (!message || (call.key && !call.is_local && message_key<Class>(*message) != call.key))
      return std::nullopt;
    state rows{call};
    std::conditional_t<handles_query<Class, Message>, const state&, state&> access = rows;
    if constexpr (detail::responds_later<Class, Message>) {
      return instance.on(*message, access).receipt;
    } else if constexpr (std::is_void_v<response_t<Class, Message>>) {
      instance.on(*message, access);
      return std::string{};
    } else {
      return encode_value(instance.on(*message, access));
    }
  }
};

/// Defines the actor `name`, which handles the listed message types with `instance`. Without a list, it handles those of
/// QUORATE_MESSAGES for which Class has an `on`. The name identifies the actor and its state in the cluster: 1 to 64 letters,
/// digits, '-', '_' and '.', starting with a letter or a digit. One class may be replicated under several names. Members of
/// `instance` are constant configuration, and must be equal on all nodes. The order of the messages does not matter.
template <class Class, class... Messages>
[[nodiscard]] auto replicate(std::string name, Class instance = {}) {
  if constexpr (sizeof...(Messages) > 0) {
    return replicated<Class, Messages...>{std::move(name), std::move(instance)};
  } else {
    return [&]<class... Found>(detail::message_list<Found...>) {
      static_assert(sizeof...(Found) > 0,
                    "quorate: QUORATE_MESSAGES lists no message that this class handles");
      return replicated<Class, Found...>{std::move(name), std::move(instance)};
    }(detail::declared_messages<Class>());
  }
}

}  // namespace quorate
