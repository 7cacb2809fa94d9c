// SPDX-License-Identifier: BSD-3-Clause
// What all fuzz targets have in common.
#pragma once

#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::fuzz {

/// A function of ours that takes untrusted input, with what must hold whatever they are.
struct target {
  std::string_view name;
  void (*run)(std::string_view bytes);
};

[[nodiscard]] std::span<const target> targets();
/// Null where there is none of this name.
[[nodiscard]] const target* find_target(std::string_view name);

/// What a target expects does not hold: libFuzzer takes it for a crash, doctest for a failure.
class broken : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

inline void expect(bool holds, const char* what) {
  if (!holds)
    throw broken{what};
}

/// The CAF type IDs of all registered messages that can cross the network, including those of every registered
/// protocol. An input of the target `messages` starts with one, in two big-endian bytes; 0 selects a `batch`.
/// The IDs are those on the wire.
[[nodiscard]] std::vector<std::uint16_t> fuzzed_message_ids();

void http_parser_bytes(std::string_view bytes);
void append_body_bytes(std::string_view bytes);
void json_text_bytes(std::string_view bytes);
void http_query_bytes(std::string_view bytes);
void grpc_framing_bytes(std::string_view bytes);
void spec_bytes(std::string_view bytes);
void commands_bytes(std::string_view bytes);
void append_log_bytes(std::string_view bytes);
void key_value_bytes(std::string_view bytes);
void stored_state_bytes(std::string_view bytes);
void messages_bytes(std::string_view bytes);
void founding_bytes(std::string_view bytes);
void frames_bytes(std::string_view bytes);
void users_bytes(std::string_view bytes);
void authorization_bytes(std::string_view bytes);
void certificate_bytes(std::string_view bytes);
void etcd_database_bytes(std::string_view bytes);
void etcd_wal_bytes(std::string_view bytes);

}  // namespace quorate::fuzz
