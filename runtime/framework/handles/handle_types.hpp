// SPDX-License-Identifier: BSD-3-Clause
// Derives response types from the signatures of a typed actor.
#pragma once

#include <caf/fwd.hpp>

#include <type_traits>

namespace quorate::detail {

template <class Signature>
struct signature_lookup;

template <class Response, class Message>
struct signature_lookup<caf::result<Response>(Message)> {
  static Response find(std::type_identity<Message>);
};

template <class Handle>
struct handle_lookup;

template <class... Signatures>
struct handle_lookup<caf::typed_actor<Signatures...>> : signature_lookup<Signatures>... {
  using signature_lookup<Signatures>::find...;
};

/// Ill-formed if Handle does not accept Message.
template <class Handle, class Message>
using handle_response_t = decltype(handle_lookup<Handle>::find(std::type_identity<Message>{}));

}  // namespace quorate::detail
