// SPDX-License-Identifier: BSD-3-Clause
// What the class of a replicated actor declares. quorate/replicate.hpp describes such a class.
#pragma once

#include "actors/message.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/framework/replicated/message_list.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate {

class state;

/// Class has a const `on` overload for Message.
template <class Class, class Message>
concept handles = requires(const Class& actor, const Message& message, state& writable) {
  actor.on(message, writable);
};

/// That overload takes `const state&`, which makes Message a query. Otherwise it is a command.
template <class Class, class Message>
concept handles_query = requires(const Class& actor, const Message& message, const state& readable) {
  actor.on(message, readable);
};

namespace detail {

/// What a workflow returns for a signal whose Response may come later.
template <class Response>
struct later_response {
  std::string receipt;
};

template <class Returned>
struct response_in : std::type_identity<Returned> {};
template <class Response>
struct response_in<later_response<Response>> : std::type_identity<Response> {};

template <class Class, class Message>
using returned_t = std::remove_cvref_t<decltype(std::declval<const Class&>().on(
    std::declval<const Message&>(), std::declval<state&>()))>;

template <class Class, class Message>
inline constexpr bool responds_later =
    !std::is_same_v<returned_t<Class, Message>, typename response_in<returned_t<Class, Message>>::type>;

}  // namespace detail

/// The type that the overload returns, which may be void.
template <class Class, class Message>
using response_t = typename detail::response_in<detail::returned_t<Class, Message>>::type;

/// Returns `Class::key(message)` as a string, or nothing if Class defines no key for this type.
template <class Class, class Message>
[[nodiscard]] std::optional<std::string> message_key([[maybe_unused]] const Message& message) {
  if constexpr (requires { std::string_view{Class::key(message)}; }) {
    return std::string{Class::key(message)};
  } else if constexpr (requires { std::to_string(Class::key(message) % 2); }) {
    return std::to_string(Class::key(message));
  } else {
    static_assert(
        !requires(Class & actor) { actor.key(message); },
        "quorate: `key` must be static and return a string or an integer");
    return std::nullopt;
  }
}

/// Returns `Class::keyspace`, or nothing if Class has none. An empty name means group 0.
template <class Class>
[[nodiscard]] std::optional<std::string> keyspace_of_actor() {
  if constexpr (requires { std::string_view{*&Class::keyspace}; })
    return std::string{Class::keyspace};
  else
    return std::nullopt;
}

/// Whether Class has a separate instance in group 0 and in each keyspace.
template <class Class>
inline constexpr bool is_in_every_keyspace = requires {
  requires Class::in_every_keyspace;
};

/// A message of `state::send` that its handler has rejected. Its sender gets it back if it has an `on` overload for this
/// type; otherwise it becomes a dead letter. `state::key` is that of the handler that sent it.
template <class Message>
struct undelivered {
  Message message;
  std::string reason;  ///< the text of the `rejection`

  /// False only below feature level 10, where the messages of `handler_failed` return as this type too.
  [[nodiscard]] bool rejected() const {
    return reason != failure_texts::thrown && !reason.ends_with(failure_texts::malformed) &&
           !failure_texts::is_of_crash(reason) && reason.find(failure_texts::misplaced) == std::string::npos;
  }
};

/// A message whose handler has met a bug: another exception than a `rejection`, a crash, a limit, or bytes that it cannot decode.
/// It becomes a dead letter, unless its sender has an `on` overload for this type, beside the one for `undelivered`.
template <class Message>
struct handler_failed {
  Message message;
  std::string reason;  ///< the text of an exception is only in the nodes' logs
};

namespace detail {

/// A reply whose response is still encoded.
template <class Question>
struct encoded_reply {
  Question& question;
  std::string_view response;
  bool allows_missing_fields = false;
};

/// Defined in quorate/state.hpp. Throws std::runtime_error if the bytes are malformed.
template <class Value>
Value decode_or_throw(std::string_view bytes, std::string_view what, bool allows_missing_fields = false);

}  // namespace detail

/// The response to a question of `state::ask`. `state::key` is that of the handler that asked.
template <class Question, class Response = void>
struct reply {
  using question_type = Question;

  reply(Question asked, Response given) : question(std::move(asked)), response(std::move(given)) {}
  // NOLINTNEXTLINE(google-explicit-constructor): lets `replicate` find the overload without knowing Response
  reply(const detail::encoded_reply<Question>& encoded)
      : question(std::move(encoded.question)),
        response(detail::decode_or_throw<Response>(encoded.response, "the response to a question",
                                                   encoded.allows_missing_fields)) {}

  Question question;
  Response response;
};

/// The same for a handler that returns nothing.
template <class Question>
struct reply<Question, void> {
  using question_type = Question;

  explicit reply(Question asked) : question(std::move(asked)) {}
  // NOLINTNEXTLINE(google-explicit-constructor): as above
  reply(const detail::encoded_reply<Question>& encoded) : question(std::move(encoded.question)) {}

  Question question;
};

namespace detail {

template <class Message>
inline constexpr bool is_reply = false;
template <class Question, class Response>
inline constexpr bool is_reply<reply<Question, Response>> = true;

template <class Message>
inline constexpr bool is_undelivered = false;
template <class Message>
inline constexpr bool is_undelivered<undelivered<Message>> = true;
template <class Message>
inline constexpr bool is_undelivered<handler_failed<Message>> = true;

template <template <class...> class List, class... Items>
List<Items...> as_list(const List<Items...>&);

/// Returns the List that Member selects in Class. It is empty if Class has no such member, or uses the name for something else.
template <template <class...> class List, template <class> class Member, class Class>
auto declared_list() {
  if constexpr (requires { as_list<List>(Member<Class>{}); })
    return decltype(as_list<List>(Member<Class>{})){};
  else
    return List<>{};
}

template <class Class>
using internal_member = typename Class::internal;
template <class Class>
using asked_member = typename Class::asked;
template <class Class>
using signals_member = typename Class::signals;
template <class Class>
using split_member = typename Class::split;
template <class Class>
using stored_member = typename Class::stored;

template <template <class> class Member, class Class>
using member_messages = decltype(declared_list<messages, Member, Class>());

/// Next to a class, each of its names that the class has too is ambiguous, whatever its access or its kind.
struct declared_names {
  int keyspace;
  int in_every_keyspace;
  int version;
  int internal;
};
template <class Class>
struct with_declared_names : Class, declared_names {};

/// Fails to compile if Class declares one of them so that it would be ignored.
template <class Class>
constexpr void check_declarations() {
  using both = with_declared_names<std::conditional_t<std::is_final_v<Class>, std::monostate, Class>>;
  static_assert(
      requires { &both::keyspace; } || requires { std::string_view{*&Class::keyspace}; },
      "quorate: `keyspace` must be a public `static constexpr std::string_view`");
  static_assert(
      requires { &both::in_every_keyspace; } ||
          requires { typename std::bool_constant<Class::in_every_keyspace>; },
      "quorate: `in_every_keyspace` must be a public `static constexpr bool`");
  static_assert(
      !is_in_every_keyspace<Class> || requires { &both::keyspace; },
      "quorate: a class has either `keyspace` or `in_every_keyspace`");
  static_assert(
      requires { &both::version; } || requires { std::uint32_t{*&Class::version}; } ||
          requires { typename std::integral_constant<std::uint32_t, Class::version>; },
      "quorate: `version` must be a public `static constexpr std::uint32_t`");
  static_assert(
      requires { &both::internal; } || requires { as_list<messages>(typename Class::internal{}); },
      "quorate: `internal` must be a public `using internal = quorate::messages<...>`");
}

template <class Message, class... Listed>
constexpr bool is_among(messages<Listed...>) {
  return (std::is_same_v<Message, Listed> || ...);
}

/// Whether only timers and other actors can send Message to Class.
template <class Class, class Message>
inline constexpr bool is_internal = is_undelivered<Message> || is_reply<Message> ||
                                    is_among<Message>(member_messages<internal_member, Class>{});

template <class... Left, class... Right>
message_list<Left..., Right...> operator+(message_list<Left...>, message_list<Right...>);

template <class Class, class... Messages>
auto handled_of(message_list<Messages...>)
    -> decltype((message_list<>{} + ... +
                 std::conditional_t<handles<Class, Messages> && !is_internal<Class, Messages>,
                                    message_list<Messages>, message_list<>>{}));

/// The types of QUORATE_MESSAGES that clients can send to Class.
template <class Class, int Block = 0>
auto declared_messages() {
  if constexpr (Block == message_blocks_max)
    return message_list<>{};
  else if constexpr (requires { typename message_block<Block>::types; })
    return decltype(handled_of<Class>(typename message_block<Block>::types{}) +
                    declared_messages<Class, Block + 1>()){};
  else
    return declared_messages<Class, Block + 1>();
}

/// The braces exclude an overload that is a template for all types.
template <class Class, class Message, template <class> class Returned = undelivered>
concept takes_back = requires(const Class& actor, const Returned<Message>& returned, state& writable) {
  actor.on({returned}, writable);
};

template <class Class, class Question>
concept takes_reply = requires(const Class& actor, const encoded_reply<Question>& encoded, state& writable) {
  actor.on({encoded}, writable);
};

/// Fails to compile unless other actors may ask Class this question.
template <class Class, class Question>
constexpr void check_can_be_asked() {
  static_assert(handles<Class, Question>, "quorate: the target has no `on` for this question");
  static_assert(!handles_query<Class, Question> || is_among<Question>(member_messages<asked_member, Class>{}),
                "quorate: list this query in the target's class, as `using asked = quorate::messages<...>`");
}

}  // namespace detail

}  // namespace quorate
