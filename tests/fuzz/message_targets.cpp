// SPDX-License-Identifier: BSD-3-Clause
// What other nodes send.

#include "actors/protobuf_versions.hpp"
#include "actors/shell/type_ids.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/messages/shell/client_messages.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/frame.hpp"
#include "runtime/transport/rules.hpp"
#include "runtime/transport/transport.hpp"
#include "runtime/transport/wire_type_ids.hpp"
#include "tests/fuzz/target.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <caf/byte_buffer.hpp>
#include <caf/detail/meta_object.hpp>

#include <cstddef>
#include <vector>

namespace quorate::fuzz {

namespace {

/// A message of a type that is known only at run time.
class any_message {
public:
  explicit any_message(const caf::detail::meta_object& type) : type_(type), storage_(type.padded_size) {
    type_.default_construct(storage_.data());
  }
  any_message(const any_message&) = delete;
  any_message& operator=(const any_message&) = delete;
  ~any_message() { type_.destroy(storage_.data()); }

  [[nodiscard]] bool load(caf::binary_deserializer& source) {
    return type_.load_binary(source, storage_.data());
  }
  [[nodiscard]] bool save(caf::binary_serializer& sink) { return type_.save_binary(sink, storage_.data()); }

private:
  const caf::detail::meta_object& type_;
  std::vector<std::byte> storage_;
};

/// A batch has no type ID, but proposals and log entries contain it.
struct batch_message {
  [[nodiscard]] bool load(caf::binary_deserializer& source) { return source.apply(value); }
  [[nodiscard]] bool save(caf::binary_serializer& sink) { return sink.apply(value); }

  batch value;
};

template <class Message>
caf::byte_buffer saved(Message& message) {
  caf::byte_buffer out;
  caf::binary_serializer sink{nullptr, out};
  expect(message.save(sink), "what was read can be written");
  return out;
}

/// Reads a message as CAF does, and writes and reads it again.
template <class Message, class... Type>
void read_message(std::string_view bytes, const Type&... type) {
  Message message{type...};
  caf::binary_deserializer source{nullptr, bytes.data(), bytes.size()};
  if (!message.load(source))
    return;
  const auto first = saved(message);
  Message again{type...};
  caf::binary_deserializer second{nullptr, first};
  expect(again.load(second) && second.remaining() == 0, "what was written can be read");
  expect(saved(again) == first, "a message keeps its form");
}

/// Protobuf writes to stderr what it does not like, as it must not in a node either.
[[maybe_unused]] const auto quiet = (silence_protobuf_log(), true);

/// Registers the same types as a node does at its start.
void register_node_messages() {
  static const auto registered = (register_messages(), transport::register_messages(), true);
  static_cast<void>(registered);
}

}  // namespace

std::vector<std::uint16_t> fuzzed_message_ids() {
  register_node_messages();
  register_protocol_messages();  // a protocol may have been added since
  std::vector<std::uint16_t> ids{0};
  const auto types = caf::detail::global_meta_objects();
  for (std::size_t id = caf::first_custom_type_id; id < types.size(); ++id) {
    if (types[id].type_name.empty())
      continue;
    // Messages that stay in the process cannot be serialized.
    caf::byte_buffer bytes;
    caf::binary_serializer sink{nullptr, bytes};
    if (any_message{types[id]}.save(sink))
      ids.push_back(exchanged_type_id(static_cast<caf::type_id_t>(id)));
  }
  return ids;
}

void messages_bytes(std::string_view bytes) {
  static const auto ids = fuzzed_message_ids();
  if (bytes.size() < 2)
    return;
  auto id = static_cast<std::uint16_t>(static_cast<std::uint8_t>(bytes[0]) << 8 |
                                       static_cast<std::uint8_t>(bytes[1]));
  // Most IDs are unused. Mapping them to real messages saves the fuzzer from guessing.
  if (id < caf::first_custom_type_id || caf::detail::global_meta_object(exchanged_type_id(id)) == nullptr)
    id = ids[id % ids.size()];
  const auto rest = bytes.substr(2);
  if (rest.size() >= frame_head_bytes)
    for (const auto place :
         {frame_place::first_of_dialler, frame_place::first_of_listener, frame_place::later}) {
      const auto head = read_frame_head(rest.substr(0, frame_head_bytes));
      expect(fault_of(head, place) || head.payload_bytes <= frame_bytes_max, "no frame is too long");
    }
  if (id == 0)
    read_message<batch_message>(rest);
  else
    read_message<any_message>(rest, *caf::detail::global_meta_object(exchanged_type_id(id)));
}

/// Who sends a frame, and the frame.
void frames_bytes(std::string_view bytes) {
  register_node_messages();
  if (bytes.size() < 1 + frame_head_bytes)
    return;
  const auto who = static_cast<std::uint8_t>(bytes[0]);
  const auto standing = static_cast<peer_standing>(who % peer_standings);
  frame_parties parties;
  parties.side = who < 128 ? transport_side::node : transport_side::client;
  parties.self = "\x01" + std::string(node_id_bytes - 1, 's');
  parties.peer = "\x01" + std::string(node_id_bytes - 1, 'p');
  parties.handshake = 9;
  auto head = read_frame_head(bytes.substr(1, frame_head_bytes));
  const auto payload = bytes.substr(1 + frame_head_bytes);
  static_cast<void>(handshake_node(payload, frame_place::first_of_dialler));
  static_cast<void>(handshake_node(payload, frame_place::first_of_listener));
  head.payload_bytes = static_cast<std::uint32_t>(payload.size());
  if (fault_of(head, frame_place::later) || payload.empty())
    return;
  std::string prefix{payload.substr(0, frame_prefix_bytes)};
  exchange_type_ids(head, {reinterpret_cast<caf::byte*>(prefix.data()), prefix.size()});
  const auto verdict = judge(head, prefix, parties, standing);
  expect((verdict.what == frame_verdict::fate::refuse) == !verdict.why.empty(), "who is refused is told why");
  if (verdict.what != frame_verdict::fate::pass)
    return;
  expect(head.operation != routed_message && head.flags == 0, "nothing is routed or named");
  if (head.operation != direct_message)
    return;
  expect(payload[0] == 0, "nothing is forwarded");
  const auto strange = standing == peer_standing::unidentified && parties.side == transport_side::node;
  expect(!strange || head.destination == parties.handshake, "the unidentified reach one actor");
  const auto type = static_cast<unsigned>(static_cast<std::uint8_t>(payload[2])) << 8 |
                    static_cast<std::uint8_t>(payload[3]);
  expect(type >= caf::first_custom_type_id, "no type of CAF's comes in");
}

/// The second byte on is a list of hellos, each with its length and its sender in front.
void founding_bytes(std::string_view bytes) {
  founding_setup setup;
  setup.spec.set_cluster("demo");
  setup.spec.set_protocol("paxos");
  for (std::uint32_t n = 1; n <= 3; ++n) {
    auto& m = *setup.spec.add_members();
    m.set_id(n);
    m.set_name("n" + std::to_string(n));
  }
  setup.self = node_id{1};
  setup.disk = disk_id{11};
  setup.hello_every = std::chrono::milliseconds{100};
  founding role{setup};
  founding::out out;
  role.start(out);
  while (bytes.size() > 2) {
    const auto size = std::min<std::size_t>(static_cast<std::uint8_t>(bytes[0]), bytes.size() - 2);
    const node_id from{2U + static_cast<std::uint8_t>(bytes[1]) % 2U};
    wire::Hello hello;
    if (hello.ParseFromArray(bytes.data() + 2, static_cast<int>(size)))
      role.on(from, hello, out);
    bytes.remove_prefix(2 + size);
  }
}

}  // namespace quorate::fuzz
