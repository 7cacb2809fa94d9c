// SPDX-License-Identifier: BSD-3-Clause
// Commands, and the batches that protocols order.
#pragma once

#include "actors/access.hpp"
#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "actors/payload.hpp"

#include <optional>
#include <span>
#include <vector>

namespace quorate {

enum class command_kind : std::uint8_t {
  machine = 0,         ///< for the state machine
  open_session = 1,    ///< opens a session; id.number is a nonce by which the opener knows its answer
  change_cluster = 2,  ///< a wire::Change; id.number is a nonce, as above
  node =
      3,  ///< for the state machine, from a role of a node; of no session: it may be executed twice; from level 2 on
  access = 4,      ///< an access::Change: users, roles and tokens; from level 2 on
  shard_map = 5,   ///< a shards::Command, in group 0; from level 5 on
  cut = 6,         ///< a cuts::Command, from a node; it may be executed twice; from level 6 on
  program = 7,     ///< a wire::ProgramCommand, from a replica; it may be executed twice; from level 9 on
  key_expiry = 8,  ///< an idempotency_table::step, from a replica; it may be executed twice; from level 10 on
};

/// The session in the ids of commands that belong to none: of nodes' own roles.
inline constexpr session_id no_session{UINT64_MAX};

/// From this feature level on, an edge may set `chained_bit` in a command's `done_below`. The command then fails with `out_of_order`
/// unless the one before it in its session has been executed. So ordered writes can share a batch.
inline constexpr std::uint32_t chained_writes_level = 10;
inline constexpr std::uint64_t chained_bit = std::uint64_t{1} << 63;

/// A client's operation on its way in.
struct command {
  command_id id;
  std::uint64_t done_below = 0;  ///< the client has the outcomes of all its sequences below this
  command_kind kind = command_kind::machine;
  std::string key;  ///< routing key, at most limits::key_bytes_max
  payload body;     ///< for the state machine
  /// Of a client that may send it again: a command under the same key is not executed twice. Empty: it has none.
  std::string idempotency = {};
  principal who = {};  ///< as the node that took it in has stamped it; from level 2 on
  /// Milliseconds since 1970, or 0. The proposing replica sets it for replicated actors, from level 6 on.
  std::uint64_t time_ms = 0;

  /// Bytes that it takes in a batch.
  [[nodiscard]] std::size_t size() const {
    return key.size() + body.size() + idempotency.size() + who.name.size() + 32 + (time_ms != 0 ? 8 : 0);
  }
};

template <class Inspector>
bool inspect(Inspector& f, command_kind& x) {
  auto raw = static_cast<std::uint8_t>(x);
  if (!f.apply(raw))
    return false;
  x = static_cast<command_kind>(raw);
  return true;
}

/// A command with a time has a mark in the upper half of its kind, and the time at its end. Other commands have the format
/// that clients and earlier releases know.
template <class Inspector>
bool inspect(Inspector& f, command& x) {
  constexpr unsigned timed_mark = 0xa0;
  auto kind = static_cast<std::uint8_t>(static_cast<unsigned>(x.kind) | (x.time_ms != 0 ? timed_mark : 0));
  if (!f.object(x).fields(f.field("id", x.id), f.field("done_below", x.done_below), f.field("kind", kind),
                          f.field("key", x.key), f.field("body", x.body),
                          f.field("idempotency", x.idempotency), f.field("who", x.who)))
    return false;
  const auto is_timed = (kind & 0xf0U) == timed_mark;
  if constexpr (Inspector::is_loading) {
    x.kind = static_cast<command_kind>(is_timed ? kind ^ timed_mark : kind);
    x.time_ms = 0;
  }
  return !is_timed || (f.apply(x.time_ms) && x.time_ms != 0);
}

/// A command inside a batch: its texts point into the batch's bytes.
struct command_view {
  command_id id;
  std::uint64_t done_below = 0;
  command_kind kind = command_kind::machine;
  std::string_view key;
  std::string_view body;
  std::string_view idempotency = {};
  principal_view who = {};  ///< nobody, where nobody is judged
  std::uint64_t time_ms = 0;
};

/// The value that a protocol orders. An empty body is a no-op: it is chosen like any other and never
/// delivered.
struct batch {
  batch_id id;
  payload body;
  [[nodiscard]] bool is_noop() const { return body.empty(); }
};

template <class Inspector>
bool inspect(Inspector& f, batch& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("body", x.body));
}

/// Serializes commands once, for the whole way: version, count, then the commands, little-endian.
/// \pre not empty, at most limits::batch_commands_max.
[[nodiscard]] payload encode_commands(std::span<const command* const> commands);
[[nodiscard]] payload encode_commands(const std::vector<command>& commands);

/// The number of commands that a batch's head states.
[[nodiscard]] std::size_t count_commands(std::string_view bytes);

/// Allocates nothing.
[[nodiscard]] bool has_command_of_kind(std::string_view bytes, command_kind kind);

/// The commands in a batch's bytes, pointing into them; nothing where the bytes are not a batch.
[[nodiscard]] std::optional<std::vector<command_view>> decode_commands(std::string_view bytes);

/// What became of a command, on its way back.
struct outcome {
  command_id id;
  errc code = errc::ok;
  payload body;               ///< the state machine's answer, or a sentence where code is not ok
  payload shown = {};         ///< see machine_answer
  bool shown_before = false;  ///< there was more, which is not kept: a query can make it again
  /// Within a node: in a session of its sender's own, who he was. Nobody else may hear of it, whoever has named the same id.
  std::string only_for = {};
};

template <class Inspector>
bool inspect(Inspector& f, errc& x) {
  auto raw = static_cast<std::uint8_t>(x);
  if (!f.apply(raw))
    return false;
  x = static_cast<errc>(raw);
  return true;
}

template <class Inspector>
bool inspect(Inspector& f, outcome& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("code", x.code), f.field("body", x.body),
                            f.field("shown", x.shown), f.field("shown_before", x.shown_before));
}

}  // namespace quorate
