// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/messages.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/binary_serializer.hpp>
#include <doctest/doctest.h>

namespace quorate::testing::version_range_test {

namespace {

template <class Message, class... Fields>
Message decode(const Fields&... fields) {
  register_messages();
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "testing");
  caf::actor_system system{config};
  caf::byte_buffer bytes;
  caf::binary_serializer sink{system, bytes};
  const auto written = (sink.apply(fields) && ...);
  caf::binary_deserializer source{system, bytes};
  Message message;
  REQUIRE(written);
  REQUIRE(source.apply(message));
  return message;
}

}  // namespace

TEST_CASE("two version ranges negotiate their newest common version") {
  std::vector<version_range> ranges;
  for (std::uint32_t oldest = 1; oldest <= 4; ++oldest)
    for (auto newest = oldest; newest <= 4; ++newest)
      ranges.push_back({oldest, newest});
  for (const auto a : ranges)
    for (const auto b : ranges) {
      std::optional<std::uint32_t> expected;
      for (auto candidate = a.oldest; candidate <= a.newest; ++candidate)
        if (b.oldest <= candidate && candidate <= b.newest)
          expected = candidate;
      CHECK(a.negotiate(b) == expected);
    }
}

TEST_CASE("handshake messages decode with and without their version range") {
  const std::string name = "n1";
  const caf::strong_actor_ptr no_actor;
  const std::uint32_t four = 4;
  const std::uint32_t six = 6;
  const std::uint64_t number = 1;
  // The fields that release 4716c50 sends.
  CHECK(version_range::of(decode<peer_hello>(four, name, name, disk_id{1}, boot_id{1}, no_actor, true))
            .text() == "4");
  CHECK(version_range::of(decode<client_hello>(four, name, number, number, no_actor)).text() == "4");

  peer_hello peer;
  peer.version_max = six;
  CHECK(version_range::of(decode<peer_hello>(peer)).text() == "4 to 6");
  client_hello client;
  client.version = four;
  client.version_max = six;
  CHECK(version_range::of(decode<client_hello>(client)).text() == "4 to 6");
  CHECK(decode<client_welcome>(client_welcome{number, node_id{1}, boot_id{1}, no_actor, six}).version == six);
}

TEST_CASE("a node accepts the range that a client of 0.6.0 offers, and no older one") {
  CHECK(client_versions.negotiate({4, 6}) == 6);
  CHECK(!client_versions.negotiate({4, 5}));
}

}  // namespace quorate::testing::version_range_test
