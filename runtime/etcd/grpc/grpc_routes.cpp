// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_routes.hpp"

#include "actors/ensure.hpp"

namespace quorate {

void grpc_routes::add(grpc_method method) {
  ENSURE(!method.on_request != !method.on_open, "a gRPC method needs exactly one handler");
  ENSURE(method.json_paths.empty() || (method.request_type != nullptr && method.response_type != nullptr),
         "a method of the JSON gateway needs its message types");
  const auto& added = methods_.emplace_back(std::move(method));
  add_path(added.path, {&added});
  for (const auto& path : added.json_paths)
    add_path(path, {&added, nullptr, true});
}

void grpc_routes::add(grpc_endpoint endpoint) {
  const auto& added = endpoints_.emplace_back(std::move(endpoint));
  add_path(added.path, {nullptr, &added});
}

void grpc_routes::add_path(const std::string& path, const grpc_route& route) {
  const auto is_new = routes_.emplace(path, route).second;
  ENSURE(is_new, "a path of the gRPC server is added twice");
}

grpc_route grpc_routes::find(std::string_view path) const {
  if (const auto found = routes_.find(path); found != routes_.end())
    return found->second;
  for (const auto& endpoint : endpoints_)
    if (endpoint.path.ends_with('/') && path.starts_with(endpoint.path))
      return {nullptr, &endpoint};
  return {};
}

}  // namespace quorate
