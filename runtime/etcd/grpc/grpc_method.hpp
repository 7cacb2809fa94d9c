// SPDX-License-Identifier: BSD-3-Clause
// The rows of a gRPC server's routing table.
#pragma once

#include "runtime/etcd/grpc/grpc_call.hpp"

#include <vector>

namespace google::protobuf {
class Descriptor;
}

namespace quorate {

/// An RPC. Exactly one of `on_request` and `on_open` is set. They run on the server's thread, and the call
/// stays open until the service finishes it or it is cancelled.
struct grpc_method {
  std::string path;                          ///< "/etcdserverpb.KV/Put"
  std::vector<std::string> json_paths = {};  ///< the JSON gateway's POST targets, such as "/v3/kv/put"
  /// Generated message types; needed only with `json_paths`.
  const google::protobuf::Descriptor* request_type = nullptr;
  const google::protobuf::Descriptor* response_type = nullptr;
  bool streams_responses = false;
  /// For a method with one request message, whose bytes are valid until the handler returns. Unless it
  /// `streams_responses`, it is called only after the request has ended.
  std::function<void(const grpc_call_ptr& call, std::string_view request)> on_request = {};
  /// For a method with a stream of requests. It sets the call's handlers, or finishes the call.
  std::function<void(const grpc_call_ptr& call)> on_open = {};
  /// Sees each request message before the handlers. It returns false after finishing the call. Optional.
  std::function<bool(grpc_call& call, std::string_view request)> accepts = {};
  /// If set, a response that cannot be sent is not reported as a refusal.
  bool may_write = false;
};

/// A plain HTTP resource for GET and HEAD. The handler calls `grpc_call::respond`, at once or later.
struct grpc_endpoint {
  std::string path;  ///< "/version"; one that ends in "/" also matches everything below it
  std::function<void(const grpc_call_ptr& call)> on_get;
};

}  // namespace quorate
