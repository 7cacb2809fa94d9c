// SPDX-License-Identifier: BSD-3-Clause
// Below feature level 5 the key-value store must store and answer exactly what older members do.
#include "actors/crc32c.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/runtime/machines/kv/command_generator.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::level_4_test {

namespace {

/// A checksum of all answers and all writes of a seed's commands.
std::uint32_t digest_of(std::uint64_t seed, std::size_t long_value_bytes, int batches) {
  key_value machine{{40, 4u << 20}};
  memory_store rows;
  dumb_store position;
  command_generator draw{seed, position, long_value_bytes};
  std::uint32_t digest = 0;
  for (int batch = 0; batch < batches; ++batch) {
    std::vector<std::string> bodies(static_cast<std::size_t>(1 + batch % 7));
    std::vector<command_view> commands(bodies.size());
    for (std::size_t i = 0; i < bodies.size(); ++i) {
      const auto command = draw.command();
      commands[i].kind = command.has_advance() ? command_kind::node : command_kind::machine;
      commands[i].body = bodies[i] = command.SerializeAsString();
    }
    batch_state state{&rows, 4};
    std::vector<machine_answer> answers;
    const log_index index{static_cast<std::uint64_t>(batch) + 1};
    machine.apply(index, commands, state, answers);
    for (const auto& a : answers)
      digest =
          crc32c(a.body, crc32c(a.shown, digest + static_cast<std::uint32_t>(a.code) + (a.more ? 100 : 0)));
    store_batch changes;
    state.keep(changes);
    for (const auto& op : changes.ops())
      digest = crc32c(op.value, crc32c(op.key, digest + static_cast<std::uint32_t>(op.what)));
    REQUIRE(!rows.write(changes, index));
    const auto h = kvs::head_of(rows);
    position.revision = static_cast<std::int64_t>(h.revision);
    position.clock = static_cast<std::int64_t>(h.clock_ms);
  }
  return digest;
}

}  // namespace

// The checksums were recorded with the last version of the store that had only one row layout.
TEST_CASE("at level 4 the key-value store writes the same rows and answers as before level 5 existed") {
  CHECK(digest_of(1, 256, 1'500) == 3789216351U);
  CHECK(digest_of(2, 5'000, 500) == 765893371U);
  CHECK(digest_of(3, 1'100'000, 60) == 2814175320U);
}

}  // namespace quorate::testing::level_4_test
