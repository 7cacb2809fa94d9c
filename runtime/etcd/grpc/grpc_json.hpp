// SPDX-License-Identifier: BSD-3-Clause
// The JSON gateway's form of messages and errors, as grpc-gateway produces it for etcd.
#pragma once

#include "actors/errors.hpp"
#include "runtime/etcd/grpc/grpc_status.hpp"

#include <string>

namespace google::protobuf {
class Descriptor;
}

namespace quorate {

/// Converts a JSON object to a serialized message of a generated type. Unknown fields are ignored.
[[nodiscard]] status json_to_protobuf(const google::protobuf::Descriptor& type, std::string_view json,
                                      std::string& out);

/// The reverse: field names as in the .proto file, 64-bit integers as strings, no default values.
[[nodiscard]] status protobuf_to_json(const google::protobuf::Descriptor& type, std::string_view message,
                                      std::string& out);

/// The body of a failed unary call.
[[nodiscard]] std::string json_call_error(grpc_code code, std::string_view message);

/// The last line of a failed stream.
[[nodiscard]] std::string json_stream_error(grpc_code code, std::string_view message);

}  // namespace quorate
