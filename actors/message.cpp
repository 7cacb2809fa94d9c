// SPDX-License-Identifier: BSD-3-Clause
#include "actors/message.hpp"

namespace quorate {

std::string_view to_string(role_kind p) {
  switch (p) {
  case role_kind::node:
    return "node";
  case role_kind::founding:
    return "founding";
  case role_kind::membership:
    return "membership";
  case role_kind::gateway:
    return "gateway";
  case role_kind::edge:
    return "edge";
  case role_kind::replica:
    return "replica";
  case role_kind::proposer:
    return "proposer";
  case role_kind::acceptor:
    return "acceptor";
  case role_kind::learner:
    return "learner";
  case role_kind::sync:
    return "sync";
  case role_kind::reader:
    return "reader";
  case role_kind::client_service:
    return "client_service";
  case role_kind::balancer:
    return "balancer";
  case role_kind::feed:
    return "feed";
  case role_kind::timekeeper:
    return "timekeeper";
  case role_kind::router:
    return "router";
  case role_kind::shard_service:
    return "shard_service";
  case role_kind::planner:
    return "planner";
  case role_kind::reconciler:
    return "reconciler";
  case role_kind::pool_router:
    return "pool_router";
  case role_kind::pool_service:
    return "pool_service";
  }
  return "unknown";
}

}  // namespace quorate
