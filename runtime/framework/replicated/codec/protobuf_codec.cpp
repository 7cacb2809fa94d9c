// SPDX-License-Identifier: BSD-3-Clause
// Deterministic encoding of Protobuf messages.
#include "actors/protobuf_versions.hpp"
#include "runtime/framework/replicated/codec/value_codec.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <climits>
#include <memory>
#include <stdexcept>

namespace quorate::detail {

std::string encode_protobuf(const google::protobuf::Message& message) {
  const auto size = message.ByteSizeLong();
  if (size > INT_MAX || !message.IsInitialized())
    throw std::invalid_argument{"a " + std::string{message.GetTypeName()} +
                                " is too large or lacks a required field"};
  std::string bytes(size, '\0');
  {
    google::protobuf::io::ArrayOutputStream array{bytes.data(), static_cast<int>(size)};
    google::protobuf::io::CodedOutputStream out{&array};
    out.SetSerializationDeterministic(true);
    message.SerializeWithCachedSizes(&out);
  }
  // Protobuf writes invalid UTF-8 and deep nesting, but refuses to read them. Short ASCII can be neither.
  const auto is_plain = size < 100 && std::ranges::all_of(bytes, [](char c) { return (c & 0x80) == 0; });
  if (!is_plain && !decode_protobuf(bytes, *std::unique_ptr<google::protobuf::Message>{message.New()}))
    throw std::invalid_argument{"a " + std::string{message.GetTypeName()} +
                                " has a string that is not UTF-8, or is nested too deeply"};
  return bytes;
}

bool decode_protobuf(std::string_view bytes, google::protobuf::Message& message,
                     const decode_options& options) {
  if (bytes.size() > INT_MAX ||
      !message.ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !message.IsInitialized())
    return false;
  if (!options.refuses_unknown_fields)
    return true;
  const auto size = message.ByteSizeLong();
  message.DiscardUnknownFields();
  if (message.ByteSizeLong() == size)
    return true;
  if (options.cause != nullptr)
    *options.cause = "it has a field that this program does not know";
  return false;
}

std::string inspected_bytes(const google::protobuf::Message& message, bool as_text) {
  if (as_text)
    return fields_text(message);
  std::string bytes;
  {
    google::protobuf::io::StringOutputStream sink{&bytes};
    google::protobuf::io::CodedOutputStream out{&sink};
    out.SetSerializationDeterministic(true);
    message.SerializePartialToCodedStream(&out);
  }
  return bytes;
}

}  // namespace quorate::detail
