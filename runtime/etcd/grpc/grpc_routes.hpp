// SPDX-License-Identifier: BSD-3-Clause
// Finds the method or endpoint for a request's path.
#pragma once

#include "runtime/etcd/grpc/grpc_method.hpp"

#include <list>
#include <unordered_map>

namespace quorate {

/// At most one of the pointers is set.
struct grpc_route {
  const grpc_method* method = nullptr;
  const grpc_endpoint* endpoint = nullptr;
  bool json = false;  ///< the path is one of the method's `json_paths`
};

class grpc_routes {
public:
  /// \pre no path is added twice
  void add(grpc_method method);
  void add(grpc_endpoint endpoint);

  [[nodiscard]] grpc_route find(std::string_view path) const;

private:
  void add_path(const std::string& path, const grpc_route& route);

  std::list<grpc_method> methods_;
  std::list<grpc_endpoint> endpoints_;
  std::unordered_map<std::string_view, grpc_route> routes_;  ///< the keys point into the lists
};

}  // namespace quorate
