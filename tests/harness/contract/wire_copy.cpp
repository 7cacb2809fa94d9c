// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/wire_copy.hpp"

#include "actors/shell/role_spawner.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <caf/detail/meta_object.hpp>

namespace quorate::testing {

box wire_copy(const box& message, const any_role& receiver, verdict& result) {
  const auto* spawner = receiver.spawner();
  if (spawner == nullptr)
    return message;
  const auto fail = [&](const char* why) { result.fail("serialization", message.type().name + why); };
  auto copy = spawner->copy_message(message, [&](caf::type_id_t type, const void* from, void* to) {
    const auto known = caf::detail::global_meta_objects();
    if (type >= known.size() || known[type].type_name.empty())
      return fail(" is not registered by register_messages");
    caf::byte_buffer bytes;
    caf::binary_serializer sink{nullptr, bytes};
    if (!known[type].save_binary(sink, from))
      return fail(" cannot be serialized");
    caf::binary_deserializer source{nullptr, bytes};
    if (!known[type].load_binary(source, to) || source.remaining() > 0)
      fail(" cannot be read back from its bytes");
  });
  // Flow control would never get the difference back.
  if (copy.wire_size() != message.wire_size())
    fail(" has another wire_size after serialization");
  return copy;
}

}  // namespace quorate::testing
