// SPDX-License-Identifier: BSD-3-Clause
// A message of any type on its way between roles, and which role it is for.
#pragma once

#include "actors/ids.hpp"
#include "actors/payload.hpp"
#include "actors/protobuf_versions.hpp"

#include <array>
#include <concepts>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace google::protobuf {
class Message;
}

namespace quorate {

/// The roles of a node. A message type belongs to exactly one: `destination_of`.
enum class role_kind : std::uint8_t {
  node,            ///< assembles and supervises the others
  founding,        ///< agrees on who the members are
  membership,      ///< heartbeats and suspicion
  gateway,         ///< the thin outermost edge (HTTP, an embedding program, a simulated client)
  edge,            ///< sessions, deadlines and limits of this node's clients
  replica,         ///< log, state machine, sessions
  proposer,        ///< gets batches chosen
  acceptor,        ///< votes
  learner,         ///< learns what is chosen and puts it in order
  sync,            ///< brings a lagging replica up to date
  reader,          ///< runs queries on frozen views
  client_service,  ///< takes in commands of external clients
  balancer,        ///< picks the node that is to take a command
  feed,            ///< serves event streams
  timekeeper,      ///< tells the state machine that time has passed
  router,          ///< sends keyspace requests to the members of their shards
  shard_service,   ///< passes routers' requests to this node's shard replicas
  planner,         ///< decides which nodes hold each shard
  reconciler,      ///< starts and erases this node's shard replicas
  pool_router,     ///< sends calls to the nodes that run a pool's instances
  pool_service,    ///< passes pool routers' calls to this node's instances
};

[[nodiscard]] std::string_view to_string(role_kind p);

/// A list of message types.
template <class... Ms>
struct messages {};

namespace detail {

template <class M>
inline constexpr bool is_addressed = false;

template <class M>
consteval role_kind find_destination() {
  if constexpr (requires { ports_of(messages<M>{}); }) {
    return decltype(ports_of(messages<M>{}))::template taker<M>();
  } else {
    static_assert(
        is_addressed<M>,
        "the message type M, named below, is for no role: say, beside it and outside of any namespace, "
        "QUORATE_MESSAGE_FOR(M, proposer)");
    return role_kind::node;
  }
}

}  // namespace detail

/// The map: which role a message of type `M` is for. Said beside every message type: QUORATE_MESSAGE_FOR, or, for a
/// protocol's messages at once, `message_ports` (protocols/ports.hpp).
template <class M>
inline constexpr role_kind destination_of = detail::find_destination<M>();

template <class M>
concept protobuf_message = std::derived_from<M, google::protobuf::Message>;

/// Names and texts for logs, transcripts and tests. Protobuf messages get theirs from the descriptor; plain
/// structs have a static `name` and a free function `text`.
template <class M>
[[nodiscard]] std::string name_of() {
  if constexpr (protobuf_message<M>)
    return std::string{M::descriptor()->name()};
  else
    return std::string{M::name};
}

template <protobuf_message M>
[[nodiscard]] std::string text(const M& m) {
  return name_of<M>() + "{" + fields_text(m) + "}";
}

template <class M>
[[nodiscard]] std::string text(const with_payload<M>& m) {
  return text(m.head) + "+" + std::to_string(m.body.size());
}

template <class M>
struct head_of {
  using type = M;
};
template <class M>
struct head_of<with_payload<M>> {
  using type = M;
};

/// About how many bytes a message takes on the wire: for flow control only.
template <protobuf_message M>
[[nodiscard]] std::size_t wire_size(const M& m) {
  return m.ByteSizeLong() + 64;
}
template <class M>
[[nodiscard]] std::size_t wire_size(const with_payload<M>& m) {
  return wire_size(m.head) + m.body.size();
}

/// What is known of a message type at run time. One object per type; compared by address.
struct message_type {
  std::string name;
  role_kind to;
  std::string (*text)(const void*);
  std::size_t (*wire_size)(const void*);
};

namespace detail {

template <class M>
std::string text_of(const void* m) {
  static_assert(
      requires(const M& x) { std::string{text(x)}; },
      "the message type M, named below, has no std::string text(const M&) in its namespace");
  return text(*static_cast<const M*>(m));
}
template <class M>
std::size_t wire_size_of(const void* m) {
  static_assert(
      requires(const M& x) { std::size_t{wire_size(x)}; },
      "the message type M, named below, has no std::size_t wire_size(const M&) in its namespace");
  return wire_size(*static_cast<const M*>(m));
}

}  // namespace detail

template <class M>
[[nodiscard]] const message_type* type_of() {
  static const message_type type{name_of<typename head_of<M>::type>(), destination_of<M>, &detail::text_of<M>,
                                 &detail::wire_size_of<M>};
  return &type;
}

/// The types of a list, to go over at run time.
template <class... Ms>
[[nodiscard]] std::span<const message_type* const> types_of(messages<Ms...>) {
  static const std::array<const message_type*, sizeof...(Ms)> all{type_of<Ms>()...};
  return all;
}

/// A message of any type, immutable and shared: what an outbox, a simulated network or a transcript holds.
class box {
public:
  box() = default;

  template <class M>
  static box of(M message) {
    box result;
    result.type_ = type_of<M>();
    result.data_ = std::make_shared<M>(std::move(message));
    return result;
  }

  [[nodiscard]] const message_type& type() const { return *type_; }
  [[nodiscard]] role_kind to() const { return type_->to; }
  [[nodiscard]] std::string text() const { return type_->text(data_.get()); }
  [[nodiscard]] std::size_t wire_size() const { return type_->wire_size(data_.get()); }
  [[nodiscard]] explicit operator bool() const { return type_ != nullptr; }

  /// The message, or null where it is of another type.
  template <class M>
  [[nodiscard]] const M* get() const {
    return type_ == type_of<M>() ? static_cast<const M*>(data_.get()) : nullptr;
  }

  /// The message itself, moved out where nobody else shares it. \pre it is of type M.
  template <class M>
  [[nodiscard]] M take() {
    auto* m = static_cast<M*>(data_.get());
    if (data_.use_count() == 1)
      return std::move(*m);
    return *m;
  }

private:
  const message_type* type_ = nullptr;
  std::shared_ptr<void> data_;
};

}  // namespace quorate

/// Which role takes messages of this type, a Protobuf message, one with a payload behind it, or a struct with `name`, `text` and
/// `wire_size`: QUORATE_MESSAGE_FOR(my::Vote, learner). Outside of any namespace.
#define QUORATE_MESSAGE_FOR(Type, role)                                                                      \
  template <>                                                                                                \
  inline constexpr quorate::role_kind quorate::destination_of<Type> = quorate::role_kind::role;
