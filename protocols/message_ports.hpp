// SPDX-License-Identifier: BSD-3-Clause
// Maps the messages of a protocol to its roles. ports.hpp adds the short name `port`.
#pragma once

#include "actors/message.hpp"

#include <concepts>

namespace quorate {

/// The messages that one role takes from those of other members, and of its own node.
template <role_kind Role, class... Ms>
struct role_port {
  static constexpr role_kind role = Role;
  using taken = messages<Ms...>;
  template <class M>
  static constexpr bool takes = (std::same_as<M, Ms> || ...);
};

namespace detail {

template <class List, class... More>
struct joined {
  using type = List;
};
template <class... As, class... Bs, class... More>
struct joined<messages<As...>, messages<Bs...>, More...> : joined<messages<As..., Bs...>, More...> {};

}  // namespace detail

/// All of a protocol's messages. Said once, in the messages' own namespace, it tells for whom each of them is:
///
///     using ports = message_ports<port<role_kind::acceptor, Prepare>, port<role_kind::proposer, Promise>>;
///     template <class M>
///     ports ports_of(messages<M>);  // `destination_of` finds it by the message's namespace
template <class... Ports>
struct message_ports {
  using all = typename detail::joined<typename Ports::taken...>::type;

  template <class M>
  static consteval role_kind taker() {
    static_assert((Ports::template takes<M> || ...),
                  "the message type M, named below, is in no port of its protocol");
    auto role = role_kind::node;
    ((role = Ports::template takes<M> ? Ports::role : role), ...);
    return role;
  }
};

}  // namespace quorate
