// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/wire_type_ids.hpp"

#include "runtime/transport/messages.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace quorate::testing::wire_type_ids_test {

namespace {

std::vector<int> exchanged(std::uint8_t operation, std::vector<int> numbers) {
  caf::byte_buffer payload;
  for (const auto number : numbers)
    payload.push_back(static_cast<caf::byte>(number));
  exchange_type_ids({.operation = operation}, payload);
  std::ranges::transform(payload, numbers.begin(), [](caf::byte b) { return static_cast<int>(b); });
  return numbers;
}

}  // namespace

TEST_CASE("messages have the type IDs of earlier releases on the wire") {
  CHECK(exchanged_type_id(caf::type_id_v<origin>) == 200);
  CHECK(exchanged_type_id(caf::type_id_v<sync::wire::Pull>) == 300);
  CHECK(exchanged_type_id(caf::type_id_v<peer_hello>) == 380);
  CHECK(exchanged_type_id(caf::type_id_v<client_hello>) == 390);
  CHECK(exchanged_type_id(caf::type_id_v<client_withdraw>) == 800);
  CHECK(exchanged_type_id(caf::type_id_v<shard_calls>) == 950);
  // CAF's types, and the protocols of programs.
  for (const auto id : std::initializer_list<caf::type_id_t>{0, 199, 1'100, 1'200, 9'299, 10'200, 65'535})
    CHECK(exchanged_type_id(id) == id);
  for (caf::type_id_t id = 0; id < 11'000; ++id)
    REQUIRE(exchanged_type_id(exchanged_type_id(id)) == id);
}

TEST_CASE("only the type list of a message is translated") {
  using bytes = std::vector<int>;
  CHECK(exchanged(direct_message, {0, 2, 0, 200, 0, 201, 0, 200}) == bytes{0, 2, 36, 84, 36, 85, 0, 200});
  CHECK(exchanged(direct_message, {0, 2, 0, 200, 0}) == bytes{0, 2, 36, 84, 0});
  CHECK(exchanged(direct_message, {1, 1, 0, 200}) == bytes{1, 1, 0, 200});
  CHECK(exchanged(direct_message, {0}) == bytes{0});
  CHECK(exchanged(down_message, {0, 1, 0, 200}) == bytes{0, 1, 0, 200});
}

}  // namespace quorate::testing::wire_type_ids_test
