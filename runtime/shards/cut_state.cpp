// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/cut_state.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/hash.hpp"

#include <algorithm>

namespace quorate::cuts {

std::uint64_t layout_of(const shard_map& map) {
  std::string bytes;
  for (const auto& row : map.rows())
    put_little(bytes, row->group(),
               static_cast<std::uint8_t>(row->dropping() || row->lost() || row->upload() != 0));
  return hash_bytes(1, bytes);
}

void execute(State& state, const Command& command, log_index index) {
  const auto id_before = state.id();
  const auto end_hold = [&](State::Phase result) {
    if (command.id() == state.id() && state.phase() == State::HELD)
      state.set_phase(result);
  };
  switch (command.step()) {
  case Command::BEGIN:
    // The index alone would not do: after a restore of group 0, shards may have seen higher ones.
    state.set_issued(std::max({index.value, state.issued(), state.id(), command.id()}) + 1);
    break;
  case Command::HOLD:
    if (command.id() > state.id()) {
      state.set_id(command.id());
      state.set_phase(State::HELD);
      state.set_next(index.next().value);
      state.set_hold_ms(command.hold_ms());
    }
    break;
  case Command::SEAL:
    end_hold(State::SEALED);
    break;
  case Command::ABANDON:
    if (command.id() > state.id()) {
      state.set_id(command.id());
      state.set_phase(State::BROKEN);
    }
    [[fallthrough]];
  case Command::EXPIRE:
    end_hold(State::BROKEN);
    break;
  case Command::END:
    end_hold(State::BROKEN);
    if (command.has_saved() && command.id() <= state.issued())
      *state.mutable_saved() = command.saved();
    break;
  default:
    break;
  }
  ENSURE(state.id() >= id_before, "the ID of a group's cut has decreased");
}

}  // namespace quorate::cuts
