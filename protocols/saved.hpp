// SPDX-License-Identifier: BSD-3-Clause
// Ballots, batch ids and single numbers as they stand in the journal; as they travel: wire.hpp.
#pragma once

#include "actors/ballot.hpp"
#include "actors/bytes.hpp"
#include "actors/command.hpp"
#include "actors/ensure.hpp"

#include <cstdint>
#include <string>

namespace quorate {

inline void put_ballot(std::string& out, const ballot& b) {
  put_little(out, b.round);
  put_little(out, b.node.value);
}

/// What `put_ballot` has written. What is missing, the reader knows (`ok`).
[[nodiscard]] inline ballot take_ballot(byte_reader& in) {
  const auto round = in.little<std::uint64_t>();
  return {round, node_id{in.little<std::uint32_t>()}};
}

inline void put_batch_id(std::string& out, const batch_id& id) {
  put_little(out, id.node.value);
  put_little(out, id.boot.value);
  put_little(out, id.number);
}

[[nodiscard]] inline batch_id take_batch_id(byte_reader& in) {
  const node_id node{in.little<std::uint32_t>()};
  const boot_id boot{in.little<std::uint64_t>()};
  return {node, boot, in.little<std::uint64_t>()};
}

/// A row that is one number: a floor, a ceiling.
[[nodiscard]] inline std::string number_row(std::uint64_t n) {
  std::string row;
  put_little(row, n);
  return row;
}

/// What `number_row` has written. `unreadable`: what to say where it is anything else, which breaks an invariant: a journal
/// keeps what it was given, or says that it cannot.
[[nodiscard]] inline std::uint64_t number_in(const std::string& row, const char* unreadable) {
  byte_reader in{row};
  const auto n = in.little<std::uint64_t>();
  QUORATE_ENSURE(in.ok() && in.at_end(), unreadable);
  return n;
}

}  // namespace quorate
