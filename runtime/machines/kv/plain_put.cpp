// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/plain_put.hpp"

#include "runtime/encoding/varint.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/limits.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <array>

namespace quorate::kvs {

namespace {

constexpr int varint_wire_type = 0;
constexpr int bytes_wire_type = 2;

/// \pre field < 16
constexpr std::uint8_t short_tag(int field, int wire_type) {
  return static_cast<std::uint8_t>(field << 3 | wire_type);
}

/// Removes a length-delimited field with this number from the front of `rest`, and returns its contents.
std::optional<std::string_view> take_bytes_field(std::string_view& rest, int field) {
  constexpr unsigned length_bytes_max = 3;  // 2 MiB, which is more than any command
  if (rest.empty() || static_cast<std::uint8_t>(rest.front()) != short_tag(field, bytes_wire_type))
    return std::nullopt;
  auto contents = rest.substr(1);
  std::uint64_t length = 0;
  if (!encoding::take_varint(contents, length, length_bytes_max) || length > contents.size())
    return std::nullopt;
  rest = contents.substr(length);
  return contents.substr(0, length);
}

}  // namespace

std::optional<plain_put> parse_plain_put(std::string_view command) {
  auto put = take_bytes_field(command, msg::Command::kPutFieldNumber);
  if (!put || !command.empty())
    return std::nullopt;
  const auto key = take_bytes_field(*put, msg::Put::kKeyFieldNumber).value_or("");
  const auto value = take_bytes_field(*put, msg::Put::kValueFieldNumber).value_or("");
  if (!put->empty() || key.empty() || key.size() > key_bytes_max ||
      key.size() + value.size() > pair_bytes_max)
    return std::nullopt;
  return plain_put{key, value};
}

std::string plain_put_answer(std::uint64_t revision, std::uint64_t version, std::uint64_t create) {
  std::array<std::uint8_t, 40> buffer{};
  auto* at = buffer.data();
  const auto add_number = [&at](int field, std::uint64_t number) {
    *at++ = short_tag(field, varint_wire_type);
    at = google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(number, at);
  };
  add_number(msg::Answer::kRevisionFieldNumber, revision);
  *at++ = short_tag(msg::Answer::kPutFieldNumber, bytes_wire_type);
  auto* const length = at++;
  add_number(msg::PutAnswer::kVersionFieldNumber, version);
  add_number(msg::PutAnswer::kCreateRevisionFieldNumber, create);
  *length = static_cast<std::uint8_t>(at - length - 1);
  return {reinterpret_cast<const char*>(buffer.data()), static_cast<std::size_t>(at - buffer.data())};
}

}  // namespace quorate::kvs
